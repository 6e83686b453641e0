package status

import (
	"net/netip"
	"slices"
	"strings"

	"holdfast/cib"
	"holdfast/cluster/state"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/pacemaker"
)

// Status returns the status, without the last incident.
func (r Reading) Status() Status {
	f := verdict.Facts{Now: r.Now, Observer: r.Node, IsPacemakerSilent: r.IsPacemakerSilent, IsCorosyncSilent: r.IsCorosyncSilent, CorosyncSilence: r.CorosyncSilence}
	f.LinkProblem, f.ExpectsBackups = r.linkProblem, r.expectsBackups
	s := Status{Nodes: []Node{}}
	if !r.IsPacemakerSilent {
		r.addFacts(&f)
		if s.Change = r.change(); s.Change != nil {
			f.Change = verdict.Change{Action: s.Change.Action, Node: s.Change.Turn, IsRunning: !s.Change.IsStuck}
		}
	}
	if b := f.Backup; b != nil {
		s.Backup = &Backup{Name: b.Newest, Time: b.NewestTime, RecoverableUntil: b.RecoverableUntil}
	}
	s.Verdict = verdict.Judge(f)
	for _, n := range s.Verdict.Nodes {
		report := r.Reports[n.Name]
		s.Nodes = append(s.Nodes, Node{n, report.Server, report.Versions, report.PendingRestart})
	}
	return s
}

func (r Reading) addFacts(f *verdict.Facts) {
	c, writer := r.Cluster, r.floatingIPForWriting()
	names := slices.Sorted(slices.Values(c.NodeNames()))
	f.HasDC, f.IsQuorate, f.IsFencingEnabled, f.Problems = c.HasDC, c.Quorate, c.IsFencingEnabled(), slices.Clone(r.problems)
	f.Problems = append(f.Problems, agentWarnings(c, names)...)
	f.IsUnmanaged, f.Backup = c.IsUnmanaged(writer) || c.IsUnmanaged(state.Galera), state.NewestBackup(r.Reports, names)
	f.BackupNode = pacemaker.BackupLock.Holder(c.State)
	for _, id := range []string{writer, state.Galera, c.Resource(state.Galera).Parent} {
		if id != "" && strings.EqualFold(c.SettingsOf(id)["target-role"], "Stopped") {
			f.Disabled = id
		}
	}
	// Without these, the operator has chosen FENCE_AGENT=none, or other names.
	hasDevices := slices.ContainsFunc(names, func(name string) bool { return c.Has(state.FenceDevice(name)) })
	for i, device := range c.FenceDevices(names) {
		n := r.node(names[i], writer)
		if hasDevices {
			n.Device = &device
		}
		f.Nodes = append(f.Nodes, n)
	}
	for _, resource := range c.FloatingIPs() {
		if address, err := netip.ParseAddr(c.ParametersOf(resource.ID)["ip"]); err == nil { // otherwise the agent refuses it
			f.FloatingIPs = append(f.FloatingIPs, r.floatingIP(resource.ID, address, resource.ID == writer, names))
		}
	}
}

// Holder returns the node on which Pacemaker has started the floating IP for writing, or "".
func (r Reading) Holder() string { return r.Cluster.Holder(r.floatingIPForWriting()) }

// floatingIPForWriting returns its ID, or "". In a cluster that was set up by hand, it has any name.
func (r Reading) floatingIPForWriting() string {
	for _, resource := range append([]cib.Resource{r.Cluster.Resource(state.VIP)}, r.Cluster.FloatingIPs()...) {
		if resource.Type == "IPaddr2" && !strings.HasPrefix(resource.ID, pacemaker.ReaderPrefix) {
			return resource.ID
		}
	}
	return ""
}

func (r Reading) floatingIP(id string, address netip.Addr, isForWriting bool, nodes []string) verdict.AddressFacts {
	c := r.Cluster
	a := verdict.AddressFacts{
		Resource: id, Address: address, IsForWriting: isForWriting, Started: c.Holder(id), Successor: c.Successor(id), Wait: c.Wait(id),
		Banned: slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !c.IsBanned(id, node) }), Failure: c.LastFailure(id, ""),
	}
	if !isForWriting {
		return a
	}
	var greeting state.Greeting
	var err error
	if port := c.WriterPort(); port.IsOnlyWay() {
		a.Port = port.Number
		greeting, err = r.greetWriterPort(a, nodes)
	} else {
		greeting, err = r.sources.Greet(r, address.String(), r.port(nodes))
	}
	if a.IsFull = greeting.Code == state.TooManyConnections; err != nil {
		a.Refusal = err.Error()
	}
	return a
}

// port returns the port of a server whose agent has no complaint, such as another port than its peers; or 0.
func (r Reading) port(nodes []string) int {
	for _, node := range nodes {
		if s := r.Reports[node].Server; s != nil && r.Cluster.IsPromoted(node) && r.Cluster.Published(node, nodestate.Unfit) == "" {
			return s.Port
		}
	}
	return 0
}

func (r Reading) node(name, writer string) verdict.NodeFacts {
	c := r.Cluster
	n := verdict.NodeFacts{
		Name: name, Role: r.role(name), IsOnline: c.Node(name).Online, HasServer: c.HasServer(name), IsPromoted: c.IsPromoted(name),
		Failure: c.LastFailure(state.Galera, name), HasFailedFencing: c.HasFailedFencing(name), LinkProblem: c.Attribute(name, nodestate.Link),
		Exhausted: slices.DeleteFunc([]string{state.Galera, writer}, func(id string) bool { return !c.IsExhausted(id, name) }),
	}
	n.Fitness, n.Reason = c.Fitness(name)
	n.IsWorkedOn = r.isWorkedOn(name)
	n.Difference = equality.ParseRecord(c.Attribute(name, nodestate.Differs))
	n.Outvoted = equality.ReadNotice(c.Attribute(name, nodestate.Outvoted), r.Now, equality.NoticeTime)
	report, hasReported := r.Reports[name]
	if !hasReported {
		return n
	}
	n.Report = &verdict.Report{
		ServerError: report.ServerError, IsServerSilent: report.IsServerSilent, Addresses: report.Addresses,
		IsTakeoverSilent: report.IsTakeoverSilent, CertificateEnd: report.CertificateEnd, Disks: report.Disks,
		FullDirectories: report.FullDirectories, Restore: report.Restore,
	}
	if s := report.Server; s != nil {
		n.Report.Server = &verdict.Server{State: s.State, IsPrimary: s.IsPrimary, IsReady: s.IsReady, IsReadOnly: s.IsReadOnly, Seqno: s.Seqno, Queue: s.Queue, Members: s.Members}
	}
	return n
}

// isWorkedOn reports whether an operator has caused the absence of a node. An action such as "add db4" runs on another node.
func (r Reading) isWorkedOn(name string) bool {
	if change := r.change(); change != nil && !change.IsStuck {
		if change.Turn == name || slices.Contains(strings.Fields(change.Action), name) {
			return true
		}
	}
	n := r.Cluster.Node(name)
	return n.Standby || n.Maintenance || isBuilding(r.Reports[name])
}

// isBuilding reports whether a node has its turn in a job of alter, or catches up after it. All nodes report the job itself.
func isBuilding(r state.Report) bool {
	return r.Equality != nil && r.Equality.IsAltering && r.Alter != nil && r.Alter.Part.Activity != ""
}

func (r Reading) role(name string) verdict.Role {
	switch n := r.Cluster.Node(name); {
	case n.Unclean:
		return verdict.Unclean
	case !n.Online:
		return verdict.Offline
	case n.Maintenance:
		return verdict.Maintenance
	case n.Standby:
		return verdict.Standby
	case r.Cluster.IsPromoted(name):
		return verdict.Promoted
	case r.Cluster.HasServer(name):
		return verdict.Starting
	}
	return verdict.Stopped
}
