package journal

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/crmbridge/incident"
)

// Identifier is the SYSLOG_IDENTIFIER of every entry, Unit the unit that writes them.
const (
	Identifier = "crmbridge"
	Unit       = "holdfast-crmbridge.service"
)

// The fields of entries. CRMBRIDGE_TYPE determines which of the others there are.
const (
	fieldMessage  = "MESSAGE"
	fieldID       = "MESSAGE_ID"
	fieldPriority = "PRIORITY"
	fieldSyslog   = "SYSLOG_IDENTIFIER"

	prefix = "CRMBRIDGE_" // of all following fields

	fieldType     = "CRMBRIDGE_TYPE" // begin, end, event, record
	fieldNode     = "CRMBRIDGE_NODE" // the observer
	fieldVersion  = "CRMBRIDGE_VERSION"
	fieldChain    = "CRMBRIDGE_CHAIN"    // which chain: 128 bits, hexadecimal
	fieldSequence = "CRMBRIDGE_SEQUENCE" // from 1
	fieldPrevious = "CRMBRIDGE_PREVIOUS" // the hash of the entry before; 64 zeros for the first
	fieldHash     = "CRMBRIDGE_HASH"
	// fieldLost is in the begin entry after a crash: the number of the first entry that was lost.
	fieldLost = "CRMBRIDGE_LOST_FROM"

	fieldEvent   = "CRMBRIDGE_EVENT" // JSON
	fieldKind    = "CRMBRIDGE_KIND"
	fieldSource  = "CRMBRIDGE_SOURCE"
	fieldSubject = "CRMBRIDGE_SUBJECT" // the node that the entry describes

	fieldRecord       = "CRMBRIDGE_RECORD" // JSON
	fieldIncident     = "CRMBRIDGE_INCIDENT"
	fieldCause        = "CRMBRIDGE_CAUSE"
	fieldPlanned      = "CRMBRIDGE_PLANNED" // yes or no
	fieldOutcome      = "CRMBRIDGE_OUTCOME"
	fieldInterruption = "CRMBRIDGE_INTERRUPTION_USEC"
	fieldResource     = "CRMBRIDGE_RESOURCE"
)

// Priorities of entries (syslog(3)).
const (
	priorityCritical = "2" // written to the disk at once
	priorityNotice   = "5"
	priorityInfo     = "6"
)

// Types of entries.
const (
	typeBegin  = "begin"
	typeEnd    = "end"
	typeEvent  = "event"
	typeRecord = "record"
)

// firstPreviousHash returns what the first entry of a chain has as the hash of the previous one: 64
// zeros.
func firstPreviousHash() string { return strings.Repeat("0", 2*sha256.Size) }

// eventFields returns the journal fields that describe an event. Writer.write adds those of the
// chain.
func eventFields(e incident.Event) (map[string]string, error) {
	value, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("write an event of the kind %s as JSON: %w", e.Kind, err)
	}
	return map[string]string{
		fieldMessage: incident.Describe(e), fieldID: messageID(string(e.Kind)), fieldPriority: priorityInfo, fieldType: typeEvent,
		fieldEvent: string(value), fieldKind: string(e.Kind), fieldSource: string(e.Source), fieldSubject: e.Node, fieldResource: e.Op.Resource,
	}, nil
}

// recordFields returns the journal fields that describe a record. Writer.write adds those of the
// chain.
func recordFields(r incident.Record) (map[string]string, error) {
	value, err := json.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("write the record %s as JSON: %w", r.ID, err)
	}
	planned, id := "no", "record"
	if r.Planned {
		planned = "yes"
	}
	if r.Open {
		id = "record-open"
	}
	return map[string]string{
		fieldMessage: Summarize(r), fieldID: messageID(id), fieldPriority: priorityCritical, fieldType: typeRecord,
		fieldRecord: string(value), fieldIncident: r.ID, fieldCause: string(r.Cause.Kind), fieldPlanned: planned, fieldOutcome: string(r.Outcome),
		fieldInterruption: strconv.FormatInt(r.Interruption().Microseconds(), 10), fieldSubject: r.Cause.Node, fieldResource: r.Cause.Resource,
	}, nil
}

// Summarize returns one line about a record: its ID, the cause, and the effect on the service.
func Summarize(r incident.Record) string {
	text := fmt.Sprintf("%s: %s", r.ID, strings.ReplaceAll(string(r.Cause.Kind), "-", " "))
	if r.Cause.Resource != "" {
		text += " (" + r.Cause.Resource + ")"
	}
	if r.Cause.Node != "" {
		text += " on " + r.Cause.Node
	}
	if r.Planned {
		text += ", planned"
	}
	switch {
	case len(r.Unread) > 0:
		text += "; the service may have been interrupted: read also the journals of " + strings.Join(r.Unread, ", ")
	case r.Outcome == incident.Waited:
		text += fmt.Sprintf("; writes were delayed for %.3f s", r.Interruption().Seconds())
	case r.Outcome == incident.Down:
		text += "; the service is down"
	case r.Outcome == incident.Halted:
		text += "; the service is stopped"
	case r.Interruption() > 0:
		text += fmt.Sprintf("; the service was interrupted for %.3f s", r.Interruption().Seconds())
		if times := len(r.Interruptions); times > 1 {
			text += fmt.Sprintf(" in %d interruptions", times)
		}
	case r.Outcome == incident.Unaffected && r.To != "": // "" before the service was first started
		text += "; the service was not interrupted"
	}
	if stall, _ := r.Stall(); stall.Reason != "" && len(r.Interruptions) > 0 {
		text += "; " + stall.DescribeStall() + " held up the writes"
	}
	if r.IsFailover() {
		text += fmt.Sprintf("; the floating IP moved from %s to %s", r.From, r.To)
	}
	if r.Open {
		text += "; the incident is still open"
	}
	return text
}

// hashFields returns the hash of an entry in hexadecimal: over all fields that crmbridge writes,
// except the hash itself, sorted by name. Names and values are hashed with their lengths, so that
// different fields never give the same text.
func hashFields(fields map[string]string) string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if isOwnField(name) && name != fieldHash {
			fmt.Fprintf(sum, "%d:%s=%d:%s\n", len(name), name, len(fields[name]), fields[name])
		}
	}
	return hex.EncodeToString(sum.Sum(nil))
}

// isOwnField reports whether crmbridge, not journald, writes the field with this name.
func isOwnField(name string) bool {
	switch name {
	case fieldMessage, fieldID, fieldPriority, fieldSyslog:
		return true
	}
	return strings.HasPrefix(name, prefix)
}
