// Package check compares a node and its cluster with the settings, and finds what would prevent the next failover or
// lose data. It does no I/O.
package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
)

// Level is the kind of a finding.
type Level string

// The levels.
const (
	OK      Level = "ok"
	Wrong   Level = "wrong"   // the text has the remedy
	Warning Level = "warning" // the cluster lacks something that an operator may do without; the text has the remedy
	Unknown Level = "unknown" // the text says why it could not be checked
)

// Finding is the result of one check.
type Finding struct {
	Level   Level  `json:"level"`
	Subject string `json:"subject"` // one word, such as server
	Text    string `json:"text"`
}

// String returns the line for people, and for the programs that read the released output.
func (f Finding) String() string {
	return fmt.Sprintf("%-6s %-9s %s", map[Level]string{OK: "ok", Wrong: "WRONG", Warning: "WARN", Unknown: "-"}[f.Level], f.Subject, f.Text)
}

// Problems returns the findings that are wrong.
func Problems(findings []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Level != Wrong })
}

// Failures returns the findings that are wrong, and those that could not be checked.
func Failures(findings []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Level == OK || f.Level == Warning })
}

// Verdict returns an error unless everything was checked, and is right.
func Verdict(findings []Finding) error {
	wrong, all := len(Problems(findings)), len(Failures(findings))
	switch {
	case all == 0:
		return nil
	case wrong == 0:
		return fmt.Errorf("not checked: %d; see the lines that begin with -", all)
	case wrong < all:
		return fmt.Errorf("problems found: %d; not checked: %d; see the lines that begin with WRONG or -", wrong, all-wrong)
	}
	return fmt.Errorf("problems found: %d; see the lines that begin with WRONG", wrong)
}

// checker collects the findings of one subject.
type checker struct {
	config.Settings
	o        *state.Observation
	cluster  state.Cluster
	subject  string
	findings []Finding
}

func (c *checker) add(level Level, format string, args ...any) {
	c.findings = append(c.findings, Finding{level, c.subject, fmt.Sprintf(format, args...)})
}

func (c *checker) okf(format string, args ...any)      { c.add(OK, format, args...) }
func (c *checker) wrongf(format string, args ...any)   { c.add(Wrong, format, args...) }
func (c *checker) warnf(format string, args ...any)    { c.add(Warning, format, args...) }
func (c *checker) unknownf(format string, args ...any) { c.add(Unknown, format, args...) }

// wrong adds each message that is not "" as a problem.
func (c *checker) wrong(messages ...string) {
	for _, message := range messages {
		if message != "" {
			c.wrongf("%s", message)
		}
	}
}

// otherwise adds a good finding if this check has none.
func (c *checker) otherwise(format string, args ...any) {
	if len(c.findings) == 0 {
		c.okf(format, args...)
	}
}

type part struct {
	subject string
	run     func(*checker)
}

// Run returns all findings.
func Run(s config.Settings, o *state.Observation) []Finding {
	return run(s, o, func(string) bool { return true })
}

// AfterSetup returns the findings about the cluster that are not ok. Pending updates do not make its setup wrong, nor do
// backups that the settings do not ask for; and new options of the servers come after it, see [NextCommand].
func AfterSetup(s config.Settings, o *state.Observation) []Finding {
	findings := run(s, o, func(subject string) bool { return subject != "updates" })
	later := []string{PendingRestart(o), pendingOptions(s, o)}
	for i, f := range findings {
		if f.Level == Wrong && (strings.HasSuffix(f.Text, applyOptions) || f.Subject == "ids" || f.Subject == "backup" &&
			s.Backup.Store == "" || f.Subject == "store" && s.Backup.Store == "") {
			findings[i].Level = Warning
		}
	}
	return slices.DeleteFunc(findings, func(f Finding) bool { return f.Level == OK || slices.Contains(later, f.Text) })
}

// NextCommand returns what a setup has left to another command, with that command, or "".
func NextCommand(s config.Settings, o *state.Observation) string {
	return cmp.Or(pendingOptions(s, o), PendingRestart(o))
}

// pendingOptions returns [plan.Pending] if only the options of the servers differ from the settings, or "".
func pendingOptions(s config.Settings, o *state.Observation) string {
	if c, err := o.Cluster(); err == nil && plan.IsSetUp(s, o, c) {
		return plan.Pending(s, o, c)
	}
	return ""
}

// Settings returns the findings that need no node.
func Settings(s config.Settings, o *state.Observation) []Finding {
	c := checker{Settings: s, o: o, subject: "settings"}
	c.checkSettings()
	return append(c.findings, Finding{OK, "machine", o.Node + " is not in NODES, so only the settings were checked"})
}

func run(s config.Settings, o *state.Observation, isWanted func(subject string) bool) []Finding {
	parts := []part{{"settings", (*checker).checkSettings}}
	var cluster state.Cluster
	if !s.HasNode(o.Node) {
		parts = append(parts, part{"machine", func(c *checker) {
			c.unknownf("%s is not in NODES, so only the settings were checked; correct NODES or the host name, or run this command on a node", o.Node)
		}})
	} else {
		var err error
		cluster, err = o.Cluster()
		parts = append(parts, nodeParts()...)
		switch isActive := o.Unit(state.Pacemaker).IsActive(); {
		case isActive && err != nil:
			parts = append(parts, part{"cluster", func(c *checker) {
				c.wrongf("%v, so the cluster was not checked; run as root, and see journalctl -u pacemaker", err)
			}})
		case isActive && o.Corosync().IsCluster() && o.IsCorosyncSilent(): // each question to the other nodes would wait for minutes
			parts = append(parts, part{"cluster", func(c *checker) {
				c.wrongf("Corosync delivers no message on %s, so the cluster was not checked; repair a bad link, or see journalctl -u corosync", o.Node)
			}})
		case isActive && o.Corosync().IsCluster():
			o.Reports(state.Configuration) // first, because its queries have short timeouts, and the parts keep a small machine busy
			parts = append(parts, clusterParts()...)
		case o.Corosync().IsCluster():
			parts = append(parts, part{"cluster", func(c *checker) {
				c.unknownf("Pacemaker does not run on %s, so the cluster was not checked; run: pcs cluster start", o.Node)
			}})
		}
	}
	parts = slices.DeleteFunc(parts, func(p part) bool { return !isWanted(p.subject) })
	return runTogether(s, o, cluster, parts)
}

// runTogether runs parts at the same time, because each of them can wait for a node or a device that does not answer.
func runTogether(s config.Settings, o *state.Observation, cluster state.Cluster, parts []part) []Finding {
	checkers, runs := make([]checker, len(parts)), make([]func(), len(parts))
	for i, p := range parts {
		checkers[i] = checker{Settings: s, o: o, cluster: cluster, subject: p.subject}
		runs[i] = func() { p.run(&checkers[i]) }
	}
	state.Together(runs...)
	var findings []Finding
	for _, c := range checkers {
		findings = append(findings, c.findings...)
	}
	return findings
}

func nodeParts() []part {
	return []part{
		{"packages", (*checker).checkPackages}, {"address", (*checker).checkOwnAddresses}, {"interface", (*checker).checkInterface},
		{"cluster", (*checker).checkMembership}, {"server", (*checker).checkPreparation}, {"server", (*checker).checkOptionFiles},
		{"node", (*checker).checkPcsd}, {"network", (*checker).checkPackets}, {"fencing", (*checker).checkFenceDevices}, {"encryption", (*checker).checkEncryption},
		{"secrets", (*checker).checkSecrets}, {"clock", (*checker).checkClock}, {"updates", (*checker).checkUpdates},
		{"alerts", (*checker).checkAlertCommand}, {"backup", (*checker).checkBackupFiles},
		{"store", (*checker).checkStore},
	}
}

func clusterParts() []part {
	return []part{
		{"service", (*checker).checkService}, {"takeover", (*checker).checkTakeover}, {"votes", (*checker).checkVotes},
		{"server", (*checker).checkPendingRestart}, {"transfer", (*checker).checkTransferAccount}, {"fencing", (*checker).checkFencing},
		{"settings", (*checker).checkAppliedSettings}, {"nodes", (*checker).checkEqualNodes},
		{"agents", (*checker).checkAgentAccount}, {"writes", (*checker).checkWrites}, {"data", (*checker).checkEqualData},
		{"rows", (*checker).checkEqualRows}, {"disk", (*checker).checkDisks}, {"gtids", (*checker).checkGTIDs},
		{"tables", (*checker).checkTables}, {"events", (*checker).checkEvents}, {"tls", (*checker).checkClientTLS}, {"gcache", (*checker).checkCaches},
		{"memory", (*checker).checkSizes}, {"logs", (*checker).checkBinaryLogs}, {"zones", (*checker).checkTimeZones},
		{"backup", (*checker).checkBackups}, {"metrics", (*checker).checkMetrics}, {"ids", (*checker).checkIDs},
		{"ports", (*checker).checkPorts},
	}
}

func (c *checker) checkSettings() {
	if c.HasFloatingIP() {
		c.okf("%d nodes, floating IP %s/%d", len(c.Nodes), c.Address, c.Prefix)
	} else {
		c.okf("%d nodes, writer port %d", len(c.Nodes), c.WriterPort)
	}
	c.wrong(c.TimingConflicts(plan.Links(c.Settings, c.o.Corosync()))...)
}

// newObservation returns an observation that reads each value again.
func (c *checker) newObservation() *state.Observation {
	return &state.Observation{Source: c.o.Source, Node: c.o.Node, IsRoot: c.o.IsRoot}
}

// hasServer reports whether the server of this node runs. If not, it adds that a part was not checked.
func (c *checker) hasServer() bool {
	isActive := c.o.Unit(state.MariaDB).IsActive()
	if !isActive {
		c.unknownf("not checked, because the server of %s does not run; see holdfast-cluster status", c.o.Node)
	}
	return isActive
}

// some names the first items of a list, which can be very long.
func some(items []string, count int) string { return plan.Some(items, count) }
