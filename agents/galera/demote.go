package main

import (
	"context"

	"holdfast/agents/galera/mariadb"
	"holdfast/ocf"
)

// demote stops the server and publishes the position of its data, but not after a crash (see
// hasServerCrashed) or while the shutdown goes on. It deletes the promotion score, so that the node is not promoted again before
// an election. It does not stop a server that is still joining.
func (c *call) demote(ctx context.Context) (ocf.Code, error) {
	if err := c.cib.findNodeName(ctx); err != nil {
		return 0, err
	}
	if c.isJoining(ctx) {
		return ocf.Success, nil
	}
	crashed := c.hasServerCrashed(ctx)
	if !crashed && !c.isStopping(ctx) {
		if err := c.recordLastState(ctx); err != nil {
			return 0, err
		}
	}
	if err := c.stopServer(ctx); err != nil {
		return 0, err
	}
	if err := c.deleteAttributes(ctx); err != nil {
		return 0, err
	}
	if err := c.saved.enterPhase(waiting); err != nil {
		return 0, err
	}
	if crashed { // Pacemaker stops the instance next, which starts the arbitrator
		c.log.Info("the server has crashed; the next start reads the last transaction from the data")
		return ocf.Success, nil
	}
	if c.saved.stoppingPID != "" { // grastate.dat looks clean before the server's last flush
		return ocf.Success, nil
	}
	defer c.ensureArbitrator(ctx)
	r, err := c.data.readReport(ctx)
	if err != nil {
		c.log.Warn("could not read the last transaction from the data; the next monitor tries again", "error", err)
		return ocf.Success, nil
	}
	if err := c.cib.updateAttributes(ctx, c.cib.own().ReportChanges(r.Report)...); err != nil {
		return 0, err
	}
	c.log.Info("the server is stopped", "position", r.Position, "safe_to_bootstrap", r.Safe)
	c.updateCachedConfig(ctx)
	return ocf.Success, nil
}

// recordLastState saves what elections must know about a server that is about to stop: whether it is outside of the
// primary component, or was outvoted.
func (c *call) recordLastState(ctx context.Context) error {
	if !c.saved.givenUp.IsZero() { // its data will show a crash
		return nil
	}
	st, _ := c.queryServer(ctx, answerTimeout)
	c.recordLostVote(ctx, st)
	if st.ClusterStatus != mariadb.NonPrimary {
		return nil
	}
	return c.saved.update(func(s *state) { s.nonPrimaryPosition = unreadPosition })
}

// updateCachedConfig reads the option files for the arbitrator. After a crash the next start reads
// them, but in standby no start follows.
//
// Call it only after the position was read. It can run the server's program, which would kill a
// running recovery, or hang on a stalled disk and make stop fail.
func (c *call) updateCachedConfig(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, fileReadTimeout)
	defer cancel()
	if _, err := c.server.Config(ctx, c.serverOptions()); err != nil {
		c.log.Warn("could not read the server's configuration, so the arbitrator may use the previous options", "error", err)
	}
}

// hasServerCrashed reports whether the server has crashed since its position was last read. It
// returns false if this is unknown.
//
// After a crash demote does not read the position, because this takes long and delays the floating
// IP. Pacemaker stops and starts the instance next, and start reads the position. If it does not,
// the next monitor does.
func (c *call) hasServerCrashed(ctx context.Context) bool {
	unit, err := c.server.State(ctx)
	if err != nil || !unit.IsDown() || c.saved.phase == waiting {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, fileReadTimeout)
	defer cancel()
	grastate, _, err := c.data.readGrastate(ctx)
	return err == nil && grastate != nil && !grastate.IsClean()
}
