package main

import (
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/agents/internal/monitor"
	"holdfast/agents/takeover/decide"
)

func runLoop(t *testing.T, name, holder string, scenario func(*fakeNode)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { scenario(newFakeNode(t, holder)) })
	})
}

func TestLoopInTime(t *testing.T) {
	runLoop(t, "successor", "db1", func(n *fakeNode) {
		n.loseDB1()
		n.check("gate take-lease", decide.Leased)
		n.pass(10 * time.Second)
		n.check("", decide.Leased)
		n.isolate()
		n.check("end-lease", decide.Absent)
	})
	runLoop(t, "excluded holder", "db2", func(n *fakeNode) {
		n.isolate()
		n.check("release", decide.Released)
		n.missView()
		n.join()
		n.check("gate", decide.Released)
	})
	runLoop(t, "outage of the whole network", "db2", func(n *fakeNode) {
		n.isolate()
		n.join()
		n.check("release gate restore", decide.Started)
	})
	runLoop(t, "killed server", "db2", func(n *fakeNode) {
		n.kill()
		n.check("release", decide.Released)
	})
	runLoop(t, "announced lease", "db2", func(n *fakeNode) {
		n.announceLease()
		n.check("release", decide.Released)
	})
}

func TestWriterFileIsRepaired(t *testing.T) {
	runLoop(t, "holder without the file", "db2", func(n *fakeNode) {
		if !n.server.HasWriterFromBefore(n.now()) {
			n.t.Error("the server would rejoin with the sessions of a holder")
		}
	})
	runLoop(t, "file without the address", "db1", func(n *fakeNode) {
		if err := n.server.MarkWriter(n.now()); err != nil {
			n.t.Fatal(err)
		}
		if n.pass(2 * tick); n.server.IsFormerWriter() {
			n.t.Error("the sessions of a primary server are killed")
		}
		if n.isolate(); !n.server.IsFormerWriter() {
			n.t.Error("nothing ends the wait of the server")
		}
	})
}

func TestLoopAfterDelay(t *testing.T) {
	exclude := func(n *fakeNode) { n.isolate(); n.missView(); n.join() }
	for _, test := range []struct {
		name, holder string
		meanwhile    func(*fakeNode)
		removal      string
		address      decide.Address
	}{
		{"nothing happens", "db2", func(*fakeNode) {}, "", decide.Started},
		{"address arrives after a crash and an exclusion", "db1",
			func(n *fakeNode) { n.kill(); n.launch(); exclude(n); n.moveTo("db2") }, "", decide.Started},
		{"address arrives after a crash", "db1", func(n *fakeNode) { n.kill(); n.launch(); n.moveTo("db2") }, "", decide.Started},
		{"address returns", "db2", func(n *fakeNode) { n.announceLease(); exclude(n); n.moveTo("db1"); n.moveTo("db2") },
			"", decide.Started},
		{"address has left", "db2", func(n *fakeNode) { exclude(n); n.moveTo("db1") }, "", decide.Absent},
		{"outage of the whole network", "db2", func(n *fakeNode) { n.isolate(); n.join() }, "", decide.Started},
		{"holder has returned", "db1", func(n *fakeNode) { n.loseDB1(); n.join() }, "", decide.Absent},
		{"holder was replaced by another node", "db1",
			func(n *fakeNode) { n.moveTo("db1"); n.loseDB1(); n.moveTo("db3") }, "", decide.Absent},
		{"holder was excluded", "db2", exclude, "release", decide.Released},
		{"holder is non-primary", "db2", (*fakeNode).isolate, "release", decide.Released},
		{"server of the holder has ended", "db2", (*fakeNode).kill, "release", decide.Released},
		{"server of the holder is new", "db2", func(n *fakeNode) { n.kill(); n.launch() }, "release", decide.Released},
		{"address arrives between two exclusions", "db1",
			func(n *fakeNode) { exclude(n); n.moveTo("db2"); exclude(n) }, "release", decide.Released},
		{"address arrives in an exclusion", "db1",
			func(n *fakeNode) { n.isolate(); n.missView(); n.moveTo("db2"); n.join() }, "release", decide.Released},
		{"non-primary view is lost", "db2", func(n *fakeNode) { n.missView(); n.join() }, "release", decide.Released},
	} {
		for _, delay := range []struct {
			name      string
			isStopped bool
			end       func(*fakeNode)
		}{
			{"stopped", true, (*fakeNode).resume}, {"hung", false, (*fakeNode).resume},
			{"stopped and killed", true, (*fakeNode).restart}, {"hung and killed", false, (*fakeNode).restart},
		} {
			runLoop(t, test.name+", "+delay.name, test.holder, func(n *fakeNode) {
				n.suspend(delay.isStopped)
				test.meanwhile(n)
				delay.end(n)
				n.pass(3 * tick)
				if n.actions = slices.Compact(n.actions); len(n.actions) > 0 && n.actions[len(n.actions)-1] == "gate" {
					// only after a removal
					n.actions = n.actions[:len(n.actions)-1]
				}
				n.check(test.removal, test.address)
				if slices.Contains(n.attributes, "vip-takeover=500") {
					n.t.Errorf("the node has published the score of a lease: %q", n.attributes)
				}
			})
		}
	}
}

func TestLeaseAndDelay(t *testing.T) {
	runLoop(t, "holder is still lost", "db1", func(n *fakeNode) {
		n.suspend(true)
		n.loseDB1()
		n.resume()
		n.pass(tick)
		n.check("gate take-lease", decide.Leased)
	})
	runLoop(t, "restart within the lifetime", "db1", func(n *fakeNode) {
		n.loseDB1()
		n.change(func() { n.hang = make(chan struct{}) })
		n.pass(tick)
		n.restart()
		n.pass(10 * time.Second)
		n.check("gate take-lease", decide.Leased)
	})
	runLoop(t, "Pacemaker has started the address", "db1", func(n *fakeNode) {
		n.loseDB1()
		n.suspend(true)
		n.moveTo("db2")
		n.restart()
		n.pass(10 * time.Second)
		n.check("gate take-lease", decide.Started)
	})
	runLoop(t, "the sessions of an expired lease end", "db1", func(n *fakeNode) {
		n.loseDB1()
		n.suspend(true)
		n.moveTo("db3")
		n.restart()
		n.check("gate take-lease end-lease", decide.Absent)
	})
	runLoop(t, "paused holder is replaced", "db2", func(n *fakeNode) {
		n.suspend(true)
		n.announceLease()
		n.resume()
		n.check("release", decide.Released)
	})
}

func TestLateAndLostViews(t *testing.T) {
	runLoop(t, "the server reports an old view", "db1", func(n *fakeNode) {
		n.suspend(true)
		n.loseDB1()
		n.change(func() { n.members = []string{"db1", "db2", "db3"} })
		n.resume()
		n.pass(tick)
		n.check("gate", decide.Absent)
	})
	runLoop(t, "the primary view is lost", "db2", func(n *fakeNode) {
		n.isolate()
		n.change(func() { n.isReady = true })
		n.pass(10 * time.Second)
		n.check("release", decide.Released)
		if !slices.Contains(n.attributes, "holdfast-member=") {
			n.t.Errorf("the node still takes part: %q", n.attributes)
		}
	})
	runLoop(t, "the primary view is only late", "db2", func(n *fakeNode) {
		n.isolate()
		n.suspend(true)
		n.join()
		n.change(func() { n.isReady = true })
		n.pass(10 * time.Second)
		n.resume()
		n.pass(10 * time.Second)
		n.check("release gate restore", decide.Started)
	})
}

func TestMarkFollowsAllEarlierViews(t *testing.T) {
	directory := t.TempDir()
	socket := filepath.Join(directory, "socket")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	before := lease.Now()
	for _, message := range []string{"7 --primary no --time 5", "no view", "7 --primary no"} {
		conn, err := net.Dial("unix", socket)
		if err == nil {
			_, err = conn.Write([]byte(strings.ReplaceAll(message, " ", lease.Separator)))
		}
		if err != nil {
			t.Fatal(err)
		}
		conn.Close() // as notify does after a second
	}
	go receiveViews(listener, loadViewQueue(directory, 10), nil)
	if err := lease.Send(socket, []string{markMessage}, time.Minute); err != nil {
		t.Fatal(err)
	}
	views := loadViewQueue(directory, 10).after(10)
	if len(views) != 2 || views[0].Time != 5 || views[1].Time < before || views[1].Number != 12 {
		t.Errorf("a new process finds the views %+v", views)
	}
}

func TestFitnessWatchesAllDisks(t *testing.T) {
	variables := map[string]string{
		"datadir": "/data/", "log_bin_basename": "/logs/bin", "innodb_undo_directory": "./undo", "aria_log_dir_path": "/aria",
		"tmpdir": "/a:/b",
	}
	c, err := readPaths(func(query string) (string, error) {
		return variables[strings.TrimPrefix(query, "SELECT @@global.")], nil
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, d := range monitor.WrittenDirectories(c) {
		got = append(got, d.Path)
	}
	if want := []string{"/data", "/logs", "/aria", "/data/undo", "/a", "/b"}; !slices.Equal(got, want) {
		t.Errorf("the directories are %q, want %q", got, want)
	}
}
