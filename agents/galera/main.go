package main

import (
	"context"
	"os"
	"runtime"
	"time"

	"holdfast/agents/galera/files"
	"holdfast/agents/galera/host"
	"holdfast/agents/galera/local/system"
	"holdfast/agents/galera/machine"
	"holdfast/agents/galera/serverlog"
	"holdfast/agents/galera/service"
	"holdfast/agents/galera/transfer"
	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/badlink"
	"holdfast/agents/internal/degraded"
	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lease"
	"holdfast/agents/internal/longpoll"
	"holdfast/agents/internal/monitor"
	"holdfast/agents/internal/process"
	"holdfast/internal/base/program"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/pacemaker"
	"holdfast/ocf"
)

func main() {
	// The agent mostly waits. With more processors, Go's scheduler would use more CPU time than the
	// agent: it looks for work for them each time the agent wakes up.
	runtime.GOMAXPROCS(1)
	if degraded.IsWatcher(os.Args) {
		degraded.Watch(os.Args, pacemaker.New())
		return
	}
	const stateDirectory = lease.Directory
	a := &agent{newDeps: newDeps}
	definition := agentDefinition(a)
	longpoll.Extend(definition, stateDirectory, longpoll.Resource{
		Healthy: ocf.RunningPromoted, Watch: a.watchServer, Check: a.run(machine.Monitor),
	})
	degraded.Extend(definition, stateDirectory)
	os.Exit(int(ocf.Main(definition)))
}

// newDeps connects the agent to the real systems. None of them does anything before its first call.
func newDeps(s system.Settings) system.Deps {
	server := &service.Service{Datadir: s.Datadir, PIDFile: s.PIDFile, RedoLogDir: s.RedoLogDir}
	database := &mariadb.Local{
		Socket: s.Socket, PIDFile: s.PIDFile, StatusFile: s.StatusFile, ServerUser: s.User,
		User: s.CheckUser, Password: s.CheckPassword, EmptyPassword: s.EmptyPassword,
	}
	return system.Deps{
		Server: server, Helper: service.Helper{Service: server}, ServerLog: serverlog.Log{File: s.LogFile, Started: server.Started},
		Database: database, Appliers: monitor.Appliers{Local: database}, EndLockers: database.EndLockers,
		Watcher: &process.Watcher{PIDFile: s.PIDFile, Socket: s.Socket},
		Cluster: pacemaker.New(), Network: transfer.Network{User: s.User},
		Files: &files.Files{Datadir: s.Datadir, RedoLogDir: s.RedoLogDir}, StateFile: &files.State{},
		Host:    localHost{},
		Clock:   monitor.SystemClock{},
		Journal: serverlog.Journal{},
	}
}

// localHost implements [system.Host].
type localHost struct{ host.Host }

// StartAction implements [system.Host].
func (localHost) StartAction(action string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return program.Tool(self, action).Detach()
}

// BadLink implements [system.Host].
func (localHost) BadLink() string { return badlink.Read() }

// PublishSocket implements [system.Host].
func (localHost) PublishSocket(socket string) error {
	return admission.Server{Directory: lease.Directory}.SetSocket(socket)
}

// Closure implements [system.Host].
func (localHost) Closure(ctx context.Context) *admission.Closure {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	state, err := pacemaker.New().CIB(ctx)
	if err != nil { // holdfast-takeover.service corrects this
		return &admission.Closure{MustWait: true, IsReadOnly: admission.Server{Directory: lease.Directory}.IsSingleWriter()}
	}
	c := floating.Read(state)
	if len(c.Writers()) == 0 {
		return nil
	}
	return &admission.Closure{MustWait: c.FreshReads, IsReadOnly: c.SingleWriter}
}

// MembershipTimeout implements [system.Host].
func (localHost) MembershipTimeout(ctx context.Context) (time.Duration, error) {
	s, err := corosync.ReadSettings(ctx)
	return s.Token + s.Consensus, err
}

// NotifyService implements [system.Host].
func (localHost) NotifyService() error {
	return lease.Send(lease.Socket, []string{lease.SessionsMessage}, 3*admission.Timeout) // the service may have to start
}
