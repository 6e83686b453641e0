package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/agents/backup/catalog"
	"holdfast/crmbridge/backup"
	"holdfast/tests/executable"
)

// fakeCluster records which methods are called.
type fakeCluster struct {
	online []catalog.Node
	calls  []string
	errors map[string]error // the results, by method
	onCall func(method string)
	// disabled is true while the node is in standby, or the resource is disabled.
	disabled bool
}

// call records the call of a method, and returns the error that the test has set for this method.
func (f *fakeCluster) call(name string) error {
	f.calls = append(f.calls, name)
	if f.onCall != nil {
		f.onCall(name)
	}
	return f.errors[name]
}

// nodes returns the nodes that the test has set.
func (f *fakeCluster) nodes(context.Context) ([]catalog.Node, error) {
	return f.online, f.call("nodes")
}

// galeraUUID always returns "c".
func (f *fakeCluster) galeraUUID(context.Context) (string, error) { return "c", f.call("galeraUUID") }

// acquireLock only records the call.
func (f *fakeCluster) acquireLock(context.Context) error { return f.call("acquireLock") }

// releaseLock only records the call.
func (f *fakeCluster) releaseLock(context.Context) error { return f.call("releaseLock") }

// stop disables the servers, also if it fails or is killed while it waits for them.
func (f *fakeCluster) stop(context.Context, restoreKind) error {
	f.disabled = true
	return f.call("stop")
}

// isDisabled returns what the test, stop, enable or start has set.
func (f *fakeCluster) isDisabled(context.Context, restoreKind) (bool, error) {
	return f.disabled, f.call("isDisabled")
}

// enable enables the servers, unless it is killed.
func (f *fakeCluster) enable(context.Context, restoreKind) error {
	err := f.call("enable")
	f.disabled = false
	return err
}

// start enables the servers, unless it is killed.
func (f *fakeCluster) start(context.Context, restoreKind) error {
	err := f.call("start")
	f.disabled = false
	return err
}

// testHost returns a host whose files are in a new directory, and whose restic is a shell script.
func testHost(t *testing.T, restic string) (host, *fakeCluster) {
	t.Helper()
	dir := t.TempDir()
	executable.Write(t, filepath.Join(dir, "restic"), "#!/bin/sh\ncd "+dir+"\n"+restic)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	c := &fakeCluster{errors: map[string]error{}}
	printf := func(format string, args ...any) { t.Logf(format, args...) }
	return host{
		settings: settings{work: filepath.Join(dir, "work")}, state: filepath.Join(dir, "state"), cluster: c,
		store: store{printf: printf}, printf: printf,
	}, c
}

// stopServer replaces the programs of MariaDB: no server runs, and the option files have these paths.
func stopServer(t *testing.T, h host, datadir, binaryLog string) {
	t.Helper()
	programs := filepath.Dir(h.work)
	help := "datadir " + datadir + "\nlog-bin " + binaryLog + "\nlog-slave-updates TRUE\nwsrep-gtid-mode TRUE\nwsrep-gtid-domain-id 1"
	executable.Write(t, filepath.Join(programs, "mariadb"), "#!/bin/sh\nexit 1\n")
	executable.Write(t, filepath.Join(programs, "mariadbd"), "#!/bin/sh\necho '"+help+"'\n")
}

// TestLockedStore: a killed restic has left a lock, which "restic unlock" removes.
func TestLockedStore(t *testing.T) {
	h, _ := testHost(t, `
		case $1 in
		unlock) touch unlocked ;;
		restore) case "$*" in *--no-lock*) ;; *) echo "unable to create lock in backend: repository is already locked" >&2; exit 1 ;; esac ;;
		*) [ -e unlocked ] || { echo "unable to create lock in backend: repository is already locked exclusively by PID 7 on db3" >&2; exit 1; }
			echo '{"snapshot_id":"ab"}' ;;
		esac`)
	if err := h.store.load(t.Context(), "ab", filepath.Join(h.state, "restored")); err != nil {
		t.Errorf("a restore must ignore the lock: %v", err)
	}
	if id, err := h.store.save(t.Context(), h.state, "db1", nil); err != nil || id != "ab" {
		t.Errorf("saved %q, %v", id, err)
	}
}

// TestStoreRestarts: the store restarts during a restore, which waits for it. If the store answers, but the restore fails
// again, the reason is another one. If the store does not return, the restore fails.
func TestStoreRestarts(t *testing.T) {
	h, _ := testHost(t, `
		echo "$1" >> calls
		[ $(wc -l < calls) -gt $(cat outage) ] || { echo "ssh: connect to host nas port 22: Connection refused" >&2; exit 1; }
		case "$*" in
		snapshots*) echo '[]' ;;
		*damaged*) echo "Fatal: the pack is damaged" >&2; exit 1 ;;
		ls*) echo '{"type":"file","name":"binlog.000001"}' ;;
		esac`)
	programs := filepath.Dir(h.work)
	for _, test := range []struct {
		snapshot, outage string // the number of calls that fail
		want             string // part of the error
	}{{"ab", "0", ""}, {"ab", "4", ""}, {"damaged", "0", "the pack is damaged"}, {"ab", "1000", "Connection refused"}} {
		for name, read := range map[string]func(context.Context) error{
			"load": func(ctx context.Context) error { return h.store.load(ctx, test.snapshot, h.work) },
			"list": func(ctx context.Context) error {
				files, err := h.store.listFiles(ctx, test.snapshot)
				if err == nil && len(files) != 1 {
					t.Errorf("%+v: the snapshot has the files %v", test, files)
				}
				return err
			},
		} {
			if err := errors.Join(os.WriteFile(filepath.Join(programs, "outage"), []byte(test.outage), 0o600), os.RemoveAll(filepath.Join(programs, "calls"))); err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				if err := read(t.Context()); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
					t.Errorf("%s, %+v: %v", name, test, err)
				}
			})
		}
	}
}

func TestIncompleteSnapshotIsDeleted(t *testing.T) {
	h, _ := testHost(t, `
		[ "$1" = backup ] || { echo "$*" > deleted; exit; }
		echo '{"snapshot_id":"ab"}'; echo "error: ibdata1 vanished" >&2; exit 3`)
	_, err := h.store.save(t.Context(), "", "db1", nil)
	deleted, _ := os.ReadFile(filepath.Join(filepath.Dir(h.work), "deleted"))
	if err == nil || !strings.Contains(err.Error(), "vanished") || string(deleted) != "forget ab\n" {
		t.Errorf("%v; ran restic %q", err, deleted)
	}
}

func TestStatusFileContainsProblem(t *testing.T) {
	h, _ := testHost(t, `echo "connection refused" >&2; exit 1`)
	path := h.stateFile("status.json")
	if err := writeJSON(path, backup.Status{Newest: "a"}, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := h.writeStatus(t.Context(), errors.New("no space")); err != nil {
		t.Fatal(err)
	}
	var s backup.Status
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &s) != nil || s.Newest != "a" || s.Problem != "no space" || !s.Checked.IsZero() {
		t.Errorf("%v: %s", err, text)
	}
}

// TestRunReleasesOldLock: a run first releases the lock of a killed run, even if this node makes no backup now, for
// example because it has the floating IP.
func TestRunReleasesOldLock(t *testing.T) {
	h, c := testHost(t, "echo '[]'")
	if err := h.backUp(t.Context(), runOptions{}); err != nil || len(c.calls) == 0 || c.calls[0] != "releaseLock" {
		t.Errorf("%v; called %v", err, c.calls)
	}
}

// TestRunningClusterWithoutLocalServer: the server of this node is stopped, but the cluster runs if another node is
// promoted.
func TestRunningClusterWithoutLocalServer(t *testing.T) {
	h, c := testHost(t, "")
	h.server.options = []string{"--socket=/does/not/exist"}
	for _, test := range []struct {
		promoted bool
		want     string
	}{{false, ""}, {true, "c"}} {
		c.online = []catalog.Node{{Name: "db1"}, {Name: "db2", Promoted: test.promoted}}
		if uuid, err := h.runningCluster(t.Context()); err != nil || uuid != test.want {
			t.Errorf("db2 is promoted: %v; the running cluster is %q, %v; want %q", test.promoted, uuid, err, test.want)
		}
	}
}

// TestLockNode: the directory of the lock file is missing after a boot. Only root may open the file, because every user
// who can open it could lock it.
func TestLockNode(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "holdfast", "backup.lock")
	lock, err := lockNode(path)
	if err != nil {
		t.Fatal(err)
	}
	defer lock.Close()
	if info, err := lock.Stat(); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v; want the mode 0600", info, err)
	}
	if _, err := lockNode(path); err == nil || !strings.Contains(err.Error(), "another holdfast-backup") {
		t.Errorf("a second lock: %v", err)
	}
}

// TestWorkDirectory: a run deletes what a killed run has left, but neither the files of others nor those of another node
// that has mounted the same WORK_DIRECTORY.
func TestWorkDirectory(t *testing.T) {
	h, _ := testHost(t, "")
	other := h
	for hostname, h := range map[string]*host{"db1": &h, "db2": &other} {
		s, err := parseSettings("RESTIC_REPOSITORY=/x\nRESTIC_PASSWORD_FILE=/y\nWORK_DIRECTORY="+h.state, hostname)
		if err != nil {
			t.Fatal(err)
		}
		h.settings = s
	}
	fill(t, h.state, "copy")
	fill(t, h.work, "left by a killed run")
	fill(t, other.work, "new")
	err := h.withWorkDirectory(func() error { fill(t, h.work, "new"); return nil })
	if got, want := content(t, h.state), "copy "+filepath.Base(other.work); err != nil || got != want || content(t, other.work) != "new" {
		t.Errorf("%v; WORK_DIRECTORY has the files %q, want %q with its content", err, got, want)
	}
}

func TestNoSpace(t *testing.T) {
	t.Parallel()
	err := withSpace(t.Context(), t.TempDir(), 1<<60, func(context.Context) error { t.Error("the function was called without enough free space"); return nil })
	if err == nil || !strings.Contains(err.Error(), "are needed; make room") {
		t.Errorf("%v", err)
	}
}

// TestProgramsEndWithParent: if holdfast-backup is killed, its child processes end. Otherwise the scratch server,
// which runs as another user, would run for ever. The test starts itself as the program that is killed.
func TestProgramsEndWithParent(t *testing.T) {
	if os.Getenv("KILL_ME") != "" {
		p := program{command: []string{"sh", "-c", "echo $$; exec sleep 600"}, stdout: os.Stdout}
		if os.Getuid() == 0 {
			p.account = &syscall.Credential{Uid: 65534, Gid: 65534}
		}
		_, _ = runner{}.run(t.Context(), p)
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestProgramsEndWithParent$")
	cmd.Env = append(os.Environ(), "KILL_ME=yes")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	var child int
	if err == nil {
		_, err = fmt.Fscan(out, &child)
	}
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait() // killed
	for isRunning(child) {
		time.Sleep(10 * time.Millisecond) // until the test's own deadline
	}
}

// isRunning reports whether a process exists and is no zombie.
func isRunning(pid int) bool {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	return err == nil && syscall.Kill(pid, 0) == nil && !strings.Contains(string(text), ") Z ")
}
