package archive

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/crmbridge/incident"
)

// Gathered are the parts for a report.
type Gathered struct {
	Parts []Part
	Peers []Peer
	// Problems are sentences about what could not be read.
	Problems []string
}

// Gather returns the parts that a report on the time after since needs: those of the store, and those that only the daemons
// have. It changes no file.
func Gather(ctx context.Context, s Store, ask Asker, since time.Time) Gathered {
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
	g.read(slices.Sorted(maps.Values(f.have)), since, func(n Name) (Part, error) {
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
	g.read(slices.DeleteFunc(names, func(n Name) bool { return n.day() > day(until) }), since, s.part)
	return g
}

func (s Store) part(n Name) (Part, error) {
	f, err := s.Get(n)
	if err != nil {
		return Part{}, err
	}
	return f.Part()
}

// read reads the parts from the newest back. An interruption can last for any time, so it goes on beyond since until a record
// shows the service up, and then for one more day, which has the other nodes' records of the same incident.
func (g *Gathered) read(names []Name, since time.Time, get func(Name) (Part, error)) {
	var firstDay string
	var problems []error
	for _, n := range slices.Backward(names) {
		if n.day() < firstDay {
			break
		}
		p, err := get(n)
		if err != nil {
			problems = append(problems, err)
			continue
		}
		g.Parts = append(g.Parts, p)
		for _, r := range p.Records {
			if firstDay == "" && showsServiceUp(r.Record, since) {
				firstDay = day(r.Record.Begin.At.Add(-24 * time.Hour))
			}
		}
	}
	if len(problems) > 0 {
		g.Problems = append(g.Problems, fmt.Sprintf("%d of the files with kept records were not read: %v.", len(problems), problems[0]))
	}
}

// showsServiceUp reports whether a record proves that all interruptions before its begin have ended before a time. The
// record of a node that was cut off proves nothing.
func showsServiceUp(r incident.Record, before time.Time) bool {
	if !r.End.At.Before(before) || r.Open || r.Cause.Kind == incident.QuorumLoss || r.Cause.Kind == incident.ServiceUnseen {
		return false
	}
	up := r.ServiceUp()
	return up.Known() && up.At.Before(before)
}
