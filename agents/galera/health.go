package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"holdfast/agents/galera/mariadb"
	"holdfast/agents/internal/crm"
)

// health is the condition of a running server. The zero value is a synced member without problems.
type health struct {
	text string // published as attrState; "" for a healthy node
	// isUnfit moves the floating IP to another node, if there is a better one.
	isUnfit bool
	// servesReads: despite the problem, the floating IPs for reading stay on this node.
	servesReads bool
	// remedy is the message for pcs status if an operator has to act; "" if the server recovers by
	// itself.
	remedy string
}

// diskReserve is the free space below which a disk counts as full. InnoDB extends a table space by
// up to 4 MiB at a time (FSP_FREE_ADD extents), and there are several table spaces.
const diskReserve = 16 << 20 // bytes

// lagLimit is the number of write-sets in the queue from which a server lags behind. The queue of a synced
// server is much shorter, because it can slow down the cluster.
const lagLimit = 1000

// memberHealth returns the health of a member of the primary component, from its status and the
// free space on its disks.
func (c *call) memberHealth(ctx context.Context, st mariadb.Status) health {
	option, directory := c.fullDisk()
	common := st.CommonPort()
	switch {
	case option != "":
		return health{text: "disk full: enlarge the disk of " + option, isUnfit: true,
			remedy: fmt.Sprintf("the disk of %s is full, which can stop all writes; enlarge it, or delete files that are not MariaDB's", directory)}
	case st.Port != common:
		return health{text: "port " + st.Port + " instead of " + common, isUnfit: true,
			remedy: fmt.Sprintf("port=%s, but the other servers have port=%s; set port=%s in the option files, then restart this server", st.Port, common, common)}
	case st.Unknown:
		return health{text: "state unknown: " + st.LoginProblem, servesReads: true, remedy: st.LoginProblem}
	case st.State == mariadb.StateSynced && !st.NotReady && st.ReadOnly:
		return health{text: st.Degradation(), servesReads: true, remedy: "the server refuses writes; run: mariadb -e 'SET GLOBAL read_only=0'"}
	case (st.State == mariadb.StateDonor || st.State == mariadb.StateJoined) && !st.NotReady:
		return c.donorHealth(ctx, st)
	}
	return health{text: st.Degradation(), remedy: st.LoginProblem}
}

// fullDisk returns an option of the server whose directory is on a full disk, and this directory; ""
// if there is none.
//
// If the server cannot write to its binary log, it waits until there is space again, and applies no
// write-sets meanwhile (MY_WAIT_IF_FULL in sql/log.cc). It still answers queries, but flow control
// soon stops the writes on all nodes.
func (c *call) fullDisk() (option, directory string) {
	if free, err := c.files.Free(c.datadir); err == nil && free < diskReserve {
		return "datadir", c.datadir
	}
	if c.binaryLog == "" {
		return "", ""
	}
	directory = filepath.Dir(c.binaryLog)
	if free, err := c.files.Free(directory); err == nil && free < diskReserve {
		return "log_bin", directory
	}
	return "", ""
}

// healthLagging is the health of a donor whose queue was too long.
const healthLagging = "lags behind the cluster"

// donorHealth returns the health of a donor, or of a server that a backup or an operator has
// desynced, until the server is synced again. Clients continue to read on this node, because each
// move of a floating IP interrupts them. If the server lags behind, the floating IPs for reading
// leave this node until the server is synced.
func (c *call) donorHealth(ctx context.Context, st mariadb.Status) health {
	if st.Queued >= lagLimit || c.publishedHealth(ctx) == healthLagging {
		return health{text: healthLagging, remedy: st.LoginProblem}
	}
	return health{text: st.Degradation(), servesReads: true, remedy: st.LoginProblem}
}

// attributesCheckInterval is the time after which the monitor of a healthy member reads the attributes
// of the node again. An operator may have changed them, or restored an older CIB.
const attributesCheckInterval = time.Minute

// hasHealthyAttributes reports whether the last monitors found a healthy member, and all attributes of
// this node as they should be. Then no problem is published, and the CIB need not be read.
func (c *call) hasHealthyAttributes() bool {
	return c.timeSince(c.state.attributesChecked) < attributesCheckInterval
}

// publishedHealth returns the text of the health that this node has published; "" if there is none.
func (c *call) publishedHealth(ctx context.Context) string {
	if c.hasHealthyAttributes() {
		return ""
	}
	return c.published(ctx, attrState)
}

// publishTimeout limits the updates of attributes without which an action goes on.
const publishTimeout = time.Second

// publishHealth publishes the health of this node as attributes, and deletes them for a synced
// member without problems. It returns false if they do not show h now; after an error, the next
// monitor tries again. The remedy becomes the message for pcs status.
//
// If the server is slow (call.isSlow), a published problem stays, unless h is unfit. Otherwise, if
// all servers are slow, the floating IP would move back and forth. A later monitor deletes the
// problem when the server answers its first query.
func (c *call) publishHealth(ctx context.Context, h health) bool {
	c.degradedReason = cmp.Or(h.remedy, c.degradedReason) // the latter is an invalid parameter
	if h.text == "" && c.hasHealthyAttributes() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if c.isSlow && !h.isUnfit && c.publishedHealth(ctx) != "" {
		return false
	}
	err := c.updateHealth(ctx, h)
	if err != nil {
		c.log.Warn("could not write the health of this node to Pacemaker's attributes; the next monitor tries again", "error", err)
	}
	return err == nil
}

// updateHealth changes the attributes that do not show the health h yet.
func (c *call) updateHealth(ctx context.Context, h health) error {
	err := c.findNodeName(ctx)
	if err != nil {
		return err
	}
	if !c.hasHealthyAttributes() {
		err = c.readAttributes(ctx) // after an error, a problem is published nevertheless
	}
	text := strings.Join(strings.Fields(h.text), " ") // the CIB does not keep a tab or a newline
	changes := missingChanges(c.transient, []crm.Change{
		c.attributeChange(c.node, attrUnfit, flagValue(h.isUnfit)),
		c.attributeChange(c.node, attrUnfitForReading, flagValue(text != "" && !h.servesReads)),
		c.attributeChange(c.node, attrState, text),
	})
	switch {
	case len(changes) == 0:
		return err
	case text == "":
		c.log.Info("this node has no problem any more")
	default:
		c.log.Warn("node degraded: " + text)
	}
	// First the state: if the agent is killed, the next monitor reads the attributes.
	return errors.Join(err, c.updateState(func(s *state) { s.attributesChecked = time.Time{} }), c.updateAttributes(ctx, changes...))
}
