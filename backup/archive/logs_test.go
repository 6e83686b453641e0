package archive

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/server"
	"holdfast/internal/system/binlog/binlogtest"
)

// TestRange: an archive must not claim transactions from before a time in which the server has not logged all.
func TestRange(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, files string
		unsuitable  uint64 // the server was seen without suitable logs at the time of this transaction
		want        string
	}{
		{"healthy", "^4 5 6 | ^6 7 8d | ^^8", 0, "4-8 from file 1, last 7:107, until 8"},
		{"first logs of a cluster", "^^0 | 5 6", 0, "4-6 from file 1, last 6:106, until 6"},
		{"incomplete transaction", "^4 5 6!", 0, "4-5 from file 1, last 5:105, until 5"},
		{"encrypted for some time", "^4 5 | encrypted | ^^7 8", 0, "7-8 from file 3, last 8:108, until 8"},
		{"still encrypted", "^4 5 | encrypted", 0, "is encrypted"},
		{"deleted file", "^4 5 | missing | ^7 8", 0, "7-8 from file 2, last 8:108, until 8"},
		{"off for some time", "^^2 3 4 5 6 | ^^6 11 12", 5, "10-12 from file 2, last 12:112, until 12"},
		{"off for some time, and no write since", "^^2 3 4 5 6 | ^^6", 5, "6-6 from file 2, last 0:0, until 0"},
		{"filtered for some time", "^2 3 | ^^3 4 6 | ^6 7 | ^^7 9", 5, "8-9 from file 4, last 9:109, until 9"},
		{"filtered until the server stopped", "^2 3 | ^^3 4 6", 5, "or filtered"},
		{"off long ago", "^20 21", 5, "20-21 from file 1, last 21:121, until 21"},
		{"no transaction of the cluster", "local", 0, "wsrep_gtid_domain_id=1"},
	} {
		unsuitableSince := func(catalog.GTID) (at time.Time) {
			if test.unsuitable > 0 {
				at = binlogtest.Time(test.unsuitable)
			}
			return at
		}
		l, first, err := readRange(t.Context(), binlogtest.WriteAll(t, test.files), server.LogState{Domain: 1}, unsuitableSince)
		got := fmt.Sprintf("%d-%d from file %d, last %s, until %d", l.From.Seqno, l.To.Seqno, first+1, l.Last, l.Time.Second())
		if err != nil && !strings.Contains(err.Error(), test.want) || err == nil && got != test.want {
			t.Errorf("%s: %s, %v; want %s", test.name, got, err, test.want)
		}
	}
}

// TestOutvotedServer: the last transactions of a server that has lost a vote are not those of the cluster. The vote can
// come while the logs are archived.
func TestOutvotedServer(t *testing.T) {
	const outvote = "sed -i s/11111111-fc38-11f1-9c51-ef55fef3b67a/00000000-0000-0000-0000-000000000000/ state/mysql/grastate.dat"
	for command, want := range map[string]string{"snapshots": "snapshots\n", "backup": "snapshots\nbackup\nforget\n"} {
		h, _ := nodetest.NewHost(t, `echo $1 >> commands; [ $1 != `+command+` ] || `+outvote+`
			[ $1 = snapshots ] && echo '[]' || echo '{"snapshot_id":"ab"}'`)
		nodetest.WriteServerLogs(t, h)
		err := Archiver{Host: h}.ArchiveLogs(t.Context())
		commands, _ := os.ReadFile(filepath.Join(filepath.Dir(h.Work), "commands"))
		if err == nil || !strings.Contains(err.Error(), "rejected transactions") || string(commands) != want {
			t.Errorf("vote during restic %s: %v; ran restic %q, want %q", command, err, commands, want)
		}
	}
}

// TestArchivedFiles: before an SST, the galera agent moves the old binary logs to a subdirectory. They belong to other
// data, so the archive must not contain them.
func TestArchivedFiles(t *testing.T) {
	h, _ := nodetest.NewHost(t, `printf '%s\n' "$@" > arguments; [ $1 = snapshots ] && echo '[]' || echo '{"snapshot_id":"ab"}'`)
	nodetest.WriteServerLogs(t, h)
	layout, err := h.Server.ReadLayout(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(layout.Logs, "holdfast-donor.000007"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := (Archiver{Host: h}).ArchiveLogs(t.Context()); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(h.Work), "arguments"))
	if err != nil {
		t.Fatal(err)
	}
	arguments := strings.Split(string(text), "\n")
	for name, want := range map[string]bool{"holdfast.000001": false, "holdfast-donor.000007": true, "holdfast.index": true, "holdfast-20261221T120000Z": true, ".holdfast-inconsistent.sst": true} {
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
