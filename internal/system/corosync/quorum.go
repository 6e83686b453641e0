package corosync

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"
)

// Messages of the service "quorum".
const (
	trackStart       = 1
	modelGetType     = 4
	resModelGetType  = 5
	eventQuorum      = 6
	eventMembership  = 7
	modelV1          = 1
	trackCurrent     = 1
	trackChanges     = 2
	offQuorate       = 24
	offRing          = 24 // of a membership; 8 later after a quorate
	lengthOfTheRing  = 16
	offQuorumCount   = offQuorate + 8 + lengthOfTheRing
	offQuorumList    = offQuorumCount + 4
	offMemberCount   = offRing + lengthOfTheRing
	offMemberLists   = offMemberCount + 20 // three counts, each aligned to 8
	largestMemberset = 1 << 16
)

// Kind is the kind of an Event.
type Kind int

// The kinds of events.
const (
	Membership    Kind = iota + 1 // the members changed
	QuorumChanged                 // this partition gained or lost quorum
)

func (k Kind) String() string {
	switch k {
	case Membership:
		return "membership"
	case QuorumChanged:
		return "quorum"
	}
	return fmt.Sprintf("kind %d", int(k))
}

// Ring identifies a membership by its representative and a growing number.
type Ring struct {
	Node     uint32
	Sequence uint64
}

// Event is a change of the membership or the quorum. The first two events are the current state.
type Event struct {
	Received time.Time
	Kind     Kind
	Ring     Ring
	Members  []uint32 // IDs of all nodes in the partition
	Joined   []uint32 // since the previous membership; Membership only
	Left     []uint32 // since the previous membership; Membership only
	Quorate  bool     // QuorumChanged only
}

// Quorum receives changes of membership and quorum. It needs Corosync 3.1.
type Quorum struct{ conn conn }

// FollowQuorum subscribes to membership and quorum, on a connection to the service "quorum". The
// first two events are the current state.
func FollowQuorum(ctx context.Context, c conn) (*Quorum, error) {
	model := newRequest(modelGetType, 8)
	binary.NativeEndian.PutUint32(model[requestHeader:], modelV1)
	if _, err := sendRequest(ctx, c, model, resModelGetType, responseHeader); err != nil {
		return nil, fmt.Errorf("request membership events from Corosync: %w", err)
	}
	track := newRequest(trackStart, 8)
	binary.NativeEndian.PutUint32(track[requestHeader:], trackCurrent|trackChanges)
	if _, err := sendRequest(ctx, c, track, trackStart, responseHeader); err != nil {
		return nil, fmt.Errorf("subscribe to changes of the quorum in Corosync: %w", err)
	}
	return &Quorum{conn: c}, nil
}

// Next waits for the next event, until ctx ends or the connection is lost.
func (q *Quorum) Next(ctx context.Context) (Event, error) {
	raw, err := q.conn.Event(ctx)
	if err != nil {
		return Event{}, err
	}
	e, err := ParseEvent(raw.Data)
	e.Received = raw.Received
	return e, err
}

// ParseEvent parses a message of the service "quorum" that contains an event. It does not set
// Received.
func ParseEvent(b []byte) (Event, error) {
	if len(b) < responseHeader {
		return Event{}, fmt.Errorf("%w: the event has only %d bytes", ErrMalformed, len(b))
	}
	switch id := binary.NativeEndian.Uint32(b); id {
	case eventQuorum:
		return parseQuorum(b)
	case eventMembership:
		return parseMembership(b)
	default:
		return Event{}, fmt.Errorf("%w: unknown event %d", ErrMalformed, id)
	}
}

// parseQuorum parses a change of the quorum, with the members of the partition.
func parseQuorum(b []byte) (Event, error) {
	if len(b) < offQuorumList {
		return Event{}, fmt.Errorf("%w: the quorum event has only %d bytes", ErrMalformed, len(b))
	}
	lists, err := readNodeLists(b[offQuorumList:], binary.NativeEndian.Uint32(b[offQuorumCount:]))
	if err != nil {
		return Event{}, err
	}
	quorate := binary.NativeEndian.Uint32(b[offQuorate:]) != 0
	return Event{Kind: QuorumChanged, Quorate: quorate, Ring: readRing(b[offQuorate+8:]), Members: lists[0]}, nil
}

// parseMembership parses a change of the membership.
func parseMembership(b []byte) (Event, error) {
	if len(b) < offMemberLists {
		return Event{}, fmt.Errorf("%w: the membership event has only %d bytes", ErrMalformed, len(b))
	}
	count := func(i int) uint32 { return binary.NativeEndian.Uint32(b[offMemberCount+8*i:]) }
	lists, err := readNodeLists(b[offMemberLists:], count(0), count(1), count(2))
	if err != nil {
		return Event{}, err
	}
	return Event{Kind: Membership, Ring: readRing(b[offRing:]), Members: lists[0], Joined: lists[1], Left: lists[2]}, nil
}

// readRing reads the ID of a ring.
func readRing(b []byte) Ring {
	return Ring{Node: binary.NativeEndian.Uint32(b), Sequence: binary.NativeEndian.Uint64(b[8:])}
}

// readNodeLists reads lists of node IDs that follow each other. counts are the lengths of the
// lists.
func readNodeLists(b []byte, counts ...uint32) ([][]uint32, error) {
	lists := make([][]uint32, len(counts))
	for i, n := range counts {
		if n > largestMemberset || int(n)*4 > len(b) {
			return nil, fmt.Errorf("%w: a list of %d nodes does not fit into %d bytes", ErrMalformed, n, len(b))
		}
		for range n {
			lists[i] = append(lists[i], binary.NativeEndian.Uint32(b))
			b = b[4:]
		}
	}
	return lists, nil
}
