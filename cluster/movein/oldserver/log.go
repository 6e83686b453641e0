package oldserver

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"
)

// silenceLimit is how long the server may send nothing. An idle one sends a heartbeat each second.
const silenceLimit = 30 * time.Second

// ErrLog is in the error for a log that cannot be followed, however often it is read.
var ErrLog = errors.New("the binary log of the old server cannot be followed")

// dumpSetup asks for the events as they are in the log. The server must wait while the cluster runs a long statement.
const dumpSetup = "SET @master_binlog_checksum = @@global.binlog_checksum, @mariadb_slave_capability = 4," +
	" @master_heartbeat_period = 1000000000, net_write_timeout = 86400, time_zone = '+00:00', sql_select_limit = 1, wsrep_sync_wait = 0"

// Log returns the events after a position, and waits for new ones. It ends only with an error, also when ctx ends.
func (s Server) Log(ctx context.Context, from Position) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		if err := s.readLog(ctx, from, func(e Event) bool { return yield(e, nil) }); err != nil {
			yield(Event{}, fmt.Errorf("read the binary log of %s: %w", s, err))
		}
	}
}

// readLog passes events to use until it returns false. The driver of the other sessions cannot ask for a log.
func (s Server) readLog(ctx context.Context, from Position, use func(Event) bool) error {
	conn, err := client.ConnectWithContext(ctx, s.String(), s.login.User, s.login.Password, "", silenceLimit, func(c *client.Conn) error {
		c.SetTLSConfig(s.login.TLS)
		c.ReadTimeout, c.WriteTimeout = silenceLimit, silenceLimit
		return nil
	})
	if err != nil {
		return err
	}
	socket := conn.Conn.Conn
	defer socket.Close()
	defer context.AfterFunc(ctx, func() { socket.Close() })()
	if _, err := conn.Execute(dumpSetup); err != nil {
		return err
	}
	if err := checkNode(conn, from.Node); err != nil {
		return err
	}
	// The server disconnects a replica with the same number, so this one is far from those that people choose.
	number := 1<<31 | rand.Uint32() //nolint:gosec // not a secret
	request := binary.LittleEndian.AppendUint32([]byte{0, 0, 0, 0, mysql.COM_BINLOG_DUMP}, from.Offset)
	request = append(binary.LittleEndian.AppendUint32(append(request, 0, 0), number), from.File...)
	conn.ResetSequence()
	if err := conn.WritePacket(request); err != nil {
		return err
	}
	for d := newDecoder(from); ; {
		packet, err := conn.ReadPacket()
		switch {
		case err != nil:
			return err
		case len(packet) > 0 && packet[0] == mysql.ERR_HEADER:
			return explain(conn.HandleErrorPacket(packet), d.position)
		case len(packet) == 0 || packet[0] != mysql.OK_HEADER:
			return errors.New("the server has ended the connection")
		}
		event, err := d.decode(packet[1:])
		if err != nil {
			return fmt.Errorf("%w after %s: %w", ErrLog, d.position, err)
		}
		if event.Kind != 0 && !use(event) {
			return nil
		}
	}
}

// checkNode checks the server of the very connection that reads the log, because the next one can lead to another server.
func checkNode(conn *client.Conn, want Node) error {
	result, err := conn.Execute(NodeQuery)
	if err != nil {
		return err
	}
	defer result.Close()
	rows := make([][]string, len(result.Values))
	for i, values := range result.Values {
		for _, value := range values {
			rows[i] = append(rows[i], string(value.AsString()))
		}
	}
	return want.Check(rows)
}

// explain adds the remedy to the server's refusal to send its log.
func explain(err error, at Position) error {
	if refusal, ok := errors.AsType[*mysql.MyError](err); ok && refusal.Code == mysql.ER_MASTER_FATAL_ERROR_READING_BINLOG {
		return fmt.Errorf("%w after %s: %s; if the log was purged, raise its expiry, and dump and import again", ErrLog, at, refusal.Message)
	}
	return err
}
