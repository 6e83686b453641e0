package archive

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/backup/shortfall"
	"holdfast/internal/system/binlog"
)

// FindStatements calls found with the statements of the cluster in the binary logs of this node
// that contain a text. Case, backquotes and the number of spaces do not matter. If a file cannot be read, it
// searches the others, and then returns an error.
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
	var unreadable []error
	for _, file := range files {
		err := binlog.ReadEvents(ctx, file, func(e binlog.Event) bool {
			reader.ReadEvent(e)
			return true
		}, layout.Keys().LogKey())
		if errors.Is(err, binlog.ErrUnreadable) {
			unreadable = append(unreadable, err)
		} else if err != nil {
			return err
		}
	}
	if len(unreadable) > 0 {
		return shortfall.Incompletef("the search is not complete: %w; search on another node, too", errors.Join(unreadable...))
	}
	return nil
}
