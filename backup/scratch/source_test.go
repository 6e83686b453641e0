//go:build mariadb

package scratch

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

// source is a live server with its backups. The store is a directory for each copy.
type source struct {
	*mariadbtest.Server
	client   server.Client
	chain    []catalog.Backup
	firstLog string // after the last backup
}

// newSource starts a server with these options.
func newSource(t *testing.T, lines ...string) *source {
	t.Helper()
	executable.Replace(t, "restic", `cp -a "$2/." "$4"`)
	live := mariadbtest.Start(t, lines...)
	return &source{Server: live, client: server.Client{Client: live.Client()}}
}

// backUp begins a chain with a full backup.
func (s *source) backUp(t *testing.T) {
	t.Helper()
	s.chain = nil
	s.backUpChanges(t)
}

// backUpChanges adds a backup to the chain.
func (s *source) backUpChanges(t *testing.T) {
	t.Helper()
	state, err := s.client.ReadState(t.Context())
	check(t, err)
	layout, err := server.NewLayout(state.Values)
	check(t, err)
	now, dir := time.Now(), t.TempDir()
	b, base := catalog.Backup{ID: fmt.Sprint(now.UnixNano()), Version: state.Source("db1").Version}, catalog.Backup{}
	if len(s.chain) > 0 {
		base = s.chain[len(s.chain)-1]
	}
	check(t, s.client.WriteMarker(t.Context(), b.ID))
	check(t, s.client.CopyData(t.Context(), dir, layout, &b, base))
	stored := catalog.Read([]catalog.Snapshot{{ID: dir, Time: now, Tags: b.Tags()}}, now).Backups[0]
	stored.LSN = b.LSN
	s.chain = append(s.chain, stored)
	rows, err := s.client.Query(t.Context(), "FLUSH LOCAL BINARY LOGS; SHOW MASTER STATUS;")
	check(t, err)
	s.firstLog = filepath.Join(layout.Logs, rows[0][0])
}

// restore starts a scratch server with the chain, which ends with the test.
func (s *source) restore(t *testing.T) (*Server, server.Manifest) {
	t.Helper()
	datadir := filepath.Join(mariadbtest.Directory(t), "restored")
	m, err := RestoreChain(t.Context(), store.Store{}, s.chain, datadir, keyfile.Set{})
	check(t, err)
	restored, err := Start(t.Context(), program.Runner{Background: true}, datadir)
	check(t, err)
	t.Cleanup(func() { _ = restored.Stop() }) // the end of the test has killed it
	return restored, m
}

// prove restores the chain, and ends the test if the data are not right.
func (s *source) prove(t *testing.T) (*Server, catalog.Proof) {
	t.Helper()
	restored, m := s.restore(t)
	proof, err := restored.Check(t.Context(), m, s.chain[len(s.chain)-1].ID)
	if err != nil || proof.Problem != "" {
		t.Fatalf("the backup is not proven: %s, %v", proof.Problem, err)
	}
	return restored, proof
}

// logs returns the binary logs since the last backup.
func (s *source) logs(t *testing.T) []string {
	t.Helper()
	_, err := s.client.Query(t.Context(), "FLUSH LOCAL BINARY LOGS;")
	check(t, err)
	files, err := filepath.Glob(filepath.Join(filepath.Dir(s.firstLog), "holdfast.*[0-9]"))
	check(t, err)
	return files[slices.Index(files, s.firstLog) : len(files)-1]
}

// replay returns a scratch server with the newest state.
func (s *source) replay(t *testing.T) *Server {
	t.Helper()
	restored, _ := s.prove(t)
	check(t, restored.Replay(t.Context(), s.logs(t), nil))
	return restored
}

// compare fails if a query has no rows, or other ones in the scratch server.
func (s *source) compare(t *testing.T, restored *Server, queries ...string) {
	t.Helper()
	for _, q := range queries {
		if got, want := query(t, restored.Client, q), query(t, s.client, q); got != want || want == "" {
			t.Errorf("%s\nscratch server:\n%s\nsource:\n%s", q, got, want)
		}
	}
}

// query returns a line for each row.
func query(t *testing.T, c server.Client, statements string) string {
	t.Helper()
	rows, err := c.Query(t.Context(), statements)
	check(t, err)
	lines := make([]string, len(rows))
	for i, row := range rows {
		lines[i] = strings.Join(row, " ")
	}
	return strings.Join(lines, "\n")
}

// serverDirectory returns a new directory of the user mysql.
func serverDirectory(t *testing.T) string {
	t.Helper()
	directory := mariadbtest.Directory(t)
	check(t, server.ChownToServer(directory))
	return directory
}

// rewrite changes the content of a file.
func rewrite(t *testing.T, path string, change func(string) string) {
	t.Helper()
	text, err := os.ReadFile(path)
	check(t, err)
	check(t, os.WriteFile(path, []byte(change(string(text))), 0o600))
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func itoa[N int | int64](n N) string { return fmt.Sprint(n) }
