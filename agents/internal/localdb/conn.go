package localdb

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// The first byte of a packet in MariaDB's client/server protocol.
const (
	commandQuit  = 0x01
	commandQuery = 0x03
	commandPing  = 0x0e
	replyOK      = 0x00
	replyEOF     = 0xfe // during the login: the server changes the authentication plugin
	replyError   = 0xff
)

var errProtocol = errors.New("the server sent an invalid packet")

// Error is the server's refusal of a login or a statement.
type Error struct {
	Number  int
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("error %d: %s", e.Number, e.Message) }

// Conn is a session on the local server. After an error that is no [*Error], it can only be closed.
type Conn struct {
	conn     net.Conn
	reader   *bufio.Reader
	sequence byte // of the next packet
}

// Open logs in as the OS user that owns the socket, and so runs the server. MariaDB's installation gives this
// user all privileges without a password. The deadline of ctx limits the whole session. Without a socket, the
// error is [io/fs.ErrNotExist].
func Open(ctx context.Context, socket string) (*Conn, error) {
	owner, err := Owner(socket)
	if err != nil {
		return nil, err
	}
	uid, _ := strconv.Atoi(owner.Uid) // a number on Linux
	conn, err := Dial(ctx, socket, uid)
	if err != nil {
		return nil, err
	}
	c := &Conn{conn: conn, reader: bufio.NewReader(conn)}
	if err := c.logIn(owner.Username); err != nil {
		return nil, errors.Join(fmt.Errorf("log in as %s on %s: %w", owner.Username, socket, err), conn.Close())
	}
	return c, nil
}

// Owner returns the OS user that owns the socket of a server.
func Owner(socket string) (*user.User, error) {
	var file syscall.Stat_t
	if err := syscall.Stat(socket, &file); err != nil {
		return nil, fmt.Errorf("find the socket %s: %w", socket, err)
	}
	owner, err := user.LookupId(strconv.Itoa(int(file.Uid)))
	if err != nil {
		return nil, fmt.Errorf("%w of %s: %w", ErrOSUser, socket, err)
	}
	return owner, nil
}

// logIn answers the server's greeting, and each authentication plugin of the account, with an empty password.
func (c *Conn) logIn(name string) error {
	if _, err := c.receive(); err != nil {
		return err
	}
	const (
		capabilities = 1<<0 | 1<<9 | 1<<15 | 1<<19 // MYSQL, PROTOCOL_41, SECURE_CONNECTION, PLUGIN_AUTH
		maxPacket    = 1<<24 - 1
		utf8mb4      = 45
	)
	header := make([]byte, 32)
	binary.LittleEndian.PutUint32(header, capabilities)
	binary.LittleEndian.PutUint32(header[4:], maxPacket)
	header[8] = utf8mb4
	for answer := append(header, name+"\x00\x00mysql_native_password\x00"...); ; answer = nil {
		if err := c.send(answer); err != nil {
			return err
		}
		if reply, err := c.receive(); err != nil || reply[0] == replyOK {
			return err
		}
	}
}

// Query runs one statement and returns its rows, if it has any. NULL becomes "". A row must be shorter than 16 MiB.
func (c *Conn) Query(statement string) ([][]string, error) {
	if err := c.Begin(statement); err != nil {
		return nil, err
	}
	return c.Result()
}

// Begin sends a statement. The server also runs it if the session is closed before [Conn.Result].
func (c *Conn) Begin(statement string) error {
	c.sequence = 0
	return c.send(append([]byte{commandQuery}, statement...))
}

// HasResult reports whether the server answers [Conn.Begin] within wait. The deadline of ctx then limits the session again.
func (c *Conn) HasResult(ctx context.Context, wait time.Duration) bool {
	deadline, _ := ctx.Deadline()
	_ = c.conn.SetReadDeadline(time.Now().Add(wait)) // fails only for a closed connection, like Result
	_, err := c.reader.Peek(1)
	_ = c.conn.SetReadDeadline(deadline) // likewise
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

// Result returns the result of [Conn.Begin], like [Conn.Query].
func (c *Conn) Result() ([][]string, error) {
	if first, err := c.receive(); err != nil || first[0] == replyOK {
		return nil, err
	}
	if _, err := c.receiveList(); err != nil { // the definitions of the columns
		return nil, err
	}
	packets, err := c.receiveList()
	if err != nil {
		return nil, err
	}
	rows := make([][]string, len(packets))
	for i, packet := range packets {
		if rows[i], err = parseRow(packet); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// Ping checks that the session is open.
func (c *Conn) Ping() error {
	c.sequence = 0
	if err := c.send([]byte{commandPing}); err != nil {
		return err
	}
	_, err := c.receive()
	return err
}

// SetDeadline replaces the deadline of the session.
func (c *Conn) SetDeadline(deadline time.Time) error { return c.conn.SetDeadline(deadline) }

// Close ends the session.
func (c *Conn) Close() error {
	c.sequence = 0
	_ = c.send([]byte{commandQuit}) // without it, the server logs an aborted connection
	return c.conn.Close()
}

// send sends a packet. Its header has the length in three bytes, and a sequence number.
func (c *Conn) send(payload []byte) error {
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(payload))|uint32(c.sequence)<<24)
	_, err := c.conn.Write(slices.Concat(header, payload))
	return err
}

// receive returns the payload of the next packet, which is never empty, or the [*Error] in it.
func (c *Conn) receive() ([]byte, error) {
	var header [4]byte
	if _, err := io.ReadFull(c.reader, header[:]); err != nil {
		return nil, err
	}
	c.sequence, header[3] = header[3]+1, 0
	payload := make([]byte, binary.LittleEndian.Uint32(header[:]))
	if _, err := io.ReadFull(c.reader, payload); err != nil {
		return nil, err
	}
	switch {
	case len(payload) == 0, payload[0] == replyError && len(payload) < 3:
		return nil, errProtocol
	case payload[0] != replyError:
		return payload, nil
	}
	const sqlState = len("#HY000")
	message := payload[3:]
	if len(message) >= sqlState && message[0] == '#' {
		message = message[sqlState:]
	}
	return nil, &Error{Number: int(binary.LittleEndian.Uint16(payload[1:])), Message: string(message)}
}

// receiveList returns the packets before the next EOF packet.
func (c *Conn) receiveList() ([][]byte, error) {
	var list [][]byte
	for {
		packet, err := c.receive()
		if err != nil || packet[0] == replyEOF {
			return list, err
		}
		list = append(list, packet)
	}
}

// parseRow returns the values of a row. Each begins with its length, or with a byte that announces a longer length.
func parseRow(packet []byte) ([]string, error) {
	const null, twoBytes, threeBytes = 0xfb, 0xfc, 0xfd
	var values []string
	for len(packet) > 0 {
		length, start := int(packet[0]), 1
		switch {
		case length < null:
		case length == null:
			length = 0
		case length == twoBytes && len(packet) >= 3:
			length, start = int(binary.LittleEndian.Uint16(packet[1:])), 3
		case length == threeBytes && len(packet) >= 4:
			length, start = int(binary.LittleEndian.Uint32(packet)>>8), 4
		default:
			return nil, errProtocol
		}
		if start+length > len(packet) {
			return nil, errProtocol
		}
		values, packet = append(values, string(packet[start:start+length])), packet[start+length:]
	}
	return values, nil
}
