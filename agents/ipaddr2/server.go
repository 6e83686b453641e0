package main

import (
	"context"
	"fmt"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/lease"
	"holdfast/internal/rules/wsrep"
)

// server is the MariaDB server of this node.
type server interface {
	// CheckPrimary returns an error if the server is not in the primary component, or if this is
	// unknown.
	CheckPrimary() error
	// Peers returns the result of [admission.Conn.Peers].
	Peers(ctx context.Context) ([]string, error)
	// NotifyService returns when holdfast-takeover.service has checked the sessions of the server.
	NotifyService() error
}

// localServer implements [server]. status and pid are the files with which the server publishes its state and its process.
type localServer struct {
	admission.Server
	status, pid string
}

// CheckPrimary implements [server]. It reads the server's wsrep_status_file, which the server
// writes at each change of its state, and the PID file, because the server may have ended since.
func (f localServer) CheckPrimary() error {
	state, err := wsrep.ReadServerState(f.status, f.pid)
	if err != nil {
		return fmt.Errorf("read the state of the server: %w", err)
	}
	if !wsrep.IsPrimary(state) {
		return fmt.Errorf("the server is not in the primary component (%s)", state)
	}
	return nil
}

// Peers implements [server].
func (f localServer) Peers(ctx context.Context) ([]string, error) {
	conn, err := f.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Peers()
}

// NotifyService implements [server].
func (localServer) NotifyService() error {
	return lease.Send(lease.Socket, []string{lease.SessionsMessage}, admission.Timeout)
}
