package mariadb

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// sqlServer implements the part of MariaDB's protocol that a login and SHOW statements need.
type sqlServer struct {
	socket  string
	atLogin map[string]sqlError // by user: the server refuses the login
	atQuery map[string]sqlError // by user: the server refuses each query
	status  map[string]string   // the result of each query
}

// sqlError is an error of the server, with its number.
type sqlError struct {
	number  uint16
	message string
}

// newSQLServer starts a server that accepts every login, and answers as a synced member of the cluster.
func newSQLServer(t *testing.T) *sqlServer {
	t.Helper()
	s := &sqlServer{
		socket: filepath.Join(openDirectory(t), "s.sock"), atLogin: map[string]sqlError{}, atQuery: map[string]sqlError{},
		status: map[string]string{"wsrep_cluster_status": "Primary", "wsrep_local_state": "4", "wsrep_evs_state": "OPERATIONAL"},
	}
	listener, err := net.Listen("unix", s.socket)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(s.socket, 0o777); err != nil {
		t.Fatal(err)
	}
	served := make(chan struct{})
	go func() {
		defer close(served)
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			s.serve(&packets{conn: conn})
			conn.Close()
		}
	}()
	t.Cleanup(func() { listener.Close(); <-served })
	return s
}

// serve handles the login and the queries of a client. It follows "Connection Phase" and "Text Protocol" of MariaDB's
// protocol documentation.
func (s *sqlServer) serve(p *packets) {
	// Version 10, the server's version, thread 1, and a challenge of 8 and 12 bytes between the
	// capabilities: 4.1, secure connection, plugin authentication.
	greeting := "\x0a5.5.5-10.11.19-MariaDB\x00\x01\x00\x00\x00" + strings.Repeat("c", 8) + "\x00" +
		"\x00\x82" + "\x21" + "\x02\x00" + "\x08\x00" + "\x15" + strings.Repeat("\x00", 10) +
		strings.Repeat("c", 12) + "\x00" + "mysql_native_password\x00"
	p.send(greeting)
	response := p.receive()
	if len(response) < 33 {
		return
	}
	user, _, _ := strings.Cut(string(response[32:]), "\x00")
	if e, ok := s.atLogin[user]; ok {
		p.refuse(e)
		return
	}
	p.send("\x00\x00\x00\x02\x00\x00\x00") // OK
	for {
		p.sequence = 0
		command := p.receive()
		if len(command) == 0 || command[0] != 3 { // COM_QUERY
			return
		}
		if e, ok := s.atQuery[user]; ok {
			p.refuse(e)
			continue
		}
		s.sendStatus(p)
	}
}

// sendStatus sends the status as a result set with two columns.
func (s *sqlServer) sendStatus(p *packets) {
	const endOfFile = "\xfe\x00\x00\x02\x00"
	p.send("\x02")
	for _, column := range []string{"Variable_name", "Value"} {
		p.send(text("def") + text("") + text("") + text("") + text(column) + text("") +
			"\x0c\x21\x00\x00\x01\x00\x00\xfd\x00\x00\x00\x00\x00")
	}
	p.send(endOfFile)
	for name, value := range s.status {
		p.send(text(name) + text(value))
	}
	p.send(endOfFile)
}

// text encodes a string with its length.
func text(s string) string { return string(rune(len(s))) + s }

// packets reads and writes packets. Each has a header with its length in three bytes, and a sequence number
// that restarts with each command.
type packets struct {
	conn     net.Conn
	sequence byte
}

// send sends a packet.
func (p *packets) send(payload string) {
	header := binary.LittleEndian.AppendUint32(nil, uint32(len(payload)))
	header[3] = p.sequence
	p.sequence++
	_, _ = p.conn.Write(append(header, payload...)) // the client may have closed the connection
}

// receive returns the content of the next packet; nil if the client has closed the connection.
func (p *packets) receive() []byte {
	header := make([]byte, 4)
	if _, err := io.ReadFull(p.conn, header); err != nil {
		return nil
	}
	p.sequence = header[3] + 1
	header[3] = 0
	payload := make([]byte, binary.LittleEndian.Uint32(header))
	if _, err := io.ReadFull(p.conn, payload); err != nil {
		return nil
	}
	return payload
}

// refuse sends an error packet.
func (p *packets) refuse(e sqlError) {
	var b bytes.Buffer
	b.WriteByte(0xff)
	b.Write(binary.LittleEndian.AppendUint16(nil, e.number))
	b.WriteString("#HY000" + e.message)
	p.send(b.String())
}
