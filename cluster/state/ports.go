package state

import (
	"fmt"
	"strings"
)

// CorosyncLink is a link of Corosync from this node to another one.
type CorosyncLink struct {
	NodeID int `json:"node_id"`
	Number int `json:"number"`
}

// downLinks returns the links on which Corosync's pings get no answer.
func (o *Observation) downLinks() (down []CorosyncLink) {
	for line := range strings.Lines(o.Output("corosync-cmapctl", "-m", "stats", "stats.knet.node").Stdout) {
		var l CorosyncLink
		var connected int
		_, err := fmt.Sscanf(line, "stats.knet.node%d.link%d.connected (u8) = %d", &l.NodeID, &l.Number, &connected)
		if err == nil && connected == 0 {
			down = append(down, l)
		}
	}
	return down
}
