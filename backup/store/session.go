package store

import (
	"io"
	"time"

	"holdfast/internal/base/program"
)

// session is what one command of holdfast-backup has found out about the store. The command runs one restic at a time.
type session struct {
	progress io.Writer
	lockFile string        // see [Store.announce]; "" in tests
	pause    time.Duration // replaces the real length of a tick in tests

	isReached  bool // the last restic has opened the store
	failure    error
	failedAt   time.Time
	isVerified bool // all snapshots were readable in the store itself
	snapshots  int
	cached     []string // the commands that [Store.fillCache] has run
}

// New returns the store for one command. It reports long work and waits to progress.
func New(r program.Runner, environment []string, progress io.Writer) Store {
	return Store{Runner: r, Environment: environment, session: &session{progress: progress, lockFile: "/run/holdfast/restic.lock"}}
}

// currentSession returns the session of the store, or an empty session if the store has none.
func (s Store) currentSession() *session {
	if s.session == nil {
		return &session{progress: io.Discard}
	}
	return s.session
}

// failureTime is how long a failure to reach the store also counts for the next calls. A command that has failed still
// reads the store for the status file, which would double the wait of the operator.
const failureTime = 10 * time.Second

func (s *session) setFailure(err error) { s.failure, s.failedAt = err, time.Now() }

func (s *session) recentFailure() error {
	if time.Since(s.failedAt) < failureTime {
		return s.failure
	}
	return nil
}
