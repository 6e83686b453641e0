package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/rules/commitmark"
)

// catalog has the last list of the routines. The server reports neither a named lock that a routine takes, nor each
// variable that it sets, nor that it has run. So a session keeps the names that it has called, and the list says what they can do.
type catalog struct {
	routines atomic.Pointer[commitmark.Routines]
	isWanted atomic.Bool

	mu            sync.Mutex
	readAt, dueAt time.Time
}

// Routines returns the last list of the routines.
func (c *Cluster) Routines() *commitmark.Routines { return c.catalog.routines.Load() }

// WantRoutines asks the watcher to read the list again soon.
func (c *Cluster) WantRoutines() { c.catalog.isWanted.Store(true) }

// ReadRoutines reads the list, unless another connection has begun to read it after a time.
func (s *Server) ReadRoutines(after time.Time) error {
	c := &s.cluster.catalog
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.readAt.After(after) {
		return nil
	}
	return s.readRoutines()
}

// pollRoutines spends at most a hundredth of the time on the list.
func (s *Server) pollRoutines() {
	c := &s.cluster.catalog
	if !c.mu.TryLock() {
		return
	}
	defer c.mu.Unlock()
	if time.Now().After(c.dueAt) && c.isWanted.Load() {
		c.isWanted.Store(false)
		_ = s.readRoutines() // the next ping finds a lost connection, and a recovery reads the list itself
	}
}

func (s *Server) readRoutines() error {
	began := time.Now()
	routines, err := s.cluster.Routines().Update(func(callees string) ([][]string, error) {
		result, err := s.Exec(commitmark.RoutinesQuery(callees, true))
		if code := Code(err); code == mysql.ER_SP_DOES_NOT_EXIST || code == mysql.ER_PROCACCESS_DENIED_ERROR {
			result, err = s.Exec(commitmark.RoutinesQuery(callees, false))
		}
		return result.Rows, err
	})
	if err != nil {
		return err
	}
	c := &s.cluster.catalog
	c.routines.Store(routines)
	c.readAt, c.dueAt = began, began.Add(100*time.Since(began))
	return nil
}
