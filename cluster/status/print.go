package status

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/verdict"
)

const minutes = "2006-01-02 15:04"

// entrances returns the floating IPs of a node, with the writer port in place of the inner address.
func (s Status) entrances(n Node) string {
	words := slices.Clone(n.FloatingIPs)
	for _, ip := range s.FloatingIPs {
		if i := slices.Index(words, ip.Address); i >= 0 && ip.Port != 0 {
			words[i] = "port " + strconv.Itoa(ip.Port)
		}
	}
	return strings.Join(words, " ")
}

// Print prints the status for people.
func (s Status) Print(out io.Writer) {
	fmt.Fprintln(out, s.Summary)
	for _, w := range s.Waits {
		fmt.Fprintf(out, "Waiting for %s; %s.\n", w.For, w.Remedy)
	}
	if s.Level == verdict.Unknown {
		return
	}
	printTable(out, "NODE\tROLE\tFITNESS\tPOSITION\tQUEUE\tVOTE\tFLOATING IPS", s.Nodes, func(n Node) []string {
		var position, queue string
		if n.Server != nil {
			position = strconv.FormatInt(n.Server.Seqno, 10)
		}
		if n.Queue != nil {
			queue = strconv.FormatInt(*n.Queue, 10)
		}
		return []string{string(n.Role), n.Fitness, position, queue, string(n.Vote), s.entrances(n)}
	})
	printTable(out, "NODE\tHOLDFAST\tMARIADB\tGALERA\tPACEMAKER\tCERTIFICATE\tRESTART", s.Nodes, func(n Node) []string {
		var cells []string
		for _, name := range []string{"holdfast-agents", "mariadb-server", "galera-4", "pacemaker"} {
			cells = append(cells, regexp.MustCompile(`^\d+:|-[^-]*$`).ReplaceAllString(n.Versions[name], "")) // without Debian's parts
		}
		var end, restart string
		if !n.CertificateEnd.IsZero() {
			end = n.CertificateEnd.Format(time.DateOnly)
		}
		if n.PendingRestart != "" {
			restart = "pending"
		}
		return append(cells, end, restart)
	})
	fmt.Fprintln(out)
	line := func(label, text string) {
		if text != "" {
			fmt.Fprintf(out, "%-14s %s\n", label+":", text)
		}
	}
	for _, n := range s.Nodes {
		line(n.Name, n.Reason)
		line(n.Name, n.PendingRestart)
		if !n.HasReported && n.Role != verdict.Offline && n.Role != verdict.Unclean {
			line(n.Name, "no report; it needs Corosync, and holdfast-cluster.service running")
		}
	}
	line("Change", s.describeChange())
	line("Last incident", s.describeIncident())
	line("Backup", s.describeBackup())
	for _, warning := range s.Warnings {
		line("Warning", warning)
	}
}

func printTable(out io.Writer, heading string, nodes []Node, cells func(Node) []string) {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\n"+heading)
	for _, n := range nodes {
		var row strings.Builder
		row.WriteString(n.Name)
		for _, cell := range cells(n) {
			row.WriteString("\t" + cmp.Or(cell, "-"))
		}
		fmt.Fprintln(table, row.String())
	}
	table.Flush()
}

func (s Status) describeChange() string {
	if s.Change == nil {
		return "none"
	}
	parts := []string{s.Change.Action}
	for _, n := range s.Nodes {
		if n.Name == s.Change.Turn {
			parts = append(parts, n.Name+" has the turn")
		} else if outcome := s.Change.Nodes[n.Name]; outcome != "" {
			parts = append(parts, n.Name+" "+string(outcome))
		}
	}
	return strings.TrimSuffix(strings.Join(parts, ", ")+": "+s.Change.Message, ": ")
}

func (s Status) describeIncident() string {
	i := s.Incident
	if i == nil {
		return s.noIncident
	}
	effect := fmt.Sprintf("%.2f s interrupted", i.Interruption)
	if i.IsOpen {
		effect = "still open"
	}
	return fmt.Sprintf("%s %s, %s (crmbridge show %s)", i.Time.In(s.Time.Location()).Format(minutes), strings.TrimSuffix(i.Cause+" on "+i.Node, " on "), effect, i.ID)
}

func (s Status) describeBackup() string {
	switch b := s.Backup; {
	case b == nil:
		return "unknown, because holdfast-backup has not run on any node"
	case b.Name == "":
		return "no proven backup"
	case b.RecoverableUntil.IsZero():
		return fmt.Sprintf("%s, proven, %s old", b.Name, backupstatus.FormatAge(s.Time.Sub(b.Time)))
	default:
		return fmt.Sprintf("%s, proven, %s old; binary logs until %s", b.Name, backupstatus.FormatAge(s.Time.Sub(b.Time)), b.RecoverableUntil.In(s.Time.Location()).Format(minutes))
	}
}
