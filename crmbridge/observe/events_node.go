package observe

import (
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/kernel"
	"holdfast/crmbridge/unit"
)

// unitEvents stores the state of a unit. It returns what happened since the last known state, at
// the times of systemd: the unit began to stop, or its main process ended or started. If the unit
// was already running when its state was first read, the start is an initial event.
func (t *translator) unitEvents(o observation, s unit.State) []incident.Event {
	before, known := t.units[s.Name]
	t.units[s.Name] = s
	var events []incident.Event
	add := func(kind incident.Kind, at unit.Moment, initial bool) {
		events = append(events, t.newEvent(o, incident.Event{Kind: kind, Node: t.node, At: t.systemdMoment(at), Initial: initial, Unit: incident.Unit{
			Name: s.Name, PID: int(s.Main.PID), Result: s.Result, Code: exitKind(s.Main.Code), Status: int(s.Main.Status),
			Job: before.Active == "deactivating" || s.Active == "deactivating",
		}}))
	}
	if s.Running() && before.Active == "active" && s.Active == "deactivating" {
		add(incident.UnitStopping, s.Changed, false)
	}
	if known && before.Running() && before.MainPID != s.MainPID && !s.Main.Exited.IsZero() && s.Main.Exited != before.Main.Exited {
		add(incident.UnitDied, s.Main.Exited, false)
	}
	if s.Running() && before.MainPID != s.MainPID {
		add(incident.UnitStarted, s.Main.Started, !known)
		started := &events[len(events)-1].Unit
		started.Code, started.Status, started.Job = "", 0, false // they describe the previous process
	}
	return events
}

// systemdMoment converts a time of systemd; the result is zero if m is zero.
func (t *translator) systemdMoment(m unit.Moment) incident.Moment {
	if m.IsZero() {
		return incident.Moment{}
	}
	return t.localMoment(m.Real, m.Monotonic)
}

// localMoment combines a time of both clocks of this node with the ID of this boot. Entries of
// journald get the same ID: in a container, journald uses another one than the daemon's /proc.
func (t *translator) localMoment(wall time.Time, mono time.Duration) incident.Moment {
	return incident.Moment{Wall: wall.UTC(), Mono: mono, Boot: t.machine.boot()}
}

// exitKind returns how a process ended, from its CLD_ code in waitid(2): exited, killed or dumped;
// "" for other codes.
func exitKind(code int32) string {
	switch code {
	case 1:
		return "exited"
	case 2:
		return "killed"
	case 3:
		return "dumped"
	}
	return ""
}

// addressListEvents returns the differences between all IP addresses of this node and the last
// known ones.
func (t *translator) addressListEvents(o observation, now addressList) []incident.Event {
	isReconnect := t.consumeReconnect(sourceAddresses, t.addressesRead)
	before := t.addresses
	t.addresses, t.addressesRead = map[string]bool{}, true
	var events []incident.Event
	for _, a := range now {
		if before[a.Address.String()] {
			t.addresses[a.Address.String()] = true
			continue
		}
		events = append(events, t.addressEvents(o, a, !isReconnect)...)
	}
	for prefix := range before {
		if !t.addresses[prefix] {
			events = append(events, t.newEvent(o, incident.Event{Kind: incident.AddressRemoved, Node: t.node, Address: incident.Address{Prefix: prefix}}))
		}
	}
	if isReconnect {
		for i := range events {
			events[i].Basis = incident.Estimated
		}
	}
	return events
}

// addressEvents returns an event if an IP address was added or removed; nil if this is already
// known, because the kernel may report a change twice.
//
// A floating IP on the loopback interface is no event, because the node does not answer ARP requests for it.
func (t *translator) addressEvents(o observation, a kernel.Address, initial bool) []incident.Event {
	const loopback = 1 // the index of the interface
	ip, prefix := a.Address.Addr(), a.Address.String()
	if a.Interface == loopback && !ip.IsLoopback() {
		return nil
	}
	if t.addresses[prefix] == a.Present {
		return nil
	}
	kind := incident.AddressAdded
	if a.Present {
		t.addresses[prefix] = true
	} else {
		kind = incident.AddressRemoved
		delete(t.addresses, prefix)
	}
	return single(t.newEvent(o, incident.Event{Kind: kind, Node: t.node, Initial: initial, Address: incident.Address{
		Prefix: prefix, Interface: t.machine.interfaceName(a.Interface), Lease: a.Temporary,
	}}))
}

// clockEvents reads the state of the clock, and returns it as an event. by is how far the clock was
// set.
func (t *translator) clockEvents(received time.Time, by time.Duration) []incident.Event {
	c := t.readClock()
	c.Stepped = by
	return t.newClockEvent(received, c)
}

// clockDriftEvents reads the state of the clock, and returns an event if one of these changed:
// whether the clock is synchronised, its maximum error (by 10 ms or more), or the error of reading
// it. It does not detect that the clock was set: clockEvents reports that.
func (t *translator) clockDriftEvents(received time.Time) []incident.Event {
	const noticeable = 10 * time.Millisecond
	was, is := t.clock, t.readClock()
	if is.Synchronised == was.Synchronised && is.Unread == was.Unread && (is.MaxError-was.MaxError).Abs() < noticeable {
		t.clockRead = received
		return nil
	}
	return t.newClockEvent(received, is)
}

// newClockEvent stores the state of the clock, and returns it as an event.
func (t *translator) newClockEvent(received time.Time, c incident.Clock) []incident.Event {
	t.clock, t.clockRead = c, received
	o := observation{sourceClock, received, nil}
	return single(t.newEvent(o, incident.Event{Kind: incident.ClockChanged, Node: t.node, Initial: c.Stepped == 0, Clock: c}))
}

// readClock reads whether the clock is synchronised, and its maximum error. If the clock cannot be
// read, Unread has the reason. Stepped is always 0, because only an event of the kernel shows that
// the clock was set.
func (t *translator) readClock() incident.Clock {
	c, err := t.machine.clock()
	if err != nil {
		return incident.Clock{Unread: err.Error()}
	}
	return incident.Clock{Synchronised: c.Synchronized, MaxError: c.MaxError}
}
