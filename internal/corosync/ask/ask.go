// Package ask sends a question to the programs in a process group of Corosync, and collects their answers. It needs no port
// and no account, and its messages are encrypted like those of Pacemaker. Only root and the group haclient can join.
package ask

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"holdfast/internal/corosync"
)

// Group is the name of a process group. A process can be a member only once, so it cannot both ask and serve.
type Group string

const (
	// largestAnswer leaves room below the 1 MB that Corosync accepts in one message.
	largestAnswer = 900 << 10
	// SendTimeout limits the joining of a group, and the sending of one message.
	SendTimeout = 10 * time.Second
)

// Message is a question or an answer. Nodes of different releases read it, so fields are only added.
type Message struct {
	ID       string          `json:"id"`
	Question string          `json:"question,omitempty"`
	Asker    string          `json:"asker,omitempty"` // the name of its node
	Answer   json.RawMessage `json:"answer,omitempty"`
}

// Send sends a message to all members of a group.
func Send(ctx context.Context, g corosync.Group, m Message) error {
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
// If isEnough is not nil, Ask also returns after an answer for which it is true.
func (group Group) Ask(ctx context.Context, node, question string, isEnough func(answer []byte) bool) ([][]byte, error) {
	g, err := corosync.JoinGroup(ctx, string(group))
	if err != nil {
		return nil, err
	}
	defer g.Close()
	id := rand.Text()
	if err := Send(ctx, g, Message{ID: id, Question: question, Asker: node}); err != nil {
		return nil, err
	}
	var answers [][]byte
	var members []corosync.Member
	var answered []uint32
	var self corosync.Member
	isMissing := func(m corosync.Member) bool { return m != self && !slices.Contains(answered, m.Node) }
	for self == (corosync.Member{}) || slices.ContainsFunc(members, isMissing) {
		e, err := g.Next(ctx)
		if err != nil {
			return answers, err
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
		if m.Answer != nil {
			if answers = append(answers, m.Answer); isEnough != nil && isEnough(m.Answer) {
				break
			}
		}
	}
	return answers, nil
}

// Serve answers questions with JSON, until ctx ends or Corosync stops. node is the name of this node.
func (group Group) Serve(ctx context.Context, node string, answer func(question string) []byte) error {
	joining, cancel := context.WithTimeout(ctx, SendTimeout)
	defer cancel()
	g, err := corosync.JoinGroup(joining, string(group))
	if err != nil {
		return err
	}
	defer g.Close()
	var answering sync.WaitGroup
	defer answering.Wait()
	slots := make(chan struct{}, 8) // a server that hangs must not make the processes of many questions pile up
	for {
		e, err := g.Next(ctx)
		if err != nil {
			return err
		}
		var m Message
		if json.Unmarshal(e.Payload, &m) != nil || m.Question == "" || m.Asker == node {
			continue
		}
		select {
		case slots <- struct{}{}:
			answering.Go(func() {
				defer func() { <-slots }()
				if text := answer(m.Question); len(text) <= largestAnswer {
					_ = Send(ctx, g, Message{ID: m.ID, Answer: text}) // the asker has a timeout
				}
			})
		default:
		}
	}
}
