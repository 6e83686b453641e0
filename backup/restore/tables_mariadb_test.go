//go:build mariadb

package restore_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/maker"
	"holdfast/backup/node"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/restore"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/tests/mariadbtest"
)

// TestDroppedDatabase: a part of the database is in the backup, and a part only in the binary logs. The
// next backup replays what the restore has written.
func TestDroppedDatabase(t *testing.T) {
	s, directory, outside := mariadbtest.Start(t, mariadbtest.StrictMode), mariadbtest.Directory(t), mariadbtest.Directory(t)
	if err := os.Chmod(outside, 0o777); err != nil {
		t.Fatal(err)
	}
	var output strings.Builder
	printf := func(format string, args ...any) { fmt.Fprintf(&output, format+"\n", args...) }
	h := node.Host{
		Node: "db1", State: filepath.Join(directory, "state"), Printf: printf, Cluster: &nodetest.FakeCluster{},
		Server: server.Client{Client: s.Client()}, Store: store.Store{Environment: mariadbtest.NewRepository(t)},
	}
	h.Work, h.CompareBytes = filepath.Join(directory, "work"), 1e9
	h.Policy = catalog.Policy{Interval: 24 * time.Hour, ChainTime: 7 * 24 * time.Hour, KeepChains: 4, ReplayEvery: 1}
	run := func(want string, command func() error) {
		t.Helper()
		output.Reset()
		if err := h.WithWorkDirectory(command); err != nil || !strings.Contains(output.String(), want) {
			t.Fatalf("%v; want %q in:\n%s", err, want, &output)
		}
	}
	backUp := func() error { return maker.Maker{Host: h}.BackUp(t.Context(), maker.Options{Now: true, Here: true}) }

	s.Query(t, `CREATE DATABASE shop; USE shop; CREATE SEQUENCE s NOCACHE; CREATE TABLE old (i INT PRIMARY KEY DEFAULT NEXTVAL(s)) DATA DIRECTORY='`+outside+`';
		INSERT INTO old VALUES (), (); CREATE FUNCTION twice(i INT) RETURNS INT DETERMINISTIC RETURN 2 * i`)
	run("is proven", backUp)
	s.Query(t, `USE shop; CREATE TABLE new (i INT PRIMARY KEY REFERENCES old (i), at TIMESTAMP DEFAULT NOW(), day DATE AS (DATE(at)) STORED) DATA DIRECTORY='`+outside+`';
		CREATE TABLE history (i INT PRIMARY KEY) WITH SYSTEM VERSIONING; CREATE TRIGGER count AFTER INSERT ON new FOR EACH ROW INSERT INTO history VALUES (NEW.i);
		INSERT INTO old VALUES (); INSERT INTO new (i) SELECT i FROM old; DELETE FROM history WHERE i = 1;
		CREATE VIEW v AS SELECT twice(i), day FROM new; CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DELETE FROM new`)
	const content = `USE shop; SHOW TABLES; SELECT * FROM v; SELECT *, row_end FROM history FOR SYSTEM_TIME ALL; SELECT * FROM s; SHOW CREATE EVENT e`
	want := s.Query(t, content)
	drop, err := restore.ParsePoint(s.Query(t, "DROP DATABASE shop; SELECT @@gtid_binlog_pos"))
	if err == nil {
		err = os.RemoveAll(outside)
	}
	if err != nil {
		t.Fatal(err)
	}

	output.Reset()
	if err := (restore.Restorer{Host: h}).Restore(t.Context(), []string{"table", "shop.*"}, restore.Options{Point: drop}); err == nil || output.Len() > 0 {
		t.Errorf("a pattern has returned %v after:\n%s", err, &output)
	}
	run("restored the database shop", func() error {
		return restore.Restorer{Host: h}.Restore(t.Context(), []string{"database", "shop"}, restore.Options{Point: drop})
	})
	if got := s.Query(t, content); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if _, err := os.Stat(outside); err == nil {
		t.Errorf("the restore has created %s", outside)
	}
	run("equal in", backUp)
}
