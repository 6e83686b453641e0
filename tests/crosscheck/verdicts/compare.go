package verdicts

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"holdfast/chaos/result"
	"holdfast/internal/rules/verdict"
)

const (
	// A verdict is right if it was true at some moment from lag before its time until lead after it. The agent reports a
	// stall after a second, and a node takes up to a second to observe.
	lag, lead = 3 * time.Second, time.Second
	// pause is the shortest time without a commit that counts as an interruption, besides those that chaos has listed.
	pause = 250 * time.Millisecond
	// longestBlind is how long the client may commit while no node says so. It is the delay of the alert command.
	longestBlind = 10 * time.Second
)

// Report is the result of [Compare].
type Report struct {
	Agree         bool     `json:"agree"`
	Repetitions   []Counts `json:"repetitions"`
	Disagreements []string `json:"disagreements"`
}

// Counts are the verdicts of all nodes during one repetition of a fault.
type Counts struct {
	Fault    string        `json:"fault"`
	Yes      int           `json:"can_commit"`    // and the client has committed on that node
	No       int           `json:"cannot_commit"` // and the client was interrupted
	Unknown  int           `json:"unknown"`
	Minority int           `json:"minority"` // the client has committed on nodes that the observer does not reach
	Wrong    int           `json:"wrong"`
	Blind    time.Duration `json:"blind"` // the longest time in which the client committed, and no node said so
}

// commit is a write that the client got acknowledged.
type commit struct {
	at   time.Time
	node string
}

// Compare judges each verdict by the client of chaos that connects to the floating IP for each write.
func Compare(repetitions []result.Fault, samples []Sample) Report {
	r := Report{Disagreements: []string{}}
	samples = slices.SortedFunc(slices.Values(samples), func(a, b Sample) int { return a.Time.Compare(b.Time) })
	for _, f := range repetitions {
		r.add(f, samples)
	}
	r.Agree = len(r.Repetitions) > 0 && len(r.Disagreements) == 0
	return r
}

func (r *Report) add(f result.Fault, samples []Sample) {
	counts := Counts{Fault: fmt.Sprintf("%s-%d", f.Name, f.Repetition)}
	disagree := func(at time.Time, text string) {
		r.Disagreements = append(r.Disagreements, fmt.Sprintf("%s %+.1f s: %s", counts.Fault, at.Sub(f.Injected).Seconds(), text))
	}
	at := func(offset result.Milliseconds) time.Time { return f.Injected.Add(offset.Duration()) }
	client, commits := findCommits(f)
	var said []time.Time
	for _, s := range samples {
		if s.CanCommit {
			said = append(said, s.Time)
		}
		// The cluster is healthy before the fault, so a verdict after it needs no earlier writes than those observed.
		if s.Time.Before(f.Injected) || s.Time.Add(lead).After(at(f.To)) {
			continue
		}
		from, to := slices.MaxFunc([]time.Time{s.Time.Add(-lag), at(f.From)}, time.Time.Compare), s.Time.Add(lead)
		near := slices.DeleteFunc(slices.Clone(commits), func(c commit) bool { return c.at.Before(from) || c.at.After(to) })
		isInterrupted := hasPause(from, to, near) || slices.ContainsFunc(client.Gaps, func(g result.Gap) bool { return at(g.From).Before(to) && at(g.To).After(from) })
		switch {
		case s.Level == verdict.Unknown:
			counts.Unknown++
		case s.CanCommit && slices.ContainsFunc(near, func(c commit) bool { return c.node == s.Holder }):
			counts.Yes++
		case !s.CanCommit && isInterrupted:
			counts.No++
		case !s.CanCommit && strings.Contains(s.Summary, "that "+s.Node+" reaches"):
			counts.Minority++
		default:
			counts.Wrong++
			disagree(s.Time, fmt.Sprintf("the client has made %d commits, but %s said: %s", len(near), s.Node, s.Summary))
		}
	}
	var end time.Time
	if counts.Blind, end = findBlind(commits, said); counts.Blind > longestBlind {
		disagree(end, fmt.Sprintf("the client has committed for %.1f s, and no node said so", counts.Blind.Seconds()))
	}
	if counts.Yes+counts.No == 0 && at(f.To).Sub(f.Injected) > lag {
		disagree(f.Injected, "there is no verdict that could be compared")
	}
	r.Repetitions = append(r.Repetitions, counts)
}

// findCommits returns the client that connects for each write, and its commits in their order.
func findCommits(f result.Fault) (result.Client, []commit) {
	i := slices.IndexFunc(f.Clients, func(c result.Client) bool { return c.Kind == "new-connection" })
	if i < 0 {
		return result.Client{}, nil
	}
	var commits []commit
	for _, d := range f.Clients[i].Dots {
		if d.Verdict == "acknowledged" {
			commits = append(commits, commit{f.Injected.Add((d.At + d.Latency).Duration()), d.Node})
		}
	}
	slices.SortFunc(commits, func(a, b commit) int { return a.at.Compare(b.at) })
	return f.Clients[i], commits
}

func hasPause(from, to time.Time, commits []commit) bool {
	for _, c := range commits {
		if c.at.Sub(from) > pause {
			return true
		}
		from = c.at
	}
	return to.Sub(from) > pause
}

// findBlind returns the longest time of steady commits without one of the times in said, and its end.
func findBlind(commits []commit, said []time.Time) (longest time.Duration, end time.Time) {
	var since, previous time.Time
	for _, c := range commits {
		if c.at.Sub(previous) > time.Second {
			since = c.at
		}
		for ; len(said) > 0 && !said[0].After(c.at); said = said[1:] {
			if said[0].After(since) {
				since = said[0]
			}
		}
		if previous = c.at; c.at.Sub(since) > longest {
			longest, end = c.at.Sub(since), c.at
		}
	}
	return longest, end
}

// Write prints the report as text, with at most worst disagreements.
func (r Report) Write(out io.Writer, worst int) error {
	fmt.Fprintf(out, "The verdicts of all nodes, one a second. Each must have been true for the client between %v before it and %v after it.\n\n", lag, lead)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "FAULT\tCAN COMMIT\tCANNOT\tUNKNOWN\tMINORITY\tWRONG\tLONGEST BLIND")
	for _, c := range slices.SortedStableFunc(slices.Values(r.Repetitions), func(a, b Counts) int { return cmp.Compare(b.Wrong, a.Wrong) }) {
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\t%.1f s\n", c.Fault, c.Yes, c.No, c.Unknown, c.Minority, c.Wrong, c.Blind.Seconds())
	}
	if err := table.Flush(); err != nil {
		return fmt.Errorf("print the comparison: %w", err)
	}
	fmt.Fprintf(out, "\nDisagreements: %d\n", len(r.Disagreements))
	for _, text := range r.Disagreements[:min(worst, len(r.Disagreements))] {
		fmt.Fprintln(out, text)
	}
	return nil
}
