//go:build mariadb

package convert

import (
	"encoding/json"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/tests/mariadbtest"
)

// nodes are three real servers, whose workers run in this process.
type nodes struct {
	servers []*mariadbtest.Server
	workers []*Worker
	// onJob is called with each request of a run on db1, before the other nodes get it.
	onJob func(request)
}

func startNodes(t *testing.T) *nodes {
	t.Helper()
	first := mariadbtest.Start(t, "innodb_flush_log_at_trx_commit = 2")
	n := &nodes{servers: []*mariadbtest.Server{first, first.StartPeer(t, 1), first.StartPeer(t, 2)}}
	for i, s := range n.servers {
		n.workers = append(n.workers, &Worker{Node: "db" + string(rune('1'+i)), Server: Server{Client: s.Client()}})
	}
	return n
}

// sql runs statements on the node db1, db2 or db3, in the database d.
func (n *nodes) sql(t *testing.T, node int, statements string) string {
	t.Helper()
	return n.servers[node-1].Query(t, "SET wsrep_sync_wait = 15; USE d;\n"+statements)
}

func (n *nodes) setMode(t *testing.T, mode string) {
	t.Helper()
	for _, s := range n.servers {
		s.Query(t, "SET wsrep_sync_wait = 15; SELECT 1; SET GLOBAL wsrep_mode = '"+mode+"'")
	}
}

// reset creates the database d again. The statements for each node run under the default wsrep_mode, which then gets mode.
func (n *nodes) reset(t *testing.T, mode string, statements ...string) {
	t.Helper()
	n.setMode(t, "")
	n.onJob = nil
	n.servers[0].Query(t, "DROP DATABASE IF EXISTS d; CREATE DATABASE d")
	for i, text := range statements {
		n.sql(t, i+1, text)
	}
	n.setMode(t, mode)
}

// cluster returns the cluster for a command on db1.
func (n *nodes) cluster(t *testing.T) *Cluster {
	t.Helper()
	onJob := n.onJob
	return &Cluster{
		Nodes: []string{"db1", "db2", "db3"}, Own: &Worker{Node: "db1", Server: n.workers[0].Server}, Say: func(text string) { t.Log(text) },
		Ask: func(question string) [][]byte {
			if r := (request{}); onJob != nil && json.Unmarshal([]byte(strings.TrimPrefix(question, questionPrefix)), &r) == nil {
				onJob(r)
			}
			answers := make([][]byte, 2)
			state.Together(
				func() { answers[0] = n.workers[1].Answer(t.Context(), question) },
				func() { answers[1] = n.workers[2].Answer(t.Context(), question) })
			return answers
		},
	}
}

func (n *nodes) convert(t *testing.T, o Options) Result {
	t.Helper()
	result, err := n.cluster(t).Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// convertUntil runs a conversion that stops for ever, as after a kill, at the first request for which isLast is true.
// It reports whether there was such a request.
func (n *nodes) convertUntil(t *testing.T, o Options, isLast func(request) bool) bool {
	t.Helper()
	ended := make(chan bool)
	n.onJob = func(r request) {
		if isLast(r) {
			ended <- true
			select {}
		}
	}
	c := n.cluster(t)
	n.onJob = nil
	go func() {
		if _, err := c.Run(t.Context(), o); err != nil {
			t.Error(err)
		}
		ended <- false
	}()
	isKilled := <-ended
	c.Own.Answer(t.Context(), questionPrefix+`{"asker":"db1","jobs":{"db1":{"operation":"begin"}}}`) // ends the job of db1
	return isKilled
}

func (r request) has(o operation) bool {
	return r.Jobs["db1"].Operation == o || r.Jobs["db2"].Operation == o || r.Jobs["db3"].Operation == o
}

// checkAll checks the output of statements on all nodes.
func (n *nodes) checkAll(t *testing.T, statements, want string) {
	t.Helper()
	for node := 1; node <= len(n.servers); node++ {
		if got := n.sql(t, node, statements); got != want {
			t.Errorf("db%d: %s\n%.2000s\nwant\n%.2000s", node, statements, got, want)
		}
	}
}

// checkFinished checks that all nodes are members, and have only InnoDB tables, and nothing of convert.
func (n *nodes) checkFinished(t *testing.T) {
	t.Helper()
	n.checkAll(t, `SELECT TABLE_NAME FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'd' AND (ENGINE <> 'InnoDB' OR TABLE_NAME LIKE 'holdfast%');
		SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_NAME LIKE 'holdfast%'; SHOW STATUS LIKE 'wsrep_cluster_size'`, "wsrep_cluster_size\t3")
}

const strict = plan.Mode
