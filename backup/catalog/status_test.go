package catalog

import (
	"slices"
	"strings"
	"testing"
)

// TestAlarms reads each store on day 3.01, a quarter of an hour after its last entry.
func TestAlarms(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, store string
		want        []string // part of each alarm
	}{
		{"healthy", "2full 2.5inc+ 3db1:0-300", nil},
		{"just after a backup", "2full 3inc+", nil},
		{"never had logs", "2full~ 3full~", []string{"or set BINARY_LOGS=no"}},
		{"failed proof", "2full 2.5full! 3db1:0-300", []string{"the newest backup failed: 2.5full! cannot be used: app.t is damaged"}},
		{"failed copy", "2full 2.5db3=backup 3db1:0-300", []string{"the newest backup failed, on db3"}},
		{"failed first backup", "2.5db3=backup", []string{"the newest backup failed, on db3"}},
		{"good backup after a failed one", "2db3=backup 2.2full! 3full", nil},
		{"failed replay", "2full 2.5inc- 3inc", []string{"from 2full to 2.5inc- failed: a, 5%2C"}},
		{"good replay after a failed one", "2full 2.5inc- 3inc+", nil},
		{"one node without logs", "2full 2.99db2=logs 3db1:0-300", []string{"db2 archives no binary logs: problem logs"}},
		{"one node cannot archive", "2full 2.99db2=archive 3db1:0-300", []string{"db2 archives no binary logs: problem archive"}},
		{"repaired node", "2full 2.99db2=logs 3db1:0-300 3db2:290-300", nil},
		{"removed node", "2full 2.5db2=logs 3db1:0-300", nil},
		{"only node without logs", "2full 2.9db2:0-290 3db2=logs", []string{"db2 archives no", "have a gap after 1-1-290"}},
		{"gap", "2full 2.5db2:0-250 3db2:260-300", []string{"have a gap after 1-1-250"}},
		{"state transfer, and the next archive of another node is due", "2full 2.998db1:0-250 3db2:260-300", nil},
		{"state transfer, and the other node archives no more", "2full 2.9db1:0-250 3db2:260-300", []string{"have a gap after 1-1-250"}},
		{"backup after the gap", "2full 2.5db2:0-250 3db2:260-300 3full", nil},
		{"backup without logs", "2full 2.5full~ 3db2:260-300", []string{"it was made without binary logs"}},
		{"stopped timers", "2full 2.9db1:0-290", []string{"no later binary logs are archived"}},
	} {
		got := store(t, test.store).Status(daily(), day(3.01)).Alarms
		if !slices.EqualFunc(got, test.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestClusterWithoutLogs(t *testing.T) {
	t.Parallel()
	turnedOff := daily()
	turnedOff.IsWithoutLogs = true
	for text, p := range map[string]Policy{"3full~": turnedOff, "2full 2db1:0-200 3db1=logs 3full~": turnedOff} {
		s := store(t, text).Status(p, day(3.01))
		if len(s.Findings(day(3.01))) > 0 || len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "no binary logs") {
			t.Errorf("%s: %+v; want a note, and no alarm", text, s)
		}
	}
}

func TestReplayedUntil(t *testing.T) {
	t.Parallel()
	p := daily()
	p.ReplayEvery = 3
	s := store(t, "1full 2inc+ 3inc 3.5db1:0-350").Status(p, day(3.5))
	if !s.ReplayedUntil.Equal(day(2)) || !s.RecoverableUntil.Equal(day(3.5)) || !strings.Contains(s.Replay, "skipped: it is not due") {
		t.Errorf("%+v; want logs that are replayed until day 2, and archived until day 3.5", s)
	}
}

func TestReplayBase(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		store    string
		every    int
		isForced bool
		want     string // the base, or part of the obstacle
	}{
		{"1full 2inc+ 3inc", 1, false, "2inc+"},
		{"1full 2full! 3full", 1, false, "1full"},
		{"1full", 1, false, "no earlier proven backup"},
		{"1full@d 2full", 1, false, "no earlier proven backup"},
		{"1full~ 2full", 1, false, "the previous backup was made without"},
		{"1full 2full~", 1, false, "the backup was made without"},
		{"1full 2inc", 0, true, "REPLAY_EVERY is 0"},
		{"1full 2inc", 3, false, "1full"},
		{"1full 2inc+ 3inc 4inc", 3, false, "not due"},
		{"1full 2inc+ 3inc 4inc", 3, true, "3inc"},
		{"1full 2inc+ 3inc 4inc 5inc", 3, false, "4inc"},
		{"1full 2inc+ 3inc- 4inc", 3, false, "3inc-"},
	} {
		c := store(t, test.store)
		base, obstacle := c.ReplayBase(c.last(), Policy{ReplayEvery: test.every}, test.isForced)
		if obstacle == "" && base.ID != test.want || obstacle != "" && !strings.Contains(obstacle, test.want) {
			t.Errorf("%+v: %s, %q", test, base.ID, obstacle)
		}
	}
}

// TestSkippedReplayKeepsResult: a verify on a node without room must not end the alarm of a failed replay.
func TestSkippedReplayKeepsResult(t *testing.T) {
	t.Parallel()
	snapshots := []Snapshot{
		{ID: "1", Time: day(1), Tags: Backup{ID: "a"}.Tags()},
		{ID: "2", Time: day(2), Tags: Replay{Outcome: Failed}.Tags("a")},
		{ID: "3", Time: day(3), Tags: Replay{Outcome: Skipped}.Tags("a")},
	}
	for range 2 {
		if got := Read(snapshots, day(4)).Backups[0].Replay.Outcome; got != Failed {
			t.Errorf("the replay has %s", got)
		}
		slices.Reverse(snapshots)
	}
}

func TestIsNews(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		store   string
		kind    FaultKind
		started float64
		want    bool
	}{
		{"", UnsuitableLogs, 1, true},
		{"1.99db1=logs", UnsuitableLogs, 1, false},
		{"1.9db1=logs", UnsuitableLogs, 1, true},
		{"1.99db2=logs", UnsuitableLogs, 1, true},
		{"1.99db1=logs", UnsuitableLogs, 1.995, true},
		{"1.99db1=logs 1.995db1:0-5", UnsuitableLogs, 1, true},
		{"1.999db1:0-5", Outvoted, 1, true},
		{"1.999db1:0-5 2db1=vote", Outvoted, 1, false},
		{"1.5db1:0-5", Outvoted, 1, false},
	} {
		if got := store(t, test.store).IsNews(Fault{Kind: test.kind, Node: "db1", Time: day(2)}, day(test.started)); got != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}

// TestVerifyKeepsAlarm: another proof of an old backup says nothing about the failure of a later one.
func TestVerifyKeepsAlarm(t *testing.T) {
	t.Parallel()
	c := Read([]Snapshot{
		{ID: "1", Time: day(1), Tags: Backup{ID: "a"}.Tags()}, {ID: "2", Time: day(1), Tags: Proof{}.Tags("a")},
		{ID: "3", Time: day(2), Tags: Fault{Kind: FailedBackup, Time: day(2)}.Tags()}, {ID: "4", Time: day(2.5), Tags: Proof{}.Tags("a")},
	}, day(3))
	if alarms := c.Status(Policy{IsWithoutLogs: true}, day(2.6)).Alarms; len(alarms) != 1 {
		t.Errorf("the alarms are %q, want that of the failed backup", alarms)
	}
}
