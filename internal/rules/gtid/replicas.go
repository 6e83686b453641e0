package gtid

import "time"

// Table has the references. It exists only in a cluster with replicas.
const Table = "mysql.holdfast_gtids"

// MarkStep is the distance between two marks. Between them, a node counts by itself.
const MarkStep = 1_000_000

// NextMark returns a number for a transaction that all nodes are to log with the same GTID. It follows from the clock, so
// that it also exceeds the numbers that this node has never seen. last is the highest one that it has seen.
func NextMark(last uint64, now time.Time) uint64 {
	return max(last/MarkStep+1, uint64(max(now.Unix(), 0))) * MarkStep
}

// TakeoverMark returns a mark above all local numbers of the previous holder. A holder raises the mark about once a second, and
// a node that lags has not seen the newest marks. So the result leaves room for the marks of an hour.
func TakeoverMark(last uint64, now time.Time) uint64 { return NextMark(last, now) + 3600*MarkStep }

// IsMark reports whether a number is a result of [NextMark], so that the numbers before it were left out on purpose. No
// cluster counts that far by itself.
func IsMark(number uint64) bool { return number >= 1e9*MarkStep && number%MarkStep == 0 }

// Reference is the last transaction of an epoch that the node with the floating IP has noted, with its number there.
type Reference struct {
	Epoch   uint64 // the mark with which it begins; 0 for the first one
	Cluster string // Galera's UUID
	Since   int64  // the seqno at which it began; for the first one, when the cluster got its first replica
	Position
}

// Logs describes the binary logs of a node, in the domain of the cluster.
type Logs struct {
	Cluster    string
	Start      uint64 // the number after which the oldest file claims to begin; 0 if it names none
	First      uint64 // the number of the first transaction; 0 if there is none
	FirstSeqno int64  // of the first transaction that has one; 0 if there is none
	// Find returns the last transaction up to a seqno; zero if there is none.
	Find func(seqno int64) Position
}

// Repair is what a node must do, so that no replica skips or repeats a transaction in its logs.
type Repair struct {
	NeedsEpoch bool   // the node still counts differently, so it must begin an epoch
	KeepFrom   uint64 // the files that begin before this number must go; 0: none
	Reason     string // "": the logs are safe
}

// Judge compares the logs of a node with the references, the newest one first.
func Judge(l Logs, references []Reference) Repair {
	end := uint64(0) // of the epoch; 0 for the present one
	for _, r := range references {
		if end > 0 && l.Start >= end {
			break
		}
		if reason := l.differenceFrom(r); reason != "" {
			return Repair{NeedsEpoch: end == 0, KeepFrom: end, Reason: reason}
		}
		end = r.Epoch
	}
	// The server sends a replica the next transaction that it has, unless the oldest file begins after the replica's position.
	// No replica is older than logs that began before the first one. All nodes can have such logs, and backups need them.
	isOlder := len(references) > 0 && l.FirstSeqno > 0 && l.FirstSeqno <= references[len(references)-1].Since
	if !isOlder && l.First > 0 && (l.Start >= l.First || l.Start == 0 && l.First > 1) {
		return Repair{KeepFrom: max(l.First, l.Start+1), Reason: "the oldest binary log does not state where it begins"}
	}
	return Repair{}
}

func (l Logs) differenceFrom(r Reference) string {
	if r.Cluster != l.Cluster {
		return "the data were restored from a backup"
	}
	if r.Seqno == 0 {
		return ""
	}
	if own := l.Find(r.Seqno); own.Seqno > 0 && own != r.Position {
		return "this node has other GTIDs than the node that had the floating IP"
	}
	return ""
}
