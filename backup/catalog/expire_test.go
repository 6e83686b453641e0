package catalog

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// TestExpired: with KeepChains=2, older chains expire, unless they began after day 16: two chains of full length before
// day 30.
func TestExpired(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, store, want string }{
		{"one chain", "1full 2inc 3inc", "1full 2inc 3inc"},
		{"the third chain replaces the first", "1full 2inc 3full 4inc 5full", "3full 4inc 5full"},
		{"the third chain is not proven", "1full 2inc 3full 5full?", "1full 2inc 3full 5full?"},
		{"failed backups never replace proven ones", "1full 2full 3full! 4full! 5full!", "1full 2full 5full!"},
		{"only failed backups", "1full! 2full! 3full!", "3full!"},
		{"a proven backup replaces failed ones", "1full 2full 3full! 4inc? 5full", "2full 5full"},
		{"two old chains", "1full 2full", "1full 2full"},
		{"the newest backup continues an old chain", "1full 2full 3full 4inc/1full", "1full 3full 4inc/1full"},
		{"restarts of the server began new chains", "9full 15full 17full 18inc 19full 20full", "17full 18inc 19full 20full"},
		{"failed backups do not stay longer", "15full 17full! 18full", "15full 18full"},
		{"another cluster uses the store", "1full 2full 3full 4full@d 5full@d 6full@d", "2full 3full 5full@d 6full@d"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := store(t, test.store)
			expired := c.Expired(daily(), day(30))
			var kept []string
			for _, b := range c.Backups {
				if !slices.Contains(expired, b.Snapshot()) {
					kept = append(kept, b.ID)
				}
			}
			if strings.Join(kept, " ") != test.want {
				t.Errorf("kept %q, want %q", kept, test.want)
			}
		})
	}
}

func TestExpiredLogs(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, store, want string }{
		{"each archive contains the previous one", "1full 1db1:0-110 2db1:0-190 3db1:0-300", "0-300"},
		{"the node has deleted old logs", "1full 2db1:0-190 3db1:150-300 4db1:150-400 5db1:180-500", "0-190 180-500"},
		{"gap after an SST", "1full 2db1:0-190 3db1:250-300 4db1:250-400", "0-190 250-400"},
		{"archives of two nodes", "1full 2db1:0-190 2db2:0-190", "0-190 0-190"},
		{"logs from before all kept backups", "1full 2db1:0-190 3full 4full 4db1:250-410", "250-410"},
		{"logs that the oldest chain needs", "1full 2full 2db1:0-210 3full 3db1:220-290", "0-210 220-290"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := store(t, test.store)
			expired := c.Expired(daily(), day(30))
			var kept []string
			for _, l := range c.Logs {
				if !slices.Contains(expired, l.Snapshot) {
					kept = append(kept, fmt.Sprintf("%d-%d", l.From.Seqno, l.To.Seqno))
				}
			}
			if strings.Join(kept, " ") != test.want {
				t.Errorf("kept %q, want %q", kept, test.want)
			}
		})
	}
}

// TestExpiredDuringRestore: a restore has chosen the oldest chain and the newest binary logs. A backup that ends some hours
// later must not delete them, and a backup on the next day must.
func TestExpiredDuringRestore(t *testing.T) {
	t.Parallel()
	c := store(t, "1full 8full 29.9db1:0-2990 30full 30.01db1:0-3001")
	if expired := c.Expired(daily(), day(30.2)); len(expired) > 0 {
		t.Errorf("expired %v during the restore, want nothing", expired)
	}
	want := []string{c.Backups[0].snapshots[0], c.Backups[0].snapshots[1], c.Logs[0].Snapshot}
	if expired := c.Expired(daily(), day(31)); !slices.Equal(expired, want) {
		t.Errorf("expired %v on the next day, want %v", expired, want)
	}
}

// TestFailedVerifyKeepsBackups: a node that lacks a key finds a problem in a proven backup. The next run must not delete
// the chain before the operator can repeat the proof on another node.
func TestFailedVerifyKeepsBackups(t *testing.T) {
	t.Parallel()
	full, incremental := Backup{ID: "a", Begun: day(1)}, Backup{ID: "b", Base: "a", Begun: day(2)}
	c := Read([]Snapshot{
		{ID: "1", Time: day(1), Tags: full.Tags()}, {ID: "2", Time: day(1), Tags: Proof{}.Tags("a")},
		{ID: "3", Time: day(2), Tags: incremental.Tags()}, {ID: "4", Time: day(2), Tags: Proof{}.Tags("b")},
		{ID: "5", Time: day(3), Tags: Proof{Problem: "damaged"}.Tags("a")},
		{ID: "6", Time: day(3.1), Tags: Backup{ID: "c", Begun: day(3.1)}.Tags()}, {ID: "7", Time: day(3.1), Tags: Proof{}.Tags("c")},
	}, day(9))
	if expired := c.Expired(daily(), day(3.2)); len(expired) > 0 {
		t.Errorf("expired %v, want nothing", expired)
	}
	if expired := c.Expired(daily(), day(4)); len(expired) != 5 {
		t.Errorf("expired %v on the next day, want the unusable chain", expired)
	}
}

// TestFailedReplayKeepsBackups: a replay tests the binary logs, and says nothing against the copies.
func TestFailedReplayKeepsBackups(t *testing.T) {
	t.Parallel()
	c := store(t, "1full 2inc- 3full- 3db1:0-300")
	if expired := c.Expired(daily(), day(30)); len(expired) > 0 || !c.last().IsProven() {
		t.Errorf("expired %v; the last backup is %s", expired, c.last().Proof)
	}
}

func TestExpiredFaults(t *testing.T) {
	t.Parallel()
	c := store(t, "1db1=logs 2db1=logs 2db2=logs 3db1=backup 29.9db1=backup 30db1=backup")
	if expired := c.Expired(daily(), day(30)); !slices.Equal(expired, []string{"s0", "s3"}) {
		t.Errorf("expired %v, want the old faults that were repeated", expired)
	}
}

// TestGapOutlivesRetention: no number is missing in the first gap, so only its fault shows it.
func TestGapOutlivesRetention(t *testing.T) {
	t.Parallel()
	c := store(t, "1full 2db1:0-150 2.4db1=logs 2.5db1=logs 3db1:150-400 4db1=logs")
	if expired := c.Expired(daily(), day(30)); !slices.Equal(expired, []string{"s3"}) {
		t.Errorf("expired %v, want only the first record of the first fault", expired)
	}
}

// TestRenumberedLogsCoverNothing: after a state transfer, the node counts from a lower number.
func TestRenumberedLogsCoverNothing(t *testing.T) {
	t.Parallel()
	logs := []Logs{
		{Snapshot: "before", From: GTID{Domain: 1, Server: 1, Seqno: 4}, To: GTID{Domain: 1, Server: 1, Seqno: 6}, First: Position{Number: 5, Seqno: 105}, Last: Position{Number: 6, Seqno: 106}},
		{Snapshot: "after", From: GTID{Domain: 1, Server: 1, Seqno: 3}, To: GTID{Domain: 1, Server: 1, Seqno: 9}, First: Position{Number: 4, Seqno: 110}, Last: Position{Number: 9, Seqno: 115}},
	}
	if covering := coveringLogs(logs); len(covering) != 2 {
		t.Errorf("keeps %v, want both", covering)
	}
}
