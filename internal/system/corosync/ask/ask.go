// Package ask sends a question to the programs in a process group of Corosync, and collects their answers. It needs no port
// and no account, and its messages are encrypted like those of Pacemaker. Only root and the group haclient can join.
package ask

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"holdfast/internal/system/corosync"
)

// Group is the name of a process group. A process can be a member only once, so it cannot both ask and serve.
type Group string

// SendTimeout limits the joining of a group, and the sending of one message.
const SendTimeout = 10 * time.Second

// Conn is the membership in a group, such as a [corosync.Group].
type Conn interface {
	Send(ctx context.Context, payload []byte) error
	Next(ctx context.Context) (corosync.GroupEvent, error)
}

// Message is a question or an answer. Nodes of different releases read it, so fields are only added.
type Message struct {
	ID       string          `json:"id"`
	Question string          `json:"question,omitempty"`
	Asker    string          `json:"asker,omitempty"` // the name of its node
	Answer   json.RawMessage `json:"answer,omitempty"`
	// For release 0.3, a message with one of these fields is that of a node without an answer.
	Compressed []byte `json:"gzip,omitempty"`    // an answer that is too large for Answer
	Failure    string `json:"failure,omitempty"` // why the node has no answer
}

// Send sends a message to all members of a group.
func Send(ctx context.Context, g Conn, m Message) error {
	payload, err := json.Marshal(m)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, SendTimeout)
	defer cancel()
	return g.Send(ctx, payload)
}

// Ask returns the answers of all nodes except node, which is "" or the name of this one. It waits until each node with a
// member of the group has answered, at most until ctx ends. A node without [Group.Serve] is no member, so it costs no time.
// If isEnough is not nil, Ask also returns after an answer for which it is true. The error also names each node
// that could not answer; the answers of the others are valid then.
func (group Group) Ask(ctx context.Context, node, question string, isEnough func(answer []byte) bool) ([][]byte, error) {
	g, err := corosync.JoinGroup(ctx, string(group))
	if err != nil {
		return nil, err
	}
	defer g.Close()
	return collect(ctx, g, node, question, isEnough)
}

func collect(ctx context.Context, g Conn, node, question string, isEnough func(answer []byte) bool) ([][]byte, error) {
	id := rand.Text()
	if err := Send(ctx, g, Message{ID: id, Question: question, Asker: node}); err != nil {
		return nil, err
	}
	var answers [][]byte
	var failures error
	var members []corosync.Member
	var answered []uint32
	var self corosync.Member
	isMissing := func(m corosync.Member) bool { return m != self && !slices.Contains(answered, m.Node) }
	for self == (corosync.Member{}) || slices.ContainsFunc(members, isMissing) {
		e, err := g.Next(ctx)
		if err != nil {
			return answers, errors.Join(err, failures)
		}
		if e.Members != nil {
			members = e.Members
		}
		var m Message
		if json.Unmarshal(e.Payload, &m) != nil || m.ID != id {
			continue
		}
		if m.Question != "" { // the own question returns too
			self = e.Sender
		}
		if m.Question == "" || node != "" {
			answered = append(answered, e.Sender.Node)
		}
		answer, err := m.readAnswer()
		if failures = errors.Join(failures, err); answer != nil {
			if answers = append(answers, answer); isEnough != nil && isEnough(answer) {
				return answers, nil
			}
		}
	}
	return answers, failures
}
