package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/agents/galera/mariadb"
	"holdfast/ocf"
)

// fileReadTimeout limits the reading of a file that the action can do without.
const fileReadTimeout = 2 * time.Second

// stop stops the server, even if parameters are invalid. It succeeds only if no server runs any
// more. Then it deletes the drop-in and the attributes of this node, and starts the arbitrator. If
// that fails, it only logs a warning.
func (c *call) stop(ctx context.Context) (ocf.Code, error) {
	for _, problem := range c.req.InvalidParameters {
		c.log.Warn("stopping in spite of an invalid parameter", "problem", problem)
	}
	if err := c.stopServer(ctx); err != nil {
		return 0, err
	}
	reloaded, err := c.server.Release(ctx)
	if err != nil {
		c.log.Warn("could not delete the drop-in of mariadb.service", "error", err)
	}
	if err := c.deleteAttributes(ctx); err != nil {
		c.log.Warn("could not delete the attributes of this node", "error", err)
	}
	c.clearDegradedReason(ctx)
	if err := c.enterPhase(stopped); err != nil {
		c.log.Warn("could not save the agent's state file", "error", err) // harmless: the next start replaces it
	}
	if err := reloaded(); err != nil {
		c.log.Warn("systemd did not reload its configuration; run: systemctl daemon-reload", "error", err)
	}
	c.ensureArbitrator(ctx)
	return ocf.Success, nil
}

// stopServer stops the server. If the shutdown takes too long, it kills the server before
// Pacemaker's timeout ends, because after a failed stop Pacemaker fences the node.
func (c *call) stopServer(ctx context.Context) error {
	killReason, err := c.server.Stop(ctx, c.gracePeriod(ctx))
	if killReason != "" {
		c.log.Warn("killed the server: " + killReason)
	}
	if err != nil && !errors.Is(err, mariadb.ErrNoUnit) {
		return fmt.Errorf("stop the server: %w", err)
	}
	return nil
}

// gracePeriod returns how long the server may take for an orderly shutdown. It is short for a
// server that is still starting or joining: such a server may ignore SIGTERM while it receives
// write-sets (MariaDB 10.11), and killing it loses no data.
func (c *call) gracePeriod(ctx context.Context) time.Duration {
	grace := c.longestGracePeriod(ctx)
	if c.state.phase == joining {
		if st, err := c.queryServer(ctx, answerTimeout); isAnswer(err) && st.IsSyncedOrDonor() {
			return grace
		}
	}
	unit, err := c.server.State(ctx)
	if c.state.phase == joining || err == nil && unit.Active == "activating" {
		return min(grace, joinerGracePeriod)
	}
	return grace
}

// killReserve is the part of the stop timeout that is reserved for killing the server.
const killReserve = 10 * time.Second

// longestGracePeriod returns the time until the action's deadline, less the time to kill the
// server.
func (c *call) longestGracePeriod(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return time.Hour
	}
	left := deadline.Sub(c.clock.Now())
	return left - min(killReserve, left/4)
}
