package equal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/equality"
)

// Differences has the objects in which each node differs from the reference. An equal node has no entry.
type Differences map[string][]equality.Object

// Objects returns the objects in which any node differs.
func (d Differences) Objects() []equality.Object {
	all := slices.Concat(slices.Collect(maps.Values(d))...)
	return slices.Compact(slices.SortedFunc(slices.Values(all), equality.Compare))
}

// Comparison compares some nodes with one of them.
type Comparison struct {
	Cluster
	Nodes     []string // with the reference
	Reference string
	// NewColumns has the columns that DDL has added or changed, by table. Unless it is nil, a repair overwrites only these.
	NewColumns map[equality.Object][]string
}

const (
	// confirmedObjects limits the size of a message. A node that differs in so many objects needs a state transfer anyway.
	confirmedObjects = 500
	bucketsInMessage = 8
)

// Definitions compares all definitions and accounts. It also returns the pulses afterwards.
func (c Comparison) Definitions(ctx context.Context) (Differences, map[string]equality.Pulse, error) {
	answers, err := c.askAll(ctx, c.Nodes, Request{Do: "summary"})
	if err != nil {
		return nil, nil, err
	}
	var unequal []int
	for b, sum := range answers[c.Reference].Sums {
		if slices.ContainsFunc(c.Nodes, func(node string) bool { return len(answers[node].Sums) <= b || answers[node].Sums[b] != sum }) {
			unequal = append(unequal, b)
		}
	}
	var suspects []equality.Object
	for some := range slices.Chunk(unequal, bucketsInMessage) {
		lists, err := c.askAll(ctx, c.Nodes, Request{Do: "list", Buckets: some})
		if err != nil {
			return nil, nil, err
		}
		suspects = append(suspects, c.differing(lists).Objects()...)
	}
	found := Differences{}
	// The nodes do not read at one moment. But if none has begun DDL from the end of a round to the end of the next but one, and
	// each has caught up in each round, then the round between has read them at one position, as far as DDL goes.
	for round := 0; round < 3 && len(suspects) > 0; round++ {
		later, err := c.askAll(ctx, c.Nodes, Request{Do: "reread", Objects: suspects[:min(len(suspects), confirmedObjects)]})
		if err != nil {
			return nil, nil, err
		}
		hasChanged := func(node string) bool { return later[node].Pulse.Statements != answers[node].Pulse.Statements }
		confirmed := c.differing(later)
		if round > 0 && (slices.ContainsFunc(c.Nodes, hasChanged) || !maps.EqualFunc(found, confirmed, slices.Equal)) {
			return nil, nil, errInterrupted
		}
		if found, answers = confirmed, later; len(found) == 0 {
			suspects = suspects[min(len(suspects), confirmedObjects):]
			round = -1
		}
	}
	pulses := map[string]equality.Pulse{}
	for node, a := range answers {
		pulses[node] = a.Pulse
	}
	return found, pulses, nil
}

func (c Comparison) differing(answers map[string]Answer) Differences {
	digests, isLocal, isAltered := map[equality.Object]map[string]entry{}, map[equality.Object]bool{}, map[equality.Object]bool{}
	for node, a := range answers {
		for _, e := range a.Entries {
			if digests[e.Object] == nil {
				digests[e.Object] = map[string]entry{}
			}
			digests[e.Object][node], isLocal[e.Object] = e, isLocal[e.Object] || e.IsLocal
			isAltered[e.Object] = isAltered[e.Object] || e.IsAltered
		}
	}
	found := Differences{}
	for _, o := range slices.SortedFunc(maps.Keys(digests), equality.Compare) {
		for _, node := range c.Nodes {
			own, reference := digests[o][node], digests[o][c.Reference]
			if !isLocal[o] && own.Digest != reference.Digest && (!isAltered[o] || own.Core != reference.Core) {
				found[node] = append(found[node], o)
			}
		}
	}
	return found
}

// Tables returns the tables whose rows are replicated. [Comparison.Definitions] must have run.
func (c Comparison) Tables(ctx context.Context) ([]equality.Object, error) {
	var tables []equality.Object
	for first := 0; first < buckets; first += bucketsInMessage {
		r := Request{Do: "list"}
		for b := range bucketsInMessage {
			r.Buckets = append(r.Buckets, first+b)
		}
		a, err := c.ask(ctx, c.Reference, r)
		if err != nil {
			return nil, err
		}
		for _, e := range a.Entries {
			if e.HasRows {
				tables = append(tables, e.Object)
			}
		}
	}
	return slices.SortedFunc(slices.Values(tables), equality.Compare), nil
}

// suspectSamples returns the tables whose first rows are not the same just now.
func (c Comparison) suspectSamples(ctx context.Context, tables []equality.Object) (suspects []equality.Object, err error) {
	for some := range slices.Chunk(tables, 200) {
		answers, err := c.askAll(ctx, c.Nodes, Request{Do: "samples", Objects: some})
		if err != nil {
			return nil, err
		}
		for i, o := range some {
			if slices.ContainsFunc(c.Nodes, func(node string) bool { return answers[node].Sums[i] != answers[c.Reference].Sums[i] }) {
				suspects = append(suspects, o)
			}
		}
	}
	return suspects, nil
}

const (
	largeChunk = 20000 // rows that have one checksum
	smallChunk = 1000  // rows that have a checksum each, or are rewritten in one transaction
	// stableRounds is how often the nodes must show the same different values. A row can go back and forth between two.
	stableRounds = 10
)

// ErrChanging means that a table could not be compared.
var ErrChanging = errors.New("the table has no primary key, and clients change it all the time")

// Rows adds a table to the differences of each node that has other rows. A node with another definition is left out.
func (c Comparison) Rows(ctx context.Context, o equality.Object, found Differences) error {
	_, err := c.rows(ctx, o, false, found)
	return err
}

// rows also reports whether the rows differ in new columns, as they do after a statement that has computed values.
func (c Comparison) rows(ctx context.Context, o equality.Object, isSample bool, found Differences) (isInNew bool, err error) {
	o.Kind = equality.Table
	rows := equality.Object{Kind: equality.Rows, Database: o.Database, Name: o.Name}
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(node string) bool {
		return slices.Contains(found[node], o) || slices.Contains(found[node], rows)
	})
	if len(c.Nodes) < 2 {
		return false, nil
	}
	err = c.walk(ctx, o, isSample, func(_ keyRange, byNode map[string]rowDifference) (bool, error) {
		for node, d := range byNode {
			if isInNew = isInNew || d.isInNew; !slices.Contains(found[node], rows) {
				found[node] = append(found[node], rows)
			}
		}
		return slices.ContainsFunc(c.Nodes, func(node string) bool { return node != c.Reference && !slices.Contains(found[node], rows) }), nil
	})
	return isInNew, err
}

// rowDifference is how a node differs in some rows.
type rowDifference struct {
	// isInKeys: a row is missing or has another unique value, so a replicated statement could fail on the node.
	isInKeys         bool
	isInNew, isInOld bool // the columns in [Comparison.NewColumns], and the others
}

// walk calls visit with each small chunk in which nodes differ, until it returns false.
func (c Comparison) walk(ctx context.Context, o equality.Object, isSample bool, visit func(keyRange, map[string]rowDifference) (bool, error)) error {
	request := func(do string, r keyRange, n int64) Request {
		return Request{Do: do, Objects: []equality.Object{o}, Range: r, Number: n, Columns: c.NewColumns[o]}
	}
	var chunks func(all keyRange, size int64) (bool, error)
	chunks = func(all keyRange, size int64) (goesOn bool, err error) {
		for r := (keyRange{Until: all.After}); ; {
			bound, err := c.ask(ctx, c.Reference, request("bound", keyRange{r.Until, all.Until}, size))
			if err != nil {
				return false, err
			}
			if r = (keyRange{r.Until, bound.Key}); bound.Key == nil {
				r.Until = all.Until
			} else if slices.Equal(r.After, r.Until) {
				return false, fmt.Errorf("the primary key of %s does not order its rows", o.TableName())
			}
			var byNode map[string]rowDifference
			switch goesOn = true; {
			case !bound.Is:
				byNode, err = c.compareWhole(ctx, request("sum", r, map[bool]int64{true: largeChunk}[isSample]))
			case size == smallChunk:
				byNode, err = c.compareEach(ctx, request("hashes", r, 4*smallChunk))
			default:
				var isEqual bool
				if isEqual, err = c.haveEqualSums(ctx, request("sum", r, 0)); err == nil && !isEqual {
					goesOn, err = chunks(r, smallChunk)
				}
			}
			if len(byNode) > 0 {
				goesOn, err = visit(r, byNode)
			}
			if err != nil || !goesOn || bound.Key == nil || isSample {
				return goesOn, err
			}
		}
	}
	_, err := chunks(keyRange{}, map[bool]int64{true: smallChunk, false: largeChunk}[isSample])
	return err
}

// haveEqualSums tries twice, because a write can fall between the readings of the nodes.
func (c Comparison) haveEqualSums(ctx context.Context, r Request) (bool, error) {
	for range 2 {
		answers, err := c.askAll(ctx, c.Nodes, r)
		isOther := func(node string) bool { return !slices.Equal(answers[node].Sums, answers[c.Reference].Sums) }
		if err != nil || !slices.ContainsFunc(c.Nodes, isOther) {
			return err == nil, err
		}
	}
	return false, nil
}

// compareEach finds the rows that differ, and change on no node. A row that changes is equal afterwards, because Galera
// replicates all its columns.
func (c Comparison) compareEach(ctx context.Context, r Request) (map[string]rowDifference, error) {
	first, err := c.askAll(ctx, c.Nodes, r)
	if err != nil {
		return nil, err
	}
	type suspect struct{ node, key string }
	suspects, reference := map[suspect]bool{}, first[c.Reference].Values
	for node, a := range first {
		for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(reference)), maps.Keys(a.Values)) {
			if a.Values[key] != reference[key] {
				suspects[suspect{node, key}] = true
			}
		}
	}
	for round := 1; len(suspects) > 0 && round < stableRounds; round++ {
		later, err := c.askAll(ctx, c.Nodes, r)
		if err != nil {
			return nil, err
		}
		maps.DeleteFunc(suspects, func(s suspect, _ bool) bool {
			return later[s.node].Values[s.key] != first[s.node].Values[s.key] || later[c.Reference].Values[s.key] != reference[s.key]
		})
	}
	byNode := map[string]rowDifference{}
	for s := range suspects {
		own, other, d := strings.Fields(first[s.node].Values[s.key]), strings.Fields(reference[s.key]), byNode[s.node]
		if len(own) != 3 || len(other) != 3 { // a row is missing, or has another key
			byNode[s.node] = rowDifference{true, d.isInNew || first[c.Reference].IsNew, true}
			continue
		}
		byNode[s.node] = rowDifference{d.isInKeys || own[0] != other[0], d.isInNew || own[1] != other[1], d.isInOld || own[2] != other[2]}
	}
	return byNode, nil
}

// compareWhole compares a table without a primary key, which has only one checksum.
func (c Comparison) compareWhole(ctx context.Context, r Request) (map[string]rowDifference, error) {
	var last map[string]Answer
	for round, stable, began := 0, 0, time.Now(); round < 3*stableRounds; round++ {
		answers, err := c.askAll(ctx, c.Nodes, r)
		if err != nil || r.Number > 0 && answers[c.Reference].Sums[0] == strconv.FormatInt(r.Number, 10) { // such a sample has no order
			return nil, err
		}
		byNode := map[string]rowDifference{}
		for node, a := range answers {
			if !slices.Equal(a.Sums, answers[c.Reference].Sums) {
				reference := answers[c.Reference].Sums
				byNode[node] = rowDifference{isInKeys: true, isInNew: a.Sums[0] == reference[0] && a.Sums[2] != reference[2]}
			}
		}
		if stable++; !maps.EqualFunc(last, answers, func(a, b Answer) bool { return slices.Equal(a.Sums, b.Sums) }) {
			stable = 0
		}
		isLarge := time.Since(began) > time.Minute
		if last = answers; len(byNode) == 0 || stable == stableRounds || isLarge && stable >= 2 {
			return byNode, nil
		} else if isLarge && round >= 4 {
			break
		}
	}
	return nil, ErrChanging
}
