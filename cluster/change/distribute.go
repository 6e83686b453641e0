package change

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// An operator edits cluster.conf and server.cnf on one node. migrate seals the edit as a proposal, lets each node judge it, and
// then sends it to one node after another. No server reads these two files. A node sets the options in its running server if
// it can; all other changes of a server's files wait for its turn in a request (trial.go).

// The hidden commands that bring a sealed proposal to some nodes, and that store it on this node.
const (
	SendCommand    = "send-files"
	ReceiveCommand = "receive-files"
)

// judgements are those of all nodes about a proposal. A node with an older release has nil.
type judgements map[string]*state.Judgement

func (t Task) judge(o *state.Observation, p state.Proposal) judgements {
	all := judgements{}
	var own *state.Judgement
	state.Together(func() { own = plan.Judge(t.Settings, o, p) }, func() {
		for node, r := range o.Reports(state.Judging.With(o.Seal(p))) {
			all[node] = r.Judgement
		}
	})
	all[t.Node] = own
	return all
}

func (all judgements) any(condition func(*state.Judgement) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(all)), func(j *state.Judgement) bool { return j != nil && condition(j) })
}

// requireConsent ends the action unless the proposal can work on every node.
func (t Task) requireConsent(all judgements) step.Plan {
	older := where(t.Names(), func(node string) bool { j, hasAnswered := all[node]; return hasAnswered && j == nil })
	if len(older) > 0 {
		return step.Failf("Holdfast is older on %s; upgrade its packages on all nodes, and then run: holdfast-cluster migrate",
			list(older))
	}
	return step.Sequence(
		each(t.Names(), func(node string) step.Plan {
			j := cmp.Or(all[node], &state.Judgement{Problem: node + " has not answered; see journalctl -u holdfast-cluster there"})
			return step.If(j.Problem != "", step.Failf("%s. No node was changed", j.Problem))
		}),
		each(t.Names(), func(node string) step.Plan {
			return each(cmp.Or(all[node], new(state.Judgement)).Warnings, func(text string) step.Plan {
				return step.One(step.Step{Warning: text})
			})
		}))
}

// distribute stores a proposal on a node without the floating IP, and then on the others. This node is last, because its record
// shows that an interrupted run has an edit left to send.
func (t Task) distribute(c state.Cluster, p state.Proposal, all judgements) step.Plan {
	others := t.Names(t.Node)
	first := append(where(others, func(node string) bool { return !c.HasFloatingIP(node) }), others...)[0]
	var plans []step.Plan
	var reached []string
	for _, nodes := range [][]string{{first}, t.Names(t.Node, first), {t.Node}} {
		reached = slices.Concat(reached, nodes)
		undo := t.undo(p, reached)
		plans = append(plans,
			t.send(p, nodes, func(node, reason string) step.Plan {
				return step.Sequence(undo, step.Failf("%s could not apply the change, so the old files and options are back: %s. "+
					"Correct the files on %s, and repeat this command", node, reason, t.Node))
			}),
			each(nodes, func(node string) step.Plan { return t.describeReceipt(node, all[node]) }))
	}
	return step.Sequence(plans...)
}

func (t Task) describeReceipt(node string, j *state.Judgement) step.Plan {
	prefix := reasonIf(t.DryRun, "# ") + node + ": "
	report := func(text string) step.Plan { return step.One(step.Step{IsChange: true, Message: prefix + text}) }
	return step.Sequence(
		step.If(len(j.Files) > 0, report(strings.Join(j.Files, " and ")+" copied from "+t.Node)),
		step.If(len(j.Live) > 0, report("SET GLOBAL "+strings.Join(j.Live, ", "))))
}

// undo gives some nodes their old files again. The edit stays in the files of this node, so that the operator can correct it.
func (t Task) undo(p state.Proposal, nodes []string) step.Plan {
	return t.send(p.Reversed(), nodes, func(node, reason string) step.Plan {
		return step.One(step.Step{Warning: node + " may still have the new files: " + reason})
	})
}

// send lets some nodes store a proposal, and runs failed for each one that has not.
func (t Task) send(p state.Proposal, nodes []string, failed func(node, reason string) step.Plan) step.Plan {
	receipt := func(o *state.Observation, node string) state.Receipt {
		return *cmp.Or(o.Reports(state.Receipts)[node].Receipt, new(state.Receipt))
	}
	attempt := step.Decide(func(o *state.Observation) step.Plan {
		late := where(nodes, func(node string) bool { return receipt(o, node).ID != p.ID() })
		return step.Wait(reasonIf(len(late) > 0, list(late)+" must store the files"))
	})
	// A server can need minutes to resize its buffer pool or its redo log.
	isBusy := func(o *state.Observation) bool {
		return slices.ContainsFunc(nodes, func(node string) bool { return receipt(o, node).IsRunning })
	}
	const patience = 15 * time.Second
	return t.unlessDry(
		step.Decide(func(o *state.Observation) step.Plan {
			command := state.Command{Args: append([]string{"holdfast-cluster", SendCommand}, nodes...), Stdin: o.Seal(p)}
			return step.One(step.Step{Command: command, MayFail: true})
		}),
		step.Retry(attempt, patience, isBusy, func(string) step.Plan { return nil }),
		step.Decide(func(o *state.Observation) step.Plan {
			return each(nodes, func(node string) step.Plan {
				r := receipt(o, node)
				if r.ID != p.ID() {
					r.Error = "it has not answered; see journalctl -u holdfast-cluster -u holdfast-receive there"
				}
				return step.If(r.Error != "", failed(node, r.Error))
			})
		}))
}

// Receive stores a proposal on this node. The server is first, because it may refuse a value, and the record is last.
func Receive(p state.Proposal) step.Plan {
	if p.Undoes != "" {
		return restorePrevious(p)
	}
	return step.Decide(func(o *state.Observation) step.Plan {
		text, err := plan.Merge(o, p)
		if err != nil {
			return refuse(err.Error())
		}
		texts := map[string]string{config.File: text, config.ServerFile: p.New.ServerFile}
		paths, record := plan.ChangedFiles(o, p, text), p.New
		record.Settings = plan.RecordedSettings(o, p, text)
		return step.Sequence(savePrevious(o, p, paths), applyOptions(o, p),
			each(paths, func(path string) step.Plan {
				return step.Sequence(copyToOld(o, path), writeText(path, texts[path]))
			}),
			writePrivate(o, state.RecordFile, record))
	})
}

// savePrevious saves what a proposal replaces: the files with some paths, the record, and the options of the server.
func savePrevious(o *state.Observation, p state.Proposal, paths []string) step.Plan {
	previous := o.Previous()
	last := previous.Proposal
	// After an interrupted run, the node has a part of the edit, and the texts from before that run must stay. A proposal
	// without an edit can equal one that has succeeded long ago.
	isRepeated := last.From == p.From && reflect.DeepEqual(last.Base, p.Base) && reflect.DeepEqual(last.New, p.New) &&
		!reflect.DeepEqual(p.Base, p.New)
	if !isRepeated {
		previous = state.Previous{Files: map[string][]byte{state.RecordFile: []byte(o.Read(state.RecordFile))}, Options: o.SharedOptions()}
	}
	for _, path := range paths {
		previous.Files[path] = []byte(o.Read(path))
	}
	previous.Proposal = p
	return writePrivate(o, state.PreviousFile, previous)
}

// restorePrevious carries out [state.Proposal.Reversed]. It does nothing on a node that has not begun to store the proposal.
func restorePrevious(p state.Proposal) step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		previous := o.Previous()
		if previous.Proposal.ID() != p.Undoes {
			return nil
		}
		p := p
		p.New.Options = previous.Options
		restore := func(path string) step.Plan {
			text := string(previous.Files[path])
			return step.If(o.Read(path) != text,
				step.If(path != state.RecordFile, copyToOld(o, path)), // an operator may have edited the file meanwhile
				step.If(text == "", step.Quiet("rm", "-f", path)), step.If(text != "", writeText(path, text)))
		}
		return step.Sequence(each(slices.Sorted(maps.Keys(previous.Files)), restore), applyOptions(o, p),
			step.Quiet("rm", "-f", state.PreviousFile))
	})
}

// recordSettings is for a command that needs the same edit of some keys on every node. That edit is then none for migrate.
func (t Task) recordSettings(keys ...string) step.Plan {
	return t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
		record, own := o.Record(), config.ReadLines(t.readSettings(o))
		changed := where(own.Changed(record.Settings), func(key string) bool { return slices.Contains(keys, key) })
		if record.Settings == nil || own == nil || len(changed) == 0 {
			return nil
		}
		record.Settings = record.Settings.With(own, changed)
		return writePrivate(o, state.RecordFile, record)
	}))
}

func writeText(path, text string) step.Plan {
	return step.One(step.Step{Write: &step.Write{Path: path, Text: text, IsPrivate: true}, IsChange: true})
}

// applyOptions gives the running server the options of a proposal, unless one of them needs a restart.
func applyOptions(o *state.Observation, p state.Proposal) step.Plan {
	if p.IsForNew {
		return writeShared(o, p.New.Options, time.Time{})
	}
	assignments, isComplete := plan.LiveAssignments(o, p)
	if !isComplete {
		return nil
	}
	set := step.Decide(func(o *state.Observation) step.Plan {
		command := state.Command{Args: o.Client(), Stdin: state.NoCausalReads + plan.SetStatement(assignments)}
		return step.One(step.Step{Command: command, IsChange: true})
	})
	return step.Sequence(step.If(len(assignments) > 0, set), step.Decide(func(o *state.Observation) step.Plan {
		if len(assignments) > 0 {
			running := o.RunningVariables()
			if len(running) == 0 {
				return step.Failf("its server no longer answers")
			} else if slices.ContainsFunc(assignments, func(a plan.Assignment) bool { return !a.IsInEffect(running) }) {
				return nil // such a value needs a restart
			}
		}
		// The server need not read the file, so it is older than each start, unless a restart is due for another reason.
		modified := cmp.Or(o.Stat(state.SharedOptionFile).Modified, o.Unit(state.MariaDB).Started.Add(-time.Second))
		return writeShared(o, p.New.Options, modified)
	}))
}

// writeShared writes the shared options into their file for the server. modified is that of [step.Write].
func writeShared(o *state.Observation, all config.ServerOptions, modified time.Time) step.Plan {
	write := sharedWrite(plan.SharedFile(all))
	write.Modified = modified
	return step.If(!slices.Equal(all, o.SharedOptions()),
		step.One(step.Step{Write: &write, IsChange: true, Message: write.Path + " written"}))
}

func sharedWrite(text string) step.Write {
	all, _ := config.ParseServerFile(text) // it is the text of valid options
	write := step.Write{Path: state.SharedOptionFile, Text: text, IsPrivate: plan.HasSecret(all)}
	write.Group = reasonIf(write.IsPrivate, "mysql")
	return write
}

// writePrivate writes a value into a file that only keeps track.
func writePrivate(o *state.Observation, path string, value any) step.Plan {
	text, _ := json.Marshal(value) // it has only plain values
	return step.If(string(text) != o.Read(path),
		step.If(!o.Exists(state.PrivateDirectory), step.Quiet("install", "--directory", "--mode=0700", state.PrivateDirectory)),
		step.One(step.Step{Write: &step.Write{Path: path, Text: string(text), IsPrivate: true}}))
}

// sendOptions gives a node that joins the shared options of this one. Its agent starts the server again until the join succeeds.
func (n nodeChange) sendOptions() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		p := state.Proposal{From: n.Node, At: o.Now(), New: o.Record(), IsForNew: true}
		if p.New.Settings = nil; !slices.Equal(p.New.Options, o.SharedOptions()) { // no server may have started with them
			p.New = state.Version{Options: o.SharedOptions(), ServerFile: o.SharedOptions().String()}
		}
		return step.If(len(p.New.Options) > 0 && n.Node != n.subject,
			n.send(p, []string{n.subject}, func(node, reason string) step.Plan {
				return step.Failf("%s could not store %s: %s. Solve that, and repeat this command", node, config.ServerFile, reason)
			}),
			n.decide(func(_ *state.Observation, c state.Cluster) step.Plan { // after an interruption of restartForOptions
				return step.If(c.IsInStandby(n.subject), n.endSubjectsStandby())
			}))
	})
}

// restartForOptions restarts the server of a node that has joined, if it has started before it had the shared options.
func (n nodeChange) restartForOptions() step.Plan {
	return n.unlessDry(n.decide(func(o *state.Observation, c state.Cluster) step.Plan {
		if len(o.SharedOptions()) == 0 {
			return nil
		}
		isLate := strings.HasPrefix(o.Reports(state.Health)[n.subject].PendingRestart, state.SharedOptionFile)
		return step.If(isLate, n.stopServer(o, c), n.endSubjectsStandby(), n.awaitReady(n.promoteLimit(), n.Names(n.lost...)))
	}))
}

func (n nodeChange) endSubjectsStandby() step.Plan {
	return step.Change(n.subject+" is back from standby", "pcs", "node", "unstandby", n.subject)
}
