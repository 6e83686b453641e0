package archive

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/internal/backup/binlog"
)

// FindStatements calls found with the statements of the cluster in the binary logs of this node
// that contain a text. Case, backquotes and the number of spaces do not matter.
func (h Archiver) FindStatements(ctx context.Context, text string, since time.Time, found func(binlog.Statement)) error {
	layout, err := h.Server.ReadLayout(ctx)
	if err != nil {
		return err
	}
	files, err := listLogs(layout)
	if err != nil {
		return err
	}
	files = slices.DeleteFunc(files, func(path string) bool {
		info, err := os.Stat(path)
		return err == nil && info.ModTime().Before(since)
	})
	text = binlog.Normalize(text)
	reader := binlog.StatementReader{Found: func(s binlog.Statement) {
		isCluster := s.Transaction.GTID.Domain == layout.Domain
		if isCluster && !s.Transaction.Time.Before(since) && strings.Contains(binlog.Normalize(s.Text), text) {
			found(s)
		}
	}}
	for _, file := range files {
		err := binlog.ReadEvents(ctx, file, func(e binlog.Event) bool {
			reader.ReadEvent(e)
			return true
		})
		if errors.Is(err, binlog.ErrUnreadable) {
			h.Printf("WARNING: %v", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}
