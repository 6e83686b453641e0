package writerport

import (
	"fmt"
	"net/netip"
	"time"
)

const (
	// HoldTable is the table of nftables, in the family inet, with which the holder makes its clients wait; see [Contact].
	HoldTable = "holdfast-hold"
	// HeldSet is the set of that table which has the number of TCP while they must wait.
	HeldSet = "held"
	// HoldTime ends a hold if the service hangs or is killed, because the clients must not depend on it.
	HoldTime = time.Second
)

// Hold describes that table. The zero value is no table.
type Hold struct {
	Server     netip.AddrPort // at the floating IP
	GaleraPort uint16
	Group      Group
}

// IsNeeded reports whether the peers can go on without this node.
func (h Hold) IsNeeded() bool { return h.Group.Members > 2 }

// Rules returns the commands of nftables that replace the table in one transaction.
//
// After a pause of the machine, the server can answer before the service has run. So the kernel itself holds the clients while the
// server sends nothing to its peers, and the first data after such a silence begin a hold.
func (h Hold) Rules() string {
	if !h.IsNeeded() {
		return Deletion(HoldTable)
	}
	family := "ip"
	if h.Server.Addr().Is6() {
		family = "ip6"
	}
	// TCP repeats a dropped packet. A connection may still begin, so that the check of a balancer does not take a slow node for dead.
	client := fmt.Sprintf("%s daddr %s tcp dport %d tcp flags & (syn | rst) == 0", family, h.Server.Addr(), h.Server.Port())
	return Deletion(HoldTable) + fmt.Sprintf(`table inet %[1]s {
	set %[2]s { type inet_proto; flags dynamic, timeout; timeout %[3]dms; }
	set sending { type inet_proto; flags dynamic, timeout; timeout %[4]dms; elements = { tcp }; }
	chain note_data {
		meta l4proto != @sending update @%[2]s { meta l4proto }
		update @sending { meta l4proto }
	}
	chain peers {
		type filter hook output priority 0;
		tcp sport %[5]d tcp flags & psh != 0 goto note_data
		tcp dport %[5]d tcp flags & psh != 0 goto note_data
	}
	chain clients {
		type filter hook input priority 0;
		%[6]s meta l4proto != @sending drop
		%[6]s meta l4proto @%[2]s drop
	}
}
`, HoldTable, HeldSet, HoldTime.Milliseconds(), LongestSilence(h.Group.Keepalive).Milliseconds(), h.GaleraPort, client)
}
