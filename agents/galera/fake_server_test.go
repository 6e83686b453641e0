package main

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"holdfast/agents/galera/service"
	"holdfast/agents/internal/arbitrator"
	"holdfast/agents/internal/process"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
)

// fakeServer is the server of the node n, with its unit.
type fakeServer struct {
	sim *simulation
	n   *fakeNode
}

func (f *fakeServer) State(context.Context) (service.UnitState, error) {
	f.sim.countCall()
	switch {
	case f.n.noUnit:
		return service.UnitState{Load: "not-found", Active: "inactive"}, nil
	case f.n.isShuttingDown():
		return service.UnitState{Load: "loaded", Active: "deactivating", MainPID: 42}, nil
	case f.n.running && !f.n.joinStarted.IsZero():
		return service.UnitState{Load: "loaded", Active: "activating", MainPID: 42, StatusText: "WSREP state transfer ongoing"}, nil
	case f.n.stopping:
		return service.UnitState{Load: "loaded", Active: "deactivating", Result: f.n.result}, nil
	case f.n.running:
		return service.UnitState{Load: "loaded", Active: "active", MainPID: 42, Frozen: f.n.frozen}, nil
	}
	return service.UnitState{Load: "loaded", Active: "inactive", Result: f.n.result}, nil
}

// Config returns Debian's default configuration.
func (f *fakeServer) Config(_ context.Context, options service.Options) (mariadb.Config, error) {
	f.sim.countCall()
	if f.n.configError != "" {
		return mariadb.Config{}, errors.New(f.n.configError)
	}
	if f.n.missing[options.Binary] || f.n.missing[options.Config] {
		return mariadb.Config{}, errors.New("the server cannot read its configuration: no such file or directory")
	}
	f.n.cachedSocket, f.n.cachedOptions = f.n.socket, f.n.options
	config, _ := f.CachedConfig()
	config.LogError = options.Log
	return config, nil
}

// NextConfig returns the options in the option files.
func (f *fakeServer) NextConfig(context.Context, service.Options) (mariadb.Config, error) {
	if f.n.configError != "" {
		return mariadb.Config{}, errors.New(f.n.configError)
	}
	return mariadb.Config{ProviderOptions: f.n.options}, nil
}

// CachedConfig returns the configuration that Config has read; false if Config was not called since the last reboot.
func (f *fakeServer) CachedConfig() (mariadb.Config, bool) {
	return mariadb.Config{
		Datadir: "/var/lib/mysql", RedoLogDir: f.n.redoLogDir, OtherData: f.n.otherData, BinaryLog: "/var/lib/mysql-binlog/holdfast",
		Socket: f.n.cachedSocket, PIDFile: "/run/mysqld/mysqld.pid", BindAddress: "*", User: "mysql", Group: "mysql",
		SSTDonor: f.n.configuredDonor, ProviderOptions: f.n.cachedOptions, SSTMethod: "mariabackup", Appliers: 4,
	}, f.n.cachedSocket != ""
}

// LastView returns the last view in the tables of the server, or an error if viewUnreadable is set.
func (f *fakeServer) LastView(context.Context, service.Options) (wsrep.View, error) {
	f.sim.countCall()
	if f.n.viewUnreadable {
		return wsrep.View{}, errors.New("read the last primary view: cannot allocate memory")
	}
	if f.n.viewDuration > 0 && !f.n.hasLateView {
		f.n.recoveryEnds, f.n.hasLateView = f.sim.now.Add(f.n.viewDuration), true
		f.n.lastWrite = f.n.recoveryEnds
		return wsrep.View{}, service.ErrStillRunning
	}
	f.n.hasLateView = false
	if !f.n.view.IsKnown() {
		return wsrep.View{}, wsrep.ErrNoView
	}
	return f.n.view, nil
}

// FindListener returns the address of a node whose server runs.
func (f *fakeServer) FindListener(_ context.Context, addresses []string) string {
	f.sim.countCall()
	for _, n := range f.sim.nodes {
		if address := n.name + ":4567"; n.online && n.running && slices.Contains(addresses, address) {
			return address
		}
	}
	return ""
}

// LacksArbitrator reports whether garbd is installed, but no arbitrator runs on this node.
func (f *fakeServer) LacksArbitrator(context.Context) bool {
	return !f.n.hasArbitrator && !f.n.missing[arbitrator.Program]
}

// StartArbitrator marks an arbitrator as running on this node. The test fails if the server has a vote.
func (f *fakeServer) StartArbitrator(_ context.Context, s arbitrator.Settings) error {
	f.sim.countCall()
	wasReady := f.n.arbitratorSettings.AwaitsServer
	if f.n.arbitratorSettings = s; s.AwaitsServer {
		f.sim.attrs[f.n.name][nodestate.Arbitrator] = "true"
		return nil
	}
	if wasReady { // the simulation has no arbitrator that ends by itself
		delete(f.sim.attrs[f.n.name], nodestate.Arbitrator)
	}
	if f.n.running {
		f.sim.t.Errorf("%s: an arbitrator starts while the server runs", f.n.name)
	}
	if _, ok := f.CachedConfig(); !ok {
		f.sim.t.Errorf("%s: an arbitrator starts without a cached configuration", f.n.name)
	}
	f.n.hasArbitrator = true
	f.n.arbitratorStarts++
	return nil
}

// Prepare installs the drop-in, deletes the options of an earlier start, and kills a recovery run.
func (f *fakeServer) Prepare(context.Context, service.Options) error {
	f.sim.countCall()
	f.n.recoveryEnds = time.Time{} // Prepare kills a recovery run
	f.n.hasDropIn = true
	f.n.startOptions = service.StartOptions{}
	return nil
}

// Release deletes the drop-in and the start options.
func (f *fakeServer) Release(context.Context) (func() error, error) {
	f.sim.countCall()
	f.n.startOptions, f.n.hasDropIn = service.StartOptions{}, false
	return func() error { return nil }, nil
}

// Start bootstraps the cluster, or joins it, according to the start options. It returns an error if the test has set
// startError or joinDestroysData.
func (f *fakeServer) Start(ctx context.Context, _ service.Options, start service.StartOptions, onStatus func(context.Context, string) error) error {
	f.sim.countCall()
	f.n.checkDataAreFree("a server")
	f.n.startOptions, f.n.donors = start, start.Donors
	if f.n.appliers, f.n.hasStartedWithOne = 4, start.OneApplier; start.OneApplier {
		f.n.appliers = 1
	}
	f.sim.countCall() // the agent may be killed between writing the options and starting the unit
	defer func() { f.n.startOptions = service.StartOptions{} }()
	if f.n.startError != "" {
		return errors.New("mariadb.service failed to start (failed)")
	}
	if f.n.joinDestroysData {
		f.n.lastWrite = f.sim.now.Add(time.Second)
		return errors.New("mariadb.service failed to start (failed)")
	}
	if start.NewCluster {
		return f.bootstrap(start)
	}
	return f.join(ctx, onStatus)
}

// bootstrap applies Galera's rules (ReplicatorSMM in replicator_smm.cpp). It fails the test if the
// agent creates a second cluster, loses acknowledged writes, or continues from a wrong position.
func (f *fakeServer) bootstrap(start service.StartOptions) error {
	state, err := wsrep.ParseGrastate([]byte(f.n.grastate))
	if err == nil && !state.SafeToBootstrap {
		return errors.New("it may not be safe to bootstrap the cluster from this node")
	}
	if len(f.sim.members()) > 0 {
		f.sim.t.Errorf("SPLIT: %s bootstraps a second cluster", f.n.name)
	}
	if f.n.innodb.Seqno < f.sim.lastAcknowledged {
		f.sim.t.Errorf("LOSS: %s bootstraps at %d, but %d was acknowledged", f.n.name, f.n.innodb.Seqno, f.sim.lastAcknowledged)
	}
	position := state.Position
	if given, err := bootstrap.ParsePosition(start.Position); err == nil && !position.IsKnown() && given.UUID == position.UUID {
		position = given
	}
	switch {
	case f.n.innodb.IsNone():
		f.n.innodb = bootstrap.Position{UUID: f.sim.history, Seqno: 0}
	case position != f.n.innodb:
		f.sim.t.Errorf("HISTORY: %s has data at %s, but Galera continues from %s", f.n.name, f.n.innodb, position)
	}
	f.sim.bootstraps++
	f.becomeMember()
	f.sim.countCall() // the agent may be killed before Start returns
	return nil
}

// join lets the server join the cluster. Time passes until there is a cluster, and during the state transfer. If
// onStatus returns an error meanwhile, join returns this error, and the server continues.
func (f *fakeServer) join(ctx context.Context, onStatus func(context.Context, string) error) error {
	members := f.sim.members()
	for len(members) == 0 { // Galera waits for a primary component
		f.sim.now = f.sim.now.Add(time.Second)
		f.n.running = true
		if err := onStatus(ctx, "waiting for a primary component"); err != nil {
			return err
		}
		members = f.sim.members()
	}
	if err := f.beginTransfer(members[0]); err != nil {
		return err
	}
	if f.n.istFails {
		f.n.crashServerAt(f.n.innodb.UUID, f.n.innodb.Seqno+1)
		f.n.running, f.n.leftWithStatus, f.n.gvwstate = true, mariadb.Disconnected, nil
		return nil
	}
	if f.n.joinDuration > 0 {
		f.n.running, f.n.joinStarted = true, f.sim.now
		f.sim.formView()
		f.n.gvwstate = names(f.sim.viewMembers())
		for f.n.isJoining() {
			f.sim.now = f.sim.now.Add(time.Second)
			if err := onStatus(ctx, "WSREP state transfer ongoing"); err != nil {
				return err
			}
		}
	}
	f.n.innodb, f.n.interruptedDDL = members[0].innodb, members[0].interruptedDDL
	f.becomeMember()
	f.sim.countCall()
	return nil
}

// beginTransfer begins an IST, or an SST, which first deletes the data of the node. It fails the
// test if databases are lost, or if the data would differ from those of the donor after an IST.
func (f *fakeServer) beginTransfer(donor *fakeNode) error {
	n := f.n
	if n.diverged {
		f.sim.t.Errorf("MIXED: %s joins with transactions that the cluster lacks", n.name)
	}
	if n.databases && n.innodb.IsNone() {
		f.sim.t.Errorf("LOSS: %s joins, and an SST replaces its databases", n.name)
	}
	state, err := wsrep.ParseGrastate([]byte(n.grastate))
	switch {
	case err != nil || state.Position.UUID != donor.innodb.UUID:
		n.innodb = bootstrap.NoPosition()
		n.writeGrastate(wsrep.Grastate{Version: "2.1", Position: n.innodb})
	case state.IsClean() && n.innodb.Seqno > donor.innodb.Seqno:
		return errors.New("reversing history")
	case n.interruptedDDL != donor.interruptedDDL:
		f.sim.t.Errorf("MIXED: %s joins with an IST, although an interrupted DDL statement has left other data on %s", n.name, donor.name)
	}
	return nil
}

// isJoining reports whether the server is joining. It ends the state transfer after joinDuration.
func (n *fakeNode) isJoining() bool {
	if n.joinStarted.IsZero() {
		return false
	}
	if n.s.now.Sub(n.joinStarted) < n.joinDuration {
		return true
	}
	n.joinStarted = time.Time{}
	if members := n.s.members(); len(members) > 0 {
		n.innodb, n.interruptedDDL = members[0].innodb, members[0].interruptedDDL
		(&fakeServer{n.s, n}).becomeMember()
	}
	return false
}

// CreateDatabase marks datadir as one with system tables.
func (f *fakeServer) CreateDatabase(context.Context, service.Options) error {
	f.sim.countCall()
	f.n.empty = false
	return nil
}

// StrayPID returns the process of a server outside of the unit, if the test has set one.
func (f *fakeServer) StrayPID(context.Context) (int, error) { return f.n.strayPID, nil }

// BlockedThreads returns one thread, which continues between two calls unless the disk is stalled.
func (f *fakeServer) BlockedThreads() process.BlockedThreads {
	if f.n.noBlockedThreads {
		return nil
	}
	if !f.n.diskStalled {
		f.n.contextSwitches++
	}
	return process.BlockedThreads{7: f.n.contextSwitches}
}

// FrozenPID returns a process ID if the test has frozen the server, and 0 otherwise.
func (f *fakeServer) FrozenPID() int {
	if f.n.frozen {
		return 42
	}
	return 0
}

// Close implements Watcher.
func (f *fakeServer) Close() error { return nil }

// AwaitEnd returns true if the server has ended or is stopping. Otherwise the time limit passes, and it returns false.
func (f *fakeServer) AwaitEnd(limit time.Duration) bool {
	if !f.n.running || f.n.stopping {
		return true
	}
	f.sim.now = f.sim.now.Add(limit)
	return false
}

// becomeMember makes the server a running, synced member of the cluster.
func (f *fakeServer) becomeMember() {
	f.n.running, f.n.primary, f.n.hasArbitrator, f.n.empty = true, true, false, false
	f.n.lastWrite = f.sim.now
	f.sim.formView()
}

// RecoverPosition returns the log of a server that reads the position from its data. If the recovery takes longer than
// recoveryTimeout, it returns service.ErrStillRunning, and the recovery continues.
func (f *fakeServer) RecoverPosition(_ context.Context, options service.Options) (string, error) {
	f.sim.countCall()
	f.n.recoveries++
	f.n.hasLateView = false
	f.n.checkDataAreFree("a recovery run")
	if f.sim.now.Before(f.n.recoveryEnds) {
		f.sim.t.Errorf("%s: a new recovery run kills the last one, which still runs", f.n.name)
	}
	if slices.Contains(options.Args, "--tc-heuristic-recover=ROLLBACK") {
		f.n.preparedTransactions = false
		if f.n.rollbackDuration > recoveryTimeout {
			f.n.recoveryEnds = f.sim.now.Add(f.n.rollbackDuration)
			f.sim.now = f.sim.now.Add(recoveryTimeout)
			return "", service.ErrStillRunning
		}
		return "[Note] Please restart without --tc-heuristic-recover\n", nil
	}
	if f.n.preparedTransactions {
		return "[ERROR] Found 1 prepared transactions! It means that server was not shut down properly last time\n", errors.New("failed")
	}
	if f.n.running {
		f.sim.t.Errorf("%s: a recovery run starts while the server runs", f.n.name)
	}
	if f.n.recoveryDuration > 0 {
		f.n.recoveryEnds = f.sim.now.Add(f.n.recoveryDuration)
		if f.sim.now = f.sim.now.Add(min(f.n.recoveryDuration, recoveryTimeout)); f.sim.now.Before(f.n.recoveryEnds) {
			return "", service.ErrStillRunning
		}
		f.n.recoveryDuration = 0
	}
	if f.n.recoverAs != "" {
		return f.n.recoverAs, nil
	}
	if f.n.joinDestroysData && f.n.recoveries > 1 {
		return "[ERROR] InnoDB: Corrupted page\n", nil
	}
	return "[Note] WSREP: Recovered position: " + f.n.innodb.String() + "\n", nil
}

// IsHelperRunning reports whether a recovery run has outlasted its action and still runs. After its end,
// the next RecoverPosition returns its result at once.
func (f *fakeServer) IsHelperRunning(context.Context) (bool, error) {
	if f.sim.now.Before(f.n.recoveryEnds) {
		return true, nil
	}
	if !f.n.recoveryEnds.IsZero() {
		f.n.recoveryEnds, f.n.recoveryDuration = time.Time{}, 0
	}
	return false, nil
}

func (f *fakeServer) StartError(context.Context) string { return f.n.startError }

func (f *fakeServer) HasLateView(context.Context, service.Options) bool { return f.n.hasLateView }
func (f *fakeServer) HasLoggedLostVoteOnDDL(context.Context) bool       { return f.n.hasLostOnDDL }
func (f *fakeServer) HasLoggedLostVote(context.Context) bool            { return f.n.hasLostVote }
func (f *fakeServer) HasLoggedIOError(context.Context) bool             { return f.n.hasIOError }
func (f *fakeServer) FindRestartSetting(context.Context) string         { return f.n.restartFile }
func (f *fakeServer) Activity(int) string                               { return strconv.Itoa(f.n.cpuSeconds) }
