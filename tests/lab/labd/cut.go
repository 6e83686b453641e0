package labd

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"
)

// cutPower kills all processes of the node and returns when they have ended. The data disk loses its
// unflushed writes. The root file system loses nothing, so that the logs are complete.
func (n *node) cutPower(ctx context.Context) error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	return n.cutPowerLocked(ctx)
}

// cutPowerLocked is cutPower for a caller that holds powerLock.
func (n *node) cutPowerLocked(ctx context.Context) error {
	if !n.switchOff() {
		return nil
	}
	return n.killKernel(ctx)
}

// switchOff notes that the node must stay off, and reports whether its processes still run. The
// caller holds powerLock.
func (n *node) switchOff() (running bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.powerWanted = false
	if n.crashed {
		n.crashed, n.since = false, time.Now()
	}
	return n.ended != nil
}

// crash has the effect of cutPower, as a kernel panic does, but the power stays on until cutPower.
// It does nothing if the node has already crashed. A node without power is an error.
func (n *node) crash(ctx context.Context) error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	n.mu.Lock()
	running := n.ended != nil
	if running {
		n.crashed, n.powerWanted = true, false // first, so that the switch never shows Off
	}
	crashed := n.crashed
	n.mu.Unlock()
	switch {
	case running:
		return n.killKernel(ctx)
	case crashed:
		return nil
	default:
		return fmt.Errorf("%s has no power", n.config.Name)
	}
}

// killKernel ends what a node's own kernel would hold: the processes and the unflushed writes. The
// processes end first, so that none of them gets an I/O error. The caller holds powerLock.
func (n *node) killKernel(ctx context.Context) error {
	if err := n.killProcesses(ctx); err != nil {
		return err
	}
	return n.disk.losePower()
}

// killProcesses kills the node's init, after which the kernel kills all other processes of the
// node. It returns when all have ended. The disks lose nothing. The caller holds powerLock.
func (n *node) killProcesses(ctx context.Context) error {
	n.mu.Lock()
	init := n.init
	n.mu.Unlock()
	// Unplug the cable first: the kernel resets the connections of killed processes, but a machine
	// without power sends nothing. The port is removed below, and the next boot creates a new one.
	err := setPortState(n.config.Name, CableOut)
	if err != nil {
		return err
	}
	if init != 0 {
		err = syscall.Kill(init, syscall.SIGKILL)
	} else { // nspawn has not started it yet
		err = n.cgroup.kill()
	}
	if err != nil && !errors.Is(err, syscall.ESRCH) {
		return fmt.Errorf("kill the node's init: %w", err)
	}
	if err := n.disk.thaw(); err != nil { // even SIGKILL does not end a process that writes to a frozen file system
		return err
	}
	wait, cancel := context.WithTimeout(ctx, cutTimeout)
	defer cancel()
	if n.waitForEnd(wait) != nil {
		if err := errors.Join(n.cgroup.kill(), n.disk.thaw()); err != nil { // the node may have frozen it again
			return err
		}
		if err := n.waitForEnd(ctx); err != nil {
			return err
		}
	}
	// The sockets and locks of the processes are free only after the cgroup could be removed.
	return errors.Join(removePort(n.config.Name), n.cgroup.remove(ctx))
}

// end kills the node's processes and removes its cgroup. The disks lose nothing, because another lab
// may boot them.
func (n *node) end(ctx context.Context) error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	if n.switchOff() {
		if err := n.killProcesses(ctx); err != nil {
			return fmt.Errorf("end the processes of %s: %w", n.config.Name, err)
		}
	}
	return n.cgroup.remove(ctx)
}
