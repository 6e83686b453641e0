//go:build mariadb

package maker

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/backup/archive"
	"holdfast/backup/catalog"
	"holdfast/backup/node"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/restore"
	"holdfast/backup/server"
	"holdfast/backup/status"
	"holdfast/backup/store"
	"holdfast/internal/rules/backupstatus"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

// database has another name than the field Server of a node.
type database = mariadbtest.Server

// testNode is a node with a real server and a real store, but without Pacemaker.
type testNode struct {
	node.Host
	*database
	output *strings.Builder
}

// startNode starts a node. options are more lines for the option file of its server.
func startNode(t *testing.T, options ...string) testNode {
	t.Helper()
	n, directory := testNode{database: mariadbtest.Start(t, options...), output: &strings.Builder{}}, mariadbtest.Directory(t)
	printf := func(format string, args ...any) {
		t.Logf(format, args...)
		fmt.Fprintf(n.output, format+"\n", args...)
	}
	n.Host = node.Host{
		Node: "db1", State: filepath.Join(directory, "state"), Printf: printf, Cluster: &nodetest.FakeCluster{},
		Server: server.Client{Client: n.Client()},
		Store:  store.Store{Environment: mariadbtest.NewRepository(t)},
	}
	n.Work, n.CompareBytes = filepath.Join(directory, "work"), 1e9
	n.Policy = catalog.Policy{Interval: 24 * time.Hour, ChainTime: 7 * 24 * time.Hour, KeepChains: 4, ReplayEvery: 1}
	n.Query(t, "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)")
	return n
}

// check runs a command, and fails the test unless its output and its error contain all texts.
func (n testNode) check(t *testing.T, command func() error, wantsError bool, texts ...string) {
	t.Helper()
	n.output.Reset()
	err := n.WithWorkDirectory(command)
	if (err != nil) != wantsError {
		t.Fatalf("error: %v; want one: %v", err, wantsError)
	}
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(n.output, err), text) {
			t.Errorf("want %q in the output, or in the error: %v", text, err)
		}
	}
}

func (n testNode) backUp(t *testing.T) func() error {
	return func() error { return Maker{Host: n.Host}.BackUp(t.Context(), Options{Now: true, Here: true}) }
}

func (n testNode) archive(t *testing.T) func() error {
	return func() error { return archive.Archiver{Host: n.Host}.ArchiveLogs(t.Context()) }
}

func (n testNode) restoreTable(t *testing.T, name string, p restore.Point) func() error {
	return func() error {
		return restore.Restorer{Host: n.Host}.Restore(t.Context(), []string{"table", "shop.t"}, restore.Options{Point: p, As: name})
	}
}

func (n testNode) restoreFiles(t *testing.T, p restore.Point) func() error {
	return func() error {
		return restore.Restorer{Host: n.Host}.Restore(t.Context(), []string{"files", mariadbtest.Directory(t)}, restore.Options{Point: p})
	}
}

// checkAlarms returns the status, and fails the test unless it has one alarm for each text, which contains it.
func (n testNode) checkAlarms(t *testing.T, texts ...string) backupstatus.Status {
	t.Helper()
	s, err := status.Reporter{Host: n.Host}.WriteStatus(t.Context(), nil)
	if err != nil || !slices.EqualFunc(s.Findings(s.Checked), texts, strings.Contains) {
		t.Errorf("the problems are %q, %v; want %q", s.Findings(s.Checked), err, texts)
	}
	return s
}

func (n testNode) checkRows(t *testing.T, table, want string) {
	t.Helper()
	if got := n.Query(t, "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop."+table); got != want {
		t.Errorf("%s has the rows %s, want %s", table, got, want)
	}
}

// TestRestartBeginsAChain: after a restart, the files can be those of an SST, or have another encryption.
func TestRestartBeginsAChain(t *testing.T) {
	n := startNode(t)
	n.check(t, n.backUp(t), false, "full, because")
	n.check(t, n.backUp(t), false, "incremental, because")
	n.Restart(t)
	n.check(t, n.backUp(t), false, "full, because the server was restarted")
}

// TestReplayInProof: what the logs lack, or what cannot be replayed, raises an alarm at the next backup.
func TestReplayInProof(t *testing.T) {
	n := startNode(t)
	n.check(t, n.backUp(t), false, "is proven", "skipped: the store has no earlier proven backup")
	if s := n.checkAlarms(t); !s.ReplayedUntil.IsZero() || s.RecoverableUntil.IsZero() {
		t.Errorf("%+v; want logs that are archived, but not replayed", s)
	}

	n.Query(t, "INSERT INTO shop.t VALUES (2); FLUSH BINARY LOGS; CREATE USER ann IDENTIFIED BY 'secret'; CREATE TABLE shop.m (i INT) ENGINE=MyISAM")
	n.check(t, n.backUp(t), false, "replayed 4 transactions", "equal in the schema")
	passed := n.checkAlarms(t)
	if !passed.ReplayedUntil.Equal(passed.NewestTime) || len(passed.Notes) != 1 || !strings.Contains(passed.Notes[0], "shop.m") {
		t.Errorf("%+v; want a replay to the newest backup, and a note about shop.m", passed)
	}

	n.check(t, n.restoreFiles(t, restore.Point{}), true, "does not replicate the rows of these tables", "shop.m", "--accept-loss")
	n.Query(t, "SET wsrep_on = 0, sql_log_bin = 0; INSERT INTO shop.t VALUES (3)")
	n.check(t, n.backUp(t), true, "is proven", "failed: the table shop.t has 2 rows")
	n.check(t, n.restoreTable(t, "refused", restore.Point{Backup: passed.Newest}), true, "nothing is restored", "shop.t has 2 rows", "--accept-loss")
	if s := n.checkAlarms(t, "shop.t has 2 rows"); s.Newest == passed.Newest || !s.ReplayedUntil.Equal(passed.ReplayedUntil) {
		t.Errorf("%+v; want a newer proven backup that is not replayed", s)
	}

	n.Query(t, "SET wsrep_on = 0; CREATE TABLE shop.local (i INT); SET wsrep_on = 1; ALTER TABLE shop.local ADD j INT DEFAULT 4711471")
	n.check(t, n.restoreTable(t, "t2", restore.Point{}), true, "ALTER TABLE shop.local ADD j INT", "doesn't exist", "the last safe point is: --backup")
	n.check(t, n.backUp(t), true, "is proven", "the transaction 0-1-")
	if s := n.checkAlarms(t, "ALTER TABLE shop.local ADD j INT"); strings.Contains(fmt.Sprint(s), "4711471") {
		t.Errorf("the status has a value of the statement: %+v", s)
	}
	n.check(t, n.restoreTable(t, "t2", restore.Point{}), false)
	n.checkRows(t, "t2", "1,2,3")

	n.check(t, n.backUp(t), false, "equal in")
	n.checkAlarms(t)
}

// TestUnsuitableLogs: the server logs no writes, or not all, for some time. That is an alarm, and afterwards a gap.
func TestUnsuitableLogs(t *testing.T) {
	for _, option := range []string{"skip_log_bin", "binlog_ignore_db = shop"} {
		t.Run(option, func(t *testing.T) {
			n := startNode(t)
			n.check(t, n.backUp(t), false)
			n.Query(t, "INSERT INTO shop.t VALUES (2)")
			n.check(t, n.archive(t), false)

			n.Configure(t, option)
			n.Restart(t)
			n.Query(t, "INSERT INTO shop.t VALUES (3)")
			n.checkAlarms(t, "db1 archives no binary logs", "have a gap")
			n.check(t, n.archive(t), true, "no binary logs that are suitable")

			n.Configure(t)
			n.Restart(t)
			n.Query(t, "INSERT INTO shop.t VALUES (4)")
			var gap catalog.GapError
			err := n.WithWorkDirectory(n.restoreTable(t, "refused", restore.Point{}))
			if !errors.As(err, &gap) || !gap.IsRecorded {
				t.Fatalf("%v; want a gap with its cause", err)
			}
			n.checkAlarms(t, "have a gap")
			n.check(t, n.restoreTable(t, "safe", restore.Point{Backup: gap.Backup.ID, Transaction: gap.After.Next()}), false)
			n.checkRows(t, "safe", "1,2")
			n.check(t, n.restoreTable(t, "rest", restore.Point{AcceptsLoss: true}), false, "WARNING: the restored data lack", "an incomplete state")
			n.checkRows(t, "rest", "1,2,4")

			n.check(t, n.backUp(t), false, "was skipped: the binary logs in the store have a gap")
			n.checkAlarms(t)
		})
	}
}

// TestFailedBackupIsAnAlarm: a copy that fails leaves nothing in the store but the record of its failure.
func TestFailedBackupIsAnAlarm(t *testing.T) {
	n := startNode(t, mariadbtest.StrictMode)
	n.check(t, n.backUp(t), false)
	t.Run("broken program", func(t *testing.T) {
		executable.Replace(t, "mariadb-backup", "echo 'error: cannot read ibdata1' >&2; exit 1")
		n.check(t, n.backUp(t), true)
	})
	n.checkAlarms(t, "cannot read ibdata1")
	n.check(t, n.backUp(t), false)
	n.checkAlarms(t)
}
