package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// netlinkWatcher is a netlink socket that receives changes of links and addresses (rtnetlink(7)).
type netlinkWatcher struct{ socket *os.File }

var _ networkWatcher = netlinkWatcher{}

// WatchNetwork starts to listen for changes of links and addresses. The caller must close the watcher.
func (netlinkKernel) WatchNetwork() (networkWatcher, error) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("watch the network interfaces and addresses: %w", os.NewSyscallError("socket", err))
	}
	const groups = unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR
	if err := unix.Bind(socket, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}); err != nil {
		unix.Close(socket)
		return nil, fmt.Errorf("watch the network interfaces and addresses: %w", os.NewSyscallError("bind", err))
	}
	return netlinkWatcher{os.NewFile(uintptr(socket), "netlink")}, nil
}

// Wait returns nil after the next change, or [context.DeadlineExceeded] at the deadline of ctx. It
// discards the message, because the caller reads the addresses again. ENOBUFS means that changes
// were lost, so it counts as a change.
func (w netlinkWatcher) Wait(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok {
		if err := w.socket.SetReadDeadline(deadline); err != nil {
			return fmt.Errorf("set the deadline of the netlink socket: %w", err)
		}
	}
	_, err := w.socket.Read(make([]byte, os.Getpagesize()))
	switch {
	case err == nil, errors.Is(err, unix.ENOBUFS):
		return nil
	case errors.Is(err, os.ErrDeadlineExceeded):
		return context.DeadlineExceeded
	default:
		return err
	}
}

func (w netlinkWatcher) Close() error { return w.socket.Close() }
