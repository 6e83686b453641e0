package admission

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	schedulerFile = "scheduler"         // exists while the scheduler runs because the node is the holder
	stoppedFile   = "scheduler-stopped" // has the time of its end, until the cluster has stored it
	wishFile      = "scheduler-wish"    // has a Wish, until the cluster has stored it
)

// schedulerPatience limits the wait for the thread of the scheduler, which writes to the disk.
const schedulerPatience = 200 * time.Millisecond

// Wish is what the operator has done to the event scheduler of this server.
type Wish int

// The wishes.
const (
	NoWish     Wish = iota
	OnByOption      // an option file turns it on
	On              // SET GLOBAL
	Off
)

// Scheduler is what this node has noted about the event scheduler of its running server.
type Scheduler struct {
	IsStarted bool // for the floating IP
	Wish      Wish
	Stopped   int64 // in seconds since 1970; 0 if the cluster has it
}

// Scheduler returns the notes. It needs no session.
func (s Server) Scheduler() (notes Scheduler) {
	_, notes.IsStarted = s.readFile(schedulerFile)
	if wish, exists := s.readFile(wishFile); exists {
		notes.Wish = Wish(wish)
	}
	if stopped, exists := s.readFile(stoppedFile); exists {
		notes.Stopped = int64(stopped)
	}
	return notes
}

// ForgetScheduler deletes the notes that the cluster has stored, unless there are newer ones. The caller must have the lock.
func (s Server) ForgetScheduler(stored Scheduler) (err error) {
	now := s.Scheduler()
	if now.Wish == stored.Wish {
		err = s.removeFile(wishFile)
	}
	if now.Stopped == stored.Stopped {
		err = errors.Join(err, s.removeFile(stoppedFile))
	}
	return err
}

func (c *Conn) isSchedulerOn() (bool, error) {
	value, err := c.Value("SELECT @@global.event_scheduler")
	if err != nil {
		return false, fmt.Errorf("read event_scheduler: %w", err)
	}
	return value == "ON", nil
}

// ObserveScheduler notes what the operator has done to the scheduler, and ends all events unless the node is the holder.
// The caller must have the lock.
func (c *Conn) ObserveScheduler(ctx context.Context, isHolder bool) error {
	isOn, err := c.isSchedulerOn()
	s := c.server
	isStarted := s.Scheduler().IsStarted
	switch {
	case err != nil, !isOn && !isStarted, isOn && isStarted && isHolder:
		return err
	case !isOn:
		err = s.writeFile(wishFile, int(Off))
	case !isStarted:
		err = s.writeFile(wishFile, int(On))
	}
	if isOn && isHolder {
		return errors.Join(err, s.writeFile(schedulerFile, 0))
	}
	if stopErr := c.StopScheduler(); stopErr != nil || isHolder { // as on one server, the running events go on
		return errors.Join(err, stopErr)
	}
	killed, killErr := c.kill(ctx, isEvent)
	return errors.Join(err, killErr, c.awaitCommits(killed))
}

// StartScheduler starts the scheduler of the holder. The caller must have the lock.
func (c *Conn) StartScheduler() error {
	if _, err := c.Query("SET GLOBAL event_scheduler=ON"); err != nil {
		return fmt.Errorf("start the event scheduler: %w", err)
	}
	return c.server.writeFile(schedulerFile, 0)
}

// StopScheduler lets no further event begin. The caller must have the lock.
func (c *Conn) StopScheduler() error {
	// With the file, a scheduler that is off would be the operator's wish.
	if err := c.server.removeFile(schedulerFile); err != nil {
		return err
	}
	if err := c.runWithin(schedulerPatience, "SET GLOBAL event_scheduler=OFF"); err != nil {
		return fmt.Errorf("stop the event scheduler: %w", err)
	}
	return c.server.writeFile(stoppedFile, int(time.Now().Unix()))
}

// isEvent reports whether a row of SHOW PROCESSLIST is a running event. The other sessions with this command are logins.
func isEvent(row []string) bool {
	return row[commandColumn] == "Connect" && row[userColumn] != "unauthenticated user" && row[userColumn] != "system user"
}
