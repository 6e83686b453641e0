package pacemaker

import (
	"context"
	"fmt"
	"syscall"

	"holdfast/cib"
	"holdfast/internal/system/pacemaker/ipc"
)

// withController calls use on a new connection to the controller of this node.
func withController(ctx context.Context, use func(*ipc.Controller) error) error {
	conn, err := dial(ctx, ipc.ServiceController)
	if err != nil {
		return err
	}
	defer conn.Close()
	controller, err := ipc.OpenController(ctx, conn)
	if err != nil {
		return err
	}
	return use(controller)
}

// AwaitsDC reports whether the controller of a node answers that it waits for a DC. If that controller does not run, the
// call returns when ctx ends.
func AwaitsDC(ctx context.Context, node string) bool {
	var state string
	err := withController(ctx, func(controller *ipc.Controller) (err error) {
		state, err = controller.State(ctx, node)
		return err
	})
	return err == nil && state == "S_PENDING"
}

// StartElection makes the other nodes elect a DC. self is Corosync's ID of this node.
func StartElection(ctx context.Context, self uint32) error {
	return withController(ctx, func(controller *ipc.Controller) error { return controller.StartElection(ctx, self) })
}

// ConfirmCancel shows the DC that a recurring monitor was cancelled. failure is the entry with its last result.
func ConfirmCancel(ctx context.Context, failure cib.Operation) error {
	conn, err := dial(ctx, ipc.ServiceCIBWrite)
	if err != nil {
		return err
	}
	defer conn.Close()
	return ipc.ConfirmCancel(ctx, conn, failure)
}

// SaveCIB makes the CIB manager of this node write its file again. It stops doing so after one error
// (cib_diskwrite_complete in daemons/based/based_io.c), and writes only after a change of the configuration.
func SaveCIB(ctx context.Context, c *Cluster, self string) error {
	conn, err := dialCIB(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	pid := int(conn.Peer().PID)
	if pid <= 0 { // the signal would reach a group of processes
		return fmt.Errorf("the CIB manager has the process ID %d", pid)
	}
	if err := syscall.Kill(pid, syscall.SIGPIPE); err != nil { // cib_enable_writes in pacemaker-based.c
		return fmt.Errorf("enable the writes of the CIB manager: %w", err)
	}
	const name = "holdfast-save"
	if err := c.SetPermanent(ctx, Change{Node: self, Name: name, Value: "true"}); err != nil {
		return err
	}
	return c.DeletePermanent(ctx, self, name)
}
