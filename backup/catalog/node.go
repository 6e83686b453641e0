package catalog

import "time"

// Node is a node of the cluster, as Pacemaker sees it.
type Node struct {
	Name       string
	Promoted   bool // its server is in the primary component
	HasAddress bool // the floating IP, so that clients would wait for the backup
	Standby    bool
}

// takeoverDelay is how long a backup may be overdue until any suitable node makes it, and not only
// the preferred one.
const takeoverDelay = 90 * time.Minute

// Obstacle returns the reason why this node does not make the backup that is due; "" if it does.
// All nodes decide by themselves, with the same data. The node of the last backup is preferred,
// because only it can make an incremental one, unless isAsked: an operator asks this node for a backup.
// Obstacle does not check whether a backup is due.
func (c Catalog) Obstacle(nodes []Node, self string, isAsked bool, p Policy, now time.Time) string {
	newest, proven := c.newestTested(anyBackup)
	preferred, suitable := "", false
	for _, n := range nodes {
		switch {
		case n.Promoted && !n.HasAddress:
			suitable = suitable || n.Name == self
			if preferred == "" || n.Name == newest.Node {
				preferred = n.Name
			}
		case n.Name == self && n.HasAddress:
			return self + " has the floating IP, and its clients would wait; to make a backup here in spite of this, add --here"
		}
	}
	switch {
	case !suitable:
		return "the server of " + self + " is not in the primary component"
	case preferred == self, isAsked, !proven, now.Sub(newest.Begun) >= p.Interval+takeoverDelay:
		return ""
	}
	return preferred + " makes the next backup"
}
