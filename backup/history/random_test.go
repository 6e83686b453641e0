package history

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/internal/system/binlog"
	"holdfast/internal/system/binlog/binlogtest"
)

// simulatedNode counts GTIDs, and logs, as a server does.
type simulatedNode struct {
	name            string
	counter, logged uint64
	from            uint64 // where its logs begin
	files           []*binlogtest.Log
}

// simulation is a cluster. Each step takes a second, so the time identifies a transaction.
type simulation struct {
	*testing.T
	*rand.Rand
	nodes   []*simulatedNode
	step    uint64
	seqno   int64
	history []time.Time // of the transactions that the cluster has
	catalog catalog.Catalog
	ends    map[string]int // the length of history in each backup
	story   []string
}

func gtidOf(number uint64) catalog.GTID { return catalog.GTID{Domain: 1, Server: 1, Seqno: number} }

func (s *simulation) now() time.Time { return binlogtest.Time(s.step) }

func (s *simulation) rotate(n *simulatedNode, mark string) {
	n.files = append(n.files, binlogtest.Parse(fmt.Sprintf("%s%d@%d", mark, n.logged, s.step)))
}

// log lets a node count a transaction, and log it.
func (s *simulation) log(n *simulatedNode, isDDL bool) {
	n.counter++
	n.logged = n.counter
	file := n.files[len(n.files)-1].BeginAt(s.now(), n.counter, isDDL)
	if isDDL {
		file.Statement("TRUNCATE t")
	} else {
		file.Add(binlogtest.Rows, "row").Add(binlogtest.XID, binlogtest.Number(uint64(s.seqno), 8))
	}
}

// commit adds a transaction to the cluster. The node silent, if there is one, does not log it.
func (s *simulation) commit(isDDL bool, silent *simulatedNode) {
	s.seqno++
	s.history = append(s.history, s.now())
	for _, n := range s.nodes {
		if n == silent {
			n.counter++
		} else {
			s.log(n, isDDL)
		}
	}
}

// transferState replaces the logs of a node. It then counts as its donor does.
func (s *simulation) transferState(n, donor *simulatedNode) {
	s.seqno += 2
	n.counter, n.logged, n.from, n.files = donor.counter, donor.logged, donor.logged, nil
	s.rotate(n, "^^")
}

// write writes the logs of a node into a new directory.
func (s *simulation) write(n *simulatedNode) []string {
	directory := filepath.Join(s.TempDir(), "logs")
	if err := os.Mkdir(directory, 0o700); err != nil {
		s.Fatal(err)
	}
	var paths []string
	for i, file := range n.files {
		paths = append(paths, file.Write(s.T, directory, i+1))
	}
	return paths
}

func (s *simulation) archive(n *simulatedNode) {
	paths := s.write(n)
	_, first, err1 := binlog.ReadFirst(s.Context(), paths, 1)
	_, last, err2 := binlog.ReadLast(s.Context(), paths, 1, math.MaxUint64)
	if err := errors.Join(err1, err2); err != nil {
		s.Fatal(err)
	}
	s.catalog.Logs = append(s.catalog.Logs, catalog.Logs{
		Node: n.name, Time: s.now(), Archived: s.now(), From: gtidOf(n.from), To: gtidOf(n.logged), Snapshot: filepath.Dir(paths[0]),
		HasPositions: true, First: first, Last: last, Applied: catalog.Position{Number: n.counter, Seqno: s.seqno},
	})
}

func (s *simulation) backUp(n *simulatedNode) {
	s.commit(false, nil) // the marker
	last := catalog.Position{Number: n.logged, Seqno: s.seqno}
	for range s.IntN(3) {
		if s.step++; s.IntN(2) == 0 {
			s.seqno++ // a conflict
		} else {
			s.commit(true, nil)
		}
	}
	id := fmt.Sprint("b", s.step)
	s.ends[id] = len(s.history)
	s.catalog.Backups = append(s.catalog.Backups, catalog.Backup{ID: id, Node: n.name, Begun: s.now(), Time: s.now(), GTID: gtidOf(n.logged), Last: last, Seqno: s.seqno})
}

// act does one random thing. db3 never loses its logs or a transaction in them, so the store has all.
func (s *simulation) act() {
	s.step++
	n, victim := s.nodes[s.IntN(3)], s.nodes[s.IntN(2)]
	actions := []struct {
		name   string
		weight int
		do     func()
	}{
		{"rows", 8, func() { s.commit(false, nil) }},
		{"DDL", 4, func() { s.commit(true, nil) }},
		{"unlogged on " + victim.name, 2, func() { s.commit(s.IntN(2) == 0, victim) }},
		{"failure", 3, func() {
			s.seqno++
			for _, n := range s.nodes {
				n.counter++
			}
		}},
		{"conflict", 1, func() { s.seqno++ }},
		{"rotate " + n.name, 2, func() { s.rotate(n, "^") }},
		{"archive " + n.name, 3, func() { s.archive(n) }},
		{"backup " + n.name, 1, func() { s.backUp(n) }},
		{"SST " + victim.name, 1, func() { s.transferState(victim, s.nodes[2]) }},
		{"bootstrap " + n.name, 1, func() {
			s.seqno += 3
			n.counter = n.logged
			for _, n := range s.nodes {
				s.rotate(n, "^^")
			}
		}},
		{"vote " + victim.name, 1, func() {
			s.seqno++
			s.log(victim, false)
			s.archive(victim)
			s.catalog = s.catalog.WithFaults(catalog.Fault{Kind: catalog.Outvoted, Node: victim.name, Time: s.now()})
			s.step += 2
			s.transferState(victim, s.nodes[2])
		}},
	}
	for left := s.IntN(27); ; actions = actions[1:] {
		if left -= actions[0].weight; left < 0 {
			s.story = append(s.story, fmt.Sprint(s.step, " ", actions[0].name))
			actions[0].do()
			return
		}
	}
}

// check fails the test unless the logs lead from a backup to exactly this length of the history.
func (s *simulation) check(base catalog.Backup, target catalog.Target, end int) {
	r, err := Join(s.Context(), directories{}, s.catalog, base, target, s.TempDir())
	var got, want []int
	for _, file := range r.Files {
		err = errors.Join(err, binlog.ReadTransactions(s.Context(), file, 1, func(t binlog.Transaction) bool {
			got = append(got, int(t.Time.Sub(binlogtest.Time(0)).Seconds()))
			return true
		}))
	}
	for _, at := range s.history[s.ends[base.ID]:end] {
		want = append(want, int(at.Sub(binlogtest.Time(0)).Seconds()))
	}
	if err != nil || !slices.Equal(got, want) {
		s.Fatalf("from %s to %+v: %v\ngot  %v\nwant %v\n%s\n%q", base.ID, target, err, got, want, strings.Join(s.story, ", "), r.Notes())
	}
}

// TestRandomHistories: whatever happens to the logs of two nodes, and however the numbers drift, the joined transactions
// are exactly those of the cluster.
func TestRandomHistories(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := &simulation{T: t, Rand: rand.New(rand.NewPCG(seed, 0)), seqno: 100, step: 20, ends: map[string]int{}}
			for _, name := range []string{"db1", "db2", "db3"} {
				s.nodes = append(s.nodes, &simulatedNode{name: name, counter: 10, logged: 10, from: 10})
				s.rotate(s.nodes[len(s.nodes)-1], "^")
			}
			s.backUp(s.nodes[s.IntN(3)])
			for range 30 {
				s.act()
			}
			for _, i := range s.Perm(3) {
				s.step++
				s.archive(s.nodes[i])
			}
			for i, base := range s.catalog.Backups {
				s.check(base, catalog.Target{}, len(s.history))
				if end := s.ends[base.ID] + s.IntN(10); end < len(s.history) {
					s.check(base, catalog.Target{Before: s.history[end]}, end)
				}
				for _, later := range s.catalog.Backups[i+1:] {
					s.check(base, catalog.Target{To: later.Cursor()}, s.ends[later.ID])
				}
			}
		})
	}
}
