package catalog

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Outcome is how a replay has ended.
type Outcome string

// The outcomes of a replay. The values are in the store.
const (
	Passed  Outcome = "passed"
	Failed  Outcome = "failed"
	Skipped Outcome = "skipped"
)

// Replay is the test whether the previous backup and the archived binary logs lead to the data of a
// backup. It tests the logs, so its outcome does not change whether the backup is proven.
type Replay struct {
	Time         time.Time
	Outcome      Outcome // "": there was no replay
	From         string  // the previous backup
	Transactions int64
	// Detail is what was compared, or why the replay has failed or was skipped.
	Detail string
}

// hasResult reports whether the replay has passed or failed.
func (r Replay) hasResult() bool { return r.Outcome == Passed || r.Outcome == Failed }

// Describe returns a sentence about the replay to the backup with this id; "" if there was none.
func (r Replay) Describe(id string) string {
	switch r.Outcome {
	case Passed:
		return fmt.Sprintf("replayed %s from %s to %s: %s", FormatCount(r.Transactions, "transaction"), r.From, id, r.Detail)
	case Failed:
		return fmt.Sprintf("the replay of the binary logs from %s to %s failed: %s", r.From, id, r.Detail)
	case Skipped:
		return fmt.Sprintf("the replay to %s was skipped: %s", id, r.Detail)
	}
	return ""
}

// readReplay returns the replay that the tags of a snapshot describe.
func readReplay(s Snapshot) Replay {
	tags := s.values()
	count, _ := strconv.ParseInt(tags["transactions"], 10, 64) // for messages only
	return Replay{Time: s.Time, Outcome: Outcome(tags["outcome"]), From: tags["from"], Transactions: count, Detail: unescape(tags["detail"])}
}

// Tags returns the tags of the replay to a backup.
func (r Replay) Tags(id string) []string {
	return tags("holdfast", kindReplay, "id", id, "outcome", string(r.Outcome), "from", r.From,
		"transactions", strconv.FormatInt(r.Transactions, 10), "detail", escape(r.Detail))
}

// ReplayBase returns the backup from which the binary logs are replayed to b, or else the reason why they
// are not. With isForced, the replay need not be due.
func (c Catalog) ReplayBase(b Backup, p Policy, isForced bool) (base Backup, obstacle string) {
	c = c.Of(b.Cluster)
	c.Backups = c.Backups[:max(0, slices.IndexFunc(c.Backups, func(other Backup) bool { return other.ID == b.ID }))]
	base, ok := c.newestTested(func(other Backup) bool { return other.Seqno <= b.Seqno })
	switch {
	case p.ReplayEvery == 0:
		return base, "REPLAY_EVERY is 0"
	case b.GTID.IsZero():
		return base, "the backup was made without binary logs"
	case !ok:
		return base, "the store has no earlier proven backup"
	case base.GTID.IsZero() || base.GTID.Domain != b.GTID.Domain:
		return base, "the previous backup was made without these binary logs"
	case series(base.Version) != series(b.Version):
		return base, "the previous backup was made with MariaDB " + base.Version
	case !isForced && !c.isReplayDue(p):
		return base, fmt.Sprintf("it is not due, because REPLAY_EVERY is %d", p.ReplayEvery)
	}
	return base, ""
}

// isReplayDue reports whether the backup after those of the catalog needs a replay. After a failed
// replay, the next backup does.
func (c Catalog) isReplayDue(p Policy) bool {
	recent := c.Backups[max(0, len(c.Backups)-p.ReplayEvery+1):]
	return Catalog{Backups: recent}.lastReplayed().Replay.Outcome != Passed
}

// lastReplayed returns the last backup whose replay has passed or failed; the zero Backup if there is none.
func (c Catalog) lastReplayed() Backup {
	for _, b := range slices.Backward(c.Backups) {
		if b.Replay.hasResult() {
			return b
		}
	}
	return Backup{}
}

// series returns 10.11 for 10.11.19.
func series(version string) string { return version[:max(0, strings.LastIndex(version, "."))] }
