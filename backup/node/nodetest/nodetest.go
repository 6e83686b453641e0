package nodetest

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/backup/catalog"
	"holdfast/backup/datadir"
	"holdfast/backup/disk/disktest"
	"holdfast/backup/node"
	"holdfast/backup/server"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/binlog/binlogtest"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

// WriteServerLogs creates the binary logs of a server that does not run.
func WriteServerLogs(t *testing.T, h node.Host) {
	t.Helper()
	datadir := filepath.Join(h.State, "mysql")
	log := binlogtest.WriteAll(t, "^6 7")[0]
	StopServer(t, h, datadir, strings.TrimSuffix(log, ".000001"))
	disktest.Fill(t, datadir)
	state := wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: "11111111-fc38-11f1-9c51-ef55fef3b67a"}}
	if err := os.WriteFile(filepath.Join(datadir, "grastate.dat"), state.Format(), 0o600); err != nil {
		t.Fatal(err)
	}
}

// FakeCluster records which methods are called.
type FakeCluster struct {
	Online []catalog.Node
	UUIDs  map[string]string // of the data, by node
	Calls  []string
	Errors map[string]error // the results, by method
	OnCall func(method string)
	// Disabled is true while the node is in standby, or the resource is disabled.
	Disabled bool
}

// call records the call of a method, and returns the error that the test has set for this method.
func (f *FakeCluster) call(name string) error {
	f.Calls = append(f.Calls, name)
	if f.OnCall != nil {
		f.OnCall(name)
	}
	return f.Errors[name]
}

// Nodes returns the nodes that the test has set.
func (f *FakeCluster) Nodes(context.Context) ([]catalog.Node, error) {
	return f.Online, f.call("nodes")
}

// GaleraUUID always returns "c".
func (f *FakeCluster) GaleraUUID(context.Context) (string, error) { return "c", f.call("galeraUUID") }

// DataUUIDs returns the UUIDs that the test has set.
func (f *FakeCluster) DataUUIDs(context.Context) (map[string]string, error) {
	uuids := map[string]string{}
	maps.Copy(uuids, f.UUIDs)
	return uuids, f.call("dataUUIDs")
}

// AcquireLock only records the call.
func (f *FakeCluster) AcquireLock(context.Context) error { return f.call("acquireLock") }

// ReleaseLock only records the call.
func (f *FakeCluster) ReleaseLock(context.Context) error { return f.call("releaseLock") }

// Stop disables the servers, also if it fails or is killed while it waits for them.
func (f *FakeCluster) Stop(context.Context, datadir.Kind) error {
	f.Disabled = true
	return f.call("stop")
}

// IsDisabled returns what the test, stop, enable or start has set.
func (f *FakeCluster) IsDisabled(context.Context, datadir.Kind) (bool, error) {
	return f.Disabled, f.call("isDisabled")
}

// Enable enables the servers, unless it is killed.
func (f *FakeCluster) Enable(context.Context, datadir.Kind) error {
	err := f.call("enable")
	f.Disabled = false
	return err
}

// Start enables the servers, unless it is killed.
func (f *FakeCluster) Start(context.Context, datadir.Kind) error {
	err := f.call("start")
	f.Disabled = false
	return err
}

// NewHost returns a host whose files are in a new directory, whose restic is a shell script, and whose server does not run.
func NewHost(t *testing.T, restic string) (node.Host, *FakeCluster) {
	t.Helper()
	dir := t.TempDir()
	executable.Write(t, filepath.Join(dir, "restic"), "#!/bin/sh\ncd "+dir+"\n"+restic)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	c := &FakeCluster{Errors: map[string]error{}}
	printf := func(format string, args ...any) { t.Logf(format, args...) }
	return node.Host{
		Work: filepath.Join(dir, "work"), State: filepath.Join(dir, "state"), Cluster: c,
		Server: server.Client{Client: mariadbtest.Absent(t)}, Printf: printf,
	}, c
}

// StopServer replaces mariadbd, so that the option files of the stopped server have these paths.
func StopServer(t *testing.T, h node.Host, datadir, binaryLog string) {
	t.Helper()
	programs := filepath.Dir(h.Work)
	help := "Variables\n-----\ndatadir " + datadir + "\nlog-bin " + binaryLog + "\nlog-slave-updates TRUE\nwsrep-gtid-mode TRUE\nwsrep-gtid-domain-id 1"
	executable.Write(t, filepath.Join(programs, "mariadbd"), "#!/bin/sh\necho '"+help+"'\n")
}
