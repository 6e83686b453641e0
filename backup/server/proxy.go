package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"

	"holdfast/internal/system/mariadb"
)

// limitsQuery returns the socket of the server if its global variables cut results short, forbid
// statements, or make them wait for a server that lags behind. mariadb-backup then crashes or fails, and it
// has no option that sets up its session.
const limitsQuery = `SELECT @@datadir, @@socket FROM DUAL WHERE @@GLOBAL.sql_select_limit < @@SESSION.sql_select_limit
	OR @@GLOBAL.max_join_size < @@SESSION.max_join_size OR @@GLOBAL.tx_read_only OR @@GLOBAL.max_statement_time > 0
	OR @@GLOBAL.wsrep_sync_wait > 0;`

// shieldFromLimits returns more options for mariadb-backup, which are valid until stop is called. If the server
// has such limits, they lead through a proxy that begins each session with mariadb.SessionSetup.
func (c Client) shieldFromLimits(ctx context.Context) (options []string, stop func(), err error) {
	rows, err := c.Query(ctx, limitsQuery)
	if err != nil || len(rows) == 0 {
		return nil, func() {}, err
	}
	socket := rows[0][1]
	if !filepath.IsAbs(socket) {
		socket = filepath.Join(rows[0][0], socket)
	}
	// The server takes each client of the proxy for root, so only root may enter its directory.
	directory, err := os.MkdirTemp("/run", "holdfast-backup-")
	if err != nil {
		return nil, nil, fmt.Errorf("create a socket for mariadb-backup: %w", err)
	}
	path := filepath.Join(directory, "socket")
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		_ = os.Remove(directory) // empty
		return nil, nil, fmt.Errorf("create a socket for mariadb-backup: %w", err)
	}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go forward(ctx, client, socket)
		}
	}()
	return []string{"--socket=" + path, "--skip-ssl", "--skip-ssl-verify-server-cert"}, func() { _, _ = listener.Close(), os.RemoveAll(directory) }, nil
}

// forward connects a client to the server until one of them ends. The client reports a lost connection.
func forward(ctx context.Context, client net.Conn, socket string) {
	defer client.Close()
	server, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return
	}
	defer server.Close()
	if logIn(client, server) != nil {
		return
	}
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.Close()
	}()
	_, _ = io.Copy(client, server)
}

// logIn passes on the packets of a login, in which server and client take turns, and then sets up the session.
func logIn(client, server io.ReadWriter) error {
	const ok, query = 0, 3 // the first byte of an answer, and of a command
	for isGreeting := true; ; isGreeting = false {
		answer, err := readPacket(server)
		if err != nil {
			return err
		}
		if isGreeting {
			hideTLS(answer[headerSize:])
		}
		if _, err := client.Write(answer); err != nil {
			return err
		}
		if len(answer) > headerSize && answer[headerSize] == ok {
			break
		}
		request, err := readPacket(client)
		if err != nil {
			return err
		}
		if _, err := server.Write(request); err != nil {
			return err
		}
	}
	header := binary.LittleEndian.AppendUint32(nil, uint32(1+len(mariadb.SessionSetup)))
	if _, err := server.Write(append(append(header, query), mariadb.SessionSetup...)); err != nil {
		return err
	}
	_, err := readPacket(server)
	return err
}

// hideTLS removes TLS from the capabilities in the greeting of a server. mariadb-backup 11.8 uses TLS also
// on a socket, and also with --skip-ssl.
func hideTLS(greeting []byte) {
	const afterVersion, canTLS = 14, 0x08 // the second byte of the capabilities
	if _, rest, _ := bytes.Cut(greeting, []byte{0}); len(rest) > afterVersion {
		rest[afterVersion] &^= canTLS
	}
}

// headerSize is the size of the header of a packet: three bytes for the size of the rest, and a number.
const headerSize = 4

// readPacket returns a packet of MariaDB's protocol, with its header.
func readPacket(from io.Reader) ([]byte, error) {
	packet := make([]byte, headerSize)
	if _, err := io.ReadFull(from, packet); err != nil {
		return nil, err
	}
	packet = append(packet, make([]byte, binary.LittleEndian.Uint32(packet)&0xffffff)...)
	_, err := io.ReadFull(from, packet[headerSize:])
	return packet, err
}
