package main

import (
	"context"
	"path/filepath"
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
	value := func(variable string) string {
		value, _ := d.value(ctx, "SELECT @@global."+variable) // "" after an error
		return value
	}
	datadir, pidFile := value("datadir"), value("pid_file")
	owner, err := mariadb.OwnerLogin(d.Socket())
	if datadir == "" || pidFile == "" || err != nil {
		return nil
	}
	return &monitor.Monitor{
		Database:       &mariadb.Local{Socket: d.Socket(), PIDFile: pidFile, StatusFile: wsrep.DefaultStatusFile, ServerUser: owner.User},
		Disk:           disk.Disk{Datadir: datadir, RedoLogDir: inDatadir(datadir, value("innodb_log_group_home_dir"))},
		BlockedThreads: func() process.BlockedThreads { return process.ReadBlockedThreads(pidFile) },
		Clock:          monitor.SystemClock{}, Node: watchedNode{w, members - 1},
		Directories: writtenDirectories(value), Nodes: members, Memory: &fitness.Memory{},
	}
}

// writtenDirectories returns the directories in which the server needs room. value returns a global variable.
func writtenDirectories(value func(variable string) string) []monitor.Directory {
	datadir := value("datadir")
	directories := []monitor.Directory{{Option: "datadir", Path: datadir}}
	if logs := value("log_bin_basename"); logs != "" {
		directories = append(directories, monitor.Directory{Option: "log_bin", Path: filepath.Dir(inDatadir(datadir, logs))})
	}
	for _, variable := range []string{"innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory", "tmpdir"} {
		for _, path := range filepath.SplitList(value(variable)) {
			directories = append(directories, monitor.Directory{Option: variable, Path: inDatadir(datadir, path)})
		}
	}
	return directories
}

func inDatadir(datadir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(datadir, path)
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
