package monitor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/pacemaker"
	"holdfast/chaos/wait"
	"holdfast/internal/rules/fitness"
)

// Target executes scripts and faults on nodes. See package target.
type Target interface {
	Run(ctx context.Context, node, script string) (string, error)
	DoAll(ctx context.Context, actions []fault.Action) ([]fault.EffectTime, error)
	Undo(ctx context.Context, actions []fault.Action) error
}

const (
	pollEvery     = 500 * time.Millisecond
	queryDeadline = 15 * time.Second // of one command on a node
	logInterval   = 15 * time.Second
)

// ErrUnclean means that the cluster is not healthy, before or after a fault.
var ErrUnclean = errors.New("the cluster is not healthy")

// Status reads Pacemaker's status from the first node that answers. If the clock of that node differs
// from the local one, ClockOffset of the result has the difference.
func Status(ctx context.Context, c Config) (pacemaker.Status, error) {
	var failures []error
	for _, n := range c.Nodes {
		limited, cancel := context.WithTimeout(ctx, queryDeadline)
		started := time.Now()
		text, err := c.Target.Run(limited, n.Name, "crm_mon -1 --output-as=xml; "+fault.PrintTime)
		ended := time.Now()
		cancel()
		if err == nil {
			status, err := pacemaker.Parse(text)
			if at, same := fault.ParseEffectTime(text, started, ended); !same && !at.IsZero() {
				status.ClockOffset = at.Sub(ended)
			}
			return status, err
		}
		failures = append(failures, fmt.Errorf("%s: %w", n.Name, err))
		if ctx.Err() != nil {
			break
		}
	}
	return pacemaker.Status{}, fmt.Errorf("no node returned Pacemaker's status: %w", errors.Join(failures...))
}

// readFencings returns the local time of the last fencing of each node that was fenced. It reads the
// history of all nodes that answer, because a node that has booted gets it from its peers only 5 to
// 30 s after it has joined (te_trigger_stonith_history_sync in Pacemaker).
func readFencings(ctx context.Context, c Config) map[string]time.Time {
	last := map[string]time.Time{}
	for i := range c.Nodes {
		status, err := Status(ctx, Config{Target: c.Target, Nodes: c.Nodes[i : i+1]})
		if err != nil {
			continue
		}
		for node, at := range status.LastFencings() {
			if at.After(last[node]) {
				last[node] = at
			}
		}
	}
	return last
}

// names returns the names of all nodes.
func (c Config) names() []string {
	names := make([]string, len(c.Nodes))
	for i, n := range c.Nodes {
		names[i] = n.Name
	}
	return names
}

// uncleanReasons returns the reasons why the cluster is not healthy, or none. onlyHistory is true if
// there is no reason but failed actions in Pacemaker's history. It runs crm_mon only if Galera is
// healthy, because crm_mon would slow down the recovery.
func (o *observation) uncleanReasons(ctx context.Context) (why []string, onlyHistory bool) {
	why = o.galeraProblems()
	if len(why) > 0 {
		return why, false
	}
	status, err := Status(ctx, o.config)
	if err != nil {
		return append(why, err.Error()), false
	}
	why = append(why, o.serviceProblems()...)
	why = append(why, status.Unclean(o.config.names(), o.config.Resource)...)
	return why, len(why) > 0 && slices.Equal(why, status.FailedActions())
}

// serviceProblems returns a reason if writes through the floating IP are not acknowledged at the
// moment, otherwise none.
func (o *observation) serviceProblems() []string {
	if _, served := o.steadyDuration(0); !served {
		return []string{"writes through the floating IP are not acknowledged"}
	}
	return nil
}

// waitPromoted waits until all nodes are promoted, at most for Config.Heal. It returns the time
// since the start of the observation, and false after a timeout.
func (o *observation) waitPromoted(ctx context.Context) (time.Duration, bool) {
	err := o.waitUntil(ctx, "every node to be promoted", o.config.Heal, func(ctx context.Context) []string {
		if why := o.galeraProblems(); len(why) > 0 {
			return why
		}
		status, err := Status(ctx, o.config)
		if err != nil {
			return []string{err.Error()}
		}
		if missing := status.NotPromoted(o.config.names()); len(missing) > 0 {
			return []string{"galera is not promoted on " + strings.Join(missing, ", ")}
		}
		return nil
	})
	return o.now(), err == nil
}

// waitClean waits until the cluster is healthy, at most for limit. If forgetFailures is
// true, it also deletes Pacemaker's history of failed actions, because the fault caused them. It does
// so only when the cluster has recovered by itself: a cleanup also makes Pacemaker start failed
// resources again.
func (o *observation) waitClean(ctx context.Context, limit time.Duration, forgetFailures bool) error {
	return o.waitUntil(ctx, "a healthy cluster", limit, func(ctx context.Context) []string {
		why, onlyHistory := o.uncleanReasons(ctx)
		if forgetFailures && onlyHistory {
			limited, cancel := context.WithTimeout(ctx, queryDeadline)
			defer cancel()
			if _, err := o.config.Target.Run(limited, o.config.Nodes[0].Name, "crm_resource --cleanup"); err != nil {
				why = append(why, err.Error())
			}
		}
		return why
	})
}

// waitCalm waits until a node without the floating IP has no recent fault. Before that, the floating IP leaves an unfit
// node later, and a repetition would measure a series of faults.
func (o *observation) waitCalm(ctx context.Context) error {
	return o.waitUntil(ctx, "a node without a recent fault", fitness.HoldTime+cleanTimeout, func(ctx context.Context) []string {
		status, err := Status(ctx, o.config)
		if err != nil {
			return []string{err.Error()}
		}
		others := slices.DeleteFunc(status.Recovered(), func(node string) bool { return node == status.Holder(o.config.Resource) })
		if len(others) == 0 || len(others) < len(o.config.Nodes)-1 {
			return nil
		}
		return []string{strings.Join(others, " and ") + " were unfit a moment ago"}
	})
}

// waitUntil calls reasons until it returns none, at most for limit. After that, or when ctx ends, the
// error is ErrUnclean with the last reasons. what names the condition in messages.
func (o *observation) waitUntil(ctx context.Context, what string, limit time.Duration, reasons func(context.Context) []string) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	start, logged := time.Now(), time.Now()
	var why []string
	for {
		found := reasons(ctx)
		if len(found) == 0 {
			return nil
		}
		if why == nil || ctx.Err() == nil { // the timeout may have interrupted the check
			why = found
		}
		if time.Since(logged) >= logInterval {
			logged = time.Now()
			o.config.Log(Event{At: logged, Kind: KindWait, Text: fmt.Sprintf("for %s (%.0f s): %s", what, time.Since(start).Seconds(), strings.Join(why, "; "))})
		}
		if !wait.For(ctx, pollEvery) {
			return fmt.Errorf("%w: waited %.0f s for %s: %s", ErrUnclean, time.Since(start).Seconds(), what, strings.Join(why, "; "))
		}
	}
}
