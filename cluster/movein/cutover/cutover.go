// Package cutover ends the following: it compares the data, ends the writes of the old server, and waits for the last one.
// ../DESIGN.md has the argument.
package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"holdfast/cluster/movein/compare"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
)

// Options describe a switch.
type Options struct {
	follow.Follower
	Peers      []oldserver.Server // the other nodes, if the old server is a Galera node
	Absent     []string           // the addresses in its wsrep_cluster_address that need no login
	DryRun     bool               // only compare
	AcceptLoss bool
	// PauseBudget is the time for which the pause compares tables again. The others are compared again after it.
	PauseBudget time.Duration
	// OnSwitch is called at the end of the pause.
	OnSwitch func() error
	Progress io.Writer
}

// Result describes a switch, also one that has failed.
type Result struct {
	Switched    bool     `json:"switched"` // the applications must now use the cluster
	DryRun      bool     `json:"dry_run"`
	Position    string   `json:"position"` // of the last comparison
	Tables      int      `json:"tables"`
	Pause       float64  `json:"pause_seconds"` // from the last write of the old server until the cluster was ready
	Differences []string `json:"differences"`
	Events      []string `json:"events"` // that the switch has created
	// Reopen has the statements with which the old server would accept writes again.
	Reopen string `json:"reopen"`
}

// ErrDifferent is the error for the differences of a result.
var ErrDifferent = errors.New("the cluster differs from the old server")

const (
	// pauseLimit is how long the writes of the old server wait at most, also if this node loses its power.
	pauseLimit = time.Minute
	// closeEnough is the time to catch up at which the pause begins.
	closeEnough = 500 * time.Millisecond
)

// cutover is one switch.
type cutover struct {
	Options
	Result
	old, cluster *mariadb.Conn   // they compare, in a snapshot
	control      *mariadb.Conn   // of the old server; it has the locks
	peers        []*mariadb.Conn // the same for the other nodes of an old Galera cluster
	members      []string        // the IDs of all its nodes; nil for a standalone server

	tables      []*compare.Table
	costs       map[string]time.Duration // of the last comparison, by the quoted name of a table
	statements  int                      // of the state, when the definitions were read
	listingCost time.Duration
	printed     time.Time
	isClosed    bool // the old server, by this switch or an earlier one
	mayRepeat   bool // a table that changes during its comparison gets another one
}

// Switch compares the data while the applications write, and then moves the writes to the cluster.
func Switch(ctx context.Context, o Options) (Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	o.Name += " (switch)"
	c := &cutover{Options: o, Result: Result{DryRun: o.DryRun, Differences: []string{}, Events: []string{}}, costs: map[string]time.Duration{}, statements: -1, printed: time.Now()}
	err := c.Check(ctx)
	if err != nil {
		return c.Result, err
	}
	if c.cluster, err = follow.Connect(ctx, o.Cluster); err != nil {
		return c.Result, err
	}
	defer c.cluster.Close()
	for _, conn := range []**mariadb.Conn{&c.old, &c.control} {
		if *conn, err = o.Old.Connect(ctx); err != nil {
			return c.Result, err
		}
		defer (*conn).Close()
	}
	defer func() {
		for _, conn := range c.peers {
			conn.Close()
		}
	}()
	if err := c.connectPeers(ctx); err != nil {
		return c.Result, err
	}
	go c.Announce(ctx)
	err = c.run(ctx)
	return c.Result, err
}

// run has the three comparisons: before, in and after the pause.
func (c *cutover) run(ctx context.Context) error {
	const unchanged = "%w; nothing was switched"
	if err := c.findOrphanedEvents(ctx); err != nil {
		return fmt.Errorf(unchanged, err)
	}
	if err := c.compareFirst(ctx); err != nil {
		return fmt.Errorf(unchanged, err)
	}
	if c.Tables = len(c.tables); c.Options.DryRun {
		return nil
	}
	var rest []*compare.Table
	err := c.withTurn(ctx, func(t *follow.Turn) (err error) {
		rest, err = c.pause(ctx, t)
		return err
	})
	switch {
	case err != nil && !c.isClosed:
		return fmt.Errorf(unchanged, err)
	case err != nil:
		return fmt.Errorf("%w; the old server no longer accepts writes, so repeat the switch on any node, or run on each old server: %s",
			err, c.Reopen)
	}
	c.Switched = true
	hookError := c.copyEvents(ctx, true)
	if hookError != nil {
		hookError = fmt.Errorf("the switch is done, but some events are still disabled: %w; enable them with ALTER EVENT", hookError)
	}
	hookError = errors.Join(hookError, c.OnSwitch(), c.moveScheduler(ctx))
	if err := c.compareRows(ctx, rest); err != nil {
		return errors.Join(hookError, fmt.Errorf("the switch is done, but its last comparison has not ended: %w", err))
	}
	if err := c.judge(); err != nil {
		return errors.Join(hookError, fmt.Errorf("the switch is done, but %w; copy these rows from the old server", ErrDifferent))
	}
	return hookError
}

// withTurn calls use while the services of the nodes stand by.
func (c *cutover) withTurn(ctx context.Context, use func(*follow.Turn) error) error {
	t, err := c.Take(ctx, func(string) bool { return true })
	if err != nil {
		return err
	}
	c.Reopen = t.Reopen
	defer t.Release(ctx, nil) // a service finds an error of the log again
	for _, conn := range []*mariadb.Conn{c.old, c.control} {
		if err := t.Position.Node.CheckSession(ctx, conn); err != nil {
			return err
		}
	}
	if err := c.catchUp(ctx, t); err != nil {
		return err
	}
	return use(t)
}

// catchUp applies the log until little of it is left.
func (c *cutover) catchUp(ctx context.Context, t *follow.Turn) error {
	for last := time.Duration(math.MaxInt64); ; {
		begin := time.Now()
		_, err := applyTo(ctx, t, c.control)
		round := time.Since(begin)
		// On a slow network, even a round without writes takes longer than closeEnough.
		if err != nil || round < closeEnough || round < 6*closeEnough && round >= last {
			return err
		}
		last = round
		c.report("catching up with the old server; the last round has taken %.1f s", round.Seconds())
	}
}

// applyTo brings the cluster to the position of a session of the old server.
func applyTo(ctx context.Context, t *follow.Turn, old *mariadb.Conn) (oldserver.Position, error) {
	position, err := oldserver.ReadPosition(ctx, old)
	if err == nil {
		err = t.Apply(ctx, &position)
	}
	return position, err
}

// judge returns an error if there are differences that the options do not accept.
func (c *cutover) judge() error {
	if len(c.Differences) > 0 && !c.AcceptLoss {
		return fmt.Errorf("%w (correct each DIFFERENCE in the cluster, or add --accept-loss)", ErrDifferent)
	}
	return nil
}

// report prints the progress, at most every ten seconds.
func (c *cutover) report(format string, values ...any) {
	if time.Since(c.printed) >= 10*time.Second {
		c.printed = time.Now()
		fmt.Fprintf(c.Progress, format+"\n", values...)
	}
}
