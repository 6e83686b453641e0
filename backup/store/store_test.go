package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/tests/executable"
)

func TestLocationHidesThePassword(t *testing.T) {
	t.Parallel()
	for location, want := range map[string]string{
		"rest:https://user:secret@store:8000/": "rest:https://store:8000/",
		"sftp:backup@store:/srv/holdfast":      "sftp:backup@store:/srv/holdfast",
		"/mnt/backup":                          "/mnt/backup",
	} {
		if got := (Store{Environment: []string{"AWS_X=y", "RESTIC_REPOSITORY=" + location}}).Location(); got != want {
			t.Errorf("%s: %s, want %s", location, got, want)
		}
	}
}

// testStore returns a store whose restic is a shell script, and the directory in which the script runs.
func testStore(t *testing.T, restic string) (Store, string) {
	t.Helper()
	dir := t.TempDir()
	executable.Replace(t, "restic", "cd "+dir+"\n"+restic)
	return Store{}, dir
}

// TestLockedStore: a killed restic has left a lock, which "restic unlock" removes.
func TestLockedStore(t *testing.T) {
	s, dir := testStore(t, `
		echo "unable to open cache: permission denied" >&2
		case $1 in
		unlock) touch unlocked ;;
		restore) case "$*" in *--no-lock*) ;; *) echo "unable to create lock in backend: repository is already locked" >&2; exit 1 ;; esac ;;
		*) [ -e unlocked ] || { echo "unable to create lock in backend: repository is already locked exclusively by PID 7 on db3" >&2; exit 11; }
			echo '{"snapshot_id":"ab"}' ;;
		esac`)
	if err := s.Load(t.Context(), "ab", filepath.Join(dir, "restored")); err != nil {
		t.Errorf("a restore must ignore the lock: %v", err)
	}
	if id, err := s.Save(t.Context(), dir, "db1", nil); err != nil || id != "ab" {
		t.Errorf("saved %q, %v", id, err)
	}
}

// TestStoreRestarts: the store restarts during a restore, which waits for it. If the store answers, but the restore fails
// again, the reason is another one. If the store does not return, the restore fails.
func TestStoreRestarts(t *testing.T) {
	s, dir := testStore(t, `
		echo "$1" >> calls
		[ $(wc -l < calls) -gt $(cat outage) ] || { echo "ssh: connect to host nas port 22: Connection refused" >&2; exit 1; }
		case "$*" in
		snapshots*) echo '[]' ;;
		*damaged*) echo "Fatal: the pack is damaged" >&2; exit 1 ;;
		ls*unreadable*) echo 'Ignoring "unreadable": ciphertext verification failed' >&2 ;;
		restore*unreadable*) echo "Fatal: ciphertext verification failed" >&2; exit 1 ;;
		ls*) echo '{"type":"file","name":"binlog.000001"}' ;;
		esac`)
	for _, test := range []struct {
		snapshot, outage string // the number of calls that fail
		want             string // part of the error
	}{{"ab", "0", ""}, {"ab", "4", ""}, {"damaged", "0", "the pack is damaged"}, {"unreadable", "0", "verification failed"}, {"ab", "1000", "Connection refused"}} {
		for name, read := range map[string]func(context.Context) error{
			"load": func(ctx context.Context) error { return s.Load(ctx, test.snapshot, filepath.Join(dir, "work")) },
			"list": func(ctx context.Context) error {
				files, err := s.ListFiles(ctx, test.snapshot)
				if err == nil && len(files) != 1 {
					t.Errorf("%+v: the snapshot has the files %v", test, files)
				}
				return err
			},
		} {
			if err := errors.Join(os.WriteFile(filepath.Join(dir, "outage"), []byte(test.outage), 0o600), os.RemoveAll(filepath.Join(dir, "calls"))); err != nil {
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

// TestPartialList: restic exits with 0 although it has left snapshots out.
func TestPartialList(t *testing.T) {
	const both, first = `echo '[{"id":"a"},{"id":"b"}]'`, `echo '[{"id":"a"}]'`
	const broken, banner = `echo "could not load snapshots: connection lost" >&2; echo '[]'`, `echo "subprocess ssh: Welcome" >&2; `
	for _, test := range []struct {
		name, once, later, list string // the first and the later answers of "snapshots", and that of "list"
		want                    string // part of the error, or of the unreadable snapshots
	}{
		{"whole", both, "exit 1", "exit 1", "<nil> []"},
		{"banner", banner + both, "exit 1", "echo a b", "<nil> []"},
		{"another node adds a snapshot", banner + first, banner + both, "echo a b", "<nil> []"},
		{"damaged snapshot", banner + first, banner + first, "echo a b", "<nil> [restic cannot read the file snapshots/b]"},
		{"the connection breaks once", broken, both, "echo a b", "<nil> []"},
		{"the connection breaks twice", broken, broken, "echo a b", "is not available: restic: could not load snapshots"},
		{"the connection stays broken", broken, broken, "echo 'Fatal: connection lost' >&2; exit 1", "is not available: restic: connection lost"},
	} {
		s, _ := testStore(t, "if [ $1 = list ]; then "+test.list+"; elif [ -e called ]; then "+test.later+"; else touch called; "+test.once+"; fi")
		if c, err := s.Read(t.Context()); !strings.Contains(fmt.Sprint(err, c.Unreadable), test.want) {
			t.Errorf("%s: %v, %q; want %s", test.name, err, c.Unreadable, test.want)
		}
	}
}

func TestIncompleteSnapshotIsDeleted(t *testing.T) {
	s, dir := testStore(t, `
		[ "$1" = backup ] || { echo "$*" > deleted; exit; }
		echo '{"snapshot_id":"ab"}'; echo "error: ibdata1 vanished" >&2; exit 3`)
	_, err := s.Save(t.Context(), "", "db1", nil)
	deleted, _ := os.ReadFile(filepath.Join(dir, "deleted"))
	if err == nil || !strings.Contains(err.Error(), "vanished") || !strings.HasPrefix(string(deleted), "forget ab ") {
		t.Errorf("%v; ran restic %q", err, deleted)
	}
}
