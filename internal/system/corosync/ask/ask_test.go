package ask

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/system/corosync"
)

// member is in a group of two processes. Like Corosync, it refuses more than 1 MB.
type member struct {
	corosync.Member
	own, other chan corosync.GroupEvent
}

func (m member) Send(_ context.Context, payload []byte) error {
	if len(payload) > 1<<20 {
		return errors.New("too large")
	}
	e := corosync.GroupEvent{Sender: m.Member, Payload: payload}
	m.own <- e
	m.other <- e
	return nil
}

func (m member) Next(ctx context.Context) (corosync.GroupEvent, error) {
	select {
	case e := <-m.own:
		return e, nil
	case <-ctx.Done():
		return corosync.GroupEvent{}, ctx.Err()
	}
}

// startServer returns the other member of a group in which db2 serves.
func startServer(t *testing.T, answer func(string) []byte) member {
	t.Helper()
	a, b := make(chan corosync.GroupEvent, 1000), make(chan corosync.GroupEvent, 1000)
	client, server := member{corosync.Member{Node: 1, PID: 1}, a, b}, member{corosync.Member{Node: 2, PID: 1}, b, a}
	a <- corosync.GroupEvent{Members: []corosync.Member{client.Member, server.Member}}
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	serving.Go(func() { _ = serve(t.Context(), server, "db2", answer) }) // it ends with the test
	return client
}

func TestNinthQuestion(t *testing.T) {
	for duration, failure := range map[time.Duration]string{time.Second: "", time.Minute: "db2 is busy"} {
		synctest.Test(t, func(t *testing.T) {
			client := startServer(t, func(question string) []byte {
				time.Sleep(duration)
				return []byte(question)
			})
			for i := range slotCount {
				if err := Send(t.Context(), client, Message{ID: fmt.Sprint(i), Question: "0"}); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			answers, err := collect(ctx, client, "db1", "9", nil)
			if (len(answers) == 1) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
				t.Errorf("while each answer takes %v: %q, %v", duration, answers, err)
			}
		})
	}
}

func TestLargeAnswer(t *testing.T) {
	var random strings.Builder
	for random.Len() < 3<<19 {
		random.WriteString(rand.Text())
	}
	for _, test := range []struct{ answer, failure string }{
		{`"` + strings.Repeat("table ", 1<<18) + `"`, ""},
		{`"` + strings.Repeat("<", 200<<10) + `"`, ""}, // JSON escapes this character
		{`"` + random.String() + `"`, "db2 has an answer of 1536 kB"},
		{"no JSON", "db2 has an invalid answer"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			answers, err := collect(ctx, startServer(t, func(string) []byte { return []byte(test.answer) }), "db1", "all", nil)
			isWhole := len(answers) == 1 && string(answers[0]) == test.answer
			if isWhole != (test.failure == "") || !strings.Contains(fmt.Sprint(err), test.failure) {
				t.Errorf("%.20s: %d answers, %v", test.answer, len(answers), err)
			}
		})
	}
}

// Release 0.3 knows only these fields.
func TestSmallAnswerKeepsItsFormat(t *testing.T) {
	for answer, want := range map[string]string{`{"a":1}`: `{"id":"7","answer":{"a":1}}`, "": `{"id":"7"}`} {
		if got, err := json.Marshal(newReply("7", "db2", []byte(answer))); string(got) != want {
			t.Errorf("%s, %v; want %s", got, err, want)
		}
	}
}
