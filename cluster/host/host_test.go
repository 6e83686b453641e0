package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/cluster/step"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

func newRunner() (*Runner, *strings.Builder) {
	var out strings.Builder
	return &Runner{Node: "db1", Stdout: &out, Stderr: &out}, &out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func await(t *testing.T, what string, isReached func() bool) {
	t.Helper()
	for begin := time.Now(); !isReached(); time.Sleep(5 * time.Millisecond) {
		if time.Since(begin) > time.Minute {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

func TestLockAllowsOneChange(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run", "lock")
	first, _ := newRunner()
	second, _ := newRunner()
	if first.IsLocked(path) {
		t.Error("a missing file is locked")
	}
	must(t, first.lockFile(path, 0))
	if err := second.lockFile(path, 0); !errors.Is(err, ErrLocked) || !second.IsLocked(path) {
		t.Errorf("the second lock returns %v", err)
	}
	if mode := first.Stat(path).Mode; mode != 0o600 {
		t.Errorf("other users could lock the file with the mode %o", mode)
	}
	must(t, first.lock.Close())
	must(t, second.lockFile(path, time.Minute))
	must(t, second.lock.Close())
}

// TestChildKeepsTheLock: if holdfast-cluster is killed, apt goes on, and no other change may begin.
func TestChildKeepsTheLock(t *testing.T) {
	dir := t.TempDir()
	for name, temporary := range map[string]string{"output in a file": dir, "no temporary file": filepath.Join(dir, "missing")} {
		t.Setenv("TMPDIR", temporary)
		path := filepath.Join(dir, name)
		r, _ := newRunner()
		must(t, r.lockFile(path, 0))
		lock, ended := r.lock, make(chan error, 1)
		go func() {
			ended <- r.Run(t.Context(), step.Quiet("sh", "-c", `touch "$0.runs"; while [ -e "$0.runs" ]; do sleep 0.01; done`, path))
		}()
		var m Machine
		await(t, "the child runs", func() bool { return m.Stat(path + ".runs").Exists })
		// Like a kill, this takes the file from this process. Unlike Close, it does not race with the start of the child.
		must(t, syscall.Dup3(int(os.Stdin.Fd()), int(lock.Fd()), syscall.O_CLOEXEC))
		if !m.IsLocked(path) {
			t.Errorf("%s: the child has no lock", name)
		}
		must(t, os.Remove(path+".runs"))
		must(t, <-ended)
		await(t, "the lock is free", func() bool { return !m.IsLocked(path) })
		must(t, lock.Close())
	}
}

func TestRunReturnsTheResult(t *testing.T) {
	t.Setenv("LC_ALL", "de_DE.UTF-8")
	dir := Machine{}.Stat(t.TempDir()).Path
	got := Machine{}.Run(state.Command{Args: []string{"sh", "-c", `cat; pwd; echo "$LC_ALL $WORD" >&2; exit 3`}, Env: []string{"WORD=b"}, Dir: dir, Stdin: "a\n"})
	if want := (state.Result{Stdout: "a\n" + dir + "\n", Stderr: "C.UTF-8 b\n", Status: 3}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if got := (Machine{}).Run(state.Command{Args: []string{dir + "/missing"}}); got.Status != -1 || !strings.Contains(got.Stderr, "no such file") {
		t.Errorf("a missing program returns %+v", got)
	}
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{"ordinary": "exec sleep 3600", "it ignores SIGTERM": "trap '' TERM; exec sleep 3600"} {
		got := Machine{}.Run(state.Command{Args: []string{"sh", "-c", script}, Timeout: 100 * time.Millisecond})
		if got.Status != state.TimedOut || !strings.Contains(got.Stderr, "sh did not end within") {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestConnect(t *testing.T) {
	t.Parallel()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer listener.Close()
	address, _ := listener.Addr().(*net.TCPAddr)
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = io.WriteString(conn, statetest.Greeting) // the client notices an error
			conn.Close()
		}
	}()
	o := Machine{}.Observe()
	if got, err := o.Greet("127.0.0.1", address.Port); err != nil || got.Release != "10.11" {
		t.Errorf("%+v, %v", got, err)
	}
	// From now on, only the kernel accepts connections, as for a server that hangs.
	if _, err := o.Connect("127.0.0.1", address.Port, 0); err != nil {
		t.Error(err)
	}
	if got, err := o.Greet("127.0.0.1", address.Port); err == nil {
		t.Errorf("a server that hangs greets with %+v", got)
	}
}

func TestDryRunChangesNothing(t *testing.T) {
	dir := t.TempDir()
	r, out := newRunner()
	r.DryRun = true
	must(t, r.Run(t.Context(), step.Sequence(
		step.Change("touched", "touch", "a", "password=xyzzy").In(dir),
		step.One(step.Step{Write: &step.Write{Path: dir + "/b", Text: "xyzzy\n", IsPrivate: true}}), step.Summarize("done"))))
	want := "touch a password=********\n# write " + dir + "/b\n"
	if files := r.Glob(dir + "/*"); out.String() != want || len(files) > 0 || !r.HasChanged || len(r.Commands) != 2 {
		t.Errorf("printed %q, created %q, returned %+v", out, files, r.Result)
	}
	if err := r.Run(t.Context(), step.Wait("db2 is offline")); err == nil || !strings.Contains(err.Error(), "db2 is offline") {
		t.Errorf("a wait returns %v", err)
	}
}

func TestSummary(t *testing.T) {
	for want, plan := range map[string]step.Plan{"done: nothing to do\n": step.Quiet("true"), "changed\ndone\n": step.Change("changed", "true")} {
		r, out := newRunner()
		must(t, r.Run(t.Context(), step.Sequence(plan, step.Summarize("done"))))
		if out.String() != want || r.HasChanged != strings.HasPrefix(want, "changed") {
			t.Errorf("printed %q, want %q; changed: %t", out, want, r.HasChanged)
		}
	}
}

func TestFailedCommandEndsThePlan(t *testing.T) {
	r, out := newRunner()
	err := r.Run(t.Context(), step.Sequence(step.Try("false"), step.Change("changed", "sh", "-c", "seq 100 >&2; false", "password=xyzzy").WithRemedy("Repeat it."), step.Sayf("later")))
	if err == nil || !strings.Contains(err.Error(), "password=******** failed: 81\n") || !strings.HasSuffix(err.Error(), "100\nRepeat it.") || out.Len() > 0 {
		t.Errorf("printed %q, returned %v", out, err)
	}
}

func TestSignalEndsAWait(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, out := newRunner()
	r.OnMessage = func(string) { cancel() }
	if err := r.Run(ctx, step.Sequence(step.Wait("db2 is offline"), step.Sayf("later"))); !errors.Is(err, ErrInterrupted) || out.String() != "waiting: db2 is offline\n" {
		t.Errorf("printed %q, returned %v", out, err)
	}
}

func TestWrite(t *testing.T) {
	var m Machine
	path, old := filepath.Join(t.TempDir(), "file"), time.Unix(1e9, 0)
	must(t, write(step.Write{Path: path, Text: "a", Modified: old}))
	if f := m.Stat(path); m.Read(path) != "a" || f.Mode != 0o644 || !f.Modified.Equal(old) || !f.Changed.After(old) {
		t.Errorf("a public file with its old mtime is %+v", f)
	}
	must(t, write(step.Write{Path: path, Text: "b", IsPrivate: true}))
	if f := m.Stat(path); m.Read(path) != "b" || f.Mode != 0o600 || !f.Modified.After(old) {
		t.Errorf("a private file is %+v", f)
	}
}

// TestFailedWriteKeepsTheOldFile: without its options, the server would start outside of the cluster.
func TestFailedWriteKeepsTheOldFile(t *testing.T) {
	const size = 1 << 20 // more than the files of go test, to which the limit also applies
	var m Machine
	dir := t.TempDir()
	path := dir + "/file"
	must(t, write(step.Write{Path: path, Text: "old"}))
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &limit))
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: size, Max: limit.Max}))
	err := write(step.Write{Path: path, Text: strings.Repeat("x", size+1)})
	must(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &limit))
	if !errors.Is(err, syscall.EFBIG) || !strings.Contains(err.Error(), "and did not change it") || m.Read(path) != "old" || !slices.Equal(m.Glob(dir+"/*"), []string{path}) {
		t.Errorf("%v; the files are %q, with %.10q", err, m.Glob(dir+"/*"), m.Read(path))
	}
}

func TestModesOfTheSettings(t *testing.T) {
	const refusal, noSecret = "), but other users can access the file (mode 6", "FENCE_OPTIONS=ip=192.0.2.9"
	dir := t.TempDir()
	create := func(name, text string, mode os.FileMode) string {
		must(t, errors.Join(os.WriteFile(dir+"/"+name, []byte(text), mode), os.Chmod(dir+"/"+name, mode)))
		return dir + "/" + name
	}
	for _, test := range []struct {
		line string
		mode os.FileMode
		want string
	}{
		{"FENCE_OPTIONS=password=xyzzy", 0o600, ""},
		{"FENCE_OPTIONS=password=xyzzy", 0o640, "(FENCE_OPTIONS" + refusal},
		{"FENCE_OPTIONS_db2=apikey=xyzzy", 0o604, "(FENCE_OPTIONS_db2" + refusal},
		{"FENCE_OPTIONS=secret_key=xyzzy", 0o644, refusal},
		{"FENCE_OPTIONS=community=xyzzy", 0o644, refusal},
		{"FENCE_OPTIONS=hexadecimal_kg=xyzzy", 0o644, refusal},
		{"FENCE_OPTIONS=proxy=http://power:xyzzy@192.0.2.1:3128", 0o644, refusal},
		{"FENCE_OPTIONS=proxy=http://192.0.2.1:3128 password_script=/password token_file=/token", 0o644, ""},
		{"HACLUSTER_PASSWORD=xyzzy", 0o644, "(HACLUSTER_PASSWORD" + refusal},
		{"HACLUSTER_PASSWORD_FILE=" + create("private", "xyzzy", 0o600), 0o644, ""},
		{"HACLUSTER_PASSWORD_FILE=" + create("public", "xyzzy", 0o644), 0o600, "(mode 644); run: chmod 0600 " + dir + "/public"},
		{"HACLUSTER_PASSWORD_FILE=" + dir, 0o600, "does not exist or is not readable"},
		{"HACLUSTER_PASSWORD_FILE=xyzzy", 0o600, "HACLUSTER_PASSWORD_FILE"},
	} {
		_, err := Machine{}.ReadSettings(create("cluster.conf", statetest.Example(noSecret, test.line), test.mode))
		if (err == nil) != (test.want == "") || err != nil && (!config.IsWrongSetting(err) || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "xyzzy")) {
			t.Errorf("%s with the mode %o: %v, want %q", test.line, test.mode, err, test.want)
		}
	}
}

func TestClientGetsOnlyTheLogin(t *testing.T) {
	executable.Replace(t, "my_print_defaults", `printf '%s\n' --table --safe-updates --host=old-server --password=secret`)
	executable.Replace(t, "mariadb", `cat "${1#--defaults-file=}"; shift; echo "$@"`)
	r := Machine{}.Run(state.Command{Args: []string{state.Client, "--batch"}})
	if want := "[client]\npassword=\"secret\"\n--batch\n"; r.Stdout != want {
		t.Errorf("%+v, want %q", r, want)
	}
}

func TestRunQuery(t *testing.T) {
	ended := t.Context().Done()
	client := mariadbtest.Fake(t, func(statement string) [][]string {
		if statement == "hang" {
			<-ended
		}
		return [][]string{{statement}}
	})
	executable.Replace(t, "my_print_defaults", "echo "+client.Options[1])
	if rows, err := (Machine{}).RunQuery(state.Query{Statements: "a ';';\nb\tc", Timeout: time.Minute}); err != nil || fmt.Sprint(rows) != "[[a ';'] [b\tc]]" {
		t.Errorf("got %q, %v", rows, err)
	}
	if _, err := (Machine{}).RunQuery(state.Query{Statements: "hang", Timeout: 200 * time.Millisecond}); !errors.Is(err, state.ErrSilent) {
		t.Errorf("got the error %v, want %v", err, state.ErrSilent)
	}
}
