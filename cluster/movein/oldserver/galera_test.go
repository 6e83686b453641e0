package oldserver

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/system/binlog"
	"holdfast/tests/executable"
)

func TestNodes(t *testing.T) {
	node := Node{Name: "a", Copied: "monday"}
	for _, c := range []struct {
		rows    [][]string
		want    string
		isFinal bool
	}{
		{[][]string{{"a", "monday", "1"}}, "<nil>", false},
		{[][]string{{"a", "monday", "0"}}, "add log_slave_updates", true},
		{[][]string{{"a", "friday", "1"}}, "state transfer", true},
		{[][]string{{"b", "friday", "0"}}, "led to the Galera node b", false},
		{nil, "led to a standalone server", false},
	} {
		if err := node.Check(c.rows); !strings.Contains(fmt.Sprint(err), c.want) || errors.Is(err, ErrLog) != c.isFinal {
			t.Errorf("%q: got %v, want %q", c.rows, err, c.want)
		}
	}
}

func TestMembers(t *testing.T) {
	members := []Member{{"1", "a", "AUTO"}, {"2", "b", ""}, {"3", "garb", ""}}
	for ids, want := range map[string]string{"1 2": "<nil>", "1": "cluster: b;", "1 2 4": "outside"} {
		if err := checkMembers(members, strings.Fields(ids)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", ids, err, want)
		}
	}
}

func TestAddresses(t *testing.T) {
	for _, c := range []struct{ values, absent, want string }{
		{"gcomm://", "", "<nil>"},
		{"gcomm://a,b|gcomm://B:4567, a,?pc.wait_prim=no", "", "<nil>"},
		{"gcomm://a,b,c|gcomm://", "", "3 nodes (a, b, c), but it has 2"},
		{"gcomm://b,c|gcomm://a,c", "", "3 nodes (a, b, c)"},
		{"gcomm://[::1]:4567,[::1]:4667", "", "2 nodes ([::1], [::1]:4667)"},
		{"gcomm://a,b,c|gcomm://a,b,c", "C:4567", "<nil>"},
		{"gcomm://a,b,c|gcomm://a,b,c", "d", "3 nodes"},
		{"gcomm://a,b,c", "c", "2 nodes (a, b)"},
	} {
		if err := CheckAddresses(strings.Split(c.values, "|"), strings.Fields(c.absent)); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// The fields in the header of an event.
const typeField, sizeField, endField = 4, 9, 13

// rawEvent returns an event without a checksum.
func rawEvent(kind byte, end uint32, body string) []byte {
	raw := append(make([]byte, binlog.HeaderLength), body...)
	raw[typeField] = kind
	binary.LittleEndian.PutUint32(raw[sizeField:], uint32(len(raw)))
	binary.LittleEndian.PutUint32(raw[endField:], end)
	return raw
}

func TestEndsOfFiles(t *testing.T) {
	rotation := strings.Repeat("\x00", 8) + "a.000002"
	for _, c := range []struct {
		node      Node
		last      []byte
		isRefused bool
	}{
		{Node{Name: "a"}, rawEvent(binlog.StopEvent, 200, ""), false},
		{Node{Name: "a"}, rawEvent(binlog.RotateEvent, 200, rotation), false},
		{Node{Name: "a"}, rawEvent(binlog.XIDEvent, 200, ""), true},
		{Node{}, rawEvent(binlog.XIDEvent, 200, ""), false},
	} {
		d := newDecoder(Position{File: "a.000001", Offset: 100, Node: c.node})
		var err error
		for _, raw := range [][]byte{c.last, rawEvent(binlog.RotateEvent, 0, rotation), rawEvent(binlog.FormatEvent, 256, "")} {
			_, err = d.decode(raw)
		}
		if (err != nil) != c.isRefused || d.position.Node != c.node {
			t.Errorf("%s after an event of the type %d: at %+v with the error %v", c.node, c.last[typeField], d.position, err)
		}
	}
}

func TestStatementWithoutEnd(t *testing.T) {
	d := newDecoder(Position{File: "a.000001", Offset: 100})
	query := rawEvent(binlog.QueryEvent, 0, strings.Repeat("\x00", 14)+"CREATE TABLE a (b INT)")
	_, _ = d.decode(rawEvent(binlog.GTIDEvent, 142, ""))
	if e, err := d.decode(query); err != nil || int(e.End.Offset) != 142+len(query) {
		t.Errorf("the statement ends at %s, with the error %v", e.End, err)
	}
}

func TestLoginWithoutServer(t *testing.T) {
	directory := t.TempDir()
	executable.Write(t, filepath.Join(directory, "my_print_defaults"), "#!/bin/sh\necho --user=admin\n")
	t.Setenv("PATH", directory)
	if err := CheckLogin(t.Context(), os.DevNull); !errors.Is(err, errNoServer) {
		t.Errorf("got %v", err)
	}
}
