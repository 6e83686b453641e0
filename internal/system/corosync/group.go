package corosync

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"

	"holdfast/internal/system/qb"
)

// The IDs of requests and events, and the offsets of their fields (include/corosync/ipc_cpg.h).
const (
	joinRequest                            = 0
	joinNameLength, joinName, joinPID      = 16, 24, 152
	joinSize                               = 168
	multicastRequest                       = 2
	sendGuarantee, sendLength, sendPayload = 24, 32, 40
	membersEvent                           = 4
	membersCount, membersList, memberSize  = 160, 184, 24
	deliverEvent                           = 5
	deliverLength, deliverNode, deliverPID = 160, 168, 176
	deliverPayload                         = 184

	requestSize, responseError = 8, 16
	agreedOrder, success       = 2, 1
)

// Member is a process in a group.
type Member struct{ Node, PID uint32 }

// GroupEvent is a new list of members, or a message.
type GroupEvent struct {
	Members []Member
	Sender  Member
	Payload []byte
}

// Group is the membership of this process in a process group. All members receive the same events in the same order.
type Group struct{ conn *qb.Conn }

// Close leaves the group.
func (g Group) Close() error { return g.conn.Close() }

func newGroupRequest(id uint32, size int) []byte {
	b := make([]byte, size)
	binary.NativeEndian.PutUint32(b, id)
	binary.NativeEndian.PutUint32(b[requestSize:], uint32(size))
	return b
}

// JoinGroup joins a group. The caller must close the result.
func JoinGroup(ctx context.Context, name string) (Group, error) {
	conn, err := NewDialer().Dial(ctx, "cpg")
	if err != nil {
		return Group{}, err
	}
	request := newGroupRequest(joinRequest, joinSize)
	binary.NativeEndian.PutUint32(request[joinNameLength:], uint32(copy(request[joinName:joinPID], name)))
	binary.NativeEndian.PutUint32(request[joinPID:], uint32(os.Getpid()))
	for {
		response, err := conn.Request(ctx, request)
		if err == nil && len(response) < responseError+4 {
			err = ErrMalformed
		} else if err == nil {
			if err = Error(binary.NativeEndian.Uint32(response[responseError:])); errors.Is(err, Error(success)) {
				return Group{conn}, nil
			}
		}
		if !errors.Is(err, ErrTryAgain) { // as during a change of the membership
			conn.Close()
			return Group{}, fmt.Errorf("join the process group %s: %w", name, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// Send sends a message to all members, also to this one.
func (g Group) Send(ctx context.Context, payload []byte) error {
	request := append(newGroupRequest(multicastRequest, sendPayload+len(payload))[:sendPayload], payload...)
	binary.NativeEndian.PutUint32(request[sendGuarantee:], agreedOrder)
	binary.NativeEndian.PutUint32(request[sendLength:], uint32(len(payload)))
	return g.conn.Send(ctx, request)
}

// Next waits for the next event.
func (g Group) Next(ctx context.Context) (GroupEvent, error) {
	raw, err := g.conn.Event(ctx)
	if err != nil {
		return GroupEvent{}, err
	}
	return parseGroupEvent(raw.Data)
}

// parseGroupEvent returns the zero value for an event of another kind.
func parseGroupEvent(b []byte) (GroupEvent, error) {
	read := func(offset int) uint32 { return binary.NativeEndian.Uint32(b[offset:]) }
	var e GroupEvent
	switch {
	case len(b) < deliverPayload:
	case read(0) == deliverEvent:
		if int(read(deliverLength)) > len(b)-deliverPayload {
			return e, ErrMalformed
		}
		e.Sender, e.Payload = Member{read(deliverNode), read(deliverPID)}, b[deliverPayload:][:read(deliverLength)]
	case read(0) == membersEvent:
		if int(read(membersCount)) > (len(b)-membersList)/memberSize {
			return e, ErrMalformed
		}
		for i := range int(read(membersCount)) {
			e.Members = append(e.Members, Member{read(membersList + i*memberSize), read(membersList + i*memberSize + 8)})
		}
	}
	return e, nil
}
