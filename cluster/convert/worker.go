package convert

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"
)

// questionPrefix tells a request from the other questions to holdfast-cluster.service.
const questionPrefix = "convert "

// IsRequest reports whether a question of another node is for a [Worker].
func IsRequest(question string) bool { return strings.HasPrefix(question, questionPrefix) }

// request goes to all nodes, again and again, until they have finished their jobs. So a lost message does no harm.
type request struct {
	Run    string         `json:"run"`
	Asker  string         `json:"asker"`
	Serial int            `json:"serial"`
	Jobs   map[string]job `json:"jobs"` // by node
}

// answer is the state of the job of a node.
type answer struct {
	Worker   string   `json:"worker"`              // the node; a release without convert answers without it
	BusyWith string   `json:"busy_with,omitempty"` // the node of another run
	Outcome  *outcome `json:"outcome,omitempty"`   // nil while the job runs
}

const (
	// leaseTime without a request ends a run on a worker, because its command was killed.
	leaseTime = 20 * time.Second
	// answerTime is how long a request waits for its job.
	answerTime = 2 * time.Second
)

// Worker runs the jobs of one node. It works for one run at a time, and each run needs all nodes, so runs exclude each other.
type Worker struct {
	Node   string
	Server Server

	mutex      sync.Mutex
	run, asker string // of the last run
	lease      *time.Timer
	isLeased   bool
	current    *running
}

// running is a job that was started.
type running struct {
	serial  int
	cancel  context.CancelFunc
	done    chan struct{}
	outcome outcome
}

// Answer starts the job of this node in a request unless it runs already, and returns its state as JSON.
func (w *Worker) Answer(ctx context.Context, question string) []byte {
	a := answer{Worker: w.Node}
	var r request
	if err := json.Unmarshal([]byte(strings.TrimPrefix(question, questionPrefix)), &r); err != nil {
		a.Outcome = &outcome{Error: "the request is invalid; install the same version of holdfast-cluster on all nodes"}
	} else if started := w.accept(ctx, r, &a); started != nil {
		select {
		case <-started.done:
			a.Outcome = &started.outcome
		case <-time.After(answerTime):
		}
	}
	text, _ := json.Marshal(a) // it has only plain values
	return text
}

// accept returns the job of a request, or nil with the reason in the answer.
func (w *Worker) accept(ctx context.Context, r request, a *answer) *running {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	j, hasJob := r.Jobs[w.Node]
	switch {
	case r.Run == w.run && w.isLeased:
	case j.Operation == end:
		a.Outcome = &outcome{}
		return nil
	case j.Operation != begin: // another run may have changed the tables since
		a.Outcome = &outcome{Error: "the node has lost the contact with this command, or its service has restarted"}
		return nil
	case w.isLeased && r.Asker != w.asker: // a node runs one command at a time, so its earlier one has ended
		a.BusyWith = w.asker
		return nil
	}
	if hasJob && (r.Run != w.run || r.Serial > w.current.serial) {
		w.start(ctx, r.Serial, j)
	}
	w.run, w.asker, w.isLeased = r.Run, r.Asker, j.Operation != end
	w.renewLease()
	if !hasJob || r.Serial != w.current.serial {
		return nil
	}
	return w.current
}

func (w *Worker) renewLease() {
	if w.lease != nil {
		w.lease.Stop()
	}
	var lease *time.Timer
	lease = time.AfterFunc(leaseTime, func() {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		if w.lease == lease {
			w.isLeased = false
			w.current.cancel()
		}
	})
	w.lease = lease
}

// start stops the present job, and runs another one after it.
func (w *Worker) start(ctx context.Context, serial int, j job) {
	ctx, cancel := context.WithCancel(ctx)
	previous, next := w.current, &running{serial: serial, cancel: cancel, done: make(chan struct{})}
	w.current = next
	go func() {
		defer close(next.done)
		defer cancel()
		if previous != nil {
			previous.cancel()
			<-previous.done
		}
		var err error
		if next.outcome, err = w.Server.run(ctx, j); err != nil {
			next.outcome.Error = err.Error()
		}
	}()
}
