package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/system/pacemaker"
)

// nodeChange adds, replaces or removes a node. The operator runs the action on every node. One of the members changes
// the cluster, and the machine that joins or leaves changes itself. An interrupted action can be continued on another
// node. Like a rolling change, it has the turn, so that no other node is in standby meanwhile.
type nodeChange struct {
	Task
	verb, subject string
	lost          []string // the other nodes that are out of service, but not needed for the change
}

// ChangeNode adds, replaces or removes a node. With replace, a new machine takes over the name and the address of a
// lost one.
func (t Task) ChangeNode(verb, name string) step.Plan {
	t.addsNoDefaults = true
	return step.Decide(func(o *state.Observation) step.Plan {
		// Pacemaker does not distinguish upper and lower case. After an interrupted removal, only the CIB has the name.
		saved := o.SavedCIB()
		_, interrupted, _ := strings.Cut(saved.Turn().Change, " ")
		known := slices.Concat(t.Names(), []string{t.Node}, config.Settings{Nodes: o.Corosync().Members()}.Names(), saved.NodeNames(), []string{interrupted})
		n := nodeChange{Task: t, verb: verb, subject: append(where(known, func(k string) bool { return strings.EqualFold(k, name) }), name)[0]}
		if n.Action = verb + " " + n.subject; verb == "remove" {
			return n.remove(o)
		}
		if !t.HasNode(n.subject) {
			return step.One(step.Step{Err: config.Errorf("%s is not in NODES=%s; on every node, add it to NODES, and set its fence options", n.subject, t.Value("NODES"))})
		}
		return step.Sequence(t.Prepare(), n.recordNodes(), step.Decide(n.join))
	})
}

func (n nodeChange) recordNodes() step.Plan {
	return n.recordSettings("NODES", "FENCE_OPTIONS_"+n.subject)
}

func (n nodeChange) join(o *state.Observation) step.Plan {
	if n.Node == n.subject && (!o.Unit(state.Pacemaker).IsActive() || o.Corosync().IsDefault()) {
		return step.Sequence(n.unlessDry(step.Decide(n.requireAnyFenceDevice)), step.Decide(n.prepareMachine), step.Sayf("next, run on the other nodes, one after another: holdfast-cluster %s", n.Action))
	}
	node, _ := n.Settings.Node(n.subject)
	links, encryption, wanted := o.Corosync().Links(), plan.EncryptionStep(n.Settings, o), n.Encryption
	return step.Sequence(
		n.requireMember(),
		step.If(n.Node == n.subject, n.requireQuorum("If "+n.subject+" was removed from the cluster,")),
		// The new node has the same settings as this one.
		step.If(encryption != plan.OtherCertificates && encryption != wanted,
			step.Failf("%s would use ENCRYPTION=%s, but the servers run with ENCRYPTION=%s; finish holdfast-cluster encrypt on every node, or set ENCRYPTION=%[3]s on every node until %[1]s has joined. Then run holdfast-cluster %[4]s on %[1]s, and afterwards repeat this command",
				n.subject, wanted, encryption, n.Action)),
		step.If(plan.AwaitsMode(n.Settings, o),
			step.Failf("the servers still accept tables that are not InnoDB, but %s would not; set ALLOW_NON_INNODB=yes on every node, run holdfast-cluster %s on %[1]s, and repeat this command. When %[1]s has joined, delete that line, and run: holdfast-cluster migrate",
				n.subject, n.Action)),
		// pcs would reject the new machine, but only after the lost one was removed.
		step.If(len(node.Links) < links,
			step.Failf("Corosync has %d links, but NODES gives %s only %d address(es); on every node, write one address for each link into NODES, for example %[2]s=192.0.2.1,198.51.100.1", links, n.subject, len(node.Links))),
		n.withOtherNodes(func(o *state.Observation, n nodeChange) step.Plan {
			return step.Sequence(
				step.If(!o.HasPcsd(node.Address()), step.Failf("pcsd does not answer on %s (%s port 2224); first run on that node: holdfast-cluster %s", n.subject, node.Address(), n.Action)),
				n.authenticate(n.Names(n.lost...)),
				step.If(n.verb == "replace", n.decide(n.requireNewMachine)),
				n.begin(),
				// First the resource: Pacemaker would start a server on the new node that the other servers do not expect.
				n.configure(),
				n.addMember(node.Links[:min(links, len(node.Links))]), // setup adds a link that is only in NODES
				n.sendOptions(),
				n.awaitReady(n.promoteLimit(), n.Names(n.lost...)),
				n.restartForOptions(),
				n.endOwnTurn(), step.Summarize(n.subject+" is a node of the cluster"), n.advise())
		}))
}

func (n nodeChange) remove(o *state.Observation) step.Plan {
	if n.HasNode(n.subject) {
		return step.One(step.Step{Err: config.Errorf("%s is still in NODES; on every node, remove it from NODES, and delete FENCE_OPTIONS_%[1]s", n.subject)})
	}
	isLeaving, next := n.Node == n.subject, "run on "+n.subject+", if that machine still exists"
	if isLeaving {
		next = "run on the other nodes, one after another"
	}
	removeMember := n.withOtherNodes(func(_ *state.Observation, n nodeChange) step.Plan {
		return step.Sequence(
			n.authenticate(n.Names(n.lost...)), n.begin(), n.decide(n.stopServer), n.configure(),
			n.awaitReady(readyLimit, n.Names(n.lost...)), n.deleteNode(),
			// A node that has removed itself has no access to the turn any more. The other nodes end it.
			step.If(!isLeaving, n.endOwnTurn()), n.advise())
	})
	return step.Sequence(
		step.If(!isLeaving, n.Prepare(), n.recordNodes()),
		step.If(!isLeaving || o.Corosync() != "", n.requireQuorum("First run on one of them: holdfast-cluster "+n.Action+". Then"), removeMember),
		step.If(isLeaving, step.Decide(n.resetMachine)),
		step.Summarize(n.subject+" is not a node of the cluster any more"),
		step.Sayf("next, %s: holdfast-cluster %s", next, n.Action))
}

func (n nodeChange) stopServer(_ *state.Observation, c state.Cluster) step.Plan {
	node := c.Node(n.subject)
	return step.If(node.Online,
		step.If(!node.Standby, step.Change(n.subject+" is in standby", "pcs", "node", "standby", n.subject)),
		n.await(stopLimit, "the server of "+n.subject+" to stop", func(_ *state.Observation, c state.Cluster) string {
			return cmp.Or(reasonIf(c.HasServer(n.subject), "the server of "+n.subject+" still runs"),
				reasonIf(c.IsShuttingDown(n.subject), "the server of "+n.subject+" is shutting down"))
		}))
}

// requireQuorum ends the action on a machine without quorum, which must not change the nodes of the cluster. when is the
// beginning of the remedy.
func (n nodeChange) requireQuorum(when string) step.Plan {
	refusal := step.Failf("%s has no connection to the other nodes. %s run on this node: pcs cluster destroy, and repeat this command", n.Node, when)
	return step.Decide(func(o *state.Observation) step.Plan {
		if !o.Unit(state.Pacemaker).IsActive() {
			return refusal
		}
		return n.decide(func(_ *state.Observation, c state.Cluster) step.Plan { return step.If(!c.Quorate, refusal) })
	})
}

// withOtherNodes goes on only if all resources run on the other nodes, and all of them are in NODES.
//
// replace and remove repair a cluster that has lost several nodes, so they need only a majority of all nodes, including
// the one that changes: it counts for the quorum until it is removed, and again before its new machine has joined.
func (n nodeChange) withOtherNodes(then func(*state.Observation, nodeChange) step.Plan) step.Plan {
	return step.Sequence(n.requireNoOtherRequest(), n.decide(func(o *state.Observation, c state.Cluster) step.Plan {
		n, others := n, n.Names(n.subject)
		lost := where(others, func(node string) bool { return !c.IsPromoted(node) && o.Corosync().HasMember(node) })
		if n.verb != "add" && 2*(len(others)-len(lost)) > len(others)+1 {
			n.lost = lost
		}
		return step.Sequence(requireNoTurn(c, n.subject), refuse(plan.UnknownMember(n.Settings, o.Corosync(), n.subject)), n.requireOtherNodes(c), then(o, n))
	}))
}

func (n nodeChange) requireOtherNodes(c state.Cluster) step.Plan {
	unfenced := func(node string) step.Plan {
		return step.If(c.Node(node).Unclean, step.Failf("Pacemaker could not fence %s, so that machine may still run; switch the machine off, and then run: pcs stonith confirm %[1]s", node))
	}
	absent := append(slices.Clone(n.lost), n.subject)
	reason := c.NotRunning(n.Settings, n.Names(absent...))
	return step.Sequence(
		each(absent, unfenced), // Pacemaker would start no server on a new machine
		step.If(reason != "", step.Failf("holdfast-cluster cannot add or remove nodes now, because %s; see pcs status", reason)))
}

// requireNoTurn ends the action if another change runs or was interrupted, except for changes of one node.
func requireNoTurn(c state.Cluster, node string) step.Plan {
	turn, _ := readTurn(c)
	return step.If(turn.Node != "" && turn.Node != node && !strings.HasSuffix(turn.Change, " "+node), refuse(notFinished(turn)))
}

// requireNewMachine ends the action if Pacemaker is only stopped on the node. pcs would add it again with its old data.
func (n nodeChange) requireNewMachine(o *state.Observation, c state.Cluster) step.Plan {
	if !n.isKnown(o, c) || c.Node(n.subject).Online || !state.Corosync(o.Output("pcs", "cluster", "corosync", n.subject).Stdout).HasMember(n.subject) {
		return nil
	}
	return step.Failf("%s is not a new machine, but still a node of the cluster. To start it again, run there: pcs cluster start. To replace it, run there: pcs cluster destroy, and then: holdfast-cluster %s", n.subject, n.Action)
}

// begin waits for the turn. It ends the turn of an interrupted action for the same node, which this run continues.
func (n nodeChange) begin() step.Plan {
	return retry(turnLimit, "the other nodes to finish", n.ifAnswered(func(o *state.Observation, c state.Cluster) step.Plan {
		turn := c.Turn()
		isRunning := turn.Node != "" && turn.Node != n.Node && c.Node(turn.Node).Online && !turn.IsStopped && !hasEnded(o, turn)
		return step.Sequence(
			requireNoTurn(c, n.subject),
			n.unlessDry(step.Wait(reasonIf(isRunning, fmt.Sprintf("holdfast-cluster %s is running on %s; if it was interrupted, run it there again", turn.Change, turn.Node)))),
			n.requireOtherNodes(c), // again, because the wait for a backup can take hours
			step.If(turn.Node != "", endTurn(turn.Node)), n.claimTurn(o, c))
	}))
}

func (n nodeChange) configure() step.Plan {
	return n.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
		return step.Sequence(
			step.If(plan.ConfiguresFenceDevice(n.Settings, c, n.subject), n.storeFenceSecrets(n.Names(append(slices.Clone(n.lost), n.subject)...), []string{n.subject})),
			n.push(plan.NodeChange(n.Settings, c, n.subject)))
	})
}

// addMember adds the node to Corosync, and starts Pacemaker there.
func (n nodeChange) addMember(addresses []string) step.Plan {
	name := n.subject
	args := append([]string{"pcs", "cluster", "node", "add", name}, withPrefix("addr=", addresses)...)
	if len(n.lost) > 0 {
		args = append(args, "--skip-offline")
	}
	add := step.Change(name+" added to the cluster", args...).WithRemedy(
		"If %s is not prepared, run on %[1]s: holdfast-cluster %s. If %[1]s is a new machine for a lost node, run on this node: holdfast-cluster replace %[1]s. If %[1]s still has files of a cluster, run on %[1]s: pcs cluster destroy, and then: holdfast-cluster %[2]s.", name, n.Action)
	isOnline := n.ifAnswered(func(_ *state.Observation, c state.Cluster) step.Plan {
		return step.Wait(reasonIf(!c.Node(name).Online, name+" is offline"))
	})
	start := step.Sequence(
		step.Change("Pacemaker and Corosync start at boot on "+name, "pcs", "cluster", "enable", name),
		step.Change("Pacemaker and Corosync started on "+name, "pcs", "cluster", "start", name, "--wait=120"),
		n.unlessDry(step.Retry(isOnline, joinLimit, stopsOrJoins, func(string) step.Plan {
			// The node counts for the quorum although it is offline. So the loss of another node could stop the service.
			return n.decide(func(_ *state.Observation, c state.Cluster) step.Plan {
				return step.If(!c.Node(name).Online, n.deleteNode(), endTurn(n.Node),
					step.Failf("%s did not join the cluster, and was removed again; check that UDP port 5405 is open between the nodes", name))
			})
		})))
	return n.decide(func(o *state.Observation, c state.Cluster) step.Plan {
		switch isMember := o.Corosync().HasMember(name); {
		case c.Node(name).Online:
			return step.If(!isMember, add)
		case n.verb == "replace": // the lost machine, or the new one after an interruption
			return step.Sequence(n.deleteNode(), add, start)
		case isMember:
			return step.Sequence(n.loadMembers(), start)
		}
		return step.Sequence(add, start)
	})
}

// isKnown reports whether Pacemaker has the node. A lost machine stays in the CIB, and a node that has removed itself
// stays in the list of crm_node.
func (n nodeChange) isKnown(o *state.Observation, c state.Cluster) bool {
	return c.HasNode(n.subject) || slices.Contains(pacemaker.ParseNodes(o.Output(pacemaker.ListNodes()...).Stdout), n.subject)
}

// deleteNode removes the node from the cluster. --skip-offline and --force allow this for a lost machine. It is safe,
// because most other nodes run.
func (n nodeChange) deleteNode() step.Plan {
	const clearLimit = 3 * time.Minute
	name := n.subject
	ifKnown := func(p step.Plan) step.Plan {
		if n.Node == name { // pcs has stopped Pacemaker on this node
			return nil
		}
		return n.decide(func(o *state.Observation, c state.Cluster) step.Plan { return step.If(n.isKnown(o, c), p) })
	}
	forget := step.Sequence(step.Change("", pacemaker.RemoveNode(name)...),
		ifKnown(step.Wait(name+" is still in Pacemaker's list of nodes")))
	return step.Sequence(
		step.Decide(func(o *state.Observation) step.Plan {
			if o.Corosync().HasMember(name) {
				return step.Change(name+" removed from the cluster", "pcs", "cluster", "node", "remove", name, "--skip-offline", "--force")
			}
			return ifKnown(n.loadMembers())
		}),
		// Pacemaker still has the node if pcs was interrupted.
		n.unlessDry(ifKnown(step.Sequence(
			retry(clearLimit, "Pacemaker to delete "+name+" from its list of nodes", forget), step.Sayf("%s removed from Pacemaker's list of nodes", name)))))
}

// loadMembers makes Corosync on every node read the same list of nodes. pcs may have been interrupted before that. A
// node that only some of them count could cost the quorum.
func (n nodeChange) loadMembers() step.Plan {
	return step.Sequence(
		step.If(len(n.lost) == 0, step.Quiet("pcs", "cluster", "sync", "corosync")), // it fails at the first node that is offline
		step.Quiet("pcs", "cluster", "reload", "corosync"))
}

func (n nodeChange) advise() step.Plan {
	count := len(n.Nodes)
	return step.Sequence(
		step.If(len(n.lost) > 0, step.Sayf("still out of service: %s; if a machine is lost, replace or remove it before you switch it on again", list(n.lost))),
		step.If(count%2 == 0, step.Sayf("a cluster of %d nodes tolerates the loss of %d, like a cluster of %d nodes; use an odd number of nodes", count, (count-1)/2, count-1)))
}
