package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"holdfast/backup/disk"
)

// Slow is not dead, so no command has a time limit. These limits are for a restic that makes no progress.
const (
	tick        = time.Second
	suspectTime = 2 * time.Second  // until the store is tested
	openTime    = 10 * time.Second // of that test, see [Store.IsImpatient]
	startTime   = time.Minute      // after which a restic has opened the store, and needs no test
	answerTime  = 2 * time.Minute  // of a command that is easily repeated
	outageTime  = 15 * time.Minute // of a command that moves data, and can have worked for hours
)

// observer follows the activity of a restic. It counts ticks, so that a machine that was frozen does not blame the store.
type observer struct {
	activity
	process    *process
	age, quiet time.Duration
}

// next waits for a tick, and returns false if ctx has ended.
func (o *observer) next(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(cmp.Or(o.process.pause, tick)):
	}
	before := o.activity
	o.activity, o.age, o.quiet = o.process.readActivity(), o.age+tick, o.quiet+tick
	if o.hasProgressed(before) {
		o.quiet = 0
	}
	return true
}

// silence returns the error for a restic that has made no progress.
func (o *observer) silence() error {
	if o.reason != "" {
		return fmt.Errorf("restic: %s", o.reason)
	}
	return fmt.Errorf("restic has received no answer for %s; check the host and the port of the store, and the firewalls on the way", o.quiet)
}

// watch reports the progress of a command of restic, and returns an error when it is not worth waiting for.
//
// restic treats a wrong key or port like an outage, and repeats the request for a quarter of an hour. That is right for a
// store that has just answered. Any other store is tested at the first sign of trouble, unless restic has worked until then.
func (s Store) watch(ctx context.Context, command string, p *process) error {
	patience, isTested := answerTime, s.currentSession().isReached
	if slices.Contains([]string{"backup", "restore", "prune"}, command) {
		patience = outageTime
	}
	reported := 0 // retries
	for o := (observer{process: p}); o.next(ctx); {
		if !isTested && o.age < startTime && (o.quiet >= suspectTime || o.retries > 0) {
			err := s.open(ctx, "--no-lock")
			isTested = err == nil || command == "init" && err.isMissing
			// A store that works can refuse a second connection.
			if now := p.readActivity(); !isTested && (now.retries > 0 || !now.hasProgressed(o.activity)) {
				return *err
			}
		}
		isDue := o.age%time.Minute == 0 || o.age < time.Minute && o.age%(10*time.Second) == 0
		switch {
		case o.quiet >= patience:
			return accessError{error: o.silence()}
		case o.retries > reported && (isDue || reported == 0):
			s.reportf("waiting for the backup store: restic: %s", o.reason)
			reported = o.retries
		case isDue && o.quiet >= openTime:
			s.reportf("waiting for the backup store: restic %s has received no answer for %s", command, o.quiet)
		case isDue:
			s.reportf("restic %s has read %s in %s", command, disk.FormatBytes(o.read), o.age)
		}
	}
	return nil
}

// reportf prints a line about long work.
func (s Store) reportf(format string, args ...any) {
	fmt.Fprintf(s.currentSession().progress, format+"\n", args...)
}
