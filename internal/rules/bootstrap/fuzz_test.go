package bootstrap

import (
	"reflect"
	"testing"
)

// FuzzDecide checks random decisions with checkSafe. Four bytes describe a node: its state and flags, seqno,
// history and record, and view.
func FuzzDecide(f *testing.F) {
	f.Add([]byte{2, 10, 1, 0x97, 2, 20, 0, 0x17, 0, 10, 3, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		var nodes []Node
		for ; len(data) >= 4 && len(nodes) < 5; data = data[4:] {
			nodes = append(nodes, fuzzNode(string(rune('a'+len(nodes))), [4]byte(data)))
		}
		around := Conditions{Quorate: true, TwoNode: len(data)%2 == 1}
		d := Decide(nodes, around)
		checkSafe(t, "fuzz", nodes, around, d)
		if again := Decide(nodes, around); !reflect.DeepEqual(again, d) {
			t.Fatalf("the same reports lead to two decisions: %v, %v", d, again)
		}
	})
}

// fuzzNode returns the node that four random bytes describe.
func fuzzNode(name string, b [4]byte) Node {
	histories := []string{"", uuidOf("a"), uuidOf("b")}
	n := Node{Name: name, State: State(b[0] % 4), Ignored: b[0]&8 != 0}
	n.History = History{UUID: histories[b[2]>>2%3], BypassedAt: int64(b[1] / 2)}
	n.History.Bypassed = n.History.UUID != "" && b[2]&64 != 0
	n.History.Joining = !n.History.Bypassed && b[2]&128 != 0
	switch {
	case n.State != Online: // Pacemaker deletes the transient attributes of an offline node
		return n
	case b[0]&4 != 0:
		n.Unreadable = b[0]&16 != 0
		return n
	}
	n.Reported, n.Position = true, NoPosition()
	if uuid := histories[b[2]%3]; uuid != "" {
		n.Position = Position{UUID: uuid, Seqno: int64(b[1]) - 1}
	}
	n.NoGrastate = b[0]&32 != 0
	n.Denied = n.NoGrastate && b[0]&64 != 0
	n.Interrupted = b[0]&128 != 0
	for i := range 5 {
		if b[3]>>i&1 != 0 {
			n.View.Members = append(n.View.Members, string(rune('a'+i)))
		}
	}
	n.View.Seqno = int64(b[3]>>5) * 32
	return n
}
