package main

import (
	"errors"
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
	"holdfast/internal/rules/wsrep"
)

const (
	maxMessage  = 1 << 16 // a member takes about 100 bytes
	readTimeout = time.Second
	// markMessage has no effect. The messages are read in their order, so all earlier ones have arrived when it is answered.
	markMessage = "mark"
)

// receiveViews passes the views on in their order, and calls checkSessions for each such request, until the listener is closed.
func receiveViews(listener net.Listener, views *viewQueue, checkSessions func(timeout time.Duration)) {
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil {
			log.Printf("could not receive a view of the server: %v", err)
			time.Sleep(tick)
			continue
		}
		message, err := readMessage(conn)
		v, isView := parseView(message)
		switch {
		case message == lease.SessionsMessage:
			go func() {
				defer conn.Close()
				checkSessions(3 * admission.Timeout)
			}()
		case message == markMessage:
			conn.Close()
		case err != nil || !isView:
			log.Printf("ignoring a message on %s that is not a view of /usr/lib/holdfast/notify", lease.Socket)
			conn.Close()
		case (decide.Server{}).WithView(v.Args).State == decide.Primary:
			v.gate = conn
			views.add(v)
		default: // a non-primary server commits nothing anyway, and must be free to kill the sessions of a released address
			conn.Close()
			views.add(v)
		}
	}
}

// readMessage has a second attempt, because the first deadline may have passed while this process did not run.
func readMessage(conn net.Conn) (string, error) {
	var message strings.Builder
	var err error
	for range 2 {
		_ = conn.SetReadDeadline(time.Now().Add(readTimeout / 2)) // fails only if conn is closed
		if _, err = io.Copy(&message, io.LimitReader(conn, maxMessage)); err == nil {
			break
		}
	}
	return message.String(), err
}

// parseView parses a message of notify. A view without a time counts as new.
func parseView(message string) (v view, isView bool) {
	words := strings.Split(message, lease.Separator)
	pid, err := strconv.Atoi(words[0])
	v = view{PID: pid, Time: lease.Now(), Args: words[1:]}
	if sent, err := strconv.ParseInt(wsrep.NotifyOption(words, lease.TimeOption), 10, 64); err == nil {
		v.Time = lease.Moment(sent)
	}
	return v, err == nil && pid > 0
}

func (*machine) watchEnd(pid int) <-chan struct{} {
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
