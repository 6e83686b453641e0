package ask

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"holdfast/internal/system/corosync"
)

const (
	// largestMessage leaves room below the 1 MB that Corosync accepts.
	largestMessage = 900 << 10
	// slotCount limits the questions that are answered at once: a server that hangs must not make their processes pile up.
	slotCount = 8
	// slotTimeout limits the wait of a further question. It is below SendTimeout, after which most askers have left.
	slotTimeout = 5 * time.Second
)

// Serve answers questions with JSON, until ctx ends or Corosync stops. node is the name of this node.
func (group Group) Serve(ctx context.Context, node string, answer func(question string) []byte) error {
	joining, cancel := context.WithTimeout(ctx, SendTimeout)
	defer cancel()
	g, err := corosync.JoinGroup(joining, string(group))
	if err != nil {
		return err
	}
	defer g.Close()
	return serve(ctx, g, node, answer)
}

func serve(ctx context.Context, g Conn, node string, answer func(question string) []byte) error {
	var answering sync.WaitGroup
	defer answering.Wait()
	slots := make(chan struct{}, slotCount)
	for {
		e, err := g.Next(ctx)
		if err != nil {
			return err
		}
		var m Message
		if json.Unmarshal(e.Payload, &m) != nil || m.Question == "" || m.Asker == node {
			continue
		}
		answering.Go(func() {
			reply := Message{ID: m.ID, Failure: node + " is busy with other questions; try again"}
			select {
			case slots <- struct{}{}:
				reply = newReply(m.ID, node, answer(m.Question))
				<-slots
			case <-time.After(slotTimeout):
			case <-ctx.Done():
				return
			}
			_ = Send(ctx, g, reply) // the asker has a timeout
		})
	}
}

// newReply returns the message for an answer, which may be empty.
func newReply(id, node string, answer []byte) Message {
	plain := Message{ID: id, Answer: answer}
	payload, err := json.Marshal(plain)
	if err != nil {
		return Message{ID: id, Failure: fmt.Sprintf("%s has an invalid answer: %v", node, err)}
	}
	if len(payload) <= largestMessage {
		return plain
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, _ = w.Write(answer) // a buffer cannot fail
	_ = w.Close()
	if compressed.Len() > largestMessage/4*3 { // JSON has it in base64
		return Message{ID: id, Failure: fmt.Sprintf("%s has an answer of %d kB, which is too large for Corosync", node, len(answer)>>10)}
	}
	return Message{ID: id, Compressed: compressed.Bytes()}
}

// readAnswer returns nil for a message without an answer.
func (m Message) readAnswer() (answer []byte, err error) {
	if m.Failure != "" {
		return nil, errors.New(m.Failure)
	}
	if m.Compressed == nil {
		return m.Answer, nil
	}
	r, err := gzip.NewReader(bytes.NewReader(m.Compressed))
	if err == nil {
		answer, err = io.ReadAll(r)
	}
	if err != nil {
		return nil, fmt.Errorf("read a compressed answer: %w", err)
	}
	return answer, nil
}
