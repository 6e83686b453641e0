package main

import (
	"context"
	"log/slog"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/agents/internal/arbitrator"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// fakeCluster is a cluster in which the server of db1 is down. servers are the nodes with a server.
type fakeCluster struct {
	servers   []string
	attribute string
	onUpdate  func(value string)
}

// Status returns a status with a promoted instance on each node in servers, and the attribute of db1.
func (f *fakeCluster) Status(context.Context) (*pacemaker.Status, error) {
	s := &pacemaker.Status{Attributes: pacemaker.Attributes{"db1": {nodestate.Arbitrator: f.attribute}}}
	for _, node := range f.servers {
		s.Instances = append(s.Instances, pacemaker.Instance{Resource: "galera", Agent: galeraAgent, Node: node, Promoted: true, Managed: true})
	}
	return s, nil
}

// Update sets the attribute of db1 to the value of each change, and calls onUpdate.
func (f *fakeCluster) Update(_ context.Context, changes ...pacemaker.Change) error {
	for _, c := range changes {
		f.attribute = c.Value
		f.onUpdate(c.Value)
	}
	return nil
}

// The node must have the attribute as long as garbd runs. Otherwise a node could bootstrap a second cluster.
func TestAttributeCoversArbitrator(t *testing.T) {
	var events []string
	var process *garbd
	cluster := &fakeCluster{servers: []string{"db2", "db3"}}
	cluster.onUpdate = func(value string) {
		if value == "" && process.process.Signal(endSignal) == nil {
			t.Error("the attribute was deleted while garbd runs")
		}
		events = append(events, "attribute "+value)
	}
	v := voter{
		settings: arbitrator.Settings{Resource: "galera", Node: "db1"}, read: readSettings, pacemaker: cluster, log: slog.New(slog.DiscardHandler),
		start: func(arbitrator.Settings) (*garbd, error) {
			events = append(events, "start")
			cmd := exec.Command("sleep", "60") //nolint:noctx // the voter ends it
			process = &garbd{ended: make(chan string, 1)}
			err := cmd.Start()
			process.process = cmd.Process
			go func() {
				_ = cmd.Wait()
				process.ended <- cmd.ProcessState.String()
			}()
			return process, err
		},
	}
	update := func() { // reads the cluster, and decides as after an hour without a change
		t.Helper()
		if _, err := v.readCluster(t.Context()); err != nil {
			t.Fatal(err)
		}
		v.since = time.Now().Add(-time.Hour)
		if _, err := v.update(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	update()
	update()
	cluster.servers = nil
	update()
	update()
	if want := []string{"attribute true", "start", "attribute "}; !slices.Equal(events, want) {
		t.Errorf("events %q, want %q", events, want)
	}
}

// All servers end while the agent writes the attribute. It must read the cluster again, and not start garbd.
func TestClusterChangesBeforeStart(t *testing.T) {
	cluster := &fakeCluster{servers: []string{"db2", "db3"}}
	cluster.onUpdate = func(string) { cluster.servers = nil }
	v := voter{
		settings: arbitrator.Settings{Resource: "galera", Node: "db1"}, read: readSettings, pacemaker: cluster, log: slog.New(slog.DiscardHandler),
		start: func(arbitrator.Settings) (*garbd, error) {
			t.Error("garbd was started, but no server runs")
			return nil, exec.ErrNotFound
		},
	}
	v.cluster.servers, v.since = 2, time.Now().Add(-time.Hour)
	for range 3 {
		if _, err := v.update(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if cluster.attribute != "" {
		t.Error("the attribute was not deleted")
	}
}

// Before a planned stop, the voter publishes its attribute. garbd starts when the server has left, never earlier, and at once.
// After a garbd that fails, the voter pauses.
func TestHandOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const leaves = time.Minute + time.Second
		begin := time.Now()
		cluster := &fakeCluster{servers: []string{"db2", "db3"}}
		cluster.onUpdate = func(value string) {
			if value == missingVoteMessage {
				t.Errorf("after %v, the attribute shows a missing vote", time.Since(begin))
			}
		}
		read := func() (arbitrator.Settings, error) {
			return arbitrator.Settings{Resource: "galera", Node: "db1", AwaitsServer: time.Since(begin) < leaves}, nil
		}
		var starts []time.Duration
		v := voter{pacemaker: cluster, log: slog.New(slog.DiscardHandler), read: read, start: func(arbitrator.Settings) (*garbd, error) {
			if starts = append(starts, time.Since(begin).Round(time.Second)); time.Since(begin) < leaves || cluster.attribute == "" {
				t.Error("garbd starts beside the server, or without the attribute")
			}
			process := &garbd{ended: make(chan string, 1)}
			process.ended <- "exit status 1"
			return process, nil
		}}
		v.settings, _ = read()
		ctx, cancel := context.WithTimeout(t.Context(), leaves+joinAfter+time.Second)
		defer cancel()
		if err, want := v.run(ctx, nil), []time.Duration{leaves, leaves + joinAfter}; err != nil || !slices.Equal(starts, want) {
			t.Errorf("garbd starts after %v, want %v; error %v", starts, want, err)
		}
	})
}

// The attribute shows a vote that has been missing for longer than a join takes, but not after the cluster has
// stopped needing it: the attribute would prevent a bootstrap.
func TestMissingVote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := &fakeCluster{servers: []string{"db2", "db3"}, onUpdate: func(string) {}}
		process := &garbd{}
		v := voter{
			settings: arbitrator.Settings{Resource: "galera", Node: "db1"}, read: readSettings, pacemaker: cluster, log: slog.New(slog.DiscardHandler),
			start: func(arbitrator.Settings) (*garbd, error) { return process, nil },
		}
		logLine := func(line string) func() {
			return func() {
				process.joined = make(chan struct{})
				process.forwardLog(strings.NewReader(line))
			}
		}
		for _, step := range []struct {
			name   string
			change func()
			wait   time.Duration
			want   string
		}{
			{"garbd starts", func() {}, joinAfter, "true"},
			{"it joins slowly", logLine("INFO: Shifting CLOSED -> OPEN (TO: 0)\n"), joinTimeout, "true"},
			{"it does not join", func() {}, time.Second, missingVoteMessage},
			{"it ends", func() { v.garbd, v.since = nil, time.Now() }, time.Second, missingVoteMessage},
			{"it starts again", func() {}, joinAfter, missingVoteMessage},
			{"it joins", logLine("INFO: Shifting JOINED -> SYNCED (TO: 7)\n"), time.Hour, "true"},
			{"another line has an arrow", logLine("INFO: Flow-control interval: 16 -> 23\n"), time.Hour, "true"},
			{"it is disconnected", logLine("INFO: Shifting SYNCED -> OPEN (TO: 9)\n"), time.Minute, missingVoteMessage},
			{"it is connected again", logLine("INFO: Restored state OPEN -> SYNCED (9)\n"), 0, "true"},
			{"it ends again", func() { v.garbd, v.start = nil, failToStart }, time.Minute, missingVoteMessage},
			{"all servers stop", func() { cluster.servers = nil }, 0, ""},
		} {
			step.change()
			for _, pause := range []time.Duration{0, step.wait, 0} {
				time.Sleep(pause)
				_, _ = v.update(t.Context()) // only failToStart causes an error
			}
			if cluster.attribute != step.want {
				t.Errorf("%s: the attribute is %q, want %q", step.name, cluster.attribute, step.want)
			}
		}
	})
}

func failToStart(arbitrator.Settings) (*garbd, error) { return nil, exec.ErrNotFound }

func readSettings() (arbitrator.Settings, error) {
	return arbitrator.Settings{Resource: "galera", Node: "db1"}, nil
}
