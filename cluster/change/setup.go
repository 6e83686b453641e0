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

// Setup creates and configures the cluster, from one node.
func (t Task) Setup() step.Plan {
	return step.Sequence(
		t.requirePackages(),
		step.Decide(t.requireSetup),
		t.authenticate(t.Names()),
		step.Decide(func(o *state.Observation) step.Plan {
			if !o.Corosync().IsCluster() {
				return step.Sequence(t.requireStore(o, "The cluster was not created"),
					t.warnOfTiming(o), t.createCluster(o), t.finishCluster(), t.loadTimeZones(true))
			}
			return step.Sequence(t.warnOfTiming(o), t.startCluster(o),
				step.Decide(func(o *state.Observation) step.Plan {
					return step.Sequence(refuse(plan.OlderNodes(t.Settings, o.Reports(state.Activity))), t.requireReadOnlyAdmin(o))
				}),
				t.configureCluster(), t.loadTimeZones(false),
				step.Decide(func(o *state.Observation) step.Plan { return refuse(plan.MissingLinkOption(t.Settings, o.Corosync())) }))
		}),
		t.firstBackup())
}

// requireReadOnlyAdmin refuses SINGLE_WRITER if the agents could not end the read_only with which each server then starts.
// The floating IP would wait on all nodes.
func (t Task) requireReadOnlyAdmin(o *state.Observation) step.Plan {
	if !t.SingleWriter {
		return nil
	}
	rows, err := o.Query("SHOW GRANTS FOR mysql@localhost", 10*time.Second) // check reports a server or an account that is missing
	granted := state.Submatches(`^GRANT .*(ALL PRIVILEGES|READ_ONLY ADMIN).* ON \*\.\* TO `, strings.Join(slices.Concat(rows...), "\n"))
	return step.If(err == nil && len(granted) == 0, step.Failf("the account mysql of the agents lacks a privilege for SINGLE_WRITER, "+
		`which READERS implies; run: mariadb -e "GRANT READ_ONLY ADMIN ON *.* TO mysql@localhost"`))
}

// configureCluster applies the settings to Corosync and Pacemaker. With long timeouts, but no early takeover, the loss of
// a node interrupts the service for all that time. So the takeover begins before they do, and ends after them.
func (t Task) configureCluster() step.Plan {
	corosync, pacemaker := step.Decide(t.updateCorosync), step.Sequence(t.awaitOnline(), t.decide(t.updatePacemaker))
	return step.Sequence(step.Decide(func(o *state.Observation) step.Plan {
		if t.EarlyTakeover && plan.WaitsLonger(t.Settings, o.Corosync()) {
			return step.Sequence(t.awaitViews(), pacemaker, t.awaitReady(readyLimit, t.Names()), t.awaitSuccessor(), corosync)
		}
		return step.Sequence(corosync, pacemaker)
	}), t.finishCluster())
}

// finishCluster follows each configuration of the cluster.
func (t Task) finishCluster() step.Plan {
	return step.Sequence(t.awaitReady(readyLimit, t.Names()), t.unlessDry(t.replicateTimeZones()), t.awaitCertificates(), t.createProxyObjects())
}

// awaitTakeover waits until missing returns "". remedy ends the error if that does not happen.
func (t Task) awaitTakeover(remedy string, missing func(state.Cluster) string) step.Plan {
	const limit = time.Minute
	attempt := t.ifAnswered(func(_ *state.Observation, c state.Cluster) step.Plan { return step.Wait(missing(c)) })
	return t.unlessDry(step.Retry(attempt, limit, stopsOrJoins, func(reason string) step.Plan {
		return step.Failf("Corosync keeps its short timeouts, because the early takeover does not work: %s; %s", reason, remedy)
	}))
}

func (t Task) awaitViews() step.Plan {
	remedy := "run: holdfast-cluster migrate"
	if t.Action == "migrate" {
		remedy = "see holdfast-cluster check there"
	}
	return t.awaitTakeover(remedy, func(c state.Cluster) string {
		nodes := where(t.Names(), func(node string) bool { return c.IsPromoted(node) && !c.ReceivesViews(node) })
		return reasonIf(len(nodes) > 0, "Galera's views are not followed on "+list(nodes))
	})
}

func (t Task) awaitSuccessor() step.Plan {
	return t.awaitTakeover("see holdfast-cluster check, and then repeat this command", func(c state.Cluster) string {
		return reasonIf(c.Successor(state.VIP) == "", "the floating IP has no successor")
	})
}

func (t Task) requireSetup(o *state.Observation) step.Plan {
	corosync := o.Corosync()
	switch agent, conflict := plan.MissingFenceAgent(t.Settings, o), plan.Conflict(t.Settings, o); {
	case conflict != "":
		return step.One(step.Step{Err: config.Errorf("%s", conflict)})
	case plan.MissingStore(t.Settings, o) != "":
		return step.One(step.Step{Err: config.Errorf("%s", plan.MissingStore(t.Settings, o))})
	case t.DryRun: // it also works on a machine that is no node, or not prepared
	case !t.HasNode(t.Node):
		return step.Failf("this machine, %s, is not in NODES; run holdfast-cluster setup on a node of NODES", t.Node)
	case corosync.IsDefault():
		return step.Failf("this node still has Debian's default cluster; first run holdfast-cluster prepare on every node")
	case agent != "":
		return step.One(step.Step{Err: config.Errorf("%s", agent)})
	}
	return step.Sequence(step.If(corosync.IsCluster(), refuse(corosync.Foreign(t.Name)), refuse(plan.DifferentNodes(t.Settings, corosync))), t.requireFenceTargets(o))
}

// authenticate lets the pcsd of each node control the others. pcs reads the password from standard input, because other
// users can read the arguments of a process.
func (t Task) authenticate(nodes []string) step.Plan {
	status := func(o *state.Observation) state.Result {
		return o.Output(append([]string{"pcs", "pcsd", "status"}, nodes...)...)
	}
	isAuthenticated := func(o *state.Observation) bool {
		return status(o).OK() && len(state.Submatches(`^\s*(\S+): Online`, status(o).Stdout)) == len(nodes)
	}
	args := []string{"pcs", "host", "auth"}
	for _, name := range nodes {
		node, _ := t.Settings.Node(name)
		args = append(args, name, "addr="+node.Address())
	}
	return step.Decide(func(o *state.Observation) step.Plan {
		if isAuthenticated(o) {
			return nil
		}
		password := t.Password
		if t.PasswordFile != "" {
			password, _, _ = strings.Cut(o.Read(t.PasswordFile), "\n")
		}
		if password == "" && !t.DryRun {
			return step.One(step.Step{Err: config.Errorf("HACLUSTER_PASSWORD is not set, but pcs needs it to authenticate the nodes to each other; set it to the password of the user hacluster, which must be the same on all nodes")})
		}
		// pcs also fails if it cannot send the new tokens to a node that is lost.
		return step.Sequence(
			step.One(step.Step{Command: state.Command{Args: append(args, "-u", "hacluster"), Stdin: password + "\n"}, IsChange: true, MayFail: true}),
			t.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
				if !isAuthenticated(o) {
					return step.Failf("pcs could not authenticate the nodes to each other; check that pcsd runs on every node, and that the user hacluster has the same password on all nodes: %s", status(o).Tail(20))
				}
				return step.Sayf("nodes authenticated to each other: %s", list(nodes))
			})))
	})
}

func withPrefix(prefix string, words []string) []string {
	var all []string
	for _, word := range words {
		all = append(all, prefix+word)
	}
	return all
}

// warnOfTiming is for a dry run and for the time until check reports the same conflicts as problems.
func (t Task) warnOfTiming(o *state.Observation) step.Plan {
	return each(t.TimingConflicts(plan.Links(t.Settings, o.Corosync())), func(text string) step.Plan { return step.One(step.Step{Warning: text}) })
}

// createCluster configures the cluster only when all nodes are online, because Pacemaker would fence a node that is late.
func (t Task) createCluster(o *state.Observation) step.Plan {
	args := []string{"pcs", "cluster", "setup", t.Name}
	for _, n := range t.Nodes {
		args = append(append(args, n.Name), withPrefix("addr=", n.Links)...)
	}
	link := append([]string{"link"}, plan.LinkOptions(t.Settings, o.Corosync()).Strings()...)
	args = slices.Concat(args, []string{"transport", "knet"}, slices.Repeat(link, len(t.Nodes[0].Links)),
		[]string{"totem"}, plan.Totem(t.Settings).Strings(), []string{"--enable", "--start"})
	if t.DryRun { // it prints no waits of its own, but its commands must work in a shell
		args = append(args, "--wait=120")
	}
	return step.Sequence(
		step.Change("cluster "+t.Name+" created and started", args...).
			WithRemedy("First run holdfast-cluster prepare on every node. It removes the default cluster of Debian, and reports a node that belongs to another cluster."),
		t.awaitOnline(), t.storeFenceSecrets(t.Names(), t.Names()), t.push(plan.Pacemaker(t.Settings, state.CIB{})))
}

func (t Task) awaitOnline() step.Plan {
	return t.await(joinLimit, "every node to be online", func(_ *state.Observation, c state.Cluster) string {
		offline := where(t.Names(), func(node string) bool { return !c.Node(node).Online })
		return cmp.Or(reasonIf(!c.HasDC, "the cluster has no DC yet"), reasonIf(len(offline) > 0, append(offline, "")[0]+" is not online"))
	})
}

func (t Task) updatePacemaker(o *state.Observation, c state.Cluster) step.Plan {
	if t.DryRun && len(c.NodeNames()) == 0 { // setup would start the cluster
		c.CIB = o.SavedCIB()
	}
	return step.Sequence(t.storeFenceSecrets(t.Names(), t.Names()), t.push(plan.Pacemaker(t.Settings, c.CIB)))
}

// updateCorosync changes the links and the timeouts of Corosync.
func (t Task) updateCorosync(o *state.Observation) step.Plan {
	c := o.Corosync()
	link := plan.LinkOptions(t.Settings, c).Strings()
	var plans []step.Plan
	for i := c.Links(); i < len(t.Nodes[0].Links); i++ {
		args := []string{"pcs", "cluster", "link", "add"}
		for _, n := range t.Nodes {
			args = append(args, n.Name+"="+n.Links[i])
		}
		plans = append(plans, step.Change(fmt.Sprintf("link %d added to Corosync", i), slices.Concat(args, []string{"options"}, link)...))
	}
	totem := plan.ChangedTotem(t.Settings, c).Strings()
	return step.Sequence(step.Sequence(plans...), step.Decide(t.updateLinks),
		step.If(len(totem) > 0, step.Change("Corosync's timing changed: "+list(totem), append([]string{"pcs", "cluster", "config", "update", "totem"}, totem...)...)))
}

// startCluster starts an existing cluster, for example after an interrupted setup. Then pcs may have copied
// corosync.conf to some nodes only, or started some nodes only.
func (t Task) startCluster(o *state.Observation) step.Plan {
	start := step.Sequence(
		step.Change("Pacemaker and Corosync start at boot on every node", "pcs", "cluster", "enable", "--all"),
		step.Change("Pacemaker and Corosync started on every node", "pcs", "cluster", "start", "--all", "--wait=120"))
	if o.Unit(state.Pacemaker).IsActive() {
		return t.decide(func(_ *state.Observation, c state.Cluster) step.Plan { return step.If(!c.Has(state.Galera), start) })
	}
	// Only before the first start. Later, this node may have missed a change of the file.
	return step.Sequence(step.If(!o.Exists(state.SavedCIBFile), step.Change("corosync.conf copied to every node", "pcs", "cluster", "sync", "corosync")), start)
}

// updateLinks changes the options of all links. pcs can do this only while the cluster is stopped, but Corosync applies
// them when it reloads its file.
func (t Task) updateLinks(o *state.Observation) step.Plan {
	c := o.Corosync()
	if plan.MissingLinkOption(t.Settings, c) != "" { // the action fails when it has done the rest
		return nil
	}
	inFile, sed := plan.ChangedLinkOptions(t.Settings, c, c.Values), []string{"sed", "-i"}
	for _, option := range inFile {
		sed = append(sed, "-e", fmt.Sprintf("s/knet_%s:.*/knet_%[1]s: %s/", option.Name, option.Value))
	}
	// An interrupted run may have changed only the file.
	changed := slices.Compact(slices.Sorted(slices.Values(append(inFile, plan.ChangedLinkOptions(t.Settings, c, o.RunningLinks)...).Strings())))
	return step.Sequence(
		step.If(len(inFile) > 0, step.Change(state.CorosyncFile+" changed", append(sed, state.CorosyncFile)...)),
		step.If(len(changed) > 0, step.Quiet("pcs", "cluster", "sync", "corosync"), step.Change("Corosync's links changed: "+list(changed), "pcs", "cluster", "reload", "corosync")))
}

// push edits a copy of the CIB, and pushes it as one change. So the cluster never runs with an incomplete
// configuration, for example without the constraint that keeps the floating IP on a node with a promoted server.
func (t Task) push(edits []plan.Edit) step.Plan {
	if len(edits) == 0 {
		return nil
	}
	plans := []step.Plan{step.Quiet("pcs", "cluster", "cib", "old.xml"), step.Quiet("cp", "old.xml", "new.xml")}
	for _, edit := range edits {
		plans = append(plans, step.Quiet(append([]string{"pcs", "-f", "new.xml"}, edit.Args...)...))
	}
	file := t.Work + "/new.xml"
	return step.Sequence(step.Sequence(plans...),
		t.unlessDry(step.Decide(func(o *state.Observation) step.Plan { return refuseRestarts(o, file) })),
		step.Change("configuration of the cluster written", "pcs", "cluster", "cib-push", "new.xml", "diff-against=old.xml"),
	).In(t.Work)
}

// refuseRestarts ends the action if a configuration restarts servers. For a server that an older agent has started,
// Pacemaker assumes that changed parameters need a restart.
func refuseRestarts(o *state.Observation, file string) step.Plan {
	switch hasRestart, err := pacemaker.HasRestart(o.Output(pacemaker.SimulateFile(file)...).Stdout, state.Galera); {
	case err != nil:
		return step.Failf("%v, so it is unknown which resources the new configuration would restart; nothing was changed", err)
	case hasRestart:
		return step.Failf("this change would restart the servers of all nodes at the same time, because older packages started them; first restart one server after another with: pcs node standby NODE, pcs node unstandby NODE")
	}
	return nil
}
