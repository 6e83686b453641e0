package metrics

import "holdfast/internal/rules/verdict"

// SetVerdict sets the metrics of the present state.
func (s *Set) SetVerdict(v verdict.Verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.verdict = &v
}

func (p page) writeVerdict(v verdict.Verdict) {
	levels := map[labels]float64{}
	for _, level := range verdict.Levels() {
		levels[labels{string(level)}] = number(level == v.Level)
	}
	p.writeGauges("ha_cluster_verdict", "1 for the level of holdfast-cluster status on this node, 0 for the other levels.", levels, "level")
	p.writeGauge("ha_cluster_can_commit", "1 if clients can commit at the floating IP; 0 if they cannot, or if this node does not know.", number(v.CanCommit))
	p.writeGauge("ha_cluster_survives_loss", "1 if the cluster would survive the loss of any node; 0 if not, or if this node does not know.", number(v.SurvivesLoss))
	if v.Level == verdict.Unknown { // a 0 would look like a fact
		return
	}
	p.writeGauge("ha_cluster_quorate", "1 if the partition of this node has quorum.", number(v.HasQuorum))
	p.writeGauge("ha_cluster_waits", "Number of things that the cluster waits for.", float64(len(v.Waits)))
	p.writeGauge("ha_cluster_warnings", "Number of warnings.", float64(len(v.Warnings)))
	p.writeGauge("ha_cluster_backup_cluster_problems", "Number of problems of the backups, according to the node with the newest information.", float64(v.BackupProblems))
	p.writeNodes(v.Nodes)
	p.writeDisks(v.Nodes)
	p.writeDifferences(v.Nodes)
	holders, successors := map[labels]float64{}, map[labels]float64{}
	for _, ip := range v.FloatingIPs {
		for _, n := range v.Nodes {
			holders[labels{ip.Address, n.Name}], successors[labels{ip.Address, n.Name}] = number(ip.Holder == n.Name), number(ip.Successor == n.Name)
		}
	}
	p.writeGauges("ha_cluster_floating_ip_holder", "1 for the node that has the floating IP.", holders, "address", "node")
	p.writeGauges("ha_cluster_floating_ip_successor", "1 for the node that would take the floating IP over early.", successors, "address", "node")
}

func (p page) writeNodes(nodes []verdict.Node) {
	writeState := func(label, help string, state func(verdict.Node) string) {
		values := map[labels]float64{}
		for _, n := range nodes {
			if state(n) != "" {
				values[labels{n.Name, state(n)}] = 1
			}
		}
		p.writeGauges("ha_cluster_node_"+label, help+" The value is always 1.", values, "node", label)
	}
	writeState("role", "The role of each node in Pacemaker.", func(n verdict.Node) string { return string(n.Role) })
	writeState("fitness", "The fitness of each server: good, usable or unfit.", func(n verdict.Node) string { return n.Fitness })
	writeState("vote", "What votes for each node in Galera: server, arbitrator, none or unknown.", func(n verdict.Node) string { return string(n.Vote) })
	writeState("fencing", "The fencing of each node: ready, impossible, pending, failed or unknown.", func(n verdict.Node) string { return string(n.Fencing) })
	queues, links, ends := map[labels]float64{}, map[labels]float64{}, map[labels]float64{}
	for _, n := range nodes {
		links[labels{n.Name}] = number(n.LinkProblem != "")
		if n.Queue != nil {
			queues[labels{n.Name}] = float64(*n.Queue)
		}
		if !n.CertificateEnd.IsZero() {
			ends[labels{n.Name}] = float64(n.CertificateEnd.Unix())
		}
	}
	p.writeGauges("ha_cluster_node_queue", "Number of write-sets that each server has received, but not applied.", queues, "node")
	p.writeGauges("ha_cluster_node_link_problem", "1 if the link of the node loses packets.", links, "node")
	p.writeGauges("ha_cluster_node_certificate_expiry", "Unix time at which the first certificate of each node expires.", ends, "node")
}

func (p page) writeDisks(nodes []verdict.Node) {
	sizes, free, logs := map[labels]float64{}, map[labels]float64{}, map[labels]float64{}
	for _, n := range nodes {
		for _, disk := range n.Disks {
			l := labels{n.Name, disk.Directory}
			sizes[l], free[l], logs[l] = float64(disk.Size), float64(disk.Free), float64(disk.Logs)
		}
	}
	p.writeGauges("ha_cluster_node_disk_size_bytes", "Size of each file system with the data or the binary logs.", sizes, "node", "directory")
	p.writeGauges("ha_cluster_node_disk_free_bytes", "Free space of that file system.", free, "node", "directory")
	p.writeGauges("ha_cluster_node_disk_binary_log_bytes", "Size of the binary logs on that file system.", logs, "node", "directory")
}

func (p page) writeGauge(name, help string, value float64) {
	p.writeGauges(name, help, map[labels]float64{{}: value})
}

func (p page) writeGauges(name, help string, values map[labels]float64, names ...string) {
	p.writeHeader(name, "gauge", help)
	p.writeSamples(name, names, values)
}

func number(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func (p page) writeDifferences(nodes []verdict.Node) {
	counts, objects, outvoted := map[labels]float64{}, map[labels]float64{}, map[labels]float64{}
	for _, n := range nodes {
		counts[labels{n.Name}], outvoted[labels{n.Name}] = float64(n.Difference.Count), number(n.Outvoted != "")
		for _, o := range n.Difference.Objects {
			objects[labels{n.Name, o.String()}] = 1
		}
	}
	p.writeGauges("ha_cluster_node_differences", "Number of objects in which each node is known to differ from the others.", counts, "node")
	p.writeGauges("ha_cluster_node_different_object", "The first objects in which a node differs. The value is always 1.", objects, "node", "object")
	p.writeGauges("ha_cluster_node_outvoted", "1 for ten minutes after a node was outvoted on DDL of a client.", outvoted, "node")
}
