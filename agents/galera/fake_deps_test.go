package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
)

// fakeDatabase is the agent's connection to the server of the node n.
type fakeDatabase struct {
	s      *simulation
	n      *fakeNode
	socket string // the one that the agent connects to
}

// Status returns the status of the server, unless the test has set another answer or an error for this query.
func (f *fakeDatabase) Status(ctx context.Context) (mariadb.Status, error) {
	f.s.countCall()
	switch {
	case f.n.lostQueries > 0 && f.n.running && !f.n.isJoining():
		f.n.lostQueries--
		deadline, _ := ctx.Deadline()
		f.s.now = f.s.now.Add(time.Until(deadline))
		return mariadb.Status{}, fmt.Errorf("the server did not answer in time: %w", context.DeadlineExceeded)
	case f.socket != f.n.socket:
		return mariadb.Status{}, mariadb.ErrNoServer
	case f.n.timeouts > 0:
		f.n.timeouts--
		return mariadb.Status{}, fmt.Errorf("the server did not answer in time: %w", context.DeadlineExceeded)
	case f.n.refusedConnections > 0:
		f.n.refusedConnections--
		st := mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateSynced}
		if !f.n.primary {
			st = mariadb.Status{ClusterStatus: mariadb.NonPrimary}
		}
		return st, fmt.Errorf("%w: Error 1040: Too many connections", mariadb.ErrBusy)
	case f.n.isJoining():
		return mariadb.Status{}, mariadb.ErrNoServer
	case f.n.hung:
		return mariadb.Status{}, fmt.Errorf("the server did not answer in time: %w", context.DeadlineExceeded)
	case !f.n.running:
		return mariadb.Status{}, mariadb.ErrNoServer
	case f.n.isOutvoted:
		return inconsistentStatus, nil
	case f.n.leftWithStatus != "":
		return mariadb.Status{ClusterStatus: f.n.leftWithStatus, State: mariadb.StateJoining, Comment: "Joining", Closed: true}, nil
	case f.n.nonPrimaryAnswers > 0:
		f.n.nonPrimaryAnswers--
		return mariadb.Status{ClusterStatus: "non-Primary", Comment: "Initialized"}, nil
	case !f.n.primary:
		return mariadb.Status{ClusterStatus: "non-Primary", Comment: "Initialized"}, nil
	}
	if f.n.status.IsPaused {
		f.n.status.PausedFor = f.s.now.Sub(f.n.pausedSince)
	}
	if f.n.status.State != 0 {
		return f.n.status, nil
	}
	return mariadb.Status{
		ClusterStatus: mariadb.Primary, State: mariadb.StateSynced, Comment: "Synced", History: f.n.innodb.UUID,
		Members: strings.Join(names(f.s.viewMembers()), ","),
	}, nil
}

func (f *fakeDatabase) Work(context.Context) (mariadb.Work, error) { return f.n.work, nil }

func (f *fakeDatabase) LastView(context.Context) (wsrep.View, error) {
	if f.n.viewUnreadable {
		return wsrep.View{}, errors.New("SELECT command denied")
	}
	return f.n.view, nil
}

// SetFlowControl ends the pause that the server has requested, unless ignoresRelease is set.
func (f *fakeDatabase) SetFlowControl(_ context.Context, isOn bool) error {
	f.s.countCall()
	f.n.isReleased = !isOn
	if !isOn && !f.n.ignoresRelease {
		f.n.status.RequestsPause, f.n.status.IsPaused = false, false
	}
	return nil
}

// fakeCluster is Pacemaker on the node n.
type fakeCluster struct {
	s *simulation
	n *fakeNode
}

func (f *fakeCluster) LocalNode(context.Context) (string, error) {
	f.s.countCall()
	return f.n.name, nil
}

// Status returns the status of the simulated cluster, or an error if noStatus is set. It first calls beforeStatus.
func (f *fakeCluster) Status(context.Context) (*pacemaker.Status, error) {
	f.s.countCall()
	if f.s.beforeStatus != nil {
		f.s.beforeStatus()
	}
	if f.s.noStatus {
		return nil, errors.New("crm_mon did not answer in time")
	}
	return f.status(), nil
}

// status returns the present status of the simulated cluster.
func (f *fakeCluster) status() *pacemaker.Status {
	st := &pacemaker.Status{Quorate: !f.s.noQuorum, Attributes: pacemaker.Attributes{}}
	for _, n := range f.s.nodes {
		st.Nodes = append(st.Nodes, pacemaker.Node{Name: n.name, Online: n.online, Lost: n.lost, Maintenance: n.unmanaged})
		if !n.online {
			continue
		}
		values := map[string]string{}
		maps.Copy(values, f.s.attrs[n.name])
		st.Attributes[n.name] = values
		if f.s.floatingIP == n.name {
			st.Instances = append(st.Instances, pacemaker.Instance{Resource: "vip", Agent: "ocf:holdfast:IPaddr2", Node: n.name, Managed: true})
		}
		if n.role != "Stopped" {
			st.Instances = append(st.Instances, pacemaker.Instance{Resource: "galera", Node: n.name, Promoted: n.role == "Promoted", Failed: n.failed, Managed: !n.unmanaged, PromotionBan: n.promotionBan})
		}
	}
	return st
}

// Update changes transient attributes, or returns an error if noUpdates is set. While Corosync waits, it waits for five
// seconds.
func (f *fakeCluster) Update(_ context.Context, changes ...pacemaker.Change) error {
	if err := f.send(changes...); err != nil {
		return err
	}
	if len(f.s.delayed) == 0 {
		return f.checkNotOverwritten(changes)
	}
	f.s.now = f.s.now.Add(5 * time.Second)
	if f.s.deliverChanges(); len(f.s.delayed) > 0 {
		return pacemaker.ErrNotVisible
	}
	return nil
}

// checkNotOverwritten calls duringUpdate, and returns an error if that has undone a change.
func (f *fakeCluster) checkNotOverwritten(changes []pacemaker.Change) error {
	during := f.s.duringUpdate
	if during == nil {
		return nil
	}
	f.s.duringUpdate = nil
	during()
	f.s.duringUpdate = during
	if slices.ContainsFunc(changes, func(c pacemaker.Change) bool { return f.s.attrs[c.Node][c.Name] != c.Value }) {
		return pacemaker.ErrNotVisible
	}
	return nil
}

// send passes changes to the attribute manager.
func (f *fakeCluster) send(changes ...pacemaker.Change) error {
	if f.s.noUpdates {
		return errors.New("attrd_updater did not answer in time")
	}
	for _, c := range changes {
		f.s.countCall()
		f.s.delayed = append(f.s.delayed, c)
		f.s.deliverChanges()
	}
	return nil
}

func (f *fakeCluster) KeepStatus(ctx context.Context, _, _ string) error {
	<-ctx.Done()
	return ctx.Err()
}

// Request records the request, and sends the change. It returns an error if requestsFail is set.
func (f *fakeCluster) Request(_ context.Context, c pacemaker.Change) error {
	if f.s.requestsFail {
		return errors.New("fork: resource temporarily unavailable")
	}
	f.s.requested = append(f.s.requested, c)
	return f.send(c)
}

// Triggers returns the failures and promotion scores of the other nodes. It first calls beforeStatus.
func (f *fakeCluster) Triggers(_ context.Context, node, _ string) ([]string, error) {
	if f.s.beforeStatus != nil {
		f.s.beforeStatus()
	}
	var triggers []string
	for _, n := range f.s.nodes {
		attributes := f.s.attrs[n.name]
		for fact, holds := range map[string]bool{
			"offline": !n.online, "failed": n.failed, "unfit": attributes["galera-unfit"] != "", "score": attributes["master-galera"] != "",
		} {
			if holds && n.name != node {
				triggers = append(triggers, n.name+" "+fact)
			}
		}
	}
	return triggers, nil
}

// Stopped returns the online nodes on which the resource is stopped and the probe has ended.
func (f *fakeCluster) Stopped(context.Context, string) ([]string, error) {
	f.s.countCall()
	var stopped []string
	for _, n := range f.s.nodes {
		if n.online && n.role == "Stopped" && !n.unprobed {
			stopped = append(stopped, n.name)
		}
	}
	return stopped, nil
}

// Attributes returns the attributes of the simulation, and counts its calls (cibReads).
func (f *fakeCluster) Attributes(context.Context) (transient, permanent pacemaker.Attributes, err error) {
	f.s.countCall()
	f.s.cibReads++
	return f.status().Attributes, f.copyPermanent(), nil
}

func (f *fakeCluster) Permanent(context.Context) (pacemaker.Attributes, error) {
	f.s.countCall()
	return f.copyPermanent(), nil
}

// copyPermanent returns the present permanent attributes. Later changes of the CIB do not change the result.
func (f *fakeCluster) copyPermanent() pacemaker.Attributes {
	attributes := pacemaker.Attributes{}
	for node, values := range f.s.permanent {
		attributes[node] = maps.Clone(values)
	}
	return attributes
}

// SetPermanent changes permanent attributes. It returns an error if noRecords is set, or for an unknown node.
func (f *fakeCluster) SetPermanent(_ context.Context, changes ...pacemaker.Change) error {
	f.s.countCall()
	if f.s.noRecords {
		return errors.New("cibadmin did not answer in time")
	}
	for _, c := range changes {
		if f.s.permanent[c.Node] == nil {
			return errors.New("the cluster has no node " + c.Node)
		}
	}
	for _, c := range changes {
		f.s.permanent[c.Node][c.Name] = c.Value
	}
	return nil
}

func (f *fakeCluster) DeletePermanent(_ context.Context, node, name string) error {
	f.s.countCall()
	delete(f.s.permanent[node], name)
	return nil
}

// ClearFailure deletes the message of the node in pcs status, and counts its calls (failuresCleared).
func (f *fakeCluster) ClearFailure(_ context.Context, node, _ string) error {
	f.s.countCall()
	f.s.node(node).statusMessage = ""
	f.s.node(node).failuresCleared++
	return nil
}

// MustReportSuccess returns needsSuccess of the node.
func (f *fakeCluster) MustReportSuccess(_ context.Context, node, _ string, _ time.Duration) bool {
	return f.s.node(node).needsSuccess
}

// fakeHost is the operating system of the node n. All files and accounts exist that the test has not set as missing.
type fakeHost struct{ n *fakeNode }

func (f *fakeHost) IsServerUpgrading(context.Context) bool { return f.n.upgrade }

func (f *fakeHost) Executable(path string) bool  { return !f.n.missing[path] }
func (f *fakeHost) RegularFile(path string) bool { return !f.n.missing[path] }
func (f *fakeHost) Directory(path string) bool   { return !f.n.missing[path] }
func (f *fakeHost) User(name string) bool        { return !f.n.missing["user "+name] }
func (f *fakeHost) Group(name string) bool       { return !f.n.missing["group "+name] }

func (f *fakeHost) PublishSocket(string) error { return nil }
func (f *fakeHost) BadLink() string            { return f.n.badLink }
func (f *fakeHost) NotifyService() error       { return nil }

func (f *fakeHost) Closure(context.Context) *admission.Closure { return nil }

func (f *fakeHost) MembershipTimeout(context.Context) (time.Duration, error) {
	if f.n.s.membershipTimeout < 0 {
		return 0, context.DeadlineExceeded
	}
	return f.n.s.membershipTimeout, nil
}

// PrepareDirectory returns an error for a directory that the test has set as read-only, and creates none.
func (f *fakeHost) PrepareDirectory(path, user, _ string) error {
	if f.n.readOnly[path] {
		return fmt.Errorf("user %s cannot write in %s", user, path)
	}
	if f.n.prepared != nil {
		f.n.prepared[path] = true
	}
	return nil
}

func (f *fakeHost) MayWriteFile(path, _ string) bool { return f.n.writable[path] }

// fakeClock shows the simulation's time, which advances only while the agent waits.
type fakeClock struct {
	s *simulation
	n *fakeNode
}

func (f *fakeClock) Now() time.Time { return f.s.now }

// RepeatDuring takes the next of queryDurations as the duration of do, and calls poll meanwhile.
func (f *fakeClock) RepeatDuring(every time.Duration, poll, do func()) {
	if len(f.n.queryDurations) > 0 {
		duration := f.n.queryDurations[0]
		f.n.queryDurations = f.n.queryDurations[1:]
		for elapsed := every; elapsed < duration; elapsed += every {
			f.s.now = f.s.now.Add(every)
			poll()
		}
	}
	do()
}

// Sleep fails when the agent has slept until the deadline of ctx.
func (f *fakeClock) Sleep(ctx context.Context, d time.Duration) error {
	f.s.now = f.s.now.Add(d)
	if deadline, ok := ctx.Deadline(); ok && f.s.now.Sub(f.s.actionBegin) >= time.Until(deadline) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

// fakeJournal is the journal of the node n.
type fakeJournal struct{ n *fakeNode }

// Report stores the time of the event for the test.
func (f fakeJournal) Report(_ context.Context, event string, at time.Time) error {
	if f.n.journalEvents == nil {
		f.n.journalEvents = map[string]time.Time{}
	}
	f.n.journalEvents[event] = at
	return nil
}
