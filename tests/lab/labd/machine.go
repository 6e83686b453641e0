package labd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// makeMachine creates a machine for a node that has none, but does not boot it. The machine gets the
// disks that an earlier lab has kept, with all their files, or new ones. After an error, the created
// files and mounts remain. The caller holds powerLock, or is the only user of the node.
func (n *node) makeMachine(ctx context.Context) error {
	_, err := os.Stat(diskPath(n.lab, n.config.Name))
	isNew := errors.Is(err, fs.ErrNotExist)
	config := n.lab
	if n.isVirtual() {
		config.Image = config.VirtualImage
	}
	root, err := mountRoot(config, n.config.Name)
	if err != nil {
		return err
	}
	n.mu.Lock()
	n.root = root
	n.mu.Unlock()
	if isNew {
		if err := provision(root, n.config, n.lab); err != nil {
			return err
		}
	}
	if err := trustSwitch(root, n.switchCertificate); err != nil { // each lab has another one, also with kept disks
		return err
	}
	if n.disk, err = mountDisk(ctx, n.lab, n.config.Name, root, isNew); err != nil || !n.isVirtual() {
		return err
	}
	return n.makeVirtualDisk(ctx)
}

// hasMachine reports whether the node has a machine, on or off.
func (n *node) hasMachine() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.root != ""
}

// replaceMachine removes the node's machine, if it has one, and boots a new one with the same name
// and address. Power requests that arrive meanwhile, for example from a fence agent, are executed
// afterwards on the new machine.
func (n *node) replaceMachine(ctx context.Context) error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	if err := n.removeMachineLocked(ctx); err != nil {
		return err
	}
	if err := n.makeMachine(ctx); err != nil {
		return err
	}
	n.mu.Lock()
	n.powerWanted = true
	n.mu.Unlock()
	return n.boot(ctx)
}

// removeMachine cuts the node's power and removes its machine with the disks.
func (n *node) removeMachine(ctx context.Context) error {
	n.powerLock.Lock()
	defer n.powerLock.Unlock()
	return n.removeMachineLocked(ctx)
}

// removeMachineLocked is removeMachine for a caller that holds powerLock.
func (n *node) removeMachineLocked(ctx context.Context) error {
	if err := n.cutPowerLocked(ctx); err != nil {
		return err
	}
	if err := n.unmount(); err != nil {
		return err
	}
	n.mu.Lock()
	n.root = ""
	n.mu.Unlock()
	if err := os.RemoveAll(filepath.Join(n.lab.State, NodesDir, n.config.Name)); err != nil {
		return fmt.Errorf("remove the disks of %s: %w", n.config.Name, err)
	}
	return nil
}

// unmount unmounts the file systems of the node's machine, if it has one. Then its disks can be
// removed.
func (n *node) unmount() error {
	if n.root == "" {
		return nil
	}
	if err := unix.Unmount(n.root, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount %s of %s: %w", n.root, n.config.Name, err)
	}
	return n.disk.detach()
}
