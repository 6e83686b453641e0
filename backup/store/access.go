package store

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/program"
	"holdfast/internal/rules/backupstatus"
)

// accessError is the reason why restic cannot open the store.
type accessError struct {
	error
	isMissing bool // the store may not have been created yet
	isEndless bool // restic has not given up by itself
}

var ( //nolint:gochecknoglobals // constants
	// missingMessage matches what the backends report for a store that does not exist, and some of their other errors.
	missingMessage = regexp.MustCompile(`(?i)unable to open config file|bucket.*(not exist|not found)|unable to open repo.*not exist`)
	// refusalMessage matches those other errors.
	refusalMessage = regexp.MustCompile(
		`(?i)dial tcp|connection (lost|reset)|access key|signature|denied|unauthorized|forbidden|x509:|tls:|HTTP response to`)
)

// newAccessError classifies err, with which a restic has ended.
func newAccessError(a answer, err error) accessError {
	if known, ok := errors.AsType[accessError](err); ok {
		return known
	}
	// The banner of ssh can have any words. If ssh fails, restic does not get as far as the messages of a missing store.
	own := slices.DeleteFunc(slices.Clone(a.messages), func(line string) bool { return strings.HasPrefix(line, "subprocess ") })
	text := strings.Join(own, "\n")
	return accessError{error: err, isMissing: missingMessage.MatchString(text) && !refusalMessage.MatchString(text)}
}

// explain adds the address of the store, and the remedy.
func (s Store) explain(e accessError) error {
	if e.isMissing {
		return fmt.Errorf("there is no backup store at %s, or it is not reachable (%w); for a new store, run: holdfast-backup init",
			s.Location(), e)
	}
	return fmt.Errorf("the backup store %s is not available: %w", s.Location(), e)
}

// open makes restic open the store, and gives up within seconds after a refusal. Unless args have --no-lock, restic also
// writes to the store.
func (s Store) open(ctx context.Context, args ...string) *accessError {
	const attempts = 3
	// The client of S3 has retries of its own, for which restic prints no reason.
	p := program.Program{Command: append([]string{"cat", "config", "--no-cache", "--option", "s3.retries=1"}, args...)}
	isEndless, patience := false, answerTime
	if s.IsImpatient {
		patience = openTime
	}
	a, err := s.runWatched(ctx, p, func(ctx context.Context, p *process) error {
		for o := (observer{process: p}); o.next(ctx); {
			if o.quiet >= patience || o.retries >= attempts {
				isEndless = true
				return o.silence()
			}
			if o.quiet > 0 && o.quiet%openTime == 0 {
				s.reportf("waiting for the backup store: restic has received no answer for %s", o.quiet)
			}
		}
		return nil
	})
	if err == nil || a.mentions(lockMessage) { // a node deletes old backups
		s.currentSession().isReached = true
		return nil
	}
	failure := newAccessError(a, err)
	failure.isEndless = isEndless
	return &failure
}

// Check tests whether this node can read and write the store. Its time does not depend on the content of the store.
func (s Store) Check(ctx context.Context) backupstatus.Access {
	if err := s.open(ctx, "--no-lock"); err != nil {
		state := backupstatus.Unavailable
		if err.isMissing {
			state = backupstatus.Missing
		}
		return backupstatus.Access{State: state, Text: s.explain(*err).Error()}
	}
	if err := s.open(ctx); err != nil {
		text := fmt.Sprintf("the backup store %s can be read, but not written: %v", s.Location(), err)
		return backupstatus.Access{State: backupstatus.ReadOnly, Text: text}
	}
	return backupstatus.Access{State: backupstatus.Usable, Text: "the backup store " + s.Location() + " can be read and written"}
}
