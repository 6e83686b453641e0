package store

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/base/program"
	"holdfast/internal/rules/backupstatus"
	"holdfast/tests/executable"
)

// testSession is testStore for several calls of one command. The script gets its arguments written to the file calls.
func testSession(t *testing.T, restic string) (s Store, calls func() string) {
	t.Helper()
	dir := t.TempDir()
	executable.Replace(t, "restic", "cd "+dir+"; echo $* >> calls\n"+restic)
	s = New(program.Runner{}, []string{"RESTIC_REPOSITORY=s3:http://127.0.0.1/a"}, io.Discard)
	s.session.lockFile = filepath.Join(dir, "lock")
	return s, func() string {
		text, _ := os.ReadFile(filepath.Join(dir, "calls")) // then the test fails
		return string(text)
	}
}

// TestEndlessRetries: restic 0.18 repeats a request with a wrong key for a quarter of an hour. The real one is in s3_test.go.
func TestEndlessRetries(t *testing.T) {
	s, calls := testSession(t, `for i in 1 2 3; do echo "Stat(<config/>) returned error, retrying after 1s: Stat: wrong Access Key" >&2; done
		sleep 600`)
	for range 2 {
		const want = "the backup store s3:http://127.0.0.1/a is not available: restic: Stat: wrong Access Key"
		if _, err := s.Read(t.Context()); err == nil || err.Error() != want {
			t.Errorf("%v, want %s", err, want)
		}
		s.session.failedAt = time.Now() // also on a slow machine
	}
	if strings.Count(calls(), "snapshots") != 1 {
		t.Errorf("the second call has waited again:\n%s", calls())
	}
	if err := s.Exec(t.Context(), []string{"check"}, io.Discard); err == nil || !strings.Contains(err.Error(), "wrong Access Key") {
		t.Errorf("holdfast-backup restic check: %v", err)
	}
}

// TestSlowStore: a store that passes the test gets its time.
func TestSlowStore(t *testing.T) {
	s, calls := testSession(t, `[ $1 = snapshots ] || { touch tested; exit; }
		echo "List(snapshot) returned error, retrying after 1s: slow down" >&2; until [ -e tested ]; do sleep 0.1; done; echo '[]'`)
	if _, err := s.Read(t.Context()); err != nil || !strings.Contains(calls(), "cat config") {
		t.Errorf("%v\n%s", err, calls())
	}
}

func TestCacheIsUsedAfterOneWholeList(t *testing.T) {
	const damaged = `[ $1 != list ] || { echo a; exit; }; echo "Ignoring a" >&2; echo '[]'`
	for restic, want := range map[string]int{"echo '[]'": 1, damaged: 0} {
		s, calls := testSession(t, restic)
		_, first := s.Read(t.Context())
		_, second := s.Read(t.Context())
		_, third := s.ReadUncached(t.Context())
		if err := cmp.Or(first, second, third); err != nil || strings.Count(calls(), "--no-cache=false --option s3.connections=64") != want {
			t.Errorf("%v; want %d calls with the cache:\n%s", err, want, calls())
		}
	}
}

func TestCheck(t *testing.T) {
	const unopened = `echo "Fatal: unable to open config file: Stat: `
	for restic, want := range map[string]backupstatus.AccessState{
		"": backupstatus.Usable,
		unopened + `stat /a/config: no such file or directory" >&2; exit 1`:                          backupstatus.Missing,
		unopened + `The Access Key Id you provided does not exist" >&2; exit 1`:                      backupstatus.Unavailable,
		`echo "Fatal: wrong password or no key found" >&2; exit 1`:                                   backupstatus.Unavailable,
		`case $* in *--no-lock*) ;; *) echo "unable to create lock: read-only" >&2; exit 1; esac`:    backupstatus.ReadOnly,
		`case $* in *--no-lock*) ;; *) echo "repository is already locked by db2" >&2; exit 1; esac`: backupstatus.Usable,
	} {
		if s, _ := testSession(t, restic); s.Check(t.Context()).State != want {
			t.Errorf("%s: %+v, want %s", restic, s.Check(t.Context()), want)
		}
	}
}

// TestUnlock: restic must not see the processes of this machine, and so must not run beside a restic with a lock.
func TestUnlock(t *testing.T) {
	s, _ := testSession(t, `echo $$`)
	release, err := s.announce(t.Context(), program.Program{Command: []string{"backup"}})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := s.Exec(t.Context(), []string{"unlock"}, &out); err == nil || out.Len() > 0 {
		t.Errorf("beside a backup: %v, %q", err, &out)
	}
	release()
	if a, err := s.run(t.Context(), program.Program{Command: []string{"unlock"}, HasOwnPIDs: true}); a.output != "1\n" {
		t.Errorf("restic has the PID %q, %v; want 1", a.output, err)
	}
}

func TestBannerIsNoRefusal(t *testing.T) {
	const banner = `echo "subprocess ssh: Unauthorized access is prohibited" >&2; `
	for restic, want := range map[string]backupstatus.AccessState{
		`echo "Fatal: unable to open config file: Lstat: file does not exist" >&2; exit 1`: backupstatus.Missing,
		`echo "Fatal: unable to open config file: Lstat: permission denied" >&2; exit 1`:   backupstatus.Unavailable,
		`echo "subprocess ssh: backup@nas: Permission denied (publickey)." >&2
		echo "Fatal: unable to open repository at sftp:nas:a: unable to start the sftp session" >&2; exit 1`: backupstatus.Unavailable,
	} {
		s, _ := testSession(t, banner+restic)
		if got := s.Check(t.Context()); got.State != want {
			t.Errorf("%s: %+v, want %s", restic, got, want)
		}
	}
}

// onProgress makes the ticks short, and calls do with each line of progress.
func onProgress(s Store, do func(line string)) {
	s.session.pause, s.session.progress = 5*time.Millisecond, lineWriter(do)
}

type lineWriter func(string)

func (w lineWriter) Write(line []byte) (int, error) {
	w(string(line))
	return len(line), nil
}

// TestOutageAfterAnAnswer: a store that has answered gets its time, although the restic before has failed.
func TestOutageAfterAnAnswer(t *testing.T) {
	const outage = `; echo "Load(<data/ab>) returned error, retrying after 1s: refused" >&2; until [ -e waited ]; do :; done`
	for name, before := range map[string]string{
		"the store has a lock": `case $* in *--no-lock*) ;; *) echo "unable to create lock in backend: locked" >&2; exit 1; esac`,
		"restic has worked":    `until [ -e worked ]; do :; done`,
	} {
		s, calls := testSession(t, `[ $1 != cat ] || { echo "Fatal: refused" >&2; exit 1; }; `+before+outage)
		dir := filepath.Dir(s.session.lockFile)
		ctx, cancel := context.WithCancel(t.Context())
		onProgress(s, func(line string) {
			switch {
			case strings.Contains(line, " in 1m0s"):
				executable.Write(t, dir+"/worked", "")
			case strings.Contains(calls(), "cat config"):
				cancel() // instead of the wait for the next attempt
			case strings.Contains(line, "restic: refused"):
				executable.Write(t, dir+"/waited", "")
			}
		})
		if err := s.Load(ctx, "ab", dir+"/restored"); err != nil {
			t.Errorf("%s: %v\n%s", name, err, calls())
		}
		cancel()
	}
}

func TestOpenedStoreIsReached(t *testing.T) {
	s, _ := testSession(t, "")
	if err := s.open(t.Context(), "--no-lock"); err != nil || !s.session.isReached {
		t.Errorf("%v; the next attempt of a restore would end at the first outage", err)
	}
}

// TestSilentStore: the login takes a time that is longer than a person waits, or it never ends.
func TestSilentStore(t *testing.T) {
	for _, test := range []struct {
		isImpatient bool
		login, want string
	}{{false, "30s", "<nil>"}, {false, "ever", "no answer for 2m0s"}, {true, "30s", "no answer for 10s"}} {
		s, calls := testSession(t, `: < login; echo '[]'`)
		s.IsImpatient = test.isImpatient
		login := filepath.Join(filepath.Dir(s.session.lockFile), "login")
		if err := syscall.Mkfifo(login, 0o600); err != nil {
			t.Fatal(err)
		}
		onProgress(s, func(line string) {
			if strings.Contains(line, "no answer for "+test.login) {
				file, _ := os.OpenFile(login, os.O_RDWR, 0) // then the test fails
				t.Cleanup(func() { file.Close() })
			}
		})
		if _, err := s.Read(t.Context()); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: %v\n%s", test, err, calls())
		}
	}
}

// TestManySnapshots: each restic that reads or lists all snapshots takes a long time with a distant store.
func TestManySnapshots(t *testing.T) {
	s, calls := testSession(t, "")
	s.session.snapshots = 26000
	if err := s.Load(t.Context(), "ab", t.TempDir()); err != nil || strings.Contains(calls(), "snapshots") {
		t.Errorf("a restore needs only one snapshot: %v\n%s", err, calls())
	}
	err := s.Forget(t.Context(), slices.Repeat([]string{strings.Repeat("a", 64)}, s.session.snapshots))
	for command, want := range map[string]int{loadSnapshots: 1, loadIndexes: 1, "forget": 3, "prune": 1} {
		if got := strings.Count(calls(), command); err != nil || got != want {
			t.Errorf("restic %s has run %d times, want %d; %v", command, got, want, err)
		}
	}
}
