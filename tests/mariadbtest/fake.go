package mariadbtest

import (
	"encoding/binary"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/system/mariadb"
)

// Absent returns a client whose server does not run.
func Absent(t testing.TB) mariadb.Client {
	t.Helper()
	return mariadb.Client{Options: []string{"--no-defaults", "--socket=" + filepath.Join(Directory(t), "socket")}}
}

// Fake returns the client of a server that accepts each login, and answers each statement with the rows of answer.
func Fake(t testing.TB, answer func(statement string) [][]string) mariadb.Client {
	t.Helper()
	return mariadb.Client{Options: []string{"--no-defaults", "--socket=" + listen(t, func(client net.Conn) { serve(client, answer) })}}
}

// Rows splits a text into lines, and those at their tabs.
func Rows(text string) [][]string {
	var rows [][]string
	for line := range strings.Lines(text) {
		rows = append(rows, strings.Split(strings.TrimSuffix(line, "\n"), "\t"))
	}
	return rows
}

// Intercept returns a client of the server. onSend gets what the client sends before the server does, and may change it.
func (s *Server) Intercept(t testing.TB, onSend func(data []byte)) mariadb.Client {
	t.Helper()
	socket := listen(t, func(client net.Conn) {
		server, err := net.Dial("unix", filepath.Join(s.Directory, "socket"))
		if err != nil {
			return
		}
		defer server.Close()
		go func() {
			_, _ = io.Copy(client, server) // the client reports a lost connection
			client.Close()
		}()
		for data := make([]byte, 1<<20); err == nil; {
			var n int
			if n, err = client.Read(data); err == nil {
				onSend(data[:n])
				_, err = server.Write(data[:n])
			}
		}
	})
	return mariadb.Client{Options: []string{s.Option(), "--socket=" + socket}}
}

// listen returns a socket whose connections go to handle, until the end of the test.
func listen(t testing.TB, handle func(net.Conn)) string {
	t.Helper()
	socket := filepath.Join(Directory(t), "socket")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			go func() {
				defer client.Close()
				handle(client)
			}()
		}
	}()
	return socket
}

// Packets of MariaDB's protocol.
const (
	greetingPacket = "\x0a10.11.0-MariaDB\x00\x01\x00\x00\x00scramble\x00\x01\x82\x2d\x02\x00\x08\x00\x15\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
		"and its rest\x00mysql_native_password\x00"
	okPacket     = "\x00\x00\x00\x02\x00\x00\x00"
	endPacket    = "\xfe\x00\x00\x02\x00"
	columnPacket = "\x03def\x00\x00\x00\x01c\x00\x0c\x2d\x00\xff\x00\x00\x00\xfd\x00\x00\x00\x00\x00" // a VARCHAR
	queryCommand = "\x03"
)

// serve answers the requests of one client.
func serve(client io.ReadWriter, answer func(statement string) [][]string) {
	for packets, sequence := []string{greetingPacket}, byte(0); ; {
		for _, packet := range packets {
			header := binary.LittleEndian.AppendUint32(nil, uint32(len(packet))|uint32(sequence)<<24)
			_, _ = client.Write(append(header, packet...)) // the next read fails, too
			sequence++
		}
		var header [4]byte
		if _, err := io.ReadFull(client, header[:]); err != nil {
			return
		}
		request := make([]byte, binary.LittleEndian.Uint32(header[:])&0xffffff)
		if _, err := io.ReadFull(client, request); err != nil {
			return
		}
		packets, sequence = []string{okPacket}, header[3]+1
		if statement, isQuery := strings.CutPrefix(string(request), queryCommand); isQuery && header[3] == 0 {
			packets = resultPackets(answer(statement))
		}
	}
}

// resultPackets returns the answer that has these rows.
func resultPackets(rows [][]string) []string {
	if len(rows) == 0 {
		return []string{okPacket}
	}
	packets := slices.Concat([]string{string([]byte{byte(len(rows[0]))})}, slices.Repeat([]string{columnPacket}, len(rows[0])), []string{endPacket})
	for _, row := range rows {
		var packet []byte
		for _, field := range row {
			packet = append(binary.LittleEndian.AppendUint16(append(packet, 0xfc), uint16(len(field))), field...)
		}
		packets = append(packets, string(packet))
	}
	return append(packets, endPacket)
}
