// Package host does the I/O of holdfast-cluster: it observes this machine, and carries out the steps of a plan.
package host

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"holdfast/cluster/peers"
	"holdfast/cluster/state"
	"holdfast/internal/base/flock"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/link"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/ping"
)

const (
	readTimeout    = time.Minute
	connectTimeout = 3 * time.Second
	// askTimeout is longer than the time for which a node waits for its server.
	askTimeout = 8 * time.Second
)

// Machine is the [state.Source] for this machine.
type Machine struct {
	Node string
	// Simulated, if it is not nil, replaces this machine in each observation.
	Simulated state.Source
}

// Local returns this machine. It completes the environment, because cron and systemd start the program without the
// directories of root's programs, or without the HOME in which the client finds a password.
func Local() (Machine, error) {
	for _, directory := range []string{"/usr/sbin", "/sbin"} {
		if path := os.Getenv("PATH"); !slices.Contains(filepath.SplitList(path), directory) {
			_ = os.Setenv("PATH", path+":"+directory) // it fails only for an invalid name
		}
	}
	if os.Getenv("HOME") == "" && os.Geteuid() == 0 {
		_ = os.Setenv("HOME", "/root")
	}
	// MariaDB's programs would read other option files than the server, and galera-certificate would write other files.
	for name := range strings.FieldsSeq("MYSQL_HOME MARIADB_HOME MYSQL_GROUP_SUFFIX MARIADB_GROUP_SUFFIX SECRET CERTIFICATE OPTION_FILE") {
		_ = os.Unsetenv(name)
	}
	name, err := os.Hostname()
	if err != nil {
		return Machine{}, fmt.Errorf("read the host name: %w", err)
	}
	return Machine{Node: name}, nil
}

// Observe returns a new observation.
func (m Machine) Observe() *state.Observation {
	return &state.Observation{Source: cmp.Or[state.Source](m.Simulated, m), Node: m.Node, IsRoot: os.Geteuid() == 0}
}

// Now implements [state.Source].
func (Machine) Now() time.Time { return time.Now() }

// Run implements [state.Source]. The output is in English.
func (Machine) Run(c state.Command) state.Result { return repeatLost(c, runOnce) }

func runOnce(c state.Command) state.Result {
	var stdout, stderr bytes.Buffer
	c.Env = append([]string{"LC_ALL=C.UTF-8", "LANGUAGE="}, c.Env...)
	status, err := execute(c, readTimeout, program.Program{Stdout: &stdout, Stderr: &stderr})
	if err != nil {
		stderr.WriteString(err.Error())
	}
	return state.Result{Stdout: stdout.String(), Stderr: stderr.String(), Status: status}
}

// execute runs a command with the files of p, and returns the status of a [state.Result]. There is an error only if it has no exit status.
func execute(c state.Command, timeout time.Duration, p program.Program) (int, error) {
	timeout = cmp.Or(c.Timeout, timeout)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if c.Args[0] == state.Client {
		c.Args = mariadb.Client{}.CommandOf(state.Client, c.Args[1:]...)
	}
	p.Command, p.Dir, p.Env, p.Stop = c.Args, c.Dir, c.Env, syscall.SIGTERM // runuser passes it on
	if c.Stdin != "" {
		p.Stdin = strings.NewReader(c.Stdin)
	}
	_, err := p.Run(ctx)
	switch {
	case ctx.Err() != nil:
		return state.TimedOut, fmt.Errorf("%s did not end within %.0f s", c.Args[0], timeout.Seconds())
	case program.ExitStatus(err) < 0:
		return -1, err
	}
	return program.ExitStatus(err), nil
}

// Stat implements [state.Source].
func (Machine) Stat(path string) state.File {
	f := state.File{Path: filepath.Clean(path)}
	info, err := os.Stat(path)
	if err != nil {
		if target, err := os.Readlink(f.Path); err == nil { // a link to a directory that is being replaced
			if !filepath.IsAbs(target) {
				target = filepath.Join(filepath.Dir(f.Path), target)
			}
			f.Path = target
		}
		return f
	}
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		f.Path = resolved
	}
	f.Exists, f.Mode, f.Size, f.Modified = true, info.Mode(), info.Size(), info.ModTime()
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		f.UID, f.GID, f.Changed = int(s.Uid), int(s.Gid), time.Unix(s.Ctim.Unix())
	}
	return f
}

// Read implements [state.Source].
func (Machine) Read(path string) string {
	text, _ := os.ReadFile(path) // Stat tells a missing file from an empty one
	return string(text)
}

// Glob implements [state.Source].
func (Machine) Glob(pattern string) []string {
	paths, _ := filepath.Glob(pattern) // an invalid pattern matches nothing
	return paths
}

// HasProgram implements [state.Source].
func (Machine) HasProgram(name string) bool {
	_, err := program.Find(name)
	return err == nil
}

// IsLocked implements [state.Source].
func (Machine) IsLocked(path string) bool { return flock.IsLocked(path) }

// Connect implements [state.Source].
func (Machine) Connect(address string, port, size int) (string, error) {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(address, strconv.Itoa(port)), connectTimeout)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(connectTimeout)); err != nil {
		return "", err
	}
	text := make([]byte, size)
	n, err := io.ReadAtLeast(conn, text, min(size, 8)) // a refusal can be shorter than a greeting
	return string(text[:n]), err
}

// TestLink implements [state.Source].
func (Machine) TestLink(address string) (link.Quality, int, error) {
	resolved, err := net.ResolveIPAddr("ip", address)
	if err != nil {
		return 0, 0, err
	}
	peer, err := netip.ParseAddr(resolved.String())
	if err != nil {
		return 0, 0, err
	}
	limit, _ := ping.TCPLimit(peer)
	return ping.Test(peer, limit)
}

// asking allows one question at a time, because Corosync refuses a process that is already in the group.
var asking sync.Mutex //nolint:gochecknoglobals // the limit is one of the process

// Ask implements [state.Source].
func (m Machine) Ask(question string) [][]byte {
	asking.Lock()
	defer asking.Unlock()
	timeout := askTimeout
	if q, _ := state.Question(question).Split(); q.IsSlow() {
		timeout += state.ListTime
	} else if q.IsFenceTest() {
		timeout += state.FenceTimeout
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	answers, _ := peers.Ask(ctx, m.Node, question) // the callers name the nodes without an answer
	return answers
}
