package lease

import (
	"io"
	"net"
	"strings"
	"time"
)

// Socket is where the service receives messages. A view has the process ID of the server and the arguments of
// wsrep_notify_cmd, separated by [Separator]. The service closes the connection when it has acted on the message.
const Socket = "/run/holdfast-takeover.socket"

// Separator separates the words of a message on [Socket].
const Separator = "\x00"

// SessionsMessage lets the service check the sessions of the server at once, and not within the next second.
const SessionsMessage = "sessions"

// Send sends a message, and returns when the receiver has closed the connection.
func Send(socket string, words []string, timeout time.Duration) error {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, strings.Join(words, Separator)); err != nil {
		return err
	}
	if err := conn.CloseWrite(); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, conn)
	return err
}
