package ipc

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/beevik/etree"
)

// FencingState is the state of a fencing operation (enum op_state).
type FencingState int

// The states of a fencing operation.
const (
	FencingQuery     FencingState = 0 // looking for a device
	FencingExecuting FencingState = 1
	FencingDone      FencingState = 2
	FencingDuplicate FencingState = 3 // waits for an identical operation
	FencingFailed    FencingState = 4
)

// String returns the name of a state.
func (s FencingState) String() string {
	switch s {
	case FencingQuery:
		return "query"
	case FencingExecuting:
		return "executing"
	case FencingDone:
		return "done"
	case FencingDuplicate:
		return "duplicate"
	case FencingFailed:
		return "failed"
	}
	return fmt.Sprintf("state %d", int(s))
}

// Fencing is one fencing operation.
type Fencing struct {
	Target    string // the node
	Action    string // reboot, off, on
	Operation string // the ID of the operation, the same on all nodes; "" in the history
	Origin    string // the node that requested it
	Client    string // the program that requested it, for example "pacemaker-controld.240"
	Delegate  string // the node that executed it
	State     FencingState
	// Completed is when the operation ended, by the clock of the node that reports it; zero before
	// the end. Pacemaker does not store the start.
	Completed time.Time
}

// FencingEvent is a notification of the fencer.
type FencingEvent struct {
	Received time.Time
	// Ended is the operation that ended, or nil if only the history changed, for example because an
	// operation started. Call History to see the change.
	Ended *Fencing
	// Status is the result: 0 for success (pcmk_exec_status: op-status).
	Status int
	// Reason is the error message of the device or the fencer.
	Reason string
}

// Fencer receives fencing events, on a connection to ServiceFencer. One goroutine may call Next
// while another one uses the other methods.
type Fencer struct {
	client
	calls int
}

// The notifications to subscribe to.
const (
	notifyFence         = "st_notify_fence"
	notifyHistory       = "st_notify_history"
	notifyHistorySynced = "st_notify_history_synced"
)

// OpenFencer registers with the fencer, and subscribes to fencing operations and changes of the
// history.
func OpenFencer(ctx context.Context, c conn) (*Fencer, error) {
	f := &Fencer{conn: c}
	if _, err := f.request(ctx, newElement("stonith_command", "t", "stonith-ng", "st_op", "register", "st_clientname", clientName)); err != nil {
		return nil, fmt.Errorf("register with Pacemaker's fencer: %w", err)
	}
	for _, kind := range []string{notifyFence, notifyHistory, notifyHistorySynced} {
		err := f.command(ctx, newElement("stonith_command", "t", "stonith-ng", "st_op", "st_notify", "st_notify_activate", kind))
		if err != nil {
			return nil, fmt.Errorf("subscribe to %s of Pacemaker's fencer: %w", kind, err)
		}
	}
	return f, nil
}

// Next waits for the next event. When ctx ends or the connection is lost, it returns the reason.
func (f *Fencer) Next(ctx context.Context) (FencingEvent, error) {
	root, received, err := f.nextNotification(ctx, "st_notify")
	if err != nil {
		return FencingEvent{}, fmt.Errorf("receive events of Pacemaker's fencer: %w", err)
	}
	e, err := parseFencing(root)
	e.Received = received
	return e, err
}

// ParseFencing parses the XML of a notification of the fencer. It does not set Received.
func ParseFencing(xml []byte) (FencingEvent, error) {
	root, err := parseXML(xml)
	if err != nil {
		return FencingEvent{}, err
	}
	return parseFencing(root)
}

// parseFencing parses a notification of the fencer. The result is empty if only the history
// changed.
func parseFencing(root *etree.Element) (FencingEvent, error) {
	if root.SelectAttrValue("subt", "") != notifyFence {
		return FencingEvent{}, nil
	}
	var e FencingEvent
	var errs [2]error
	e.Status, errs[0] = intAttribute[int](root, "op-status")
	e.Reason = root.SelectAttrValue("exit-reason", root.SelectAttrValue("st_output", ""))
	data := root.FindElement("./st_calldata/" + notifyFence)
	if data == nil {
		return FencingEvent{}, fmt.Errorf("%w: the fencing event has no operation", ErrMalformed)
	}
	var state int
	state, errs[1] = intAttribute[int](data, "state")
	e.Ended = &Fencing{
		Target: data.SelectAttrValue("st_target", ""), Action: data.SelectAttrValue("st_device_action", ""),
		Operation: data.SelectAttrValue("st_remote_op", ""), Origin: data.SelectAttrValue("st_origin", ""),
		Client: data.SelectAttrValue("st_clientname", ""), Delegate: data.SelectAttrValue("st_delegate", ""),
		State: FencingState(state),
	}
	return e, errors.Join(errs[:]...)
}

// History returns the newest 500 fencing operations of all nodes. The history is lost when the last
// fencer of the cluster stops.
func (f *Fencer) History(ctx context.Context) ([]Fencing, error) {
	f.calls++
	answer, err := f.request(ctx, historyRequest(f.calls))
	if err != nil {
		return nil, fmt.Errorf("read the fencing history: %w", err)
	}
	history, err := parseHistory(answer)
	if err != nil {
		return nil, fmt.Errorf("read the fencing history: %w", err)
	}
	return history, nil
}

// historyRequest creates a request for the fencing history.
func historyRequest(call int) *etree.Element {
	return newElement("stonith_command", "t", "stonith-ng", "st_op", "st_fence_history",
		"st_async_id", clientName, "st_callid", strconv.Itoa(call), "st_callopt", strconv.Itoa(callSync), "st_timeout", "5")
}

// ParseHistory parses the XML of an answer with the fencing history.
func ParseHistory(xml []byte) ([]Fencing, error) {
	root, err := parseXML(xml)
	if err != nil {
		return nil, err
	}
	return parseHistory(root)
}

// parseHistory parses an answer with the fencing history; nil if nothing was fenced.
func parseHistory(answer *etree.Element) ([]Fencing, error) {
	rc, err := intAttribute[int](answer, "st_rc")
	if err != nil {
		return nil, err
	}
	if answer.Tag != "st-reply" || rc != 0 {
		return nil, fmt.Errorf("%w: <%s st_rc=\"%d\"> instead of the fencing history", ErrMalformed, answer.Tag, rc)
	}
	list := answer.FindElement(".//st_history")
	if list == nil {
		return nil, nil // nothing was fenced
	}
	var history []Fencing
	for _, e := range list.SelectElements("st_execute") {
		state, err1 := intAttribute[int](e, "st_state")
		seconds, err2 := intAttribute[int64](e, "st_date")
		nanoseconds, err3 := intAttribute[int64](e, "st_date_nsec")
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, err
		}
		f := Fencing{
			Target: e.SelectAttrValue("st_target", ""), Action: e.SelectAttrValue("st_device_action", ""),
			Origin: e.SelectAttrValue("st_origin", ""), Client: e.SelectAttrValue("st_clientname", ""),
			Delegate: e.SelectAttrValue("st_delegate", ""), State: FencingState(state),
		}
		if seconds != 0 {
			f.Completed = time.Unix(seconds, nanoseconds)
		}
		history = append(history, f)
	}
	return history, nil
}
