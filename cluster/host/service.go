package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"holdfast/cluster/change"
	"holdfast/cluster/convert"
	"holdfast/cluster/peers"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/rules/nodestate"
)

// Serve answers the other nodes, and starts the worker while a request waits for this node. It returns when ctx ends.
func (m Machine) Serve(ctx context.Context, log io.Writer) {
	state.Together(
		func() {
			converter := &convert.Worker{Node: m.Node}
			Repeat(ctx, log, func() error {
				return peers.Serve(ctx, m.Node, func(question string) []byte {
					if convert.IsRequest(question) {
						return converter.Answer(ctx, question)
					}
					m.storeFenceSecrets(ctx, log, state.Question(question).StoreTargets())
					m.startReceiver(log, state.Question(question))
					if state.Question(question) == state.StartBackup {
						m.runAsService(ctx, log, change.StartBackupUnit())
					}
					answer, _ := json.Marshal(plan.Report(m.Observe(), state.Question(question))) // it has only plain values
					return answer
				})
			})
		},
		func() { m.followCIB(ctx, log) },
		func() { m.servePorts(ctx, log) },
		func() {
			var saved time.Time
			var isPending bool
			Repeat(ctx, log, func() error {
				if modified := m.Stat(state.SavedCIBFile).Modified; !modified.Equal(saved) {
					saved, isPending = modified, m.Observe().SavedCIB().Request().Nodes[m.Node] == nodestate.Pending
				}
				if !isPending || m.IsLocked(state.LockFile) || !m.Observe().Unit(state.Worker).IsDown() {
					return nil
				}
				return m.startWorker()
			})
		})
}

// runAsService carries out a plan that another node has asked for, and logs its error.
func (m Machine) runAsService(ctx context.Context, log io.Writer, p step.Plan) {
	r := Runner{Machine: m, Stdout: log, Stderr: log}
	if err := r.Run(ctx, p); err != nil {
		fmt.Fprintln(log, err)
	}
}

// Repeat calls do every second until ctx ends, and logs each error that differs from the one before.
func Repeat(ctx context.Context, log io.Writer, do func() error) {
	for last := ""; ctx.Err() == nil; {
		if err := do(); err != nil && err.Error() != last && ctx.Err() == nil {
			last = err.Error()
			fmt.Fprintln(log, last)
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
}

// startWorker uses a unit of its own, because an upgrade of the package restarts the service. At a shutdown, the worker
// ends before Pacemaker does, and its present command may finish.
func (m Machine) startWorker() error {
	result := m.Run(state.Command{Args: []string{
		"systemd-run", "--quiet", "--collect", "--unit=" + state.Worker, "--description=Holdfast: the part of this node in a change of all nodes",
		"--property=After=" + state.Pacemaker, "--property=KillMode=mixed", os.Args[0], "work",
	}})
	if !result.OK() {
		return fmt.Errorf("start %s: %s", state.Worker, result.Tail(1))
	}
	return nil
}

// Work runs the part of this node in the saved request. failure, if it is not nil, is why the node cannot do it.
func (r *Runner) Work(ctx context.Context, t change.Task, failure error) error {
	request, progress := r.Observe().SavedCIB().Request(), r.Observe().Progress()
	if request.Nodes[r.Node] != nodestate.Pending {
		return nil
	}
	if t = t.For(request); progress.Request != request.ID {
		progress = state.Progress{Request: request.ID}
	}
	progress.Outcome, progress.Error = nodestate.Pending, ""
	publish := func() {
		progress.HasChanged = progress.HasChanged || r.HasChanged
		text, _ := json.Marshal(progress) // it has only plain values
		if err := atomicfile.ReplaceWithoutSync(state.ProgressFile, text, 0o600); err != nil {
			r.Warn(err.Error())
		}
	}
	r.OnMessage = func(message string) {
		const kept = 50
		progress.Count++
		progress.Messages = append(progress.Messages[max(0, len(progress.Messages)-kept):], message)
		publish()
	}
	publish()
	part := t.Worker()
	if failure != nil {
		part = step.One(step.Step{Err: failure})
	}
	err := r.Change(ctx, t, part)
	switch r.OnMessage = nil; {
	case errors.Is(err, ErrInterrupted), errors.Is(err, change.ErrWithdrawn): // it stays pending, as for a reboot
		r.Say(err.Error())
		return nil
	case err != nil:
		progress.Outcome, progress.Error = nodestate.Failed, err.Error()
		r.Say("failed: " + err.Error()) // the program ends only when Pacemaker has stored this
	default:
		progress.Outcome = nodestate.Done
	}
	publish()
	// Pacemaker may be stopped until the operator repeats the action on this node, which needs the lock.
	r.lock.Close()
	r.lock = nil
	return errors.Join(err, r.Run(ctx, t.Conclude(progress.Outcome)))
}

// Change carries out the plan of a task that can take the turn.
func (r *Runner) Change(ctx context.Context, t change.Task, p step.Plan) error {
	err := r.Run(ctx, p)
	if err != nil {
		return errors.Join(err, r.Run(context.WithoutCancel(ctx), t.Leave()))
	}
	return nil
}
