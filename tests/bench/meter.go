package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const (
	nodeCgroup  = "/sys/fs/cgroup" // cgroup of all processes of the node
	callTimeout = 2 * time.Minute
	// backgroundTimeout is the time for the background processes of a call to end: both agents
	// announce an address for some seconds.
	backgroundTimeout = 20 * time.Second
	// settleTime is how long the node's CPU time is measured after an action on the server, because
	// attributes are written later.
	settleTime = 200 * time.Millisecond
	poll       = 10 * time.Millisecond
)

// meter measures calls, each in a cgroup of its own (cgroups(7), version 2).
type meter struct {
	root      string   // parent of the cgroups in which calls run
	populated []string // cgroups that may still have processes, for example a server
	calls     int
}

// newMeter creates a cgroup for the calls. The caller must call close.
func newMeter() (*meter, error) {
	root := filepath.Join(nodeCgroup, "bench")
	if err := os.Mkdir(root, 0o755); err != nil {
		return nil, fmt.Errorf("create a cgroup to measure in: %w", err)
	}
	return &meter{root: root}, nil
}

// close removes the cgroup of the meter. It returns an error if a process is left in it.
func (m *meter) close() error {
	m.removeEmpty()
	if err := os.Remove(m.root); err != nil {
		return fmt.Errorf("remove the cgroup of the measurements: %w", err)
	}
	return nil
}

// removeEmpty removes the cgroups of earlier calls whose processes have ended. It keeps the others
// for the next time.
func (m *meter) removeEmpty() {
	var full []string
	for _, dir := range m.populated {
		if os.Remove(dir) != nil {
			full = append(full, dir)
		}
	}
	m.populated = full
}

// measure makes one call and returns the wall time until the agent has ended, and the CPU time
// until its background processes have ended. With scopeNode, the CPU time is that of the whole
// node, and measure does not wait for these processes. An unexpected exit status is an error.
func (m *meter) measure(ctx context.Context, c call) (sample, error) {
	m.removeEmpty()
	m.calls++
	dir := filepath.Join(m.root, strconv.Itoa(m.calls))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return sample{}, fmt.Errorf("create a cgroup for a call: %w", err)
	}
	m.populated = append(m.populated, dir)
	before, err := readCPUTime(nodeCgroup)
	if err != nil {
		return sample{}, err
	}
	wall, err := runInCgroup(ctx, dir, c)
	if err != nil {
		return sample{}, err
	}
	s := sample{Wall: milliseconds(wall)}
	if c.scope == scopeNode {
		time.Sleep(settleTime)
		after, err := readCPUTime(nodeCgroup)
		s.CPU = milliseconds(after - before)
		return s, err
	}
	if err := waitEmpty(ctx, dir); err != nil {
		return s, err
	}
	own, err := readCPUTime(dir)
	s.CPU = milliseconds(own)
	return s, err
}

// runInCgroup makes a call in the cgroup dir and returns its duration. An unexpected exit status is
// an error.
func runInCgroup(ctx context.Context, dir string, c call) (time.Duration, error) {
	cgroup, err := os.Open(dir)
	if err != nil {
		return 0, fmt.Errorf("open the cgroup of an agent call: %w", err)
	}
	defer cgroup.Close()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	output, err := os.CreateTemp("", "bench-*")
	if err != nil {
		return 0, fmt.Errorf("create a file for the agent's output: %w", err)
	}
	defer os.Remove(output.Name())
	defer output.Close()
	cmd := c.command(ctx, output)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, UseCgroupFD: true, CgroupFD: int(cgroup.Fd())}
	start := time.Now()
	err = cmd.Run()
	took := time.Since(start)
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		return 0, fmt.Errorf("run the agent: %w", err)
	}
	return took, c.checkStatus(cmd.ProcessState.ExitCode(), output.Name())
}

// command returns the command that runs the agent as Pacemaker does. Its output goes to a
// file, because a pipe would have to be read.
func (c call) command(ctx context.Context, output *os.File) *exec.Cmd {
	cmd := exec.CommandContext(ctx, filepath.Join("/usr/lib/ocf/resource.d", c.provider, c.agent), c.action)
	cmd.Env = []string{
		"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "OCF_ROOT=/usr/lib/ocf", "OCF_RA_VERSION_MAJOR=1", "OCF_RA_VERSION_MINOR=1",
		"OCF_RESOURCE_INSTANCE=bench", "OCF_RESOURCE_TYPE=" + c.agent, "OCF_RESOURCE_PROVIDER=" + c.provider,
	}
	for name, value := range c.env {
		cmd.Env = append(cmd.Env, "OCF_RESKEY_"+name+"="+value)
	}
	cmd.Stdout, cmd.Stderr = output, output
	return cmd
}

// checkStatus returns an error with the agent's output, which is in the file output, if the exit
// status is not the expected one.
func (c call) checkStatus(status int, output string) error {
	if status == c.wantStatus {
		return nil
	}
	text, err := os.ReadFile(output)
	return errors.Join(fmt.Errorf("exit status %d, not %d; output:\n%s", status, c.wantStatus, text), err)
}

// waitEmpty waits until no process is left in a cgroup. It returns an error after
// backgroundTimeout.
func waitEmpty(ctx context.Context, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, backgroundTimeout)
	defer cancel()
	for {
		events, err := os.ReadFile(filepath.Join(dir, "cgroup.events"))
		if err != nil {
			return fmt.Errorf("check for remaining processes: %w", err)
		}
		if strings.Contains(string(events), "populated 0") {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("processes of the agent still run after %v: %w", backgroundTimeout, ctx.Err())
		case <-time.After(poll):
		}
	}
}

// readCPUTime returns the CPU time that the processes of a cgroup have used, user and system
// together.
func readCPUTime(dir string) (time.Duration, error) {
	text, err := os.ReadFile(filepath.Join(dir, "cpu.stat"))
	if err != nil {
		return 0, fmt.Errorf("read the CPU time of a cgroup: %w", err)
	}
	return parseCPU(string(text))
}

// parseCPU returns the value of usage_usec in cpu.stat.
func parseCPU(text string) (time.Duration, error) {
	for line := range strings.Lines(text) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), "usage_usec "); ok {
			us, err := strconv.ParseInt(value, 10, 64)
			if err != nil {
				return 0, fmt.Errorf("read the CPU time of a cgroup: %w", err)
			}
			return time.Duration(us) * time.Microsecond, nil
		}
	}
	return 0, fmt.Errorf("cpu.stat has no usage_usec: %q", text)
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
