package journal

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"holdfast/crmbridge/incident"
)

// Entry is a journal entry of crmbridge.
type Entry struct {
	Node     string    // that wrote the entry
	Type     string    // begin, end, event or record
	Written  time.Time // by the clock of the node
	Boot     string    // journald's ID of the boot
	Chain    string    // ID of the chain of entries
	Sequence uint64    // number in the chain, from 1
	// fields are those that crmbridge wrote. journald adds more to each entry.
	fields map[string]string
}

// Log has the entries that were read from journals, sorted by node and time.
type Log struct {
	entries []Entry
	// Foreign counts entries with crmbridge's identifier that crmbridge's unit did not write. They
	// are ignored.
	Foreign int
	// users has the ID of the daemon's user for each machine ID.
	users map[string]string
	// copied is when the newest copy of a node's journal was written. This node's journal is no copy.
	copied map[string]time.Time
}

// add adds an entry if crmbridge wrote it, and ignores all others. It returns an error if the
// number or the time of the entry is invalid.
func (l *Log) add(fields map[string]string) error {
	if fields[fieldSyslog] != Identifier || fields[fieldChain] == "" {
		return nil
	}
	if !l.isOwn(fields) {
		l.Foreign++
		return nil
	}
	e := Entry{Node: fields[fieldNode], Type: fields[fieldType], Boot: fields["_BOOT_ID"], Chain: fields[fieldChain], fields: map[string]string{}}
	for name, value := range fields {
		if isOwnField(name) {
			e.fields[name] = value
		}
	}
	var err error
	if e.Sequence, err = strconv.ParseUint(fields[fieldSequence], 10, 64); err != nil {
		return fmt.Errorf("a journal entry of crmbridge on %s is damaged: %s is not a number: %w", e.Node, fieldSequence, err)
	}
	micros, err := strconv.ParseInt(fields["__REALTIME_TIMESTAMP"], 10, 64)
	if err != nil {
		return fmt.Errorf("the journal entry %d of crmbridge on %s is damaged: its time is not a number: %w", e.Sequence, e.Node, err)
	}
	e.Written = time.UnixMicro(micros).UTC()
	l.entries = append(l.entries, e)
	return nil
}

// isOwn reports whether crmbridge's unit wrote an entry, according to the fields that journald adds.
// An entry has no unit if its program ended before journald could read the unit. This can be the
// daemon after its end entry, or a program of any user. But journald always adds the user, and the
// earlier entries of the machine show that of the daemon.
func (l *Log) isOwn(fields map[string]string) bool {
	unit, user, machine := fields["_SYSTEMD_UNIT"], fields["_UID"], fields["_MACHINE_ID"]
	if unit == Unit {
		if l.users == nil {
			l.users = map[string]string{}
		}
		l.users[machine] = user
	}
	return unit == Unit || unit == "" && user != "" && user == l.users[machine]
}

// sort sorts the entries by node and time, and removes duplicates, which occur if a journal and a
// copy of it are read.
func (l *Log) sort() {
	slices.SortStableFunc(l.entries, func(a, b Entry) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), a.Written.Compare(b.Written), cmp.Compare(a.Chain, b.Chain), cmp.Compare(a.Sequence, b.Sequence))
	})
	l.entries = slices.CompactFunc(l.entries, func(a, b Entry) bool {
		return a.Chain == b.Chain && a.Sequence == b.Sequence && a.Written.Equal(b.Written) && hashFields(a.fields) == hashFields(b.fields)
	})
}

// Len returns the number of entries.
func (l *Log) Len() int { return len(l.entries) }

// Nodes returns the names of all nodes that wrote entries, sorted.
func (l *Log) Nodes() []string {
	var nodes []string
	for _, e := range l.entries {
		nodes = append(nodes, e.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// Oldest returns when the oldest entry of all nodes was written; the zero time if there is none.
func (l *Log) Oldest() (written time.Time) {
	for _, e := range l.entries {
		if written.IsZero() || e.Written.Before(written) {
			written = e.Written
		}
	}
	return written
}

// Head identifies the newest entry of a node; the zero Head if there is none.
func (l *Log) Head(node string) Head {
	for _, e := range slices.Backward(l.entries) {
		if e.Node == node {
			return Head{Chain: e.Chain, Sequence: e.Sequence, Hash: e.fields[fieldHash]}
		}
	}
	return Head{}
}

// WrittenRecord is a record with the time at which its node wrote it.
type WrittenRecord struct {
	Written time.Time       `json:"written"`
	Record  incident.Record `json:"record"`
	// Only a journal sets these fields. Text is the record as it was written: one of schema version 1 changes if it is
	// encoded again.
	Node string `json:"-"`
	Text string `json:"-"`
}

// Records is like WrittenRecords, without the times.
func (l *Log) Records() ([]incident.Record, error) {
	written, err := l.WrittenRecords()
	var records []incident.Record
	for _, w := range written {
		records = append(records, w.Record)
	}
	return records, err
}

// WrittenRecords returns all records, sorted by node and time of writing. A later record of the same
// incident gets a higher revision, because the daemon counts revisions from 1 after a restart.
// Records with a newer schema version are an error.
func (l *Log) WrittenRecords() ([]WrittenRecord, error) {
	var records []WrittenRecord
	revisions := map[[2]string]int{}
	for _, e := range l.entries {
		if e.Type != typeRecord {
			continue
		}
		var r incident.Record
		if err := json.Unmarshal([]byte(e.fields[fieldRecord]), &r); err != nil {
			return nil, fmt.Errorf("read the record in entry %d of %s: %w", e.Sequence, e.Node, err)
		}
		if r.Schema > incident.Schema {
			return nil, fmt.Errorf("the record in entry %d of %s has schema version %d; this crmbridge supports versions up to %d: install a newer crmbridge", e.Sequence, e.Node, r.Schema, incident.Schema)
		}
		of := [2]string{e.Node, r.ID}
		r.Revision = max(r.Revision, revisions[of]+1)
		revisions[of] = r.Revision
		records = append(records, WrittenRecord{e.Written, r, e.Node, e.fields[fieldRecord]})
	}
	return records, nil
}

// Events returns the events that a node recorded, in the order of writing.
func (l *Log) Events(node string) ([]incident.Event, error) {
	return l.events(func(e Entry) bool { return e.Node == node })
}

// EventsDuring returns the events that a node recorded during a run of the daemon, in the order of
// writing.
func (l *Log) EventsDuring(run Run) ([]incident.Event, error) {
	return l.events(func(e Entry) bool {
		return e.Node == run.Node && !e.Written.Before(run.From) && !e.Written.After(run.To)
	})
}

// events returns the events of the entries for which wanted returns true.
func (l *Log) events(wanted func(Entry) bool) ([]incident.Event, error) {
	var events []incident.Event
	for _, e := range l.entries {
		if e.Type != typeEvent || !wanted(e) {
			continue
		}
		var event incident.Event
		if err := json.Unmarshal([]byte(e.fields[fieldEvent]), &event); err != nil {
			return nil, fmt.Errorf("read the event in entry %d of %s: %w", e.Sequence, e.Node, err)
		}
		events = append(events, event)
	}
	return events, nil
}

// Run is one run of the daemon on a node.
type Run struct {
	Node     string
	From, To time.Time
	// Crashed means that the daemon ended without an end entry. Then its last records can be
	// missing.
	Crashed bool
}

// Runs returns every run of the daemon on each node, from its begin entry to its end entry. If
// journald has deleted the begin entry, the run starts with its first entry. A run that crashed
// ends with its last entry.
//
// until is the end of the newest run of a node if that run has no end entry. Pass the current time
// if the daemon may still be running, or the zero time if it crashed: a run with entries after
// until counts as crashed. If the entries of a node were read from files, its newest run ends at the
// latest when the files were written.
func (l *Log) Runs(until time.Time) []Run {
	var all []Run
	for _, node := range l.Nodes() {
		var open *Run
		finish := func(to time.Time, crashed bool) {
			if open != nil {
				open.To, open.Crashed = to, crashed
				all, open = append(all, *open), nil
			}
		}
		var last time.Time
		for _, e := range l.entries {
			if e.Node != node {
				continue
			}
			switch {
			case e.Type == typeBegin:
				finish(last, true)
				open = &Run{Node: node, From: e.Written}
			case open == nil: // journald has already deleted the begin entry
				open = &Run{Node: node, From: e.Written}
			}
			last = e.Written
			if e.Type == typeEnd {
				finish(last, false)
			}
		}
		end := until
		if copied, isCopy := l.copied[node]; isCopy && copied.Before(until) {
			end = copied
		}
		if end.After(last) {
			finish(end, false)
		}
		finish(last, true)
	}
	return all
}
