package convert

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"holdfast/cluster/state"
)

// Cluster reaches the workers of all nodes.
type Cluster struct {
	Nodes []string
	Own   *Worker
	// Ask returns the answers of the workers of the other nodes to a question.
	Ask func(question string) [][]byte
	// Say prints a result or the progress.
	Say func(string)

	run    string
	serial int
	// hasAltered: the present table may be InnoDB on a node, also on one that no longer answers.
	hasAltered bool
}

const (
	// silenceLimit is how long a node may not answer.
	silenceLimit = 15 * time.Second
	// progressTime is the longest time without a message.
	progressTime = 10 * time.Second
	pollPause    = 100 * time.Millisecond
)

// runJobs runs a job on each of some nodes, and returns their outcomes. After an error, the other jobs have ended too, and
// the outcomes of those that have succeeded are returned.
func (c *Cluster) runJobs(ctx context.Context, jobs map[string]job) (map[string]outcome, error) {
	c.serial++
	text, _ := json.Marshal(request{Run: c.run, Asker: c.Own.Node, Serial: c.serial, Jobs: jobs}) // it has only plain values
	outcomes, failures, heard := map[string]outcome{}, map[string]error{}, map[string]time.Time{}
	for started, printed := time.Now(), time.Now(); ; time.Sleep(pollPause) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		answers := c.exchange(ctx, questionPrefix+string(text))
		var waiting []string
		for _, node := range slices.Sorted(maps.Keys(jobs)) {
			a, hasAnswered := answers[node]
			if _, isKnown := heard[node]; hasAnswered || !isKnown {
				heard[node] = time.Now()
			}
			switch _, isDone := outcomes[node]; {
			case isDone || failures[node] != nil:
			case a.Outcome != nil && a.Outcome.Error != "":
				failures[node] = fmt.Errorf("on %s: %s", node, a.Outcome.Error)
			case a.Outcome != nil:
				outcomes[node] = *a.Outcome
			case a.BusyWith != "" && time.Since(started) > leaseTime+answerTime:
				failures[node] = fmt.Errorf("holdfast-cluster convert also runs on %s; wait until it has ended", a.BusyWith)
			case !hasAnswered && (time.Since(heard[node]) > silenceLimit || jobs[node].Operation == end):
				failures[node] = fmt.Errorf("%s does not answer, and may have rows that the others lack; convert needs Corosync, %s and this version of holdfast-cluster on every node", node, state.Service)
			default:
				waiting = append(waiting, node)
			}
		}
		if len(waiting) == 0 {
			for _, node := range slices.Sorted(maps.Keys(failures)) {
				return outcomes, failures[node]
			}
			return outcomes, nil
		}
		if time.Since(printed) >= progressTime {
			printed = time.Now()
			c.Say(fmt.Sprintf("waiting for %.0f s: %s %s", time.Since(started).Seconds(), waiting[0], jobs[waiting[0]].describe()))
		}
	}
}

// describe completes a sentence about the node that runs the job.
func (j job) describe() string {
	switch j.Operation { //nolint:exhaustive // the others are quick, unless they wait
	case begin:
		return "works for an earlier run, or catches up"
	case inspect:
		return "computes the checksum of " + j.Table.String()
	case number, fill:
		return "copies the rows of " + j.Table.String()
	case alter:
		return "changes the engine of " + j.Table.String()
	}
	return "waits for a lock, or catches up"
}

// exchange sends a question to all workers, and returns their answers by node.
func (c *Cluster) exchange(ctx context.Context, question string) map[string]answer {
	var own []byte
	var others [][]byte
	state.Together(func() { own = c.Own.Answer(ctx, question) }, func() { others = c.Ask(question) })
	answers := map[string]answer{}
	for _, text := range append(others, own) {
		if a := (answer{}); json.Unmarshal(text, &a) == nil {
			answers[a.Worker] = a
		}
	}
	return answers
}

// onAll runs a job on all nodes.
func (c *Cluster) onAll(ctx context.Context, j job) (map[string]outcome, error) {
	return c.runJobs(ctx, sameJob(c.Nodes, j))
}

func sameJob(nodes []string, j job) map[string]job {
	jobs := map[string]job{}
	for _, node := range nodes {
		jobs[node] = j
	}
	return jobs
}

// on runs a job on one node.
func (c *Cluster) on(ctx context.Context, node string, j job) (outcome, error) {
	outcomes, err := c.runJobs(ctx, map[string]job{node: j})
	return outcomes[node], err
}

// inspect returns the copies of a table, by node.
func (c *Cluster) inspect(ctx context.Context, t Table) (map[string]Copy, error) {
	outcomes, err := c.onAll(ctx, job{Operation: inspect, Table: t})
	copies := map[string]Copy{}
	for node, o := range outcomes {
		if o.Copy != nil {
			copies[node] = *o.Copy
		}
	}
	return copies, err
}

// list returns the union of the listings of some nodes.
func (c *Cluster) list(ctx context.Context, nodes []string, only []Table) (listing, error) {
	outcomes, err := c.runJobs(ctx, sameJob(nodes, job{Operation: list, Only: only}))
	union := func(field func(listing) []Table) []Table {
		byName := map[string]Table{}
		for _, o := range outcomes {
			for _, t := range field(o.Listing) {
				byName[t.Quoted()] = t
			}
		}
		var tables []Table
		for _, name := range slices.Sorted(maps.Keys(byName)) {
			tables = append(tables, byName[name])
		}
		return tables
	}
	return listing{
		Others: union(func(l listing) []Table { return l.Others }), Frozen: union(func(l listing) []Table { return l.Frozen }),
		Altered: union(func(l listing) []Table { return l.Altered }), Noted: union(func(l listing) []Table { return l.Noted }),
		Leftovers: union(func(l listing) []Table { return l.Leftovers }),
	}, err
}
