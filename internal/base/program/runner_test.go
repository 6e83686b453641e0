package program

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestProgramsEndWithParent: if holdfast-backup is killed, its child processes end. Otherwise the scratch server,
// which runs as another user, would run for ever. The test starts itself as the program that is killed.
func TestProgramsEndWithParent(t *testing.T) {
	if os.Getenv("KILL_ME") != "" {
		p := Program{Command: []string{"sh", "-c", "echo $$; exec sleep 600"}, Stdout: os.Stdout}
		if os.Getuid() == 0 {
			p.Account = &syscall.Credential{Uid: 65534, Gid: 65534}
			p.Seal = &Seal{Directory: os.Getenv("KILL_ME")}
		}
		_, _ = Runner{}.Run(t.Context(), p)
		return
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestProgramsEndWithParent$")
	cmd.Env = append(os.Environ(), "KILL_ME="+t.TempDir())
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

// TestReason uses the standard error of real failures.
func TestReason(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, stderr, want string }{
		{"restic, no repository", "Fatal: unable to open config file: stat /srv/r/config: no such file or directory\nIs there a repository at the following location?\n/srv/r\n",
			"unable to open config file: stat /srv/r/config: no such file or directory"},
		{"restic, ssh", "subprocess ssh: ssh: connect to host 127.0.0.1 port 22: Connection refused\nFatal: unable to open repository at sftp:x@127.0.0.1:/srv: unable to start the sftp session, error: EOF\n",
			"subprocess ssh: ssh: connect to host 127.0.0.1 port 22: Connection refused"},
		{"restic 0.18, no repository", `{"message_type":"exit_error","code":10,"message":"Fatal: repository does not exist: unable to open config file: stat /srv/r/config: no such file or directory\nIs there a repository at the following location?\n/srv/r"}` + "\n",
			"repository does not exist: unable to open config file: stat /srv/r/config: no such file or directory"},
		{"restic 0.18, wrong password", `{"message_type":"exit_error","code":12,"message":"Fatal: wrong password or no key found"}` + "\n", "wrong password or no key found"},
		{"restic 0.18, locked", `{"message_type":"exit_error","code":11,"message":"unable to create lock in backend: repository is already locked exclusively by PID 7 on db3 by root (UID 0, GID 0)\nlock was created at 2026-12-22 02:10:54 (575.417876ms ago)"}` + "\n",
			"unable to create lock in backend: repository is already locked exclusively by PID 7 on db3 by root (UID 0, GID 0)"},
		{"restic 0.18, unreadable file", `{"message_type":"error","error":{"message":"/srv/d/a: open a: permission denied"},"during":"archival","item":"/srv/d/a"}` + "\n" + `{"message_type":"exit_error","code":3,"message":"Warning: at least one source file could not be read"}` + "\n",
			"/srv/d/a: open a: permission denied"},
		{"restic 0.14, unreadable file", `{"message_type":"error","error":{"Op":"open","Path":"a","Err":13},"during":"archival","item":"/srv/d/a"}` + "\nWarning: at least one source file could not be read\n",
			"cannot read /srv/d/a"},
		{"mariadb-backup, full disk", "[00] 2026-12-20 05:45:36 Connecting to server\n[00] 2026-12-20 05:45:37 Error writing file '/srv/b/ibdata1' (Errcode: 28 \"No space left on device\")\n[01] 2026-12-20 05:45:37 mariabackup: xtrabackup_copy_datafile() failed.\n",
			"Error writing file '/srv/b/ibdata1' (Errcode: 28 \"No space left on device\")"},
		{"mariadb", "ERROR 2002 (HY000): Can't connect to local server through socket '/run/mysqld/mysqld.sock' (2)\n",
			"ERROR 2002 (HY000): Can't connect to local server through socket '/run/mysqld/mysqld.sock' (2)"},
		{"mariadb-backup, open files", "2027-01-04 20:40:11 0 [Note] InnoDB: At LSN: 80013: unable to open file ./k/y.ibd for tablespace 13\n" +
			"[01] 2027-01-04 20:40:11 Copying ./shop/error.ibd to /srv/b/shop/error.ibd\n2027-01-04 20:40:11 0 [ERROR] InnoDB: Operating system error number 24 in a file operation.\n",
			"InnoDB: Operating system error number 24 in a file operation (too many open files)"},
		{"no line with an error", "one\ntwo\n\n", "two"},
		{"no output", "", ""},
	} {
		if got := reason(test.stderr); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestRun(t *testing.T) {
	t.Parallel()
	var lines []string
	r := Runner{}
	out, err := r.Run(t.Context(), Program{
		Command: []string{"sh", "-c", `cat; echo "$X"; echo one >&2; printf 'Fatal: two' >&2; exit 3`}, Env: []string{"X=y"},
		Stdin: strings.NewReader("in "), OnLine: func(line string) { lines = append(lines, line) },
	})
	if out != "in y\n" || err == nil || err.Error() != "sh: two" || len(lines) != 1 || lines[0] != "one" {
		t.Errorf("output %q, error %v, lines %q", out, err, lines)
	}
	if _, err := r.Run(t.Context(), Program{Command: []string{"mariadb-binlog-missing"}}); err == nil || !strings.Contains(err.Error(), "apt-get install") {
		t.Errorf("missing program: %v", err)
	}
	killed := Program{Command: []string{"sh", "-c", "echo copying >&2; kill -KILL $$"}}
	if _, err := r.Run(t.Context(), killed); err == nil || err.Error() != "sh was ended by a signal: killed" {
		t.Errorf("killed program: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if _, err := r.Run(ctx, Program{Command: []string{"sleep", "600"}}); err == nil || err.Error() != "sleep did not end in time" {
		t.Errorf("timeout: %v", err)
	}
}

// TestEnvironment: a program gets no option of MariaDB from the caller, and not its low limits.
func TestEnvironment(t *testing.T) {
	for _, name := range []string{"MYSQL_PWD", "MYSQL_HOME", "MARIADB_HOME", "TMPDIR", "UMASK", "HOME", "TZ"} {
		t.Setenv(name, "callers")
	}
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	limit.Cur = 99
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	out, err := Runner{}.Run(t.Context(), Program{Command: []string{"sh", "-c", `env | grep =callers; [ "$(ulimit -n)" -gt 99 ] && echo raised`}})
	if err != nil || out != "raised\n" {
		t.Errorf("%q, %v", out, err)
	}
}

// TestPipe: the error is that of the program or function that failed first.
func TestPipe(t *testing.T) {
	t.Parallel()
	r := Runner{}
	write := func(command string) func(io.Writer) error {
		return func(output io.Writer) error {
			_, err := r.Run(t.Context(), Program{Command: []string{"sh", "-c", command}, Stdout: output})
			return err
		}
	}
	for _, test := range []struct{ write, read, want string }{
		{"echo rows", "grep -q rows", "<nil>"},
		{"echo 'Error: no table' >&2; exit 1", "cat", "sh: Error: no table"},
		{"yes", "read line; echo 'ERROR 1062: duplicate' >&2; exit 1", "sh: ERROR 1062: duplicate"},
	} {
		if err := r.Pipe(t.Context(), Program{Command: []string{"sh", "-c", test.read}}, write(test.write)); fmt.Sprint(err) != test.want {
			t.Errorf("%s | %s: %v, want %s", test.write, test.read, err, test.want)
		}
	}
}
