package waiting

import (
	"context"
	"fmt"
	"path/filepath"

	"holdfast/agents/galera/local"
	"holdfast/agents/galera/local/resource"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/ocf"
)

// prepareNode does everything that must be done before the server may run: it checks this node,
// creates directories, and installs the drop-in of mariadb.service. Its errors are messages for the
// operator, except for those that end by themselves (local.IsTemporary).
func prepareNode(ctx context.Context, n *local.Node) error {
	if err := n.CheckListed(); err != nil {
		return err
	}
	if err := n.RequireStopped(ctx); err != nil {
		return err
	}
	if n.Host.IsServerUpgrading(ctx) {
		return local.ErrUpgrade
	}
	if err := n.Data.CheckNoRun(ctx); err != nil {
		return err
	}
	if err := n.ValidateInstallation(ctx); err != nil {
		return err
	}
	if err := prepareDirectories(n); err != nil {
		return err
	}
	if err := checkNoServerRuns(ctx, n); err != nil {
		return err
	}
	if err := createDatabase(ctx, n); err != nil {
		return err
	}
	if err := n.Server.Prepare(ctx, n.ServerOptions()); err != nil {
		return err
	}
	if file := n.Server.FindRestartSetting(ctx); file != "" {
		n.WarnUnlessMonitor(file + " sets Restart=, but only Pacemaker may start the server; delete this line, then run: systemctl daemon-reload")
	}
	return n.Data.DeleteTruncated(ctx)
}

// createDatabase creates the system tables if datadir has none and enable_creation is set.
func createDatabase(ctx context.Context, n *local.Node) error {
	if !n.Creation || n.Files.HasSystemTables() {
		return nil
	}
	n.Log.Info("creating the system tables, because enable_creation is set", "datadir", n.Datadir)
	if err := n.Helper.CreateDatabase(ctx, n.ServerOptions()); err != nil {
		return fmt.Errorf("create the system tables in %s: %w", n.Datadir, err)
	}
	return nil
}

// checkNoServerRuns returns an error if a server runs on this node. Call it only when the agent has
// not started one.
func checkNoServerRuns(ctx context.Context, n *local.Node) error {
	state, err := n.Server.State(ctx)
	if err != nil {
		return err
	}
	if state.IsDown() {
		return n.CheckNoStrayServer(ctx)
	}
	return ocf.Errorf(ocf.ErrGeneric, "mariadb.service is %s, but was not started by Pacemaker; run: systemctl stop mariadb", state.Active)
}

// prepareDirectories creates the directories that the server writes to. It returns an error if the
// server may not write there.
func prepareDirectories(n *local.Node) error {
	if err := prepareDirectory(n, n.Datadir, fmt.Sprintf("run: chown %s:%s %s", n.User, n.Group, n.Datadir)); err != nil {
		return err
	}
	for _, file := range []struct{ option, path string }{
		{"pid_file", n.PIDFile}, {"socket", n.Socket}, {"log_error", n.LogFile}, {"log_bin", n.BinaryLog},
	} {
		if file.path == "" {
			continue
		}
		// Other programs may use this directory, like /var/log, so its owner must not change.
		remedy := fmt.Sprintf("set %s to a path in a directory that %s owns", file.option, n.User)
		err := prepareDirectory(n, filepath.Dir(file.path), remedy)
		if err != nil && !n.Host.MayWriteFile(file.path, n.User) {
			return err
		}
	}
	return nil
}

// prepareDirectory creates a missing directory for the server. It returns an error that ends with
// remedy if the server may not write to the directory.
func prepareDirectory(n *local.Node, path, remedy string) error {
	if err := n.Host.PrepareDirectory(path, n.User, n.Group); err != nil {
		return &ocf.Error{Code: ocf.ErrPerm, Reason: err.Error() + "; " + remedy, Err: err}
	}
	return nil
}

// setAsideInconsistentData prepares an outvoted node to join the cluster of peer with an SST: it sets the data aside, and
// deletes the record of the vote. Its error is the message for pcs status.
func setAsideInconsistentData(ctx context.Context, n *local.Node, records resource.Records, peer string) error {
	if err := setAsideUnlessOutvotedOnDDL(ctx, n, records); err != nil {
		return err
	}
	if err := prepareDirectories(n); err != nil {
		return err
	}
	if uuid := records.ClusterUUID(peer); uuid != "" { // what is left counts as the rest of an interrupted SST
		if err := n.CIB.WriteRecords(ctx, map[string]bootstrap.History{n.Name: {UUID: uuid, Joining: true}}); err != nil {
			return err
		}
	}
	return n.Cluster.DeletePermanent(ctx, n.Name, n.CIB.Own().Name(nodestate.Inconsistent))
}

// setAsideUnlessOutvotedOnDDL keeps no copy after a vote on DDL. The node then has no row that the others lack, and
// copies would let a client's mistake keep it down, or fill its disk.
func setAsideUnlessOutvotedOnDDL(ctx context.Context, n *local.Node, records resource.Records) error {
	if records.Permanent[n.Name][nodestate.Differs] == "" && n.ServerLog.HasLoggedLostVoteOnDDL(ctx) {
		n.Log.Warn("an SST overwrites the data of this node, because it was outvoted on DDL")
		return nil
	}
	directory, err := n.Files.SetAside(ctx, n.Aside(records.LostVote()))
	switch {
	case err == nil:
		n.Log.Warn("joining with an SST, because this node was outvoted; its former data are kept", "old_data", directory)
	case n.OverwriteInconsistent:
		n.Log.Warn("an SST overwrites the data of this node, because it was outvoted and overwrite_inconsistent is set", "not_kept_because", err)
	default:
		return fmt.Errorf("inconsistent data cannot be kept: %w; add space, or set overwrite_inconsistent", err)
	}
	return nil
}

// moveData renames datadir and moves the binary logs, so that the node joins with an SST, and reports whether it did.
// reason is the message that pcs status shows otherwise.
func moveData(ctx context.Context, n *local.Node, reason string) bool {
	oldData, err := n.Files.MoveDatadir(ctx, n.BinaryLog, n.OtherData)
	if err != nil {
		if reason != n.Saved.DegradedReason { // otherwise an earlier monitor has logged this
			n.Log.Warn("could not rename datadir", "error", err)
		}
		return false
	}
	if err := prepareDirectories(n); err != nil { // subdirectories of datadir, which the server does not create
		n.Log.Warn("could not create a directory in the new datadir; the server may not start", "error", err)
	}
	n.Log.Warn("renamed datadir, and joining with an SST, because the cluster went on without the last writes of this node", "old_data", oldData)
	return true
}
