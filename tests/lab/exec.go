package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"holdfast/tests/lab/labd"
)

// nodePath is the PATH of root on a Debian machine.
const nodePath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// ExecError is the error of a command that ran on a node and failed.
type ExecError struct {
	Node   string
	Args   []string
	Status int    // exit status; -1 if a signal ended it
	Stderr string // the last 20 lines
	Err    error
}

func (e *ExecError) Error() string {
	text := fmt.Sprintf("%s: %s: %v", e.Node, strings.Join(e.Args, " "), e.Err)
	if e.Stderr != "" {
		text += ": " + e.Stderr
	}
	return text
}

func (e *ExecError) Unwrap() error { return e.Err }

// Exec runs a command on a node as root and returns its standard output. If the command fails, the
// error is an [*ExecError]. When ctx ends, the command is killed.
func (l *Lab) Exec(ctx context.Context, node string, args ...string) (string, error) {
	return l.ExecInput(ctx, node, nil, args...)
}

// ExecInput runs a command on a node as root, with input as its standard input, and returns its
// standard output. input may be nil. If the command fails, the error is an [*ExecError]. When ctx
// ends, the command is killed.
func (l *Lab) ExecInput(ctx context.Context, node string, input io.Reader, args ...string) (string, error) {
	var stdout, stderr bytes.Buffer
	err := l.run(ctx, node, input, &stdout, &stderr, args...)
	if exit := (*ExecError)(nil); errors.As(err, &exit) {
		exit.Stderr = lastLines(stderr.String(), 20)
	}
	return stdout.String(), err
}

// run runs a command on a node with these standard streams. If the command fails, the error is an
// [*ExecError] without Stderr. When ctx ends, the command is killed.
func (l *Lab) run(ctx context.Context, node string, stdin io.Reader, stdout, stderr io.Writer, args ...string) error {
	status, err := l.runningNode(ctx, node)
	if err != nil {
		return err
	}
	paths := l.nodePaths(status)
	cgroup, err := os.Open(paths.cgroup)
	if err != nil {
		return fmt.Errorf("%s has no power: %w", node, err)
	}
	defer cgroup.Close()
	command := l.command(status, "", args)
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = stdin, stdout, stderr
	// In the node's cgroup, the command is frozen and killed together with the node.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, UseCgroupFD: true, CgroupFD: int(cgroup.Fd())}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	err = cmd.Start()
	if err == nil {
		done := make(chan struct{})
		go continueProcess(cmd.Process, done)
		err = cmd.Wait()
		close(done)
	}
	if err != nil {
		if ctx.Err() != nil {
			err = fmt.Errorf("%w (%w)", context.Cause(ctx), err)
		}
		return &ExecError{Node: node, Args: args, Status: cmd.ProcessState.ExitCode(), Err: err}
	}
	return nil
}

// continueProcess sends SIGCONT to nsenter once a second until done is closed. At the end of a shutdown,
// systemd stops all processes of the node, and then kills them. When its command is stopped, nsenter
// stops itself too. Without SIGCONT, it would never collect the exit status of the killed command, and
// systemd would wait for that for minutes.
func continueProcess(nsenter *os.Process, done <-chan struct{}) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
			_ = nsenter.Signal(syscall.SIGCONT) // it may have ended
		}
	}
}

// ReplaceProcess replaces this process by a command on a node (execve(2)). So it returns only after
// an error. An interactive command keeps the terminal.
func (l *Lab) ReplaceProcess(ctx context.Context, node string, args ...string) error {
	status, err := l.runningNode(ctx, node)
	if err != nil {
		return err
	}
	self := []byte(fmt.Sprint(os.Getpid()))
	if err := os.WriteFile(filepath.Join(l.nodePaths(status).cgroup, "cgroup.procs"), self, 0); err != nil {
		return fmt.Errorf("join the cgroup of %s: %w", node, err)
	}
	return execProgram(l.command(status, os.Getenv("TERM"), args))
}

// ReplaceProcessByClient replaces this process by a command in the lab's network, outside the nodes
// (execve(2)). So it returns only after an error.
func (l *Lab) ReplaceProcessByClient(args ...string) error {
	return execProgram(l.clientCommand(args))
}

// execProgram replaces this process by a command (execve(2)). So it returns only after an error.
func execProgram(command []string) error {
	path, err := exec.LookPath(command[0])
	if err != nil {
		return fmt.Errorf("find %s: %w", command[0], err)
	}
	return fmt.Errorf("run %s: %w", path, syscall.Exec(path, command, os.Environ()))
}

// Client returns a command for a process outside the nodes, but in their network. It does not start
// the process.
func (l *Lab) Client(ctx context.Context, args ...string) *exec.Cmd {
	command := l.clientCommand(args)
	return exec.CommandContext(ctx, command[0], command[1:]...)
}

// clientCommand returns the command line that runs args in the lab's network, outside the nodes.
func (l *Lab) clientCommand(args []string) []string {
	return append([]string{"nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", l.pid), "--"}, args...)
}

// ReadFile reads a file of a running container, without a process there.
func (l *Lab) ReadFile(ctx context.Context, node, path string) ([]byte, error) {
	status, err := l.runningNode(ctx, node)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(filepath.Dir(l.nodePaths(status).namespaces), "root", path))
}

// nodePaths has the paths that a process needs to enter a node.
type nodePaths struct {
	namespaces string // directory with the namespaces of the node's init
	cgroup     string // directory of the cgroup that the node sees as its root
}

// runningNode returns the status of a node. A node that is off, crashed or frozen is an error.
func (l *Lab) runningNode(ctx context.Context, node string) (labd.NodeStatus, error) {
	status, err := l.nodeStatus(ctx, node)
	if err != nil {
		return status, err
	}
	if status.Crashed {
		return status, fmt.Errorf("%s has crashed (labctl power off %s, then power on)", node, node)
	}
	if status.Init == 0 {
		return status, fmt.Errorf("%s has no power (labctl power on %s)", node, node)
	}
	if status.Frozen { // the command would freeze too, and could not be ended
		return status, fmt.Errorf("%s is frozen (labctl thaw %s)", node, node)
	}
	return status, nil
}

// nodePaths returns the directories of a running node's namespaces and cgroup. The paths go through the /proc
// of the lab daemon, because the process IDs are those of its PID namespace.
func (l *Lab) nodePaths(node labd.NodeStatus) nodePaths {
	root := fmt.Sprintf("/proc/%d/root", l.pid)
	paths := nodePaths{
		namespaces: fmt.Sprintf("%s/proc/%d/ns", root, node.Init), cgroup: filepath.Join(root, "sys/fs/cgroup", node.Cgroup),
	}
	if !node.Virtual {
		paths.cgroup += "/payload" // nspawn creates it for the node's processes
	}
	return paths
}

// command returns the command line that runs args in a node.
func (l *Lab) command(node labd.NodeStatus, term string, args []string) []string {
	if node.Virtual {
		return l.sshCommand(node, args)
	}
	return l.nodePaths(node).command(term, args)
}

// command returns the command line that runs args in the node, with the environment of a new login.
// term is the variable TERM; "" means "dumb". nsenter must fork to enter a PID namespace; setpriv
// kills the forked process when nsenter ends.
func (p nodePaths) command(term string, args []string) []string {
	if term == "" {
		term = "dumb"
	}
	command := []string{"nsenter"}
	for _, ns := range []struct{ option, file string }{
		{"mount", "mnt"}, {"uts", "uts"}, {"ipc", "ipc"}, {"net", "net"}, {"pid", "pid"}, {"cgroup", "cgroup"},
	} {
		command = append(command, "--"+ns.option+"="+filepath.Join(p.namespaces, ns.file))
	}
	command = append(command, "--", "/usr/bin/setpriv", "--pdeathsig=KILL", "/usr/bin/env", "--ignore-environment", "--chdir=/root",
		"PATH="+nodePath, "HOME=/root", "USER=root", "LOGNAME=root", "SHELL=/bin/bash", "LANG=C.UTF-8", "TERM="+term)
	return append(command, args...)
}

// lastLines returns the last n lines of text.
func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
