// Package monitor observes a running server, lets the package fitness judge it, and carries out the verdict: it
// publishes the fitness, and switches the flow control of the server. The caller restarts the server.
package monitor

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"holdfast/agents/internal/process"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
)

// AnswerTimeout is the limit for one answer of the server; a healthy server needs a small part of it. The server is
// unfit after the second timeout: clients notice each second of waiting, but also each move.
const AnswerTimeout = time.Second

// RecheckInterval is the time between two observations while a verdict is pending.
const RecheckInterval = diskCheckInterval

// Database is the connection to the server.
type Database interface {
	// Status reads the state of the server before the deadline of ctx; see [mariadb.Local.Status].
	Status(ctx context.Context) (mariadb.Status, error)
	// Work reads what the sessions and appliers of the server do or wait for.
	Work(ctx context.Context) (mariadb.Work, error)
	// SetFlowControl sets whether the server pauses the cluster when its queue is full.
	SetFlowControl(ctx context.Context, isOn bool) error
}

// Disk has the files of the server.
type Disk interface {
	// Free returns the space that the server can use on the disk of a directory, in bytes. It does not wait for the disk.
	Free(directory string) (uint64, error)
	// LastWrite returns when the server last wrote to its redo log. It normally does not wait for the disk.
	LastWrite(ctx context.Context) (time.Time, error)
	// CacheOverflow returns the bytes of the write-sets that do not fit into Galera's cache.
	CacheOverflow(ctx context.Context) (int64, error)
}

// Clock is the time.
type Clock interface {
	Now() time.Time
	// RepeatDuring calls do, and meanwhile calls poll at each interval. No call of poll runs when RepeatDuring returns.
	RepeatDuring(every time.Duration, poll, do func())
}

// Node is this node in the cluster.
type Node interface {
	// Peers returns the other nodes whose servers are members.
	Peers(ctx context.Context) []fitness.Peer
	// Publish shows a verdict to Pacemaker, and saves the memory for the next process of the agent.
	Publish(ctx context.Context, v fitness.Verdict, m fitness.Memory) error
}

// Directory is a directory to which the server writes.
type Directory struct{ Option, Path string }

// WrittenDirectories returns the directories in which a server needs room.
func WrittenDirectories(c mariadb.Config) []Directory {
	directories := []Directory{{Option: "datadir", Path: c.Datadir}}
	if c.BinaryLog != "" {
		directories = append(directories, Directory{Option: "log_bin", Path: filepath.Dir(c.BinaryLog)})
	}
	for _, path := range c.OtherData {
		directories = append(directories, Directory{Option: path, Path: path})
	}
	for _, path := range c.TempDirs {
		directories = append(directories, Directory{Option: "tmpdir", Path: path})
	}
	return directories
}

// Monitor observes one server.
type Monitor struct {
	Database       Database
	Disk           Disk
	BlockedThreads func() process.BlockedThreads
	// Effort is [Appliers.Effort] with Galera's view. Without it, no server counts as stuck.
	Effort func(ctx context.Context, committed, lastQuery int64) (fitness.Effort, error)
	// EndLockers reports whether it has ended sessions that may have a global read lock. It may be nil.
	EndLockers func(ctx context.Context) bool
	Clock      Clock
	Node       Node

	Directories []Directory
	Nodes       int // of the cluster
	Limits      fitness.Limits
	Memory      *fitness.Memory

	disk diskStallDetector
}

// Reading is the result of [Monitor.Query].
type Reading struct {
	mariadb.Status
	Answer fitness.Answer
}

// Query reads the status of the server, and tries once more if that fails. The error is that of the last attempt. With
// it, the status is that of the server's status file. If the disk stalls meanwhile, Query publishes this at once.
func (m *Monitor) Query(ctx context.Context) (Reading, error) {
	var r Reading
	var err error
	for _, answer := range []fitness.Answer{fitness.Prompt, fitness.Late} {
		m.Clock.RepeatDuring(diskCheckInterval, func() {
			if wasStalled := m.disk.stalled; m.isDiskStalled(ctx) && !wasStalled && !m.Memory.IsExcluded() {
				_, _ = m.Judge(ctx, Reading{Answer: fitness.Silent}) // the caller judges again after the query
			}
		}, func() {
			limited, cancel := context.WithTimeout(ctx, AnswerTimeout)
			defer cancel()
			r.Status, err = m.Database.Status(limited)
		})
		switch {
		case errors.Is(err, mariadb.ErrBusy):
			r.Answer = fitness.Refused
			return r, nil
		case err == nil && m.disk.stalled:
			r.Answer = fitness.Late
			return r, nil
		case err == nil:
			r.Answer = answer
			return r, nil
		case errors.Is(err, mariadb.ErrNoServer):
			return Reading{Answer: fitness.Silent}, err
		}
	}
	r.Answer = fitness.Silent
	return r, err
}

// Judge publishes the fitness of a member of the primary component, and returns it, also with an error. It switches
// flow control only after the memory is saved, so that a later process switches it back.
func (m *Monitor) Judge(ctx context.Context, r Reading) (fitness.Verdict, error) {
	o := m.observeUnlocked(ctx, r)
	v, memory := fitness.Judge(*m.Memory, o, m.Limits)
	if v.Level != fitness.Good || v.IsPending || m.Memory.IsReleased { // otherwise the CIB need not be read
		o.Peers = m.Node.Peers(ctx)
		v, memory = fitness.Judge(*m.Memory, o, m.Limits)
	}
	var err error
	if v.Action == fitness.Engage {
		if err = m.Database.SetFlowControl(ctx, true); err != nil {
			memory.IsReleased = true
		}
	}
	*m.Memory = memory
	if err := errors.Join(err, m.Node.Publish(ctx, v, memory)); err != nil || v.Action != fitness.Release {
		return v, err
	}
	return v, m.Database.SetFlowControl(ctx, false)
}
