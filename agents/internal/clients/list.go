// Package clients has the TCP connections of a floating IP: those of this node, and the list that each node keeps of
// the connections of the holder. holdfast-takeover.service writes the list (agents/takeover/share), and the program
// announce resets its clients when this node has got the floating IP.
package clients

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
)

// Connection is a TCP connection to a floating IP.
type Connection struct{ Server, Client netip.AddrPort }

// RecordSize returns the number of bytes that [Connection.Append] adds for a connection to ip.
func RecordSize(ip netip.Addr) int { return 4 + ip.BitLen()/8 }

// Append appends the record of c: the port of the server, the port of the client, and the address of the client.
func (c Connection) Append(records []byte) []byte {
	records = binary.BigEndian.AppendUint16(records, c.Server.Port())
	records = binary.BigEndian.AppendUint16(records, c.Client.Port())
	return append(records, c.Client.Addr().AsSlice()...)
}

// maxFileSize limits the memory that a flood of connections takes in /run. Half of it is enough for 200,000 connections of IPv6.
const maxFileSize = 8 << 20

// List has all open connections of a floating IP, and some closed ones. It is two files of records, so that it outlasts
// a restart of the service. Only one goroutine at a time may change it; any process can read it meanwhile.
type List struct {
	Directory string
	IP        netip.Addr
}

func (l List) path(age string) string {
	return filepath.Join(l.Directory, "clients-"+l.IP.String()+"."+age)
}

// Add adds records. They replace an incomplete record of an earlier call. If the file is full, its older half is dropped.
func (l List) Add(records []byte) error {
	file, err := os.OpenFile(l.path("new"), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	size := int64(RecordSize(l.IP))
	if _, err := file.WriteAt(records, info.Size()/size*size); err != nil || info.Size()+int64(len(records)) <= maxFileSize {
		return err
	}
	all, err := os.ReadFile(l.path("new"))
	if err != nil {
		return err
	}
	if err := os.WriteFile(l.path("half"), all[max(0, int64(len(all))-maxFileSize/2)/size*size:], 0o600); err != nil {
		return err
	}
	return os.Rename(l.path("half"), l.path("new"))
}

// Age removes the connections that were not added since the previous call.
func (l List) Age() error {
	if err := l.Add(nil); err != nil { // creates the file
		return err
	}
	return os.Rename(l.path("new"), l.path("old"))
}

// Exists reports whether this node has a list.
func (l List) Exists() bool {
	_, newErr := os.Stat(l.path("new"))
	_, oldErr := os.Stat(l.path("old"))
	return newErr == nil || oldErr == nil
}

// Read returns each connection once, the one that was added last first.
func (l List) Read() ([]Connection, error) {
	var all []Connection
	isKnown := map[Connection]bool{}
	size := RecordSize(l.IP)
	for _, age := range []string{"new", "old"} { // in the other order, Age could hide the new file
		records, err := os.ReadFile(l.path(age))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, record := range slices.Backward(slices.Collect(slices.Chunk(records[:len(records)/size*size], size))) {
			client, _ := netip.AddrFromSlice(record[4:])
			c := Connection{
				Server: netip.AddrPortFrom(l.IP, binary.BigEndian.Uint16(record)),
				Client: netip.AddrPortFrom(client, binary.BigEndian.Uint16(record[2:])),
			}
			if !isKnown[c] {
				isKnown[c], all = true, append(all, c)
			}
		}
	}
	return all, nil
}
