package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// Pending returns how the running cluster differs from the settings, with the command that ends this, or "". It omits the
// nodes that do not report, and the encryption, which has a command of its own.
func Pending(s config.Settings, o *state.Observation, c state.Cluster) string {
	reports := o.Reports(state.Health)
	if older := OlderNodes(s, reports); older != "" {
		return older
	}
	subjects := clusterDifferences(s, o, c)
	nodes := map[string][]string{} // by difference
	for _, node := range s.Names() {
		differences := reports[node].Differences
		if node == o.Node {
			differences = nodeDifferences(s, o)
		}
		for _, d := range differences {
			nodes[d] = append(nodes[d], node)
		}
	}
	for _, d := range slices.Sorted(maps.Keys(nodes)) {
		subjects = append(subjects, d+" of "+strings.Join(nodes[d], " "))
	}
	var messages []string
	if files := differentFiles(reports, reports[o.Node]); len(files) > 0 {
		messages = append(messages, "the nodes differ in "+strings.Join(files, ", and in ")+
			"; run holdfast-cluster migrate where you have edited it")
	}
	if len(subjects) > 0 {
		messages = append(messages, fmt.Sprintf("the cluster differs from the settings in %s; to see how, run holdfast-cluster migrate "+
			"--dry-run, and then correct the settings, or run: holdfast-cluster migrate", strings.Join(subjects, ", ")))
	}
	return strings.Join(messages, ". Besides, ")
}

// IsSetUp reports whether all that [Pending] can name is in the options of the servers, which setup does not change.
func IsSetUp(s config.Settings, o *state.Observation, c state.Cluster) bool {
	return OlderNodes(s, o.Reports(state.Health)) == "" && !HasClusterDifferences(s, o, c)
}

// OlderNodes returns a message if some of the nodes have packages from before a setting that is in use, or "".
func OlderNodes(s config.Settings, reports map[string]state.Report) string {
	older := slices.DeleteFunc(slices.Sorted(maps.Keys(reports)), func(node string) bool {
		r := reports[node]
		return (r.CanRefuseWrites || !s.SingleWriter) && (r.CanOpenPort || s.WriterPort == 0)
	})
	if len(older) == 0 {
		return ""
	}
	return "Holdfast is older on " + strings.Join(older, " ") + "; upgrade its packages on all nodes, and then run: holdfast-cluster migrate"
}

// Report returns the report of this node for the others, with its differences from its own settings.
func Report(o *state.Observation, q state.Question) state.Report {
	var judgement *state.Judgement
	q, sealed := q.Split()
	if sealed != "" && len(q.Recipients()) == 0 {
		o, judgement = assume(o, q, sealed)
	}
	r := o.Report(q)
	r.Judgement = judgement
	if q == state.Health || q == state.Configuration {
		if s, err := o.Settings(); err == nil {
			r.Differences = nodeDifferences(s, o)
		}
	}
	return r
}

func clusterDifferences(s config.Settings, o *state.Observation, c state.Cluster) []string {
	var subjects []string
	for _, edit := range Pacemaker(s, c.CIB) {
		subjects = append(subjects, edit.Subject)
	}
	corosync := o.Corosync()
	for _, option := range append(ChangedTotem(s, corosync), ChangedLinkOptions(s, corosync, corosync.Values)...) {
		subjects = append(subjects, "Corosync's "+option.Name)
	}
	if corosync.Links() < Links(s, corosync) {
		subjects = append(subjects, "Corosync's links")
	}
	if isLacking, _ := o.LacksProxyObjects(); isLacking { // a server that does not answer is a finding of its own
		subjects = append(subjects, "the database of holdfast-proxy")
	}
	return slices.Compact(subjects)
}

// HasClusterDifferences reports whether Pacemaker or Corosync differs from the settings.
func HasClusterDifferences(s config.Settings, o *state.Observation, c state.Cluster) bool {
	return len(clusterDifferences(s, o, c)) > 0
}

func nodeDifferences(s config.Settings, o *state.Observation) []string {
	subjects := settingDifferences(s, o)
	// Another user than root may be unable to read the files.
	wanted, err := config.ParseServerFile(o.Read(config.ServerFile))
	if o.IsRoot && (err != nil || len(wanted.Changed(o.SharedOptions())) > 0) {
		subjects = append(subjects, "the options in server.cnf")
	}
	return subjects
}

func settingDifferences(s config.Settings, o *state.Observation) []string {
	if !s.HasNode(o.Node) {
		return nil
	}
	var subjects []string
	if file := o.Stat(state.OptionFile); strings.TrimSpace(o.Read(file.Path)) != strings.TrimSpace(NewOptionFile(s, o, EncryptionStep(s, o))) {
		subjects = append(subjects, "the option file")
	} else if o.IsStartedBefore(file.Modified) {
		subjects = append(subjects, "the running server")
	}
	if files, _ := BackupFiles(s, o); len(files) > 0 { // a conflict is a finding of its own
		subjects = append(subjects, "backup.conf")
	}
	if server, err := o.Server(); err == nil && RunningMode(s, o, server.Mode) != server.Mode {
		subjects = append(subjects, "wsrep_mode")
	}
	if server, err := o.Server(); err == nil && RunningIDs(o, server.IDs) != server.IDs {
		subjects = append(subjects, "the generated IDs")
	}
	return subjects
}

var modeLine = regexp.MustCompile(`(?m)^wsrep_mode .*`)

// OptionFile returns [NewOptionFile], except that a node of a cluster gets no stricter wsrep_mode. Only migrate does
// that, on all nodes together, and only if no application would be locked out.
func OptionFile(s config.Settings, o *state.Observation, step string) string {
	text := NewOptionFile(s, o, step)
	if !o.Corosync().IsCluster() || !o.Exists(state.OptionFile) {
		return text
	}
	if line := modeLine.FindString(o.Read(state.OptionFile)); line != "" {
		return modeLine.ReplaceAllLiteralString(text, line)
	}
	return WithoutMode(text)
}

// AwaitsMode reports whether this node still accepts tables that a new node would refuse.
func AwaitsMode(s config.Settings, o *state.Observation) bool {
	return !s.AllowNonInnoDB && !modeLine.MatchString(OptionFile(s, o, Plain))
}

// Unencrypted returns a message if the settings require an encryption that this node does not have, or "".
func Unencrypted(s config.Settings, o *state.Observation) string {
	if step := EncryptionStep(s, o); s.Encryption == Plain || step == Encrypted || step == OtherCertificates {
		return ""
	}
	return "the replication is not encrypted yet; run: holdfast-cluster encrypt --all"
}
