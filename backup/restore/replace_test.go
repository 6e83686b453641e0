package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/datadir"
	"holdfast/backup/disk/disktest"
	"holdfast/backup/node/nodetest"
	"holdfast/backup/status"
	"holdfast/internal/rules/backupstatus"
)

// The tests restore two times: the data "original" are replaced by "first", and these by "second".

// testRestoration returns a restore that will replace the content of the data directory by one file with this name.
func testRestoration(h Restorer, name string, previous *datadir.Restoration) datadir.Restoration {
	dir := filepath.Join(h.State, "mysql")
	return datadir.Restoration{
		Kind: datadir.ThisNode, Step: datadir.Prepared, Target: name, Previous: previous,
		Replacements: []datadir.Replacement{{Directory: dir, New: dir + ".restored-" + name, Old: dir + ".before-" + name}},
	}
}

// restoredHost returns a host on which a restore has replaced the data "original" by "first", and this restore.
func restoredHost(t *testing.T) (Restorer, *nodetest.FakeCluster, datadir.Restoration) {
	t.Helper()
	base, c := nodetest.NewHost(t, "")
	h := Restorer{Host: base}
	c.Online = []catalog.Node{{Name: "db2", Promoted: true}}
	r := testRestoration(h, "first", nil)
	disktest.Fill(t, r.Replacements[0].Directory, "original")
	disktest.Fill(t, r.Replacements[0].New, "first")
	if err := h.replaceData(t.Context(), r, false); err != nil {
		t.Fatal(err)
	}
	r, err := h.ReadRestoration()
	if err != nil {
		t.Fatal(err)
	}
	return h, c, r
}

// secondRestore returns a command that replaces the data "first" by "second". first is the restore before.
func secondRestore(t *testing.T, first datadir.Restoration) func(Restorer) error {
	return func(h Restorer) error {
		r := testRestoration(h, "second", &first)
		disktest.Fill(t, r.Replacements[0].New, "second")
		if err := h.SaveRestoration(r); err != nil {
			return err
		}
		return h.restoreData(t.Context(), datadir.ThisNode, Options{Yes: true})
	}
}

// killAt runs a command until it calls this method of the cluster, or prints a message that begins
// like this. There the command ends without any cleanup. Afterwards, killAt runs another command
// that locks the node, as the timer does.
func killAt(t *testing.T, h Restorer, c *nodetest.FakeCluster, point string, command func(Restorer) error) {
	t.Helper()
	killed, ended := false, make(chan bool)
	reach := func(what string) {
		if strings.HasPrefix(what, point) {
			killed = true
			runtime.Goexit()
		}
	}
	go func() {
		defer close(ended)
		h := h
		h.Printf = func(format string, args ...any) { reach(fmt.Sprintf(format, args...)) }
		c.OnCall = reach
		if err := command(h); err != nil {
			t.Error(err)
		}
	}()
	<-ended
	if c.OnCall = nil; !killed {
		t.Fatalf("the command did not reach %q", point)
	}
	if err := h.WithWorkDirectory(func() error { return nil }); err != nil {
		t.Fatal(err)
	}
}

// checkData fails the test if the server has other data, or if a command has failed.
func checkData(t *testing.T, h Restorer, when, want string, err error) {
	t.Helper()
	if got := disktest.Content(t, filepath.Join(h.State, "mysql")); err != nil || got != want {
		t.Errorf("%s, the server has the data %q, want %q: %v", when, got, want, err)
	}
}

// TestKilledPreparation: a restore that is killed, or fails, while it prepares its data changes nothing. The restore
// before it can still be undone.
func TestKilledPreparation(t *testing.T) {
	backups := catalog.Read([]catalog.Snapshot{{ID: "1", Tags: catalog.Backup{ID: "a"}.Tags()}}, time.Now()).Backups
	for _, isKilled := range []bool{true, false} {
		h, c, first := restoredHost(t) // its restic restores nothing
		r := testRestoration(h, "second", &first)
		r.Step = datadir.Preparing
		disktest.Fill(t, r.Replacements[0].New, "half of the data")
		prepare := func(h Restorer) error {
			return h.prepareRestore(t.Context(), source{chain: backups, ledger: h.newLedger(Point{})}, r)
		}
		if isKilled {
			killAt(t, h, c, "restoring the backup", prepare)
		} else if err := prepare(h); err == nil {
			t.Error("the preparation succeeded without a backup")
		}
		if left := disktest.Content(t, r.Replacements[0].New); left != "missing" {
			t.Errorf("killed %v: the restored data are %q", isKilled, left)
		}
		checkData(t, h, "after the preparation", "first", nil)
		checkData(t, h, "after undo", "original", h.Undo(t.Context(), true))
	}
}

// TestKilledRestore kills the second restore at each step. Then restore must complete it, and undo must go back. If no
// server has started with the second data, another undo undoes the first restore. Otherwise it brings the second data
// back, which may have new writes.
func TestKilledRestore(t *testing.T) {
	for point, next := range map[string]string{
		"stop":                         "original",
		"the replaced content of":      "second",
		"start":                        "second",
		"restored: second":             "second",
		"to bring the replaced data b": "second",
	} {
		h, c, first := restoredHost(t)
		killAt(t, h, c, point, secondRestore(t, first))
		checkData(t, h, "killed at "+point+", after undo", "first", h.Undo(t.Context(), true))
		checkData(t, h, "killed at "+point+", after another undo", next, h.Undo(t.Context(), true))

		h, c, first = restoredHost(t)
		killAt(t, h, c, point, secondRestore(t, first))
		if r, err := h.ReadRestoration(); err != nil || r.IsUnfinished() {
			checkData(t, h, "killed at "+point+", after restore", "second", h.restoreData(t.Context(), datadir.ThisNode, Options{Yes: true}))
		}
		checkData(t, h, "killed at "+point+", at the end", "second", nil)
	}
}

// TestKilledUndo kills the undo of the second restore at each step. Then undo must complete it, and restore must bring
// the second data back: the old ones may be damaged, so that no server starts with them.
func TestKilledUndo(t *testing.T) {
	for _, restoreEnds := range []bool{true, false} {
		for _, point := range []string{"stop", "the replaced content of", "start"} {
			for command, want := range map[string]string{"undo": "first", "restore": "second"} {
				h, c, first := restoredHost(t)
				if restore := secondRestore(t, first); !restoreEnds {
					killAt(t, h, c, "the replaced content of", restore)
				} else if err := restore(h); err != nil {
					t.Fatal(err)
				}
				killAt(t, h, c, point, func(h Restorer) error { return h.Undo(t.Context(), true) })
				complete := func(ctx context.Context) error { return h.Undo(ctx, true) }
				if command == "restore" {
					complete = func(ctx context.Context) error { return h.restoreData(ctx, datadir.ThisNode, Options{Yes: true}) }
				}
				when := fmt.Sprintf("restore complete: %v, undo killed at %s, then %s", restoreEnds, point, command)
				checkData(t, h, when, want, complete(t.Context()))
			}
		}
	}
}

// TestKilledDeletion: a restore has replaced nothing, so undo only deletes the restored data. If undo is killed before it
// deletes them, the restore can still continue. Afterwards, the restored data must not be used any more.
func TestKilledDeletion(t *testing.T) {
	h, c, first := restoredHost(t)
	killAt(t, h, c, "stop", secondRestore(t, first))
	c.Calls = nil
	killAt(t, h, c, "enable", func(h Restorer) error { return h.Undo(t.Context(), true) })
	if r, err := h.ReadRestoration(); err != nil || r.Target != "second" || r.Step != datadir.Prepared || slices.Contains(c.Calls, "stop") {
		t.Errorf("before the deletion, the last restore is %+v, %v; called %v", r, err, c.Calls)
	}
	killAt(t, h, c, "deleted the restored data", func(h Restorer) error { return h.Undo(t.Context(), true) })
	if r, err := h.ReadRestoration(); err != nil || r.Target != "first" || r.Step != datadir.Finished {
		t.Errorf("the last restore is %+v, %v; want the first one", r, err)
	}
	checkData(t, h, "after the deletion", "first", nil)
}

// TestUndoKeepsOldData: if undo fails and is repeated, it must never delete the old data, which exist only once. Each
// further undo exchanges the old and the restored data.
func TestUndoKeepsOldData(t *testing.T) {
	for _, failing := range []string{"stop", "start"} {
		h, c, r := restoredHost(t)
		c.Errors[failing] = errors.New("interrupted")
		for range 2 {
			if err := h.Undo(t.Context(), true); err == nil {
				t.Fatalf("undo succeeded, but %s failed", failing)
			}
		}
		delete(c.Errors, failing)
		for _, want := range []string{"original", "first", "original"} {
			checkData(t, h, "after a failed "+failing, want, h.Undo(t.Context(), true))
		}
		if got := disktest.Content(t, r.Replacements[0].New); got != "first" {
			t.Errorf("the restored data are %q", got)
		}
	}
}

// TestUndoWithoutOldData: if the operator has deleted the old data, undo must not stop the servers.
func TestUndoWithoutOldData(t *testing.T) {
	h, c, r := restoredHost(t)
	if err := os.RemoveAll(r.Replacements[0].Old); err != nil {
		t.Fatal(err)
	}
	c.Calls = nil
	if err := h.Undo(t.Context(), true); err == nil || slices.Contains(c.Calls, "stop") {
		t.Errorf("%v; called %v", err, c.Calls)
	}
	checkData(t, h, "after undo", "first", nil)
}

// TestNodeOfClusterRestore: all servers wait for that of the node on which the cluster is restored, and undo brings the
// old data of this node back.
func TestNodeOfClusterRestore(t *testing.T) {
	for _, test := range []struct {
		name          string
		db1, db2      catalog.Node // the restore runs on db1
		restore, undo string       // part of the error; "": it is possible
	}{
		{"all nodes serve", catalog.Node{Promoted: true}, catalog.Node{Promoted: true}, "", ""},
		{"all servers are stopped", catalog.Node{}, catalog.Node{}, "", ""},
		{"standby", catalog.Node{Standby: true}, catalog.Node{Promoted: true}, "pcs node unstandby db1", "pcs node unstandby db1"},
		{"standby, and all servers are stopped", catalog.Node{Standby: true}, catalog.Node{}, "pcs node unstandby db1", "pcs node unstandby db1"},
		{"another node is in standby", catalog.Node{Promoted: true}, catalog.Node{Standby: true}, "", ""},
		{"only another node serves", catalog.Node{}, catalog.Node{Promoted: true}, "run the command on a node", ""},
	} {
		h, c, r := restoredHost(t)
		h.Node, test.db1.Name, test.db2.Name = "db1", "db1", "db2"
		c.Online = []catalog.Node{test.db1, test.db2}
		r.Kind = datadir.WholeCluster
		if err := h.SaveRestoration(r); err != nil {
			t.Fatal(err)
		}
		for command, want := range map[string]string{"restore": test.restore, "undo": test.undo} {
			err := h.Undo(t.Context(), false) // always an error, which says what undo would do
			if command == "restore" {
				err = h.restoreData(t.Context(), datadir.WholeCluster, Options{Yes: true}) // the store has no backup
			}
			if want = cmp.Or(want, map[string]string{"restore": "restic", "undo": "add --yes"}[command]); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s, %s: %v; want %q", test.name, command, err, want)
			}
		}
	}
}

// TestOnlyServingNode: only db1 serves, so it has writes that exist nowhere else. Its data must not be replaced, unless an
// interrupted restore has done so already.
func TestOnlyServingNode(t *testing.T) {
	h, c, first := restoredHost(t)
	h.Node = "db1"
	c.Online = []catalog.Node{{Name: "db1", Promoted: true}, {Name: "db2", Standby: true}}
	c.Calls = nil
	for name, command := range map[string]func(Restorer) error{
		"restore": func(h Restorer) error { return h.restoreData(t.Context(), datadir.ThisNode, Options{Yes: true}) },
		"undo":    func(h Restorer) error { return h.Undo(t.Context(), true) },
	} {
		if err := command(h); err == nil || !strings.Contains(err.Error(), "no other node is promoted") || slices.Contains(c.Calls, "stop") {
			t.Errorf("%s: %v; called %v", name, err, c.Calls)
		}
		checkData(t, h, "after "+name, "first", nil)
	}
	first.Step = datadir.Starting
	if err := h.SaveRestoration(first); err != nil {
		t.Fatal(err)
	}
	checkData(t, h, "after an interrupted restore and undo", "original", h.Undo(t.Context(), true))
}

// TestObstacleBeforeReplacement: the restored data are ready, but the data of db1 must not be replaced now. The restored data
// are kept, and the same command continues later. This also holds if a restore was interrupted while the servers stopped, and
// the operator has started them again.
func TestObstacleBeforeReplacement(t *testing.T) {
	for _, test := range []struct {
		kind     datadir.Kind
		db1, db2 bool  // whether they are promoted
		status   error // of reading the status
		want     string
	}{
		{datadir.ThisNode, true, false, nil, "no other node is promoted"},
		{datadir.WholeCluster, false, true, nil, "wait until pcs status shows db1 as promoted"},
		{datadir.WholeCluster, true, true, errors.New("Pacemaker restarts"), "Pacemaker restarts"},
	} {
		h, c, first := restoredHost(t)
		h.Node, c.Online = "db1", []catalog.Node{{Name: "db1", Promoted: true}, {Name: "db2", Promoted: true}}
		r := testRestoration(h, "second", &first)
		r.Kind = test.kind
		disktest.Fill(t, r.Replacements[0].New, "second")
		if err := h.SaveRestoration(r); err != nil {
			t.Fatal(err)
		}
		restore := func(h Restorer) error { return h.restoreData(t.Context(), test.kind, Options{Yes: true}) }
		killAt(t, h, c, "stop", restore)
		c.Online[0].Promoted, c.Online[1].Promoted, c.Errors["nodes"], c.Calls = test.db1, test.db2, test.status, nil
		err := restore(h)
		if err == nil || !strings.Contains(err.Error(), test.want) || !strings.Contains(err.Error(), "to use the restored data, run: ") || slices.Contains(c.Calls, "stop") {
			t.Errorf("%v; called %v; want %q", err, c.Calls, test.want)
		}
		checkData(t, h, test.want, "first", nil)
		c.Online[0].Promoted, c.Online[1].Promoted, c.Errors["nodes"] = true, true, nil
		checkData(t, h, "without the obstacle", "second", restore(h))
	}
}

// TestStatusWithoutStore: a restore was interrupted, and the store is away. The operator needs the store neither to continue
// nor to go back, and must read this.
func TestStatusWithoutStore(t *testing.T) {
	h, c, first := restoredHost(t)
	unreachable := errors.New("connection refused")
	if err := h.AddRestoration(unreachable); err.Error() != "connection refused" {
		t.Errorf("after a complete restore: %v", err)
	}
	killAt(t, h, c, "start", secondRestore(t, first))
	err := h.AddRestoration(unreachable)
	if !strings.HasPrefix(err.Error(), "connection refused. A restore on this node is not finished; to use the restored data, run: ") {
		t.Errorf("after an interrupted restore: %v", err)
	}
}

// TestStatusShowsOldData: the data that each restore has replaced, and those that the galera agent has kept before an SST,
// fill the disk until the operator deletes them.
func TestStatusShowsOldData(t *testing.T) {
	h, _, first := restoredHost(t)
	if err := secondRestore(t, first)(h); err != nil {
		t.Fatal(err)
	}
	disktest.Fill(t, filepath.Join(h.State, "mysql.20261221T120000Z"))
	disktest.Fill(t, filepath.Join(h.State, "binlog", "holdfast-20261221T120000Z"))
	nodetest.StopServer(t, h.Host, h.State+"/mysql", h.State+"/binlog/holdfast")
	var out strings.Builder
	h.Printf = func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	status.Reporter{Host: h.Host}.PrintStatus(t.Context(), backupstatus.Status{})
	for _, want := range []string{"mysql.before-first, ", "mysql.before-second, ", "mysql.20261221T120000Z, ", "holdfast-20261221T120000Z, "} {
		if strings.Count(out.String(), want) != 1 {
			t.Errorf("the status does not contain %q once:\n%s", want, out.String())
		}
	}
}
