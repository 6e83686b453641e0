package labd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/tests/lab/power"
)

const (
	exitReboot    = 133                // exit status of systemd-nspawn --keep-unit if the node reboots (EXIT_FORCE_RESTART)
	haltSignal    = syscall.Signal(37) // SIGRTMIN+3: systemd shuts down (systemd(1))
	cutTimeout    = 5 * time.Second    // for all processes of a killed node to end
	bootTimeout   = 30 * time.Second   // for nspawn to start the node's init
	pollInterval  = 10 * time.Millisecond
	nspawnProgram = "systemd-nspawn"
)

// node is one node of the lab.
type node struct {
	config  NodeConfig
	lab     Config
	root    string // directory of the root file system, "" without a machine; both locks are held to change it
	disk    disk
	cgroup  cgroup
	console *os.File

	switchCertificate []byte // DER

	// powerLock is held while the node's power changes, so that only one change runs at a time.
	powerLock sync.Mutex

	mu          sync.Mutex // protects the following fields
	powerWanted bool       // false after power off or shutdown: then the node must not reboot itself
	halting     bool
	frozen      bool
	crashed     bool          // power is on, but all processes were killed
	init        int           // process ID of the node's init, 0 without power
	ended       chan struct{} // closed when nspawn or QEMU has ended; nil while it does not run
	since       time.Time
	cable       Cable
}

// status returns the node's state as seen from outside the node.
func (n *node) status() NodeStatus {
	n.mu.Lock()
	defer n.mu.Unlock()
	return NodeStatus{
		Name: n.config.Name, Address: n.config.Address, Power: string(n.powerState()), Cable: n.cable,
		Init: n.init, Since: n.since, Frozen: n.frozen, Crashed: n.crashed, Cgroup: strings.TrimPrefix(string(n.cgroup), cgroupRoot),
		Virtual: n.isVirtual(),
	}
}

// powerState returns the power state. The caller holds mu.
func (n *node) powerState() power.State {
	switch {
	case n.crashed:
		return power.On
	case n.ended == nil:
		return power.Off
	case n.halting:
		return power.PoweringOff
	default:
		return power.On
	}
}

// powerOn boots the node and returns when its init runs. It does
// nothing if the node is on or has crashed. If the node is shutting down, it waits until the node
// is off and then boots it.
func (n *node) powerOn(ctx context.Context) error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	n.mu.Lock()
	n.powerWanted = true
	running := n.ended != nil && !n.halting || n.crashed
	n.mu.Unlock()
	if running {
		return nil
	}
	if err := n.waitForEnd(ctx); err != nil { // a graceful shutdown may not be finished yet
		return err
	}
	return n.boot(ctx)
}

// boot starts the machine and returns when the node's init, or QEMU, runs. If this takes too long, it
// returns an error, but the machine continues. The caller holds powerLock, and the node is off.
func (n *node) boot(ctx context.Context) error {
	if n.root == "" {
		return fmt.Errorf("the machine %s was removed", n.config.Name)
	}
	if err := removePort(n.config.Name); err != nil {
		return err
	}
	if err := errors.Join(n.cgroup.recreate(ctx), n.disk.prepareBoot(ctx)); err != nil {
		return err
	}
	dir, err := os.Open(string(n.cgroup))
	if err != nil {
		return fmt.Errorf("open the node's cgroup: %w", err)
	}
	defer dir.Close()
	command := n.nspawnCommand
	if n.isVirtual() {
		command = n.qemuCommand
	}
	cmd, err := command()
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = n.console, n.console
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(dir.Fd())}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("boot %s: %w", n.config.Name, err)
	}
	ended := make(chan struct{})
	n.mu.Lock()
	n.ended, n.since, n.halting, n.frozen, n.init = ended, time.Now(), false, false, 0
	n.mu.Unlock()
	go n.handleEnd(cmd, ended)

	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	init, err := n.waitForInit(ctx, cmd.Process.Pid, ended)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.init = init
	cable := n.cable
	n.mu.Unlock()
	return setPortState(n.config.Name, cable) // nspawn always sets the new port up
}

// nspawnCommand returns the command that boots a container.
func (n *node) nspawnCommand() (*exec.Cmd, error) {
	nspawn, err := n.limitMemory()
	if err != nil {
		return nil, err
	}
	return exec.Command(nspawn[0], append(nspawn[1:], "--quiet", "--register=no", "--keep-unit",
		"--directory="+n.root, "--machine="+n.config.Name,
		"--network-veth", "--network-bridge="+n.lab.bridgeOf(n.config.Name), "--resolv-conf=off", "--console=read-only",
		"--kill-signal=SIGRTMIN+3",
		"--system-call-filter=adjtimex", // as on a real machine, processes can read the state of the clock; they cannot set it
		"--bind="+n.disk.dataDirectory()+":/"+datadir, "--bind="+sharedSource+":"+SharedDirectory, "--boot")...), nil
}

// handleEnd waits until systemd-nspawn or QEMU has ended, and marks the node as off. If the node has
// requested a reboot, it boots the node again. It closes ended.
func (n *node) handleEnd(cmd *exec.Cmd, ended chan struct{}) {
	err := cmd.Wait()
	n.mu.Lock()
	init := n.init
	n.ended, n.init, n.halting, n.frozen = nil, 0, false, false
	if !n.crashed {
		n.since = time.Now()
	}
	n.mu.Unlock()
	if init != 0 {
		// If nspawn died before init, init became the lab daemon's child. ECHILD otherwise.
		_, _ = unix.Wait4(init, nil, unix.WNOHANG, nil)
	}
	close(ended)
	log.Printf("%s: power is off (%v)", n.config.Name, cmd.ProcessState)
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == exitReboot {
		n.rebootIfWanted()
	}
}

// rebootIfWanted boots the node after it has requested a reboot, unless its power was cut or it was
// shut down meanwhile.
func (n *node) rebootIfWanted() {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	n.mu.Lock()
	wanted := n.powerWanted && n.ended == nil
	n.mu.Unlock()
	if !wanted {
		return
	}
	log.Printf("%s: rebooting", n.config.Name)
	if err := n.boot(context.Background()); err != nil {
		log.Printf("%s: reboot: %v", n.config.Name, err)
	}
}

// waitForInit returns the process ID of the node's init as soon as it runs. It returns an error if
// the machine ends before, which closes ended, or if ctx ends. For a virtual machine, it returns its own process, qemu.
func (n *node) waitForInit(ctx context.Context, qemu int, ended <-chan struct{}) (int, error) {
	for {
		if init := findInit(n.cgroup); init != 0 {
			return init, nil
		}
		if n.isVirtual() {
			if err := n.connectVirtualPort(); err == nil { // it fails until QEMU has created the port
				return qemu, nil
			}
		}
		select {
		case <-ended:
			return 0, fmt.Errorf("the machine ended before the node's init started; see %s.console", n.config.Name)
		case <-ctx.Done():
			return 0, fmt.Errorf("wait for the node's init; see %s.console: %w", n.config.Name, ctx.Err())
		case <-time.After(pollInterval):
		}
	}
}

// requestShutdown tells the node's init to shut down, as a power button does. It does not wait for
// the end of the shutdown. Without power, it does nothing.
func (n *node) requestShutdown() error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isVirtual() {
		return errors.New("a virtual machine has no power button; run poweroff in it")
	}
	n.powerWanted = false
	if n.init == 0 {
		return nil
	}
	n.halting = true
	if err := syscall.Kill(n.init, haltSignal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("send the node's init the signal to shut down: %w", err)
	}
	return nil
}

// waitForEnd waits until systemd-nspawn or QEMU has ended, or returns an error when ctx ends. If
// nspawn was killed, processes of the node may still run.
func (n *node) waitForEnd(ctx context.Context) error {
	n.mu.Lock()
	ended := n.ended
	n.mu.Unlock()
	if ended == nil {
		return nil
	}
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait until the node's processes have ended: %w", ctx.Err())
	}
}

// setCable plugs the node's network cable in or out. If the node has no power, the change takes
// effect at its next boot.
func (n *node) setCable(cable Cable) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := setPortState(n.config.Name, cable); err != nil {
		return err
	}
	n.cable = cable
	return nil
}

// setFrozen stops all processes of the node and blocks its network traffic, or continues both if
// frozen is false. A node that has no power or has crashed is an error.
func (n *node) setFrozen(frozen bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ended == nil {
		return fmt.Errorf("%s has no power", n.config.Name)
	}
	if err := setPortBlocked(n.config.Name, frozen); err != nil {
		return err
	}
	if err := n.cgroup.freeze(frozen); err != nil {
		return err
	}
	n.frozen = frozen
	return nil
}

// findInit returns the process ID of the node's init, or 0 if it does not run yet. cg is the node's
// cgroup.
func findInit(cg cgroup) int {
	found := 0
	_ = filepath.WalkDir(string(cg), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Name() != "cgroup.procs" {
			return nil //nolint:nilerr // cgroups appear and disappear while a node boots
		}
		procs, _ := os.ReadFile(path)
		for field := range strings.FieldsSeq(string(procs)) {
			if pid, err := strconv.Atoi(field); err == nil && isInit(pid) {
				found = pid
				return fs.SkipAll
			}
		}
		return nil
	})
	return found
}

// isInit reports whether a process is the init of a node.
func isInit(pid int) bool {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	return err == nil && isNamespaceInit(string(status))
}

// isNamespaceInit reports whether a process is the init of a node: process 1 in a PID namespace
// below that of the reader (NSpid in proc(5)). status is the content of /proc/PID/status. While
// process 1 still has the name of systemd-nspawn, the network of the node may not be configured
// yet, and isNamespaceInit returns false.
func isNamespaceInit(status string) bool {
	for line := range strings.Lines(status) {
		if name, ok := strings.CutPrefix(line, "Name:"); ok && strings.Contains(name, "nspawn") {
			return false
		}
		if ids, ok := strings.CutPrefix(line, "NSpid:"); ok {
			fields := strings.Fields(ids)
			return len(fields) > 1 && fields[len(fields)-1] == "1"
		}
	}
	return false
}
