// Package health shows Pacemaker and operators how well this node serves clients: in the attributes of the node, in
// "pcs status", and in the journal. The package monitor observes the server, and internal/rules/fitness judges it.
package health

import (
	"context"
	"errors"
	"time"

	"holdfast/agents/galera/local/resource"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/serverlog"
	"holdfast/agents/internal/monitor"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
)

// StoppingReason is the health of a server that an administrator stops with systemctl, or apt during an upgrade of the
// package.
const StoppingReason = "mariadb.service is being stopped"

// Memory is what the checks of one process share. The zero value is loaded from the saved state when it is first needed.
type Memory struct{ loaded *fitness.Memory }

// Publisher publishes the fitness of this node. It implements [monitor.Node].
type Publisher struct {
	*system.Call
	Saved  *phase.File
	CIB    *resource.Client
	Memory *Memory

	monitor       *monitor.Monitor
	isUnpublished bool
}

// Monitor returns the monitor of the running server.
func (p *Publisher) Monitor() *monitor.Monitor {
	if p.monitor != nil {
		return p.monitor
	}
	if p.Memory.loaded == nil {
		memory, err := p.Saved.Memory()
		if err != nil {
			p.Log.Warn("the agent judges the server without its earlier observations", "error", err)
		}
		p.Memory.loaded = &memory
	}
	p.monitor = &monitor.Monitor{
		Database: p.Database, Disk: p.Files, BlockedThreads: p.Server.BlockedThreads, Effort: p.effort, Clock: p.Clock, Node: p,
		Directories: p.WrittenDirectories(), Nodes: len(p.Names.Nodes), Limits: p.Limits, Memory: p.Memory.loaded,
		EndLockers: p.endLockers,
	}
	return p.monitor
}

// effort adds Galera's view to the effort of the server.
func (p *Publisher) effort(ctx context.Context, committed, lastQuery int64) (fitness.Effort, error) {
	e, err := p.Appliers.Effort(ctx, committed, lastQuery)
	view, _ := p.Files.Gvwstate(ctx) // without a view, no server leaves
	e.View = view.Members
	return e, err
}

// NeedsJudge observes a server that answers with st and is not synced yet. It reports whether the server must be
// judged like a member, because it holds up the others or may be stuck.
func (p *Publisher) NeedsJudge(ctx context.Context, st mariadb.Status) bool {
	if st.Committed == "" || st.State != mariadb.StateJoining && st.State != mariadb.StateJoined {
		return false
	}
	defer p.SaveMemory()
	return p.Monitor().WatchJoiner(ctx, st)
}

// SaveMemory saves the memory of Monitor for the next process of the agent.
func (p *Publisher) SaveMemory() {
	if err := p.save(*p.Monitor().Memory); err != nil {
		p.Log.Warn("could not save the agent's state file; a stuck server is restarted later", "error", err)
	}
}

func (p *Publisher) save(m fitness.Memory) error {
	text := ""
	if !m.IsCalm() {
		text = m.String()
	}
	return p.Saved.Update(func(s *phase.State) { s.Fitness = text })
}

// Reconnect lets the next Monitor use the present settings.
func (p *Publisher) Reconnect() { p.monitor = nil }

// Judge publishes the fitness of a member of the primary component, and returns it. It only logs errors, because the
// next monitor tries again.
func (p *Publisher) Judge(ctx context.Context, r monitor.Reading) fitness.Verdict {
	v, err := p.Monitor().Judge(ctx, r)
	if err != nil {
		p.Log.Warn("could not act on the fitness of this node; the next monitor tries again", "error", err)
	}
	return v
}

// Peers implements [monitor.Node]. Without the CIB there are none, so the agent neither releases nor restarts the server.
func (p *Publisher) Peers(ctx context.Context) []fitness.Peer {
	p.CIB.SetCached(nil)
	transient, _, err := p.CIB.Attributes(ctx)
	if err != nil {
		return nil
	}
	return p.CIB.Own().Peers(transient)
}

// Publish implements [monitor.Node].
func (p *Publisher) Publish(ctx context.Context, v fitness.Verdict, m fitness.Memory) error {
	isHung := func(v fitness.Value) bool { return v.Cause == fitness.NoAnswer || v.Cause == fitness.DiskStalled }
	if isHung(v.Value) && !isHung(p.Saved.LastFitness()) {
		p.JournalEvent(ctx, serverlog.EventHangs, v.Since)
	}
	err := p.save(m)
	p.Show(ctx, v)
	return err
}

// attributesCheckInterval is the time after which the monitor of a healthy member reads the attributes
// of the node again. An operator may have changed them, or restored an older CIB.
const attributesCheckInterval = time.Minute

// HasHealthyAttributes reports whether the last monitors found a good member, and all attributes of
// this node as they should be. Then no problem is published, and the CIB need not be read.
func (p *Publisher) HasHealthyAttributes() bool {
	return system.Elapsed(p.Clock, p.Saved.AttributesChecked) < attributesCheckInterval
}

// Show shows a verdict in the attributes of this node; the zero value deletes them. It only logs an error, because the
// next monitor tries again.
func (p *Publisher) Show(ctx context.Context, v fitness.Verdict) {
	if v.Level == fitness.Good && v.Reason == "" && p.HasHealthyAttributes() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, system.PublishTimeout)
	defer cancel()
	err := p.updateFitness(ctx, v)
	if p.isUnpublished = err != nil; err != nil {
		p.Log.Warn("could not write the fitness of this node to Pacemaker's attributes; the next monitor tries again", "error", err)
	}
}

// ShowJoining shows that the server is not a member yet. It has no floating IP that could move.
func (p *Publisher) ShowJoining(ctx context.Context, reason string) {
	p.Show(ctx, fitness.Verdict{Level: fitness.Unfit, Cause: fitness.Joining, Since: p.Saved.Since, Reason: reason, MovesReaders: true})
}

// IsShown reports whether the attributes have the last verdict.
func (p *Publisher) IsShown() bool { return !p.isUnpublished }

// updateFitness changes the attributes that do not show the verdict yet.
func (p *Publisher) updateFitness(ctx context.Context, v fitness.Verdict) error {
	err := p.CIB.FindName(ctx)
	if err != nil {
		return err
	}
	if !p.HasHealthyAttributes() {
		_, _, err = p.CIB.Attributes(ctx) // after an error, a problem is published nevertheless
	}
	wanted := p.CIB.Own().FitnessChanges(v)
	changes := nodestate.Missing(p.CIB.Cached(), wanted...)
	// While Corosync waits for a node, the CIB does not show the changes that are on their way. They must not arrive last.
	if !p.Saved.FitnessSent.IsZero() {
		if err := p.CIB.Send(ctx, wanted...); err != nil {
			return err
		}
	}
	switch {
	case len(changes) == 0:
		return errors.Join(err, p.Saved.Update(func(s *phase.State) { s.FitnessSent = time.Time{} }))
	case v.Cause == fitness.NonPrimary && !p.Saved.FitnessSent.IsZero():
		return err
	case v.Reason != "":
		p.Log.Warn("node degraded: " + v.Reason)
	case p.CIB.Own().Value(p.CIB.Cached(), nodestate.State) != "":
		p.Log.Info("this node has no problem any more")
	}
	// First the state: if the agent is killed, the next monitor reads the attributes.
	err = errors.Join(err, p.Saved.Update(func(s *phase.State) { s.AttributesChecked, s.FitnessSent = time.Time{}, p.Clock.Now() }))
	if v.Cause == fitness.NonPrimary { // the network is probably down, and the monitor must notice when the server returns
		return errors.Join(err, p.CIB.Send(ctx, changes...))
	}
	if updateErr := p.CIB.Update(ctx, changes...); updateErr != nil {
		return errors.Join(err, updateErr)
	}
	return errors.Join(err, p.Saved.Update(func(s *phase.State) { s.FitnessSent = time.Time{} }))
}

// JournalLastWrite writes to the journal when a dead or dying server last wrote. The end of a
// process is visible only after the kernel has released its memory.
func (p *Publisher) JournalLastWrite(ctx context.Context) {
	readCtx, cancel := context.WithTimeout(ctx, system.ExitDelay)
	defer cancel()
	if at, err := p.Files.LastWrite(readCtx); err == nil && !at.IsZero() {
		p.JournalEvent(ctx, serverlog.EventLastWrite, at)
	}
}

// JournalEvent writes a failure of the server to the journal, where crmbridge reads it.
func (p *Publisher) JournalEvent(ctx context.Context, event string, at time.Time) {
	if err := p.Journal.Report(ctx, event, at); err != nil {
		p.Log.Warn("could not write the failure of the server to the journal", "error", err)
	}
}
