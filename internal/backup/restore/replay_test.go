package restore

import (
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/binlog/binlogtest"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/backup/node/nodetest"
	"holdfast/tests/executable"
)

// TestReplayOfUnreadableLog: the last transaction before an encrypted log is 1-1-7. The error must name the options with
// which a restore ends there.
func TestReplayOfUnreadableLog(t *testing.T) {
	commit, encrypted := binlogtest.Event(binlog.XIDEvent, binlogtest.Number(12, 8)), []binlogtest.Raw{binlogtest.Event(binlog.EncryptionEvent, "")}
	for _, test := range []struct {
		name   string
		logs   [][]binlogtest.Raw
		backup uint64 // the last transaction in the backup
	}{
		{"after other logs", [][]binlogtest.Raw{{binlogtest.Begin(6), commit}, {binlogtest.Begin(7), commit}, encrypted}, 5},
		{"after an incomplete transaction", [][]binlogtest.Raw{{binlogtest.Begin(7), commit}, {binlogtest.Begin(8)}, encrypted}, 6},
		{"first log after the backup", [][]binlogtest.Raw{encrypted}, 7},
	} {
		h, _ := nodetest.NewHost(t, `
			case $1 in
			ls) for name in holdfast.*; do echo "{\"type\": \"file\", \"name\": \"$name\"}"; done ;;
			restore) cp holdfast.* "$4" ;;
			esac`)
		programs := filepath.Dir(h.Work)
		executable.Write(t, filepath.Join(programs, "mariadb-binlog"), "#!/bin/sh\n")
		for i, events := range test.logs {
			if err := os.Rename(binlogtest.Write(t, events...), filepath.Join(programs, "holdfast.00000"+strconv.Itoa(i+1))); err != nil {
				t.Fatal(err)
			}
		}
		segment := catalog.Segment{From: catalog.GTID{Domain: 1, Server: 1, Seqno: test.backup}, To: catalog.GTID{Domain: 1, Server: 1, Seqno: 9}}
		last, err := (Restorer{Host: h}).printSegment(t.Context(), catalog.Backup{ID: "a"}, segment, time.Time{}, io.Discard)
		if err == nil || !strings.Contains(err.Error(), "--backup a --before 1-1-8: ") {
			t.Errorf("%s: %v; want the options --backup a --before 1-1-8", test.name, err)
		}
		if segment.To = last.GTID; segment.To == segment.From {
			continue // the backup itself, without binary logs
		}
		if last, err := (Restorer{Host: h}).printSegment(t.Context(), catalog.Backup{ID: "a"}, segment, time.Time{}, io.Discard); err != nil || last.GTID != segment.To {
			t.Errorf("%s, with these options: %s, %v", test.name, last, err)
		}
	}
}
