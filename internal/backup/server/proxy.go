package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
)

// limitsQuery returns the socket of the server if its global variables cut results short or forbid
// statements. mariadb-backup then crashes or fails, and it has no option that sets up its session.
const limitsQuery = `SELECT @@datadir, @@socket FROM DUAL WHERE @@GLOBAL.sql_select_limit < @@SESSION.sql_select_limit
	OR @@GLOBAL.max_join_size < @@SESSION.max_join_size OR @@GLOBAL.tx_read_only OR @@GLOBAL.max_statement_time > 0;`

// shieldFromLimits returns more options for mariadb-backup, which are valid until stop is called. If the server
// has such limits, they lead through a proxy that begins each session with SessionSetup.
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
	return []string{"--socket=" + path, "--skip-ssl"}, func() { _, _ = listener.Close(), os.RemoveAll(directory) }, nil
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
	for {
		answer, err := copyPacket(client, server)
		if err != nil {
			return err
		}
		if len(answer) > 0 && answer[0] == ok {
			break
		}
		if _, err := copyPacket(server, client); err != nil {
			return err
		}
	}
	const size = 1 + len(SessionSetup)
	if _, err := server.Write(append([]byte{byte(size & 0xff), byte(size >> 8), 0, 0, query}, SessionSetup...)); err != nil {
		return err
	}
	_, err := copyPacket(io.Discard, server)
	return err
}

// copyPacket copies one packet of MariaDB's protocol, and returns its content.
func copyPacket(to io.Writer, from io.Reader) ([]byte, error) {
	from = io.TeeReader(from, to)
	var header [4]byte
	if _, err := io.ReadFull(from, header[:]); err != nil {
		return nil, err
	}
	content := make([]byte, int(header[0])|int(header[1])<<8|int(header[2])<<16)
	_, err := io.ReadFull(from, content)
	return content, err
}
