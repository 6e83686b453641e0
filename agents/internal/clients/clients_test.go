package clients

import (
	"bytes"
	"net"
	"net/netip"
	"slices"
	"testing"
)

func checkList(t *testing.T, when string, l List, want ...Connection) {
	t.Helper()
	if got, err := l.Read(); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s: the list is %v, %v; want %v", when, got, err, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestList(t *testing.T) {
	for server, client := range map[string]string{"192.0.2.1:3306": "198.51.100.7", "[2001:db8::1]:3306": "2001:db8::7"} {
		from := func(port uint16) Connection {
			return Connection{netip.MustParseAddrPort(server), netip.AddrPortFrom(netip.MustParseAddr(client), port)}
		}
		a, b, c := from(40000), from(40001), from(40002)
		l := List{t.TempDir(), a.Server.Addr()}
		if checkList(t, "at first", l); l.Exists() {
			t.Error("the list exists before the first connection")
		}
		must(t, l.Add(a.Append(b.Append(a.Append(nil)))))
		checkList(t, "with a repeated connection", l, a, b)
		must(t, l.Age())
		must(t, l.Add(c.Append(nil)[:3]))
		checkList(t, "with an incomplete record", l, a, b)
		must(t, l.Add(c.Append(b.Append(nil))))
		checkList(t, "in the second round", l, c, b, a)
		must(t, l.Age())
		checkList(t, "after the second round", l, c, b)
		flood, newest := from(40003), from(40004)
		must(t, l.Add(append(a.Append(nil), bytes.Repeat(flood.Append(nil), maxFileSize/RecordSize(l.IP)-1)...)))
		must(t, l.Add(newest.Append(nil)))
		checkList(t, "after a flood", l, newest, flood, c, b)
		must(t, l.Age())
		must(t, l.Age())
		checkList(t, "after an empty round", l)
	}
}

// TestOpen: a server that listens on all addresses has an open connection and a closed one.
func TestOpen(t *testing.T) {
	for _, test := range []struct{ network, ip string }{{"tcp4", "127.0.0.1"}, {"tcp", "127.0.0.1"}, {"tcp", "::1"}} {
		listener, err := net.Listen(test.network, ":0")
		must(t, err)
		defer listener.Close()
		server := netip.AddrPortFrom(netip.MustParseAddr(test.ip), netip.MustParseAddrPort(listener.Addr().String()).Port())
		connect := func() (Connection, net.Conn, net.Conn) {
			client, err := net.Dial("tcp", server.String())
			must(t, err)
			t.Cleanup(func() { client.Close() })
			accepted, err := listener.Accept()
			must(t, err)
			t.Cleanup(func() { accepted.Close() })
			return Connection{server, netip.MustParseAddrPort(client.LocalAddr().String())}, client, accepted
		}
		want, _, _ := connect()
		_, client, accepted := connect()
		accepted.Close()
		_, _ = client.Read(make([]byte, 1)) // until the end arrives
		client.Close()
		open, err := Open(server.Addr())
		open = slices.DeleteFunc(open, func(c Connection) bool { return c.Server != server })
		if err != nil || !slices.Equal(open, []Connection{want}) {
			t.Errorf("%v: the connections are %v, %v; want %v", test, open, err, want)
		}
	}
}
