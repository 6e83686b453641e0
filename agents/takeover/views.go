package main

import (
	"io"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
)

// view is a message of the program notify.
type view struct {
	pid  int      // of the server
	args []string // of wsrep_notify_cmd
	// gate is the connection of notify. The server waits until it is closed. It is nil if the server is non-primary.
	gate io.Closer
}

const (
	maxMessage  = 1 << 16 // a member takes about 100 bytes
	readTimeout = time.Second
	maxViews    = 100 // that wait for the event loop
)

// receiveViews passes the views on in their order, and calls checkSessions for each such request. It never returns.
func receiveViews(listener net.Listener, views chan<- view, checkSessions func(timeout time.Duration)) {
	for {
		conn, err := listener.Accept()
		if err != nil {
			log.Printf("could not receive a view of the server: %v", err)
			time.Sleep(tick)
			continue
		}
		_ = conn.SetReadDeadline(time.Now().Add(readTimeout)) // fails only if conn is closed
		message, readErr := io.ReadAll(io.LimitReader(conn, maxMessage))
		if string(message) == lease.SessionsMessage {
			go func() {
				defer conn.Close()
				checkSessions(3 * admission.Timeout)
			}()
			continue
		}
		words := strings.Split(string(message), lease.Separator)
		pid, err := strconv.Atoi(words[0])
		if readErr != nil || err != nil || pid <= 0 {
			log.Printf("ignoring a message on %s that is not a view of /usr/lib/holdfast/notify", lease.Socket)
			conn.Close()
			continue
		}
		v := view{pid, words[1:], conn}
		// A non-primary server commits nothing anyway, and must be free to kill the sessions of a released address.
		if (decide.Server{}).WithView(v.args).State != decide.Primary {
			conn.Close()
			v.gate = nil
		}
		views <- v
	}
}

// watchEnd returns a channel that is closed when a process has ended.
func watchEnd(pid int) <-chan struct{} {
	ended := make(chan struct{})
	descriptor, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		close(ended)
		return ended
	}
	go func() {
		defer close(ended)
		defer os.NewFile(uintptr(descriptor), "pidfd").Close()
		for {
			if n, err := unix.Poll([]unix.PollFd{{Fd: int32(descriptor), Events: unix.POLLIN}}, -1); err == nil && n > 0 {
				return
			}
		}
	}()
	return ended
}
