package change

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// With --all, an operator stores a request in the CIB. holdfast-cluster.service on each node then starts a worker, which
// runs the same plan as the command would on that node. So the change needs neither ssh nor a terminal, and it starts
// again after a reboot. The command itself only prints the progress of the workers.

// Rolling returns the plan of an action that can run on all nodes.
func (t Task) Rolling() step.Plan {
	switch t.Action {
	case "upgrade":
		return t.Upgrade()
	case "restart":
		return t.Restart()
	case "encrypt":
		return t.Encrypt()
	case "rekey":
		return t.Rekey()
	case "migrate":
		return t.migrateNode()
	}
	return step.Failf("holdfast-cluster on %s has no action %s; upgrade the package there", t.Node, t.Action)
}

// flags returns the options that a request stores.
func (o *Options) flags() map[string]*bool {
	return map[string]*bool{"--allow-read-only": &o.AllowReadOnly, "--force": &o.Force, "--reboot": &o.Reboot}
}

func (t Task) requestText() string {
	flags := t.flags()
	return list(append([]string{t.Action}, where(slices.Sorted(maps.Keys(flags)), func(name string) bool { return *flags[name] })...))
}

// For returns the task in a request. It keeps its own options, so a command that is repeated to watch the request takes
// none away, and can add one.
func (t Task) For(r nodestate.Request) Task {
	t.Action, t.Request = r.Action, r.ID
	for name, value := range t.flags() {
		*value = *value || slices.Contains(r.Options, name)
	}
	return t
}

// hasRestart reports whether an action has a restart as one of its parts, with the turn and the marks of restart.
func hasRestart(action string) bool { return action == "encrypt" || action == "migrate" }

// modify changes a property of a request. It fails after an abort.
func modify(pair nodestate.Pair) step.Plan { return step.Try(pacemaker.ModifyProperty(pair)...) }

func deleteRequest(r nodestate.Request) step.Plan {
	return step.If(r.ID != "", step.Try(pacemaker.DeleteProperties(nodestate.RequestSet, nodestate.RequestID, r.ID)...))
}

// closeRequest deletes a request that every node has done, with the marks that repeated workers have left.
func closeRequest(c state.CIB) step.Plan {
	r := c.Request()
	marks := deleteMarks(c, r.Action, c.NodeNames()...)
	return step.Sequence(marks, step.If(hasRestart(r.Action), deleteMarks(c, "restart", c.NodeNames()...)), deleteRequest(r))
}

// requireNoOtherRequest ends the action while all nodes run another one.
func (t Task) requireNoOtherRequest() step.Plan {
	return t.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
		r := c.Request()
		return step.If(r.IsOpen() && r.Action != t.Action,
			step.Failf("holdfast-cluster %s has not finished; repeat that command, or end it with: holdfast-cluster abort", r.Command()))
	})
}

// awaitFailedNodes keeps a worker from beginning while the action has failed on another node.
func (t Task) awaitFailedNodes(c state.Cluster) step.Plan {
	failed := where(t.Names(t.Node), func(node string) bool { return c.Request().Nodes[node] == nodestate.Failed })
	return step.Wait(reasonIf(t.Request != "" && len(failed) > 0, "holdfast-cluster "+t.Action+" has failed on "+list(failed)))
}

// All lets every node run the action, and prints their progress. If they already do, it lets those that have failed try
// again.
func (t Task) All() step.Plan {
	return step.Sequence(t.requireMember(), t.requireNoOtherRequest(), t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
		r := c.Request()
		switch {
		case t.DryRun:
			return step.Sequence(t.requireAllNodes(o, c), step.Sayf("# the commands for %s; --dry-run on another node prints those for that node", t.Node), t.Rolling())
		case r.IsOpen():
			failed := where(t.Names(), func(node string) bool { return r.Nodes[node] == nodestate.Failed })
			return step.Sequence(
				modify(nodestate.ActionPair(r.ID, t.For(r).requestText())),
				each(failed, func(node string) step.Plan { return modify(nodestate.OutcomePair(r.ID, node, nodestate.Pending)) }),
				t.follow(r.ID))
		}
		id := strconv.FormatInt(o.Now().UnixMilli(), 10)
		create := pacemaker.CreateProperties(nodestate.RequestSet, nodestate.RequestPairs(id, t.requestText(), t.Names()))
		// The marks of an earlier run would let the node with the floating IP begin. encrypt keeps its marks, because a node
		// that has finished a round does not repeat it.
		return step.Sequence(t.requireAllNodes(o, c), deleteRequest(r), step.If(t.Action != "encrypt", deleteMarks(c.CIB, t.Action, t.Names()...)),
			step.If(t.Action == "migrate", deleteMarks(c.CIB, "restart", t.Names()...)),
			step.Quiet(create...).WithRemedy("Another node may have started a change at the same time; see holdfast-cluster status."),
			t.follow(id))
	}))
}

// requireAllNodes ends the action unless every node can do its part.
func (t Task) requireAllNodes(o *state.Observation, c state.Cluster) step.Plan {
	reports := o.Reports(state.Activity)
	if turn, _ := readTurn(c); turn.Node != "" && turn.Change != t.Action && (!hasRestart(t.Action) || turn.Change != "restart") {
		return refuse(notFinished(turn))
	}
	for _, node := range t.Names() {
		if _, hasAnswered := reports[node]; !c.Node(node).Online {
			return step.Failf("%s is offline; %s needs every node, so start Pacemaker there, or replace or remove the node", node, cmp.Or(reasonIf(t.Action == "migrate", t.Action), "--all"))
		} else if !hasAnswered || node == t.Node && !o.Unit(state.Service).IsActive() {
			return step.Failf("holdfast-cluster.service does not answer on %s; start it there, and repeat this command", node)
		}
	}
	// A node that has finished rekey has no file any more. It can finish only when all nodes use the new authority.
	lacking := where(t.Names(), func(node string) bool {
		return !reports[node].IsRekeying && c.Permanent(node, nodestate.NewAuthority) == ""
	})
	isUsed := slices.ContainsFunc(t.Names(), func(node string) bool { return strings.HasPrefix(c.Permanent(node, nodestate.NewAuthority), "used-") })
	return step.If(t.Action == "rekey" && len(lacking) > 0 && len(lacking) < len(t.Nodes) && !isUsed,
		step.Failf("%s is missing on %s; copy the file there over a secure connection, such as scp -p, and repeat this command", state.NewSecretFile, list(lacking)))
}

// follower is what the command has seen of the workers.
type follower struct {
	Task
	id      string
	printed map[string]int // the number of messages of each node
	isDone  map[string]bool

	hasChanged bool
	since      time.Time // of the first observation
}

// beginLimit is longer than a worker needs to begin.
const beginLimit = 15 * time.Second

func (t Task) follow(id string) step.Plan {
	return step.Sequence(
		step.Sayf("every node runs holdfast-cluster %s; this goes on if you close the terminal, and this command shows it again", t.Action),
		step.Decide(follower{Task: t, id: id, printed: map[string]int{}, isDone: map[string]bool{}}.next))
}

func (f follower) next(o *state.Observation) step.Plan {
	f.printed, f.isDone = maps.Clone(f.printed), maps.Clone(f.isDone)
	c, err := o.Cluster()
	r, reports := c.Request(), o.Reports(state.Activity)
	f.since = cmp.Or(f.since, o.Now())
	var news, failures []step.Plan
	for _, node := range f.Names() {
		p := reports[node].Progress
		if p.Request != f.id {
			p = state.Progress{Count: f.printed[node], Error: "see journalctl -u holdfast-change there"}
		}
		unseen := p.Count - f.printed[node]
		if unseen < 0 { // the node has rebooted
			unseen = p.Count
		}
		for _, message := range p.Messages[max(0, len(p.Messages)-unseen):] {
			news = append(news, step.Sayf("%s: %s", node, message))
		}
		if p.HasChanged && !f.hasChanged {
			news, f.hasChanged = append(news, step.One(step.Step{IsChange: true})), true
		}
		f.printed[node], f.isDone[node] = p.Count, f.isDone[node] || p.Outcome == nodestate.Done || r.ID == f.id && r.Nodes[node] == nodestate.Done
		failures = append(failures, step.If(p.IsUndone && r.Nodes[node] != nodestate.Pending, f.undone(c, node, p)),
			step.If(r.ID == f.id, f.failure(c, node, p)))
	}
	end := step.Summarize("every node has finished holdfast-cluster " + f.Action)
	switch unfinished := where(f.Names(), func(node string) bool { return !f.isDone[node] }); {
	case err != nil: // an upgrade restarts Pacemaker
		end = step.Sequence(step.Wait(err.Error()), step.Decide(f.next))
	case r.ID == f.id && r.IsOpen():
		reason := fmt.Sprintf("%d of %d nodes have finished", len(f.Nodes)-len(unfinished), len(f.Nodes))
		if offline := where(unfinished, func(node string) bool { return !c.Node(node).Online }); len(offline) > 0 {
			reason += "; offline: " + list(offline) + ". If that lasts, see journalctl -u holdfast-change there, or run: holdfast-cluster abort"
		}
		late := where(unfinished, func(node string) bool { return c.Node(node).Online && reports[node].Progress.Request != f.id })
		if len(late) > 0 && o.Now().Sub(f.since) > beginLimit {
			reason += "; not begun: " + list(late) + ". Check there that " + state.Service + " runs, that no other holdfast-cluster does, and that Pacemaker can write to /var/lib/pacemaker/cib"
		}
		end = step.Sequence(step.Wait(reason), step.Decide(f.next))
	case r.ID == f.id:
		end = step.Sequence(closeRequest(c.CIB), end)
	case len(unfinished) > 0:
		end = step.Failf("holdfast-cluster %s was aborted before %s had finished, unless you have finished it there without --all", f.Action, list(unfinished))
	}
	return step.Sequence(step.Sequence(news...), step.Sequence(failures...), end)
}

// undone ends the command after a node has returned to its old files.
func (f follower) undone(c state.Cluster, node string, p state.Progress) step.Plan {
	return step.Sequence(step.If(c.Request().ID == f.id, closeUndone(c, node)), f.undoEdit,
		step.Failf("%s has failed on %s: %s. Correct the files on %s, and repeat this command",
			f.Action, node, strings.TrimRight(p.Error, ".\n"), f.Node))
}

// failure ends the command if the worker of a node has failed.
func (f follower) failure(c state.Cluster, node string, p state.Progress) step.Plan {
	var remedy string
	switch {
	case p.Outcome == nodestate.Failed && !c.Node(node).Online: // without Pacemaker, it cannot store that, and no new worker starts
		remedy = "run on " + node + ": " + reasonIf(f.Action == "migrate", "pcs cluster start; ") + "holdfast-cluster " + f.Action
	case c.Request().Nodes[node] == nodestate.Failed:
		remedy = "repeat this command; to give up, run: holdfast-cluster abort"
	default:
		return nil
	}
	return step.Failf("%s has failed on %s: %s. To go on, %s", f.Action, node, strings.TrimRight(p.Error, ".\n"), remedy)
}

// ErrWithdrawn ends a worker whose request was aborted, or has got other options.
var ErrWithdrawn = errors.New("the request was aborted or changed")

// Worker runs the part of this node in a request, as long as the request exists.
func (t Task) Worker() step.Plan {
	var guard func(step.Plan) step.Plan
	guard = func(p step.Plan) step.Plan {
		return func(o *state.Observation) (*step.Step, step.Plan) {
			c, err := o.Cluster()
			if r := c.Request(); err == nil && c.Quorate && (r.ID != t.Request || r.Nodes[t.Node] != nodestate.Pending || t.For(r).Options != t.Options) {
				return &step.Step{Err: ErrWithdrawn}, nil
			}
			s, rest := p.Next(o)
			return s, guard(rest)
		}
	}
	// After a boot, the saved request may have been aborted, and only the other nodes have that news.
	start := retry(turnLimit, t.Node+" to join the cluster", step.Decide(func(o *state.Observation) step.Plan {
		c, _ := o.Cluster() // without an answer, the node is not online
		mayStartPacemaker := t.Action == "upgrade" && t.hasStoppedPacemaker(o)
		return step.Wait(reasonIf((!c.Quorate || !c.Node(t.Node).Online) && !mayStartPacemaker, t.Node+" is offline"))
	}))
	return guard(step.Sequence(start, t.Rolling()))
}

// Conclude stores the outcome of the action in a request for it, also if an operator has run it on this node. The last
// node deletes the request.
func (t Task) Conclude(outcome nodestate.Outcome) step.Plan {
	return t.unlessDry(retry(turnLimit, "the request to change", t.ifAnswered(func(o *state.Observation, c state.Cluster) step.Plan {
		switch r := c.Request(); {
		case r.Action != t.Action || t.Request != "" && t.Request != r.ID || r.Nodes[t.Node] == "":
			return nil
		case r.Nodes[t.Node] != outcome && r.Nodes[t.Node] != nodestate.Done: // an operator may have finished after a worker's failure
			return step.Sequence(modify(nodestate.OutcomePair(r.ID, t.Node, outcome)), step.Wait("Pacemaker stores the result"))
		case outcome == nodestate.Failed && o.Progress().IsUndone:
			return closeUndone(c, t.Node)
		default:
			return step.If(!r.IsOpen(), closeRequest(c.CIB))
		}
	})))
}
