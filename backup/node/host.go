package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"holdfast/backup/catalog"
	"holdfast/backup/cluster"
	"holdfast/backup/datadir"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/system/mariadb"
)

// New returns the host without a connection to Pacemaker. Its messages go to out, and those about
// long work with the store to progress.
func New(s Settings, r program.Runner, out, progress io.Writer) Host {
	name, _ := os.Hostname() // ConnectToPacemaker asks Pacemaker, which uses the same name
	printf := func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) }
	return Host{
		Node: name, State: stateDirectory, Printf: printf,
		Settings: s, Runner: r, Store: store.New(r, s.environment, progress),
		Server: server.Client{Client: mariadb.Client{Runner: r}, ReadArguments: cluster.ReadServerArguments},
	}
}

// ConnectToPacemaker connects the host to Pacemaker.
func (h Host) ConnectToPacemaker(ctx context.Context) (Host, error) {
	c, err := cluster.Connect(ctx, h.Runner)
	if err != nil {
		return h, fmt.Errorf("this node has no connection to Pacemaker (%w); to start Pacemaker, run: pcs cluster start", err)
	}
	c.Printf = h.Printf
	h.Cluster, h.Node = c, c.Node
	return h, nil
}

// WithLock calls change with the host connected to Pacemaker, while no other node backs up or
// restores. If another node does so now, it returns a BusyError and does not call change.
func (h Host) WithLock(ctx context.Context, change func(Host) error) error {
	h, err := h.ConnectToPacemaker(ctx)
	if err != nil {
		return err
	}
	if err := h.Cluster.AcquireLock(ctx); err != nil {
		return err
	}
	return cmp.Or(change(h), h.releaseLock(ctx))
}

// releaseLock leaves the lock in place while the servers are disabled for an unfinished restore of the cluster. If this
// node then fails, only the lock shows the others that they must not start with their old data.
func (h Host) releaseLock(ctx context.Context) error {
	if last, err := h.ReadRestoration(); err == nil && last.Kind == datadir.WholeCluster && last.IsUnfinished() {
		if isDisabled, err := h.Cluster.IsDisabled(context.WithoutCancel(ctx), last.Kind); isDisabled || err != nil {
			return err
		}
	}
	return h.Cluster.ReleaseLock(ctx)
}

// Host is everything that the commands work with on this node.
type Host struct {
	Settings
	program.Runner
	Store   store.Store
	Server  server.Client
	Cluster manager
	Node    string // the name of this node
	State   string // the directory of the files that outlive a run
	Printf  func(format string, args ...any)
}

// manager is the part of Pacemaker that the commands use.
type manager interface {
	// Nodes returns the nodes that are online.
	Nodes(context.Context) ([]catalog.Node, error)
	// GaleraUUID returns the UUID of the Galera cluster.
	GaleraUUID(context.Context) (string, error)
	// DataUUIDs returns, by node, the UUID of the cluster to which its data belong.
	DataUUIDs(context.Context) (map[string]string, error)
	// AcquireLock makes this node the only one that backs up or restores, until ReleaseLock.
	AcquireLock(context.Context) error
	ReleaseLock(context.Context) error
	// Stop stops the server of this node, or of all nodes. Enable lets them start again.
	Stop(context.Context, datadir.Kind) error
	Enable(context.Context, datadir.Kind) error
	// IsDisabled reports whether the setting that Stop makes is already in place.
	IsDisabled(context.Context, datadir.Kind) (bool, error)
	// Start starts the servers after the data of this node were replaced.
	Start(context.Context, datadir.Kind) error
}

// Directory returns a directory in the work directory.
func (h Host) Directory(name string) string { return filepath.Join(h.Work, name) }

// The directories of a run.
const (
	CopyDirectory     = "copy"
	RestoredDirectory = "restored"
	LogsDirectory     = "logs"
)

// WithWorkDirectory runs a command that needs the work directory, and deletes the directory
// afterwards. Before, it deletes what a killed run has left there, and incomplete restored data.
func (h Host) WithWorkDirectory(do func() error) error {
	if _, err := os.Stat(h.Work); err == nil {
		h.Printf("the last run on this node was interrupted; its temporary files are deleted, and the backups in the store are not affected")
	}
	if r, err := h.ReadRestoration(); err == nil && r.Step == datadir.Preparing { // a restore that was killed
		if err := h.Discard(r); err != nil {
			return err
		}
	}
	if err := errors.Join(os.RemoveAll(h.Work), os.MkdirAll(h.Work, 0o711)); err != nil {
		return fmt.Errorf("prepare the work directory: %w", err)
	}
	return cmp.Or(do(), os.RemoveAll(h.Work))
}

// StateFile returns the path of a file that outlives a run.
func (h Host) StateFile(name string) string { return filepath.Join(h.State, name) }

// OwnCluster returns the UUID of the cluster whose backups this node uses: the cluster to which its
// data belong. It returns "" if no backup of the data was ever made, as in a new cluster that gets
// the data of a lost one, and if the data are damaged.
//
// The data of a restored cluster contain the marker of a backup. So its UUID is returned even if the
// store has no backup with it yet. The backups from before the restore lead to the abandoned data.
func (h Host) OwnCluster(ctx context.Context) string {
	l, err := h.Server.ReadLayout(ctx)
	if err != nil {
		return ""
	}
	if _, err := os.Stat(filepath.Join(l.Datadir, server.MarkerFile)); err != nil {
		return ""
	}
	uuid, err := h.Server.ReadCluster(ctx, l.Datadir)
	if err != nil || (bootstrap.Position{UUID: uuid}).IsNone() {
		return ""
	}
	return uuid
}
