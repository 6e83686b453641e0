// Package events lets the scheduled events run on the node with the floating IP, and on no other one. DESIGN.md has the argument.
package events

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/eventstate"
	"holdfast/internal/system/mariadb"
)

// Keeper does the part of one node that needs the cluster. Stopping the scheduler does not; see [admission.Conn.ObserveScheduler].
type Keeper struct {
	Server admission.Server
	// IsHolder reports whether the node has an address for writing at this moment.
	IsHolder func() bool
	// Value runs a query in a session that stays open, because most checks need no more.
	Value  func(ctx context.Context, query string) (string, error)
	Printf func(format string, args ...any)

	since     int64 // when the node has become the holder; 0 if it is not
	isChecked bool  // the holder has read whether the scheduler must run
	isLoaded  bool  // its running scheduler has all events
}

// Check does what is due. Call it each second.
func (k *Keeper) Check(ctx context.Context) error {
	if !k.IsHolder() {
		k.since, k.isChecked = 0, false
	} else if k.since == 0 {
		k.since = time.Now().Unix()
	}
	count, err := k.Value(ctx, "SELECT IF(@@global.event_scheduler = 'DISABLED', '', COUNT(*)) FROM mysql.event")
	notes := k.Server.Scheduler()
	k.isLoaded = k.isLoaded && notes.IsStarted && notes.Wish == admission.NoWish
	if notes.Stopped != 0 && k.since != 0 { // the address may have been away between two checks
		k.since = time.Now().Unix()
	}
	isIdle := count == "0" && notes.Wish == admission.NoWish && notes.Stopped == 0 && (k.since == 0 || k.isChecked)
	if err != nil || count == "" || isIdle {
		return err
	}
	s, err := open(ctx, k.Server.Socket(), k.since != 0 && !k.isLoaded)
	if err != nil {
		return ignoreHarmless(err)
	}
	defer s.Close()
	return ignoreHarmless(k.check(ctx, s, notes, count != "0"))
}

func (k *Keeper) check(ctx context.Context, s session, notes admission.Scheduler, hasEvents bool) error {
	var o observation
	exists, err := s.readScheduler(ctx, &o)
	if err == nil && !exists {
		if !hasEvents && notes == (admission.Scheduler{}) {
			k.isChecked = true
			return nil
		}
		if err = s.Exec(ctx, eventstate.Create()...); err == nil {
			_, err = s.readScheduler(ctx, &o)
		}
	}
	if err == nil {
		err = k.storeNotes(ctx, s, &o, notes)
	}
	if err == nil {
		err = s.readEvents(ctx, &o)
	}
	if err != nil {
		return err
	}
	now := time.Now().Unix()
	if err := k.shareStatuses(ctx, s, o, now); err != nil {
		return err
	}
	mustRun := k.since != 0 && o.scheduler.isWanted && !o.isFollowing
	switch {
	case mustRun && !k.isLoaded:
		k.isChecked = false
		return k.start(ctx, s, o, now)
	case mustRun:
		err = k.adoptStatuses(ctx, s, o, now, o.scheduler.ranUntil, true)
	case k.since != 0 && notes.IsStarted && o.isFollowing:
		err = k.withLock(ctx, (*admission.Conn).StopScheduler)
	default:
		err = k.adoptStatuses(ctx, s, o, now, passedUntil(o.scheduler, now), false)
	}
	k.isChecked = err == nil
	return err
}

// storeNotes stores in the cluster what has happened to the scheduler of this node.
func (k *Keeper) storeNotes(ctx context.Context, s session, o *observation, notes admission.Scheduler) error {
	var statements []string
	switch notes.Wish {
	case admission.NoWish:
	case admission.OnByOption:
		statements = append(statements, eventstate.TurnOn+" WHERE is_wanted IS NULL")
	case admission.On:
		statements = append(statements, eventstate.TurnOn)
	case admission.Off:
		statements = append(statements, eventstate.TurnOff)
	}
	if notes.Stopped != 0 && !notes.IsStarted { // without a node, the operator had started it, or an earlier release
		statements = append(statements, fmt.Sprintf("UPDATE %s SET node = '', ran_until = GREATEST(ran_until, %d) WHERE node IN ('', %s)",
			eventstate.SchedulerTable, notes.Stopped, sqltext.QuoteText(o.node)))
	}
	if notes.Wish == admission.NoWish && notes.Stopped == 0 {
		return nil
	}
	if err := s.Exec(ctx, statements...); err != nil {
		return err
	}
	_, err := s.readScheduler(ctx, o)
	defer k.Server.Lock(ctx)()
	return errors.Join(err, k.Server.ForgetScheduler(notes))
}

// withLock calls do with a session, and with the lock of the server.
func (k *Keeper) withLock(ctx context.Context, do func(*admission.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, admission.Timeout)
	defer cancel()
	conn, err := k.Server.Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer k.Server.Lock(ctx)()
	return do(conn)
}

// shareStatuses writes the records of the events that this node has changed. The holder deletes those of dropped events.
func (k *Keeper) shareStatuses(ctx context.Context, s session, o observation, now int64) error {
	for _, e := range o.events {
		if r, hasRecord := o.records[e.eventName]; mustPublish(e, r, hasRecord, now) {
			if err := s.publish(ctx, e.eventName, record{e.modified, now, e.status == enabled}); err != nil {
				return err
			}
		}
	}
	for n, r := range o.records {
		if k.since != 0 && !slices.ContainsFunc(o.events, func(e event) bool { return e.eventName == n }) {
			err := s.Exec(ctx, fmt.Sprint("DELETE FROM ", eventstate.EventsTable, n.condition(), " AND written = ", r.written))
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// adoptStatuses gives the events of this node their statuses in the cluster. isRunning is that of its scheduler.
func (k *Keeper) adoptStatuses(ctx context.Context, s session, o observation, now, ranUntil int64, isRunning bool) error {
	for i, e := range o.events {
		r, hasRecord := o.records[e.eventName]
		status := wantedStatus(e, r, hasRecord, now, ranUntil)
		if status == e.status {
			continue
		}
		err := s.setStatus(ctx, e, status)
		if err == nil && (isRunning || e.status == enabled) { // the server may have it in its queue
			err = s.reload(ctx, e.eventName)
		}
		if err != nil {
			return fmt.Errorf("set the status of the event %s: %w", e, err)
		}
		if k.since != 0 && status == disabled && e.at != 0 && r.isEnabled {
			k.Printf("the event %s does not run here, because it was due while another node may have run it", e)
		}
		o.events[i].status = status
	}
	return nil
}

// start starts the scheduler of the holder, as soon as no event can run twice.
func (k *Keeper) start(ctx context.Context, s session, o observation, now int64) error {
	row, isDue := takeOver(o.scheduler, o.node, k.since, now)
	if !isDue {
		return nil
	}
	if err := k.adoptStatuses(ctx, s, o, now, row.ranUntil, false); err != nil {
		return err
	}
	var failures error
	for _, e := range o.events {
		if e.status != enabled {
			continue
		}
		if err := s.reload(ctx, e.eventName); err != nil { // the other events must run
			failures = errors.Join(failures, fmt.Errorf("schedule the event %s: %w", e, err))
		}
	}
	err := s.Exec(ctx, fmt.Sprintf("UPDATE %s SET node = %s, ran_until = GREATEST(ran_until, %d)",
		eventstate.SchedulerTable, sqltext.QuoteText(row.node), row.ranUntil))
	if err != nil {
		return err
	}
	return errors.Join(failures, k.withLock(ctx, func(c *admission.Conn) error {
		// An agent first removes the address, and then takes the lock to stop the scheduler.
		if !k.IsHolder() {
			return nil
		}
		if err := c.ObserveScheduler(ctx, true); err != nil || k.Server.Scheduler().Wish == admission.Off {
			return err
		}
		k.Printf("the scheduled events run on this node, because it has the floating IP")
		k.isLoaded = true
		return c.StartScheduler()
	}))
}

// notReady is the error of a server outside of the primary component.
const notReady = 1047

// ignoreHarmless returns nil if the next check may succeed without an operator.
func ignoreHarmless(err error) error {
	if number := mariadb.Number(err); number == mariadb.Deadlock || number == notReady {
		return nil
	}
	return err
}
