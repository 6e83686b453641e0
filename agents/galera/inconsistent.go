package main

import (
	"context"
	"fmt"
	"time"

	"holdfast/agents/galera/attribute"
	"holdfast/agents/galera/bootstrap"
	"holdfast/agents/galera/mariadb"
	"holdfast/internal/crm"
	"holdfast/internal/fitness"
	"holdfast/ocf"
)

// If a server applies a write-set with another result than the majority, Galera outvotes it. Its data then differ from
// those of the cluster, and can be the only copy of some rows. So they never win an election, and an SST does not
// overwrite them.

// voteFormat is the format of attribute.Inconsistent. The value also names the directory with the data.
const voteFormat = "20060102T150405Z"

// recordLostVote records in the CIB that the server with the status st was outvoted, and reports whether it was. A server
// that failed because of its own disk has nothing that the others lack, so it does not count.
func (c *call) recordLostVote(ctx context.Context, st mariadb.Status) bool {
	cause := c.savedFitness().Cause
	if st.State != mariadb.StateInconsistent || cause == fitness.DiskFull || cause == fitness.DiskStalled {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	permanent, err := c.cluster.Permanent(ctx)
	if c.cib.own().Value(permanent, attribute.Inconsistent) != "" {
		return true
	}
	if c.server.HasLoggedIOError(ctx) {
		return false
	}
	c.publish(ctx, fitness.Verdict{
		Value:  fitness.Value{Level: fitness.Unfit, Cause: fitness.Inconsistent, Since: c.clock.Now()},
		Reason: "inconsistent: its data differed, and the other nodes outvoted it", MovesWriters: true, MovesReaders: true,
	})
	if err == nil {
		err = c.recordInconsistent(ctx, permanent)
	}
	if err != nil {
		c.log.Warn("could not write to the CIB that this node is inconsistent; the next start tries again", "error", err)
	}
	return true
}

// recordMissedVote is recordLostVote for a server that has ended before a monitor could read its state. Its data then look
// like those of an interrupted DDL statement, and only its log shows the difference. It returns the new permanent attributes.
func (c *call) recordMissedVote(ctx context.Context, permanent crm.Attributes) (crm.Attributes, error) {
	record := c.cib.historyOf(permanent, c.node)
	if record.Joining || record.Bypassed || record.UUID == "" {
		return permanent, nil
	}
	state, found, err := c.data.readGrastate(ctx)
	if err != nil || !isDenied(state, found) || !c.server.HasLoggedLostVote(ctx) || c.server.HasLoggedIOError(ctx) {
		return permanent, err
	}
	c.log.Warn(c.inconsistentError().Error())
	if err := c.recordInconsistent(ctx, permanent); err != nil {
		return nil, err
	}
	return c.cluster.Permanent(ctx)
}

// recordInconsistent writes attribute.Inconsistent, and a record with which agents of all releases exclude the data from
// elections.
func (c *call) recordInconsistent(ctx context.Context, permanent crm.Attributes) error {
	changes := []crm.Change{c.cib.own().Change(attribute.Inconsistent, c.clock.Now().UTC().Format(voteFormat))}
	if uuid := c.cib.historyOf(permanent, c.node).UUID; uuid != "" {
		changes = append(changes, c.cib.own().Change(attribute.History, bootstrap.History{UUID: uuid, Bypassed: true}.String()))
	}
	return c.cluster.SetPermanent(ctx, changes...)
}

// setAsideInconsistentData prepares an outvoted node to join the cluster of peer with an SST: it sets the data aside, and
// deletes the record of the vote. Its error is the message for pcs status.
func (c *call) setAsideInconsistentData(ctx context.Context, permanent crm.Attributes, peer string) error {
	directory, err := c.files.SetAside(ctx, mariadb.Aside{
		ID: c.cib.own().Value(permanent, attribute.Inconsistent), Method: c.sstMethod, BinaryLog: c.binaryLog, OtherData: c.otherData,
	})
	switch {
	case err == nil:
		c.log.Warn("joining with an SST, because this node was outvoted; its former data are kept", "old_data", directory)
	case c.overwriteInconsistent:
		c.log.Warn("an SST overwrites the data of this node, because it was outvoted and overwrite_inconsistent is set", "not_kept_because", err)
	default:
		return fmt.Errorf("inconsistent data cannot be kept: %w; add space, or set overwrite_inconsistent", err)
	}
	if err := c.installation.prepareDirectories(); err != nil {
		return err
	}
	if uuid := c.cib.clusterUUID(permanent, peer); uuid != "" { // what is left counts as the rest of an interrupted SST
		if err := c.cib.writeRecords(ctx, map[string]bootstrap.History{c.node: {UUID: uuid, Joining: true}}); err != nil {
			return err
		}
	}
	return c.cluster.DeletePermanent(ctx, c.node, c.cib.own().Name(attribute.Inconsistent))
}

// inconsistentError returns the error of a monitor that finds an outvoted server.
func (c *call) inconsistentError() error {
	return ocf.Errorf(ocf.ErrGeneric, "%s is inconsistent: its data differed, and the other nodes outvoted it; it sets them aside and joins with an SST", c.node)
}
