// Package gtid has the names of transactions in binary logs, and decides which logs a replica may read. DESIGN.md has the
// argument.
package gtid

import (
	"fmt"
	"strconv"
	"strings"
)

// GTID is the name of a transaction in the binary logs of one node. With wsrep_gtid_mode, the nodes
// usually agree on it; see [Position].
type GTID struct {
	Domain, Server uint32
	Seqno          uint64
}

// Parse reads DOMAIN-SERVER-SEQNO, for example 1-1-4711.
func Parse(text string) (GTID, error) {
	parts := strings.Split(text, "-")
	if len(parts) != 3 {
		return GTID{}, fmt.Errorf("%q is not a GTID, such as 1-1-4711", text)
	}
	var numbers [3]uint64
	for i, part := range parts {
		n, err := strconv.ParseUint(part, 10, []int{32, 32, 64}[i])
		if err != nil {
			return GTID{}, fmt.Errorf("%q is not a GTID, such as 1-1-4711", text)
		}
		numbers[i] = n
	}
	return GTID{uint32(numbers[0]), uint32(numbers[1]), numbers[2]}, nil
}

// Find returns the GTID of a domain in a list like that of @@gtid_binlog_pos; the zero GTID if
// the list has none.
func Find(list string, domain uint32) (GTID, error) {
	for text := range strings.SplitSeq(list, ",") {
		if text = strings.TrimSpace(text); text == "" {
			continue
		}
		g, err := Parse(text)
		if err != nil || g.Domain == domain {
			return g, err
		}
	}
	return GTID{}, nil
}

// IsZero reports whether the position is before the first transaction, or unknown.
func (g GTID) IsZero() bool { return g.Seqno == 0 }

// Before returns the position after which the transaction g follows.
func (g GTID) Before() GTID {
	if g.Seqno > 0 {
		g.Seqno--
	}
	return g
}

// Next returns the transaction that follows g.
func (g GTID) Next() GTID {
	g.Seqno++
	return g
}

// On returns the value of --before for a transaction in the logs of a node. own is the node on which the restore runs.
func (g GTID) On(node, own string) string {
	if node == own || own == "" {
		return g.String()
	}
	return node + ":" + g.String()
}

// String returns the text that [Parse] reads; "" for the zero GTID.
func (g GTID) String() string {
	if g == (GTID{}) {
		return ""
	}
	return fmt.Sprintf("%d-%d-%d", g.Domain, g.Server, g.Seqno)
}

// Position is a transaction in the binary logs of one node.
//
// Each node counts the numbers of its GTIDs by itself, and the numbers of healthy nodes can drift apart, for example
// if a statement fails before all servers restart. Galera's seqno is the same on all nodes, but the logs have it only
// for a transaction that changes rows.
type Position struct {
	Number uint64
	Seqno  int64 // 0: unknown
}

// String returns NUMBER:SEQNO.
func (p Position) String() string { return fmt.Sprintf("%d:%d", p.Number, p.Seqno) }
