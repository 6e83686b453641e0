package monitor

import (
	"context"
	"strconv"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
)

const (
	// diskReserve is the free space below which a disk counts as full. InnoDB extends a table space by up to 4 MiB at
	// a time (FSP_FREE_ADD extents), and there are several table spaces.
	diskReserve = 16 << 20 // bytes
	// writeSetMemory is about the memory that each server needs for a write-set until all have applied it.
	writeSetMemory = 1 << 10 // bytes
	// fileTimeout limits the reading of a file's properties if the file system has not cached them.
	fileTimeout = 100 * time.Millisecond
	// lastWriteLimit is the greatest age of a write that counts as the last one before the disk stalled.
	lastWriteLimit = 5 * time.Second
)

// observe adds the state of the disks to a reading and, if the server seems to commit nothing, its work.
func (m *Monitor) observe(ctx context.Context, r Reading) fitness.Observation {
	committed, _ := strconv.ParseInt(r.Committed, 10, 64) // 0 if it is unknown
	o := fitness.Observation{
		At: m.Clock.Now(), Answer: r.Answer, LastWrite: m.lastWrite(ctx), Nodes: m.Nodes, Servers: r.Servers(),
		Port: r.Port, CommonPort: r.CommonPort(), ReadOnly: r.ReadOnly, Refusal: r.Refusal,
		LoginProblem: r.LoginProblem, IsLoginRefused: r.IsLoginRefused,
		State: r.Comment, IsSynced: r.State == mariadb.StateSynced, IsDesynced: r.State == mariadb.StateDonor || r.State == mariadb.StateJoined,
		IsDonor: r.State == mariadb.StateDonor, IsReceiving: r.IsReceivingTransfer(), IsUnknown: r.Unknown, IsNotReady: r.NotReady,
		Committed: committed, Queued: int64(r.Queued), Backlog: int64(r.Queued) * writeSetMemory,
		IsSending: r.IsSending, IsPaused: r.IsPaused, RequestsPause: r.RequestsPause, PausesSent: r.PausesSent, PausedFor: r.PausedFor,
	}
	o.FullOption, o.FullDirectory = m.fullDisk()
	if m.Memory.IsReleased {
		limited, cancel := context.WithTimeout(ctx, fileTimeout)
		defer cancel()
		overflow, _ := m.Disk.CacheOverflow(limited) // after an error, the number of write-sets counts
		o.Backlog = max(o.Backlog, overflow)
	}
	isAnswered := r.Answer == fitness.Prompt || r.Answer == fitness.Late
	o.HasActiveClients = r.HasActiveClients
	if isAnswered && m.Memory.NeedsWork(o) {
		limited, cancel := context.WithTimeout(ctx, AnswerTimeout)
		defer cancel()
		work, err := m.Database.Work(limited)
		o.Work, o.WorkAge, o.IsApplier, o.IsWorkUnknown = work.Kind, work.Age, work.IsApplier, err != nil
	}
	if lastQuery, isNeeded := m.Memory.NeedsEffort(o); isAnswered && isNeeded && m.Effort != nil {
		limited, cancel := context.WithTimeout(ctx, AnswerTimeout)
		defer cancel()
		o.Effort, _ = m.Effort(limited, o.Committed, lastQuery) // after an error, it is not known
	}
	// The threads are many, so they are only read if something waits.
	o.IsDiskStalled = (!isAnswered || o.Work != fitness.NoWork || o.Queued > 0 && m.Memory.NeedsWork(o)) && m.isDiskStalled(ctx)
	return o
}

// fullDisk returns a directory of the server that is on a full disk, and its option; "" if there is none.
//
// If the server cannot write to its binary log, it waits until there is space again, and applies no write-sets
// meanwhile (MY_WAIT_IF_FULL in sql/log.cc). It still answers queries.
func (m *Monitor) fullDisk() (option, directory string) {
	for _, d := range m.Directories {
		if free, err := m.Disk.Free(d.Path); err == nil && free < diskReserve {
			return d.Option, d.Path
		}
	}
	return "", ""
}

// lastWrite returns when the server last wrote to its redo log; zero if this is unknown.
func (m *Monitor) lastWrite(ctx context.Context) time.Time {
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
	defer cancel()
	at, _ := m.Disk.LastWrite(ctx)
	return at
}

// SinceLastWrite returns how long the server has written nothing. It returns 0 if this is unknown, or if the server has
// simply had nothing to write for some seconds.
func (m *Monitor) SinceLastWrite(ctx context.Context) time.Duration {
	if age := m.Clock.Now().Sub(m.lastWrite(ctx)); age >= 0 && age <= lastWriteLimit {
		return age
	}
	return 0
}

// isDiskStalled reads the threads of the server if that is due, and reports whether they show a stalled disk.
func (m *Monitor) isDiskStalled(ctx context.Context) bool {
	if now := m.Clock.Now(); m.disk.isDue(now) {
		m.disk.update(now, m.BlockedThreads(), m.SinceLastWrite(ctx))
	}
	return m.disk.stalled
}
