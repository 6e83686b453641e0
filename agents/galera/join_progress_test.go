package main

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// The limits for a silent state transfer, with the default of restart_after.
const (
	transferStallTimeout = 10 * time.Minute
	transferHangTimeout  = time.Hour
)

// After its state transfer a server must not hang, because the other nodes wait for it. Galera may also ignore the end of the
// state transfer, if the server had lost its peers. The server then applies the write-sets of the group, and never joins.
func TestJoinWithoutProgress(t *testing.T) {
	const receiving = "Joining: receiving State Transfer"
	for name, c := range map[string]struct {
		state     int
		comment   string
		committed int // per monitor
		queued    func(monitor int) int
		work      fitness.Work // of an applier
		computes  bool
		noUpdates bool // the progress cannot be published
		fails     bool
	}{
		"incremental state transfer":           {state: mariadb.StateJoining, comment: receiving, committed: 100},
		"long write-set in the state transfer": {state: mariadb.StateJoining, comment: receiving},
		"write-sets of a long transfer":        {state: mariadb.StateJoining, comment: "Joining", committed: 80, queued: func(int) int { return 50_000 }},
		"skips write-sets that the SST has":    {state: mariadb.StateJoining, comment: "Joining", queued: func(i int) int { return 50_000 - i }},
		"runs an ALTER TABLE":                  {state: mariadb.StateJoining, comment: "Joining", work: fitness.DDL, computes: true},
		"hangs in an ALTER TABLE":              {state: mariadb.StateJoining, comment: "Joining", work: fitness.DDL, fails: true},
		"hangs, but receives write-sets":       {state: mariadb.StateJoining, comment: "Joining", queued: func(i int) int { return 5000 * (i + 1) }, computes: true, fails: true},
		"hangs after the state transfer":       {state: mariadb.StateJoining, comment: "Joining", queued: func(int) int { return 50_000 }, fails: true},
		"hangs shortly before it is synced":    {state: mariadb.StateJoined, comment: "Joined", queued: func(i int) int { return i }, fails: true},
		"ignored, and the cluster is idle":     {state: mariadb.StateJoining, comment: "Joining", fails: true},
		"ignored, and the cluster writes":      {state: mariadb.StateJoining, comment: "Joining", committed: 80, fails: true},
		"ignored, and writes come in bursts":   {state: mariadb.StateJoining, comment: "Joining", committed: 80, queued: func(i int) int { return i % 20 * 100 }, fails: true},
		"ignored, and no attribute is written": {state: mariadb.StateJoining, comment: "Joining", noUpdates: true, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			s, n := startLongJoin(t)
			s.runAction("db3", "demote")
			n.role = "Unpromoted"
			s.runAction("db3", "monitor")
			s.now = s.now.Add(2 * time.Hour)
			s.noUpdates = c.noUpdates
			for i := range 100 {
				n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: c.state, Comment: c.comment, Committed: strconv.Itoa(1000 + i*c.committed)}
				n.work = mariadb.Work{Kind: c.work, IsApplier: true}
				if c.computes {
					n.cpuSeconds++
				}
				if c.queued != nil {
					n.status.Queued = c.queued(i)
				}
				code, reason := s.runAction("db3", "monitor")
				if code != ocf.Success {
					if !c.fails || i < 50 || !strings.Contains(reason, "no progress") {
						t.Errorf("monitor %d: %v %s", i, code, reason)
					}
					return
				}
				s.now = s.now.Add(5 * time.Second) // restart_after passes after 60 monitors
			}
			if c.fails {
				t.Error("no monitor failed, so Pacemaker does not restart the server")
			}
		})
	}
}

// A write-set of an incremental state transfer can take hours. Meanwhile the server changes datadir. If it does not, pcs
// status first only shows this, and Pacemaker restarts the server after an hour.
func TestIncrementalStateTransferHangs(t *testing.T) {
	s, n := startLongJoin(t)
	s.runAction("db3", "demote")
	n.role = "Unpromoted"
	s.now = s.now.Add(2 * time.Hour)
	n.status = mariadb.Status{ClusterStatus: mariadb.Primary, State: mariadb.StateJoining, Comment: "Joining: receiving State Transfer", Committed: "1000", Queued: 5000}
	for range 20 {
		s.now = s.now.Add(transferStallTimeout / 2)
		n.dataChanged = s.now
		if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || reason != "" {
			t.Fatalf("the server executes a write-set: %v %s", code, reason)
		}
	}
	s.now = s.now.Add(transferStallTimeout + time.Second)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || !strings.Contains(reason, "run: systemctl kill -s KILL mariadb") {
		t.Errorf("the server hangs for ten minutes: %v %q", code, reason)
	}
	s.now = s.now.Add(transferHangTimeout)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.ErrGeneric || !strings.Contains(reason, "no progress") {
		t.Errorf("the server hangs for an hour: %v %q", code, reason)
	}
}

// If a state transfer makes no progress, pcs status first only shows this, because the donor may be
// waiting for a lock. After an hour the monitor fails, and Pacemaker restarts the server.
func TestStateTransferHangs(t *testing.T) {
	s, n := startLongJoin(t)
	s.runAction("db3", "demote")
	n.role, n.joinDuration = "Unpromoted", 24*time.Hour
	monitor := func() string {
		t.Helper()
		n.statusMessage = ""
		if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || !n.running {
			t.Fatalf("monitor: %v %s", code, reason)
		}
		return n.statusMessage
	}
	monitor()
	s.now = s.now.Add(transferStallTimeout / 2)
	if shown := monitor(); shown != "" {
		t.Errorf("pcs status shows %q too early", shown)
	}
	s.now = s.now.Add(transferStallTimeout)
	if shown := monitor(); !strings.Contains(shown, "the state transfer writes no data") {
		t.Errorf("pcs status shows %q", shown)
	}
	n.received = 5_000_000
	monitor() // clears the message
	if shown := monitor(); shown != "" {
		t.Errorf("the server receives data again, but pcs status shows %q", shown)
	}
	for range 20 { // the server prepares the received data, whose size does not change
		s.now = s.now.Add(transferStallTimeout / 2)
		n.dataChanged = s.now
		if shown := monitor(); shown != "" {
			t.Errorf("the server writes, but pcs status shows %q", shown)
		}
	}
	s.now = s.now.Add(transferHangTimeout + time.Second)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.ErrGeneric || !strings.Contains(reason, "no progress") {
		t.Errorf("after an hour without data: %v %s", code, reason)
	}
}

// After the clock was set back, the monitor still fails after an hour without progress.
func TestStateTransferHangsAfterClockStep(t *testing.T) {
	s, n := startLongJoin(t)
	s.runAction("db3", "demote")
	n.role, n.joinDuration = "Unpromoted", 48*time.Hour
	s.runAction("db3", "monitor")
	s.now = s.now.Add(-24 * time.Hour)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || reason != "" {
		t.Errorf("directly after the clock step: %v %s", code, reason)
	}
	s.now = s.now.Add(transferHangTimeout + time.Second)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.ErrGeneric || !strings.Contains(reason, "no progress") {
		t.Errorf("after an hour without data: %v %s", code, reason)
	}
}

// The monitor must not fail while the disk is stalled: Pacemaker could not stop the server, and would
// fence the node.
func TestJoinWithStalledDisk(t *testing.T) {
	t.Parallel()
	s, n := startLongJoin(t)
	s.runAction("db3", "demote")
	n.role, n.joinDuration, n.fileSystemStalled = "Unpromoted", 24*time.Hour, true
	s.runAction("db3", "monitor")
	s.now = s.now.Add(2 * transferHangTimeout)
	if code, reason := s.runAction("db3", "monitor"); code != ocf.Success || !strings.Contains(reason, "does not answer; check its disk") {
		t.Errorf("monitor: %v %q", code, reason)
	}
}
