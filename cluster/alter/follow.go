package alter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
)

const (
	pollPause = 500 * time.Millisecond
	// holderWait outlasts a failover, and a restart of the service.
	holderWait = 2 * time.Minute
)

// request returns all jobs after a request, which it repeats during a failover.
func (c Command) request(ctx context.Context, r Request) ([]schemachange.Job, error) {
	for began := time.Now(); ; {
		a, err := c.Ask(ctx, r)
		if err == nil && a.Error != "" {
			err = errors.New(a.Error)
		}
		if err == nil || a.IsFinal {
			return a.Jobs, err
		} else if time.Since(began) > holderWait {
			return nil, fmt.Errorf("%w; a job goes on when holdfast-cluster status shows that clients can commit", err)
		}
		if err := clock.Sleep(ctx, pollPause); err != nil {
			return nil, err
		}
	}
}

func findJob(jobs []schemachange.Job, id string) (schemachange.Job, bool) {
	i := slices.IndexFunc(jobs, func(j schemachange.Job) bool { return j.ID == id })
	if i < 0 {
		return schemachange.Job{}, false
	}
	return jobs[i], true
}

// resume follows the job of an earlier command with the same change. It refuses a change of a table on which another job works.
func (c Command) resume(ctx context.Context, change schemachange.Change, r *Result) (isResumed bool, err error) {
	jobs, err := c.request(ctx, Request{})
	for _, j := range jobs {
		isSame := !j.IsOwned && j.Details.Clauses == change.Clauses() && !j.IsExpired
		switch {
		case j.Table != change.Table || j.Kind == schemachange.Prepare:
		case j.State == schemachange.Ended: // the table itself shows what is left to do
			if isSame && !c.DryRun {
				_, err = c.request(ctx, Request{Release: &j})
			}
		case !isSame:
			return false, fmt.Errorf("another job changes %s; wait for it, or end it with: holdfast-cluster alter --abort %[1]s", j.Table)
		default:
			if r.Method, r.Room = schemachange.NodeByNode, j.Details.Room; !j.IsLocal() {
				r.Method = schemachange.Copy
			}
			if c.Say(fmt.Sprintf("a job already makes this change of %s", j.Table)); c.DryRun {
				return true, nil
			}
			return true, c.follow(ctx, j, nil, r)
		}
	}
	return false, err
}

// follow submits a job, unless submit is nil, and prints its progress until it has ended. A job that only prepares a statement is
// followed until it is ready.
func (c Command) follow(ctx context.Context, j schemachange.Job, submit *schemachange.Job, r *Result) error {
	for progress := ""; ; {
		jobs, err := c.request(ctx, Request{Submit: submit})
		if err == nil {
			err = clock.Sleep(ctx, pollPause)
		}
		if errors.Is(err, context.Canceled) && j.Kind != schemachange.Prepare {
			return fmt.Errorf("the job goes on; to follow it, repeat the command; to undo it, run: holdfast-cluster alter --abort %s", j.Table)
		} else if err != nil {
			return err
		}
		if j.Kind != schemachange.Prepare { // for that kind, each request renews the lease
			submit = nil
		}
		now, exists := findJob(jobs, j.ID)
		switch {
		case !exists && j.State == schemachange.Cleaning && j.Failure.Number == 0: // another command has seen its end first
			r.HasChanged = true
			return nil
		case !exists:
			return fmt.Errorf("the job was undone: %s", cmp.Or(j.Failure.Text, "it was aborted"))
		case now.State == schemachange.Ready && j.Kind == schemachange.Prepare:
			return nil
		case now.State == schemachange.Ended:
			_, err := c.request(ctx, Request{Release: &now})
			if now.Failure.Number != 0 {
				return fmt.Errorf("%s is as it was, because the job has failed: %s", j.Table, now.Failure.Text)
			}
			r.HasChanged = true
			return err
		case now.Progress != progress && now.Progress != "":
			progress = now.Progress
			c.Say(progress)
		}
		j = now
	}
}

// Abort undoes the jobs of a table, and waits for that.
func (c Command) Abort(ctx context.Context, table sqltext.TableName) (r Result, err error) {
	jobs, err := c.request(ctx, Request{})
	for _, j := range jobs {
		if j.Table != table || j.Kind == schemachange.Prepare {
			continue
		}
		if c.DryRun {
			c.Say("this job would be aborted: " + describe(j))
			continue
		}
		if err := c.abort(ctx, j); err != nil {
			return r, err
		}
		r.HasChanged = true
	}
	if err == nil && !c.DryRun {
		c.Say(fmt.Sprintf("no job changes %s", table))
	}
	return r, err
}

func (c Command) abort(ctx context.Context, j schemachange.Job) error {
	isComplete := j.State == schemachange.Cleaning || j.State == schemachange.Ended
	for request := (Request{Release: &j}); ; request = (Request{}) {
		jobs, err := c.request(ctx, request)
		now, exists := findJob(jobs, j.ID)
		switch {
		case err != nil:
			return err
		case !exists && isComplete && j.Failure.Number == 0:
			return fmt.Errorf("the job has already made its change of %s; undo that with another statement", j.Table)
		case !exists:
			return nil
		case now.State == schemachange.Cleaning && !now.IsOwned:
			isComplete, j = true, now
		}
		if err := clock.Sleep(ctx, pollPause); err != nil {
			return err
		}
	}
}

// List prints the jobs.
func (c Command) List(ctx context.Context) (r Result, err error) {
	jobs, err := c.request(ctx, Request{})
	r.Jobs = slices.DeleteFunc(jobs, func(j schemachange.Job) bool { return j.Kind == schemachange.Prepare })
	for _, j := range r.Jobs {
		c.Say(describe(j))
	}
	if err == nil && len(r.Jobs) == 0 {
		c.Say("no job changes a table")
	}
	return r, err
}

func describe(j schemachange.Job) string {
	text := fmt.Sprintf("%s: %s", j.Table, j.Kind)
	if j.IsOwned {
		text += " for " + sqltext.FormatName(j.Owner)
	}
	if text += ", " + string(j.State); j.Failure.Text+j.Progress != "" {
		text += ": " + cmp.Or(j.Failure.Text, j.Progress)
	}
	return text
}
