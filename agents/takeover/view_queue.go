package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"holdfast/agents/internal/lease"
	"holdfast/internal/base/atomicfile"
)

// view is a message of the program notify.
type view struct {
	Number int // counts the views since the boot
	PID    int // of the server
	Time   lease.Moment
	Args   []string // of wsrep_notify_cmd
	// gate is the connection of notify. The server waits until it is closed. It is nil if the server is non-primary.
	gate io.Closer
}

// viewQueue has the views whose result the event loop has not saved yet. They are also in a file, because the server reports
// each view only once, and systemd kills a loop that hangs.
type viewQueue struct {
	file  string
	added chan struct{}

	mu    sync.Mutex
	views []view
	last  int // the highest Number
}

// loadViewQueue returns the views after a number that an earlier process has left.
func loadViewQueue(directory string, applied int) *viewQueue {
	q := &viewQueue{file: filepath.Join(directory, "takeover-views.json"), added: make(chan struct{}, 1), last: applied}
	if text, err := os.ReadFile(q.file); err == nil && json.Unmarshal(text, &q.views) == nil && len(q.views) > 0 {
		q.last = max(applied, q.views[len(q.views)-1].Number)
	}
	return q
}

func (q *viewQueue) add(v view) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.last++
	v.Number = q.last
	q.views = append(q.views, v)
	q.save()
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// after returns the views with a higher number.
func (q *viewQueue) after(number int) []view {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.views), func(v view) bool { return v.Number <= number })
}

// forget deletes the views up to a number.
func (q *viewQueue) forget(number int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.views) > 0 && q.views[0].Number <= number {
		q.views = slices.DeleteFunc(q.views, func(v view) bool { return v.Number <= number })
		q.save()
	}
}

// save ignores errors: the event loop reports them for its state, which is in the same directory.
func (q *viewQueue) save() {
	text, _ := json.Marshal(q.views) // a view has only texts and numbers
	_ = atomicfile.ReplaceWithoutSync(q.file, text, 0o644)
}
