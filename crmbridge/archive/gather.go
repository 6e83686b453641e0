package archive

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/sla"
)

// Gathered are the parts for a report.
type Gathered struct {
	Parts []Part
	Peers []Peer
	// Problems are sentences about what could not be read.
	Problems []string
}

// Gather returns the parts that a report on a window needs: those of the store, and those that only the daemons
// have. It changes no file.
func Gather(ctx context.Context, s Store, ask Asker, window sla.Span) Gathered {
	var g Gathered
	names, err := s.List()
	if err != nil {
		g.Problems = append(g.Problems, fmt.Sprintf("The kept records were not read: %v; run the command as root.", err))
	}
	lists, err := ask.put(ctx, question{IsForReport: true})
	if err != nil && len(lists) == 0 {
		g.Problems = append(g.Problems, fmt.Sprintf("The other nodes were not asked: %v; run the command as root, on a node where Corosync runs.", err))
	}
	fetched := map[string]File{}
	f := fetch{ask: ask, have: newIndex(names), use: func(files []File) error {
		for _, file := range files {
			fetched[file.Name.key()] = file
		}
		return nil
	}}
	g.Peers, _ = f.fromAll(ctx, lists) // use returns no error
	g.read(slices.Sorted(maps.Values(f.have)), window, func(n Name) (Part, error) {
		if file, isFetched := fetched[n.key()]; isFetched {
			return file.Part()
		}
		p, err := s.part(n)
		if err != nil {
			delete(f.have, n.key())
			_, _ = f.fromAll(ctx, slices.DeleteFunc(slices.Clone(lists), func(a answer) bool { return !slices.Contains(g.Peers, a.Peer) }))
			if file, isFetched := fetched[n.key()]; isFetched {
				return file.Part()
			}
			f.have[n.key()] = n // so that it is not asked for again
		}
		return p, err
	})
	return g
}

// Stored is like [Gather], but reads only the store, and no day after the one with the time until.
func Stored(s Store, since, until time.Time) Gathered {
	var g Gathered
	names, err := s.List()
	if err != nil {
		g.Problems = append(g.Problems, fmt.Sprintf("The kept records were not read: %v; run the command as root.", err))
	}
	g.read(slices.DeleteFunc(names, func(n Name) bool { return n.day() > day(until) }), sla.Span{From: since, To: until}, s.part)
	return g
}

func (s Store) part(n Name) (Part, error) {
	f, err := s.Get(n)
	if err != nil {
		return Part{}, err
	}
	return f.Part()
}

// read reads the parts that concern a window, so that its cost does not grow with the history. An interruption can last for
// any time. So on each side it goes on until a record shows the service up, and then for one more day, which has the other
// nodes' records of the same incident.
func (g *Gathered) read(names []Name, window sla.Span, get func(Name) (Part, error)) {
	var problems []error
	add := func(n Name) Part {
		p, err := get(n)
		if err != nil {
			problems = append(problems, err)
			return Part{}
		}
		g.Parts = append(g.Parts, p)
		return p
	}
	end, _ := slices.BinarySearch(names, Name(day(window.To.Add(24*time.Hour))))
	var firstDay, lastDay string
	for i := end - 1; i >= 0 && names[i].day() >= firstDay; i-- {
		for _, r := range add(names[i]).Records {
			if up := serviceUp(r.Record); firstDay == "" && !up.IsZero() && up.Before(window.From) && r.Record.End.At.Before(window.From) {
				firstDay = day(r.Record.Begin.At.Add(-24 * time.Hour))
			}
		}
	}
	for ; end < len(names) && (lastDay == "" || names[end].day() <= lastDay); end++ {
		for _, r := range add(names[end]).Records {
			if lastDay == "" && serviceUp(r.Record).After(window.To) {
				lastDay = day(r.Written.Add(24 * time.Hour))
			}
		}
	}
	// The newest day of each node shows until when its records are known.
	newest := map[string]string{}
	for _, n := range slices.Backward(names[end:]) {
		if newest[n.node()] = cmp.Or(newest[n.node()], n.day()); newest[n.node()] != n.day() {
			continue
		}
		if p, err := get(n); err == nil {
			g.Parts = append(g.Parts, Part{Node: p.Node, Period: p.Period})
		}
	}
	if len(problems) > 0 {
		g.Problems = append(g.Problems, fmt.Sprintf("%d of the files with kept records were not read: %v.", len(problems), problems[0]))
	}
}

// serviceUp returns a time at which a record proves that all earlier interruptions have ended; zero if there is none. The
// record of a node that was cut off proves nothing.
func serviceUp(r incident.Record) time.Time {
	if r.Open || r.Cause.Kind == incident.QuorumLoss || r.Cause.Kind == incident.ServiceUnseen {
		return time.Time{}
	}
	return r.ServiceUp().At
}
