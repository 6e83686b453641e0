//go:build slow && feast

package clients_test

import (
	"strings"
	"testing"
)

// TestFeast runs the example store in Feast itself, which make feast-test installs.
func TestFeast(t *testing.T) {
	p, c := startFeast(t, "holdfast_feast.HoldfastMySQLOnlineStore")
	for i, f := range faults {
		if f.once {
			continue // a feature store may repeat all its transactions
		}
		t.Run(f.name, func(t *testing.T) { c.writeAround(t, p, f, "feast", 2*i) })
	}
	t.Run("the connection is lost during a read", func(t *testing.T) {
		f := fault{begin: func(p *proxy) { p.expect("SELECT", reaction{disconnect: true}) }}
		c.writeAround(t, p, f, "read", 0)
	})
}

// TestFeastOwnStoreDoesNotReconnect fails when Feast no longer has the defect that the guide describes.
func TestFeastOwnStoreDoesNotReconnect(t *testing.T) {
	p, c := startFeast(t, "mysql")
	c.write(t, "feast", 0, false)
	p.stop()
	p.listen()
	for id := 1; id <= 3; id++ {
		if answer := c.send(t, "feast", id); !strings.HasPrefix(answer, "error ") {
			t.Errorf("row %d: the client printed %q, want an error", id, answer)
		}
	}
}

// startFeast starts a server, a proxy, and Feast with a type of online store.
func startFeast(t *testing.T, storeType string) (*proxy, client) {
	t.Helper()
	p := newProxy(t, startServer(t))
	return p, startClient(t, p.address, "../../build/feast/bin/python", "-B", "testdata/repository/load.py", storeType, t.TempDir())
}
