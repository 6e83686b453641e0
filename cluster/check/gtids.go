package check

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"holdfast/cluster/state"
)

// gtidAttempts limits the search for a transaction that all nodes have logged. A node lacks what it has written with sql_log_bin=0.
const gtidAttempts = 4

// checkGTIDs compares the GTID that each node has given to one transaction.
func (c *checker) checkGTIDs() {
	answers := c.readGTIDs(math.MaxInt64)
	hasReplicas := slices.ContainsFunc(slices.Collect(maps.Values(answers)), func(g state.GTIDs) bool { return g.HasReplicas })
	// Without replicas, a difference harms nothing: a restore joins the logs by Galera's position.
	report, reportUnknown := c.okf, c.okf
	if hasReplicas {
		report, reportUnknown = c.wrongf, c.unknownf
	}
	names := map[string]bool{}
	for _, node := range c.Names() {
		switch g := answers[node]; {
		case g.Error != "":
			reportUnknown("%s does not report its GTIDs: %s", node, g.Error)
		case g.LogName == "":
			report("%s has no binary logs, so it cannot serve a replica; see replicas.md", node)
		case g.IsOwnCount:
			report("%s counts its GTIDs by itself, so a replica would skip or repeat transactions; give it wsrep_gtid_mode=ON, "+
				"log_slave_updates=ON and gtid_domain_id=1, and run: holdfast-cluster restart --all", node)
		case names[g.LogName] && hasReplicas:
			c.warnf("%s has binary logs with the same name as another node, so only a reader that uses GTIDs is safe; see replicas.md", node)
		default:
			names[g.LogName] = true
		}
	}
	seqno, isCommon := oldestSeqno(answers)
	for attempt := 1; !isCommon && attempt < gtidAttempts; attempt++ {
		answers = c.readGTIDs(seqno)
		seqno, isCommon = oldestSeqno(answers)
	}
	numbers, described := map[uint64]bool{}, []string{}
	for _, node := range c.Names() {
		if g := answers[node]; g.Seqno > 0 {
			numbers[g.Number], described = true, append(described, fmt.Sprintf("%d on %s", g.Number, node))
		}
	}
	switch {
	case !isCommon:
		reportUnknown("the nodes have logged none of the last transactions in common; write to the cluster, and run the command again")
	case len(numbers) > 1 && hasReplicas:
		c.wrongf("the transaction at the position %d has the GTID number %s; holdfast-takeover.service aligns the nodes, so see journalctl -u holdfast-takeover on each",
			seqno, strings.Join(described, ", "))
	case len(numbers) > 1:
		c.warnf("the transaction at the position %d has the GTID number %s; before you copy data to a replica, create its account, which aligns the nodes (replicas.md)",
			seqno, strings.Join(described, ", "))
	case len(described) < 2:
		c.otherwise("the binary logs have no transaction to compare yet")
	}
	c.otherwise("the nodes have the same GTID at the position %d", seqno)
}

// readGTIDs returns the last transaction up to a seqno, by node.
func (c *checker) readGTIDs(seqno int64) map[string]state.GTIDs {
	reports, answers := c.o.Reports(state.GTIDAt(seqno)), map[string]state.GTIDs{}
	for _, node := range c.Names() {
		answers[node] = *cmp.Or(reports[node].GTIDs, &state.GTIDs{Error: state.NoReport})
	}
	return answers
}

// oldestSeqno returns the lowest seqno in the answers, and whether all that name a transaction have it.
func oldestSeqno(answers map[string]state.GTIDs) (oldest int64, isCommon bool) {
	var seqnos []int64
	for _, g := range answers {
		if g.Seqno > 0 {
			seqnos = append(seqnos, g.Seqno)
		}
	}
	if len(seqnos) == 0 {
		return 0, true
	}
	return slices.Min(seqnos), slices.Min(seqnos) == slices.Max(seqnos)
}
