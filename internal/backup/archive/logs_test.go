package archive

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/backup/binlog"
	"holdfast/internal/backup/binlog/binlogtest"
	"holdfast/internal/backup/node/nodetest"
)

// TestEncryptedLogBetweenOthers: for some time, the server ran with encrypt_binlog. A restore cannot replay the logs across
// that time, so they must not count as archived.
func TestEncryptedLogBetweenOthers(t *testing.T) {
	t.Parallel()
	readable := binlogtest.Write(t, binlogtest.Begin(7), binlogtest.Event(binlog.XIDEvent, binlogtest.Number(12, 8)))
	encrypted := binlogtest.Write(t, binlogtest.Event(binlog.EncryptionEvent, ""))
	if l, err := (Archiver{}).readRange(t.Context(), localLogs{files: []string{readable, readable}, domain: 1}); err != nil || l.From.Seqno != 6 || l.To.Seqno != 7 {
		t.Errorf("%+v, %v; want the transactions after 6 up to 7", l, err)
	}
	if l, err := (Archiver{}).readRange(t.Context(), localLogs{files: []string{readable, encrypted, readable}, domain: 1}); err == nil || !strings.Contains(err.Error(), "is encrypted") {
		t.Errorf("%+v, %v; want an error about the encrypted log", l, err)
	}
}

// TestArchivedFiles: before an SST, the galera agent moves the old binary logs to a subdirectory. They belong to other
// data, so the archive must not contain them.
func TestArchivedFiles(t *testing.T) {
	h, _ := nodetest.NewHost(t, `printf '%s\n' "$@" > arguments; echo '{"snapshot_id":"ab"}'`)
	nodetest.WriteServerLogs(t, h)
	if err := (Archiver{Host: h}).ArchiveLogs(t.Context()); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(h.Work), "arguments"))
	if err != nil {
		t.Fatal(err)
	}
	arguments := strings.Split(string(text), "\n")
	for name, want := range map[string]bool{"holdfast.000001": false, "holdfast.index": true, "holdfast-20261221T120000Z": true} {
		isExcluded := false
		for i, argument := range arguments {
			matches, _ := filepath.Match(argument, name)
			isExcluded = isExcluded || matches && arguments[i-1] == "--exclude"
		}
		if isExcluded != want {
			t.Errorf("%s is excluded from the archive: %v, want %v", name, isExcluded, want)
		}
	}
}
