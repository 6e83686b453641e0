package report

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/sla"
	"holdfast/internal/system/corosync"
)

// ReadCluster reads what all nodes have kept about a window. It reads this node's journal only if the daemon does
// not confirm that it has kept all of it; since is then that of [Read].
func ReadCluster(ctx context.Context, store archive.Store, window sla.Span, since, now time.Time) (History, error) {
	g := archive.Gather(ctx, store, archive.Group.Ask, window)
	if err := ctx.Err(); err != nil {
		return History{}, err
	}
	h := History{log: &journal.Log{}}
	host, err := os.Hostname()
	for _, p := range g.Peers {
		if p.Host != host && !p.HasJournal {
			g.Problems = append(g.Problems, "Some records of "+p.Node+" may be only in its journal; try again in a minute, or see journalctl -u holdfast-crmbridge there.")
		}
	}
	if err != nil || !slices.ContainsFunc(g.Peers, func(p archive.Peer) bool { return p.Host == host && p.HasJournal }) {
		if h, err = Read(ctx, since, now); err != nil {
			return History{}, err
		}
	}
	var members []string
	if len(g.Peers) > 0 { // otherwise Corosync may hang
		settings, _ := corosync.ReadSettings(ctx) // then the parts name the nodes
		for _, n := range settings.Nodes {
			if n.Name != "" {
				members = append(members, n.Name)
			}
		}
	}
	return h.withCluster(g, members), nil
}

// withCluster adds the gathered parts. members are the nodes that should have answered; nil if they are unknown.
func (h History) withCluster(g archive.Gathered, members []string) History {
	h = h.withParts(g.Parts, g.Peers)
	h.problems = g.Problems
	if members == nil {
		members = slices.DeleteFunc(h.nodes(), func(node string) bool { return slices.Contains(h.log.Nodes(), node) })
	}
	h.members = members
	h.silent = slices.DeleteFunc(slices.Clone(members), func(node string) bool { return hasAnswered(g.Peers, node) })
	return h
}

// PrintProblems prints which records could not be read.
func (h History) PrintProblems(out io.Writer) {
	for _, problem := range h.problems {
		fmt.Fprintln(out, problem)
	}
}

func hasAnswered(peers []archive.Peer, node string) bool {
	return slices.ContainsFunc(peers, func(p archive.Peer) bool { return p.Node == node })
}

// WithOlder adds the kept records from before the oldest entry of the journal, as far as they concern the time after since.
// It also returns what could not be read.
func (h History) WithOlder(store archive.Store, since, now time.Time) (History, []string) {
	oldest := h.log.Oldest()
	if oldest.IsZero() {
		oldest = now
	}
	g := archive.Stored(store, since, oldest)
	for i := range g.Parts {
		p := &g.Parts[i]
		p.Records = slices.DeleteFunc(p.Records, func(r journal.WrittenRecord) bool { return r.Written.After(oldest) })
		if p.Period.To.After(oldest) {
			p.Period.To = oldest
		}
	}
	return h.withParts(g.Parts, nil), g.Problems
}

// withParts merges the records of parts with those of the journal. peers have given all their parts.
func (h History) withParts(parts []archive.Part, peers []archive.Peer) History {
	written := slices.Clone(h.written)
	h.kept = map[string]archive.Part{}
	for _, p := range parts {
		all, isKnown := h.kept[p.Node]
		if !isKnown {
			all.Period = p.Period
		}
		all.Period, all.Covered = all.Period.Hull(p.Period), append(all.Covered, p.Covered...)
		h.kept[p.Node], written = all, append(written, p.Records...)
	}
	records := withoutTimes(newestOnly(written))
	for node, all := range h.kept {
		all.Covered = withoutDropped(sla.Merge(all.Covered), node, records)
		h.kept[node] = all
	}
	h.covered = slices.Clone(h.covered)
	for i, run := range h.runs {
		h.covered[i] = withoutJudged(h.covered[i], run.Node, parts)
	}
	h.Records = incident.Merge(records)
	inJournal := h.log.Nodes()
	for i, r := range h.Records {
		read := slices.Clone(inJournal)
		for node, all := range h.kept {
			// A node that came later knows nothing, and an old copy ends before the node has written its record.
			if !all.Period.From.After(r.Begin.At) && (hasAnswered(peers, node) || all.Period.To.After(r.Begin.At.Add(maxWriteDelay))) {
				read = append(read, node)
			}
		}
		h.Records[i].Unread = unreadNodes(r, read)
	}
	return h
}

// newestOnly returns the record that each node has written last about each incident. The revision cannot decide this, because
// it begins at 1 after a restart.
func newestOnly(all []journal.WrittenRecord) []journal.WrittenRecord {
	slices.SortStableFunc(all, func(a, b journal.WrittenRecord) int { return b.Written.Compare(a.Written) })
	seen := map[string][]time.Time{}
	return slices.DeleteFunc(all, func(w journal.WrittenRecord) bool {
		r := w.Record
		key := r.ID + " " + strings.Join(r.Observers, " ")
		isOlder := slices.ContainsFunc(seen[key], func(begin time.Time) bool {
			return r.IsSameIncident(incident.Record{ID: r.ID, Begin: incident.Point{At: begin}})
		})
		seen[key] = append(seen[key], r.Begin.At)
		return isOlder
	})
}

func withoutTimes(written []journal.WrittenRecord) []incident.Record {
	records := make([]incident.Record, len(written))
	for i, w := range written {
		records[i] = w.Record
	}
	return records
}

// nodes returns the nodes whose records were read, and the members of the cluster.
func (h History) nodes() []string {
	nodes := slices.Concat(h.log.Nodes(), slices.Collect(maps.Keys(h.kept)), h.members)
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
