package equal

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"holdfast/cib"
	"holdfast/cluster/state"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/verdict"
	"holdfast/internal/system/corosync/ask"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
)

// Pacemaker has the permanent attributes of the nodes.
type Pacemaker interface {
	Permanent(ctx context.Context) (cib.Values, error)
	SetPermanent(ctx context.Context, changes ...nodestate.Change) error
	DeletePermanent(ctx context.Context, node, name string) error
}

// Cluster compares and repairs the nodes.
type Cluster struct {
	Send      func(ctx context.Context, node string, r Request) (Answer, error)
	Pacemaker Pacemaker
	// WhyNoRestart returns why no server may stop now, or "".
	WhyNoRestart func() string
	Restart      func(ctx context.Context, node string) error // returns when the server has stopped, or later
	Say          func(message string)
}

// NewCluster returns the cluster of this machine. own is the node in this process; nil in a command.
func NewCluster(name string, own *Node, say func(string)) Cluster {
	var locks sync.Map // a process can be in a group of Corosync only once
	send := func(ctx context.Context, node string, r Request) (a Answer, err error) {
		if own != nil && node == name {
			return own.Answer(ctx, r), nil
		}
		lock, _ := locks.LoadOrStore(node, make(chan struct{}, 1))
		select {
		case lock.(chan struct{}) <- struct{}{}:
			defer func() { <-lock.(chan struct{}) }()
		case <-ctx.Done():
			return a, context.Cause(ctx)
		}
		ctx, cancel := context.WithTimeout(ctx, requestTime)
		defer cancel()
		question, _ := json.Marshal(r) // it has only plain values
		answers, err := group(node).Ask(ctx, "", string(question), func([]byte) bool { return true })
		if len(answers) == 0 {
			return a, cmp.Or(err, errors.New("no answer; start or upgrade holdfast-cluster.service there"))
		}
		return a, json.Unmarshal(answers[0], &a)
	}
	return Cluster{Send: send, Pacemaker: pacemaker.New(), WhyNoRestart: whyNoRestart, Restart: restart, Say: say}
}

// group has one group for each node, because the service both asks and answers.
func group(node string) ask.Group { return ask.Group("holdfast-equal-" + node) }

// Serve answers the other nodes, and the commands, until ctx ends or Corosync stops.
func (n *Node) Serve(ctx context.Context, name string) error {
	return group(name).Serve(ctx, name, func(question string) []byte {
		var r Request
		_ = json.Unmarshal([]byte(question), &r)  // then the request is unknown
		text, _ := json.Marshal(n.Answer(ctx, r)) // it has only plain values
		return text
	})
}

func whyNoRestart() string {
	text, _ := os.ReadFile(verdict.File) // then the verdict is unknown
	if v := verdict.Parse(text, time.Now()); !v.SurvivesLoss {
		return v.Summary
	}
	return ""
}

// restart lets the server end in order. The agent first moves the floating IPs away, and starts the server again.
func restart(ctx context.Context, node string) error {
	command := pacemaker.Restart(state.GaleraClone, node)
	_, err := program.Tool(command[0], command[1:]...).Run(ctx)
	return err
}

// ReadServerLog returns the last lines that the server has logged, to its file or to the journal.
func ReadServerLog(ctx context.Context) (string, error) {
	if config, _ := mariadb.ReadCachedConfig(); config.LogError != "" { // without a cache, it is the journal
		return program.Tool("tail", "--lines=5000", "--", config.LogError).Run(ctx)
	}
	return program.Tool("journalctl", "--unit=mariadb.service", "--no-pager", "--output=cat", "--since=-5min", "--lines=5000").Run(ctx)
}

// ask returns the answer of one node.
func (c Cluster) ask(ctx context.Context, node string, r Request) (Answer, error) {
	a, err := c.Send(ctx, node, r)
	if err == nil && a.Error != "" {
		err = errors.New(a.Error)
	}
	if err != nil {
		return Answer{}, fmt.Errorf("%s: %w", node, err)
	}
	return a, nil
}

// askAll asks the nodes at the same time.
func (c Cluster) askAll(ctx context.Context, nodes []string, r Request) (map[string]Answer, error) {
	return c.askEach(ctx, nodes, func(string) Request { return r })
}

func (c Cluster) askEach(ctx context.Context, nodes []string, request func(node string) Request) (map[string]Answer, error) {
	answers, failures := make([]Answer, len(nodes)), make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { answers[i], failures[i] = c.ask(ctx, node, request(node)) })
	}
	asking.Wait()
	byNode := map[string]Answer{}
	for i, node := range nodes {
		byNode[node] = answers[i]
	}
	return byNode, cmp.Or(failures...)
}

// RequireAll returns an error unless all nodes are synced, and have the same MariaDB.
func (c Cluster) RequireAll(ctx context.Context, nodes []string) error {
	answers, err := c.askAll(ctx, nodes, Request{Do: "pulse"})
	if err != nil {
		return fmt.Errorf("all servers must run: %w", err)
	}
	for _, node := range nodes {
		switch p, first := answers[node].Pulse, answers[nodes[0]].Pulse; {
		case !p.IsSynced:
			return fmt.Errorf("the server of %s is not synced; wait until its state transfer or backup has ended", node)
		case p.Version != first.Version:
			return fmt.Errorf("%s has MariaDB %s, and %s has %s; finish the upgrade first", node, p.Version, nodes[0], first.Version)
		}
	}
	return nil
}

// Records returns what is known about the nodes that differ.
func (c Cluster) Records(ctx context.Context) (map[string]equality.Record, error) {
	attributes, err := c.Pacemaker.Permanent(ctx)
	records := map[string]equality.Record{}
	for node, values := range attributes {
		if text := values[nodestate.Differs]; text != "" {
			records[node] = equality.ParseRecord(text)
		}
	}
	return records, err
}

// Record stores the result of a comparison of some nodes, and changes the CIB only if the result is new.
func (c Cluster) Record(ctx context.Context, nodes []string, reference string, found Differences) error {
	old, err := c.Records(ctx)
	// The marks come first, so that the floating IP never finds a node without one that differs.
	marksFirst := slices.SortedStableFunc(slices.Values(nodes), func(a, b string) int { return len(found[b]) - len(found[a]) })
	for _, node := range marksFirst {
		switch r := equality.NewRecord(reference, found[node]); {
		case err != nil, r.Format() == old[node].Format():
		case r.Count == 0:
			c.Say(node + " no longer counts as different")
			err = c.Pacemaker.DeletePermanent(ctx, node, nodestate.Differs)
		default:
			c.Say(r.Describe(node))
			err = c.Pacemaker.SetPermanent(ctx, nodestate.Change{Node: node, Name: nodestate.Differs, Value: r.Format()})
		}
	}
	return err
}
