package monitor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"holdfast/chaos/application"
	"holdfast/chaos/judge"
	"holdfast/chaos/result"
	"holdfast/chaos/verify"
)

// startApplication starts the clients of package application, which run until ctx ends.
func (o *observation) startApplication(ctx context.Context) {
	c := o.config
	o.application = &application.Clients{Run: o.run, Origin: o.origin, Interval: c.Direct, Deadline: c.Deadline, NodeName: c.nodeName}
	o.workers.Go(func() { o.application.RunAll(ctx, c.Address) })
	if o.staleARP != nil {
		o.workers.Go(func() { o.staleARP.run(ctx, func() { o.application.RunWitnesses(ctx, o.staleARP.server) }) })
	}
}

// addApplication adds the counts and the violations of these clients to a repetition, if they ran. It is called after
// finish. rows is the result of the comparison, and injected is the time of the fault.
func (o *observation) addApplication(ctx context.Context, f *result.Fault, rows verify.Result, injected time.Duration) {
	if o.application == nil {
		return
	}
	if err := o.readEffects(ctx, rows); err != nil {
		f.Unmeasured = append(f.Unmeasured, fmt.Sprintf("Late writes would not be detected: %v.", err))
	}
	counts, violations := judge.CheckApplication(o.application.History(), injected)
	if counts.Writes == 0 || counts.Reads == 0 || counts.Turns == 0 {
		f.Unmeasured = append(f.Unmeasured, "The application clients completed no write, no read or no transaction with the lock, "+
			"so not all of their violations would be detected.")
	}
	f.Application, f.Violations = &counts, append(f.Violations, violations...)
}

// readEffects reads the rows of these clients on the first verified node that answers.
func (o *observation) readEffects(ctx context.Context, rows verify.Result) error {
	err := errors.New("no node was verified")
	for i, n := range rows.Nodes {
		if n.Err != nil {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, queryDeadline)
		err = o.application.ReadEffects(limited, o.config.Verified[i].Server)
		cancel()
		if err == nil {
			break
		}
	}
	return err
}
