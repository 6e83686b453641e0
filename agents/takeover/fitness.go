package main

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/agents/internal/disk"
	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/monitor"
	"holdfast/agents/internal/process"
	"holdfast/agents/takeover/decide"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

// fitnessWatch judges the server as the monitor of ocf:holdfast:galera does. It runs on a holder that Pacemaker has lost,
// where no monitor runs, or its result reaches no other node. It changes nothing on the server.
type fitnessWatch struct {
	stop    context.CancelFunc
	isUnfit atomic.Bool
}

func watchFitness(ctx context.Context, d *database, members int) *fitnessWatch {
	w := &fitnessWatch{}
	ctx, w.stop = context.WithCancel(ctx)
	go func() {
		var m *monitor.Monitor
		for ctx.Err() == nil {
			if m == nil {
				m = w.newMonitor(ctx, d, members)
			} else if r, _ := m.Query(ctx); ctx.Err() == nil { // after an error, the reading is Silent
				_, _ = m.Judge(ctx, r) // Publish has no error
			}
			select {
			case <-ctx.Done():
			case <-time.After(monitor.RecheckInterval):
			}
		}
	}()
	return w
}

// newMonitor returns nil if the server does not answer.
func (w *fitnessWatch) newMonitor(ctx context.Context, d *database, members int) *monitor.Monitor {
	c, err := readPaths(func(query string) (string, error) { return d.value(ctx, query) })
	owner, ownerErr := mariadb.OwnerLogin(d.Socket())
	if err != nil || ownerErr != nil {
		return nil
	}
	return &monitor.Monitor{
		Database:       &mariadb.Local{Socket: d.Socket(), PIDFile: c.PIDFile, StatusFile: wsrep.DefaultStatusFile, ServerUser: owner.User},
		Disk:           disk.Disk{Datadir: c.Datadir, RedoLogDir: c.RedoLogDir},
		BlockedThreads: func() process.BlockedThreads { return process.ReadBlockedThreads(c.PIDFile) },
		Clock:          monitor.SystemClock{}, Node: watchedNode{w, members - 1},
		Directories: monitor.WrittenDirectories(c), Nodes: members, Memory: &fitness.Memory{},
	}
}

// readPaths returns the paths in the configuration of the running server.
func readPaths(value func(query string) (string, error)) (_ mariadb.Config, err error) {
	values := map[string]string{}
	for _, name := range append(options.DataDirectories(), "datadir", "pid_file", "tmpdir", "log_bin_basename") {
		if values[name], err = value("SELECT @@global." + name); err != nil {
			return mariadb.Config{}, err
		}
	}
	values["log_bin"] = values["log_bin_basename"] // the variable log_bin is only ON or OFF
	c, err := mariadb.NewConfig(values)
	for _, name := range options.DataDirectories() { // a directory within datadir can be on another disk, too
		if path := filepath.Clean(options.Path(values, name)); strings.HasPrefix(path, c.Datadir+"/") {
			c.OtherData = append(c.OtherData, path)
		}
	}
	return c, err
}

// watchedNode implements [monitor.Node].
type watchedNode struct {
	*fitnessWatch
	peers int
}

// Peers counts all other members as good, because their attributes do not arrive.
func (n watchedNode) Peers(context.Context) []fitness.Peer { return make([]fitness.Peer, n.peers) }

func (n watchedNode) Publish(_ context.Context, v fitness.Verdict, _ fitness.Memory) error {
	if !v.KeepsPlacement {
		n.isUnfit.Store(v.MovesWriters)
	}
	return nil
}

func (s *service) stopFitnessWatch() {
	if s.fitness != nil {
		s.fitness.stop()
		s.fitness = nil
	}
}

// failingTime is how long a holder must seem unable to serve before it leaves the view. A stop takes less time.
const failingTime = 500 * time.Millisecond

// mustLeave reports whether the server must leave Galera's view. Only an address for writing is worth a vote.
func (s *service) mustLeave(ctx context.Context, decisions map[*floatingIP]decision) bool {
	isOnItsOwn, isFailing := false, false
	for f, d := range decisions {
		if !floating.IsForReading(f.ID) && d.IsOnItsOwn() && d.Server.State == decide.Primary && !d.HasLeft {
			isOnItsOwn = true
			isFailing = isFailing || d.MustLeave(d.link != nil && (s.fitness == nil || !s.fitness.isUnfit.Load()))
		}
	}
	if isOnItsOwn && s.fitness == nil {
		s.fitness = watchFitness(ctx, s.database, len(s.saved.Server.Members))
	} else if !isOnItsOwn {
		s.stopFitnessWatch()
	}
	if !isFailing {
		s.failing = time.Time{}
	} else if s.failing.IsZero() {
		s.failing = time.Now()
	}
	return isFailing && time.Since(s.failing) >= failingTime
}
