package main

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/backup/datadir"
	"holdfast/backup/node"
	"holdfast/backup/restore"
	"holdfast/internal/base/cli"
)

// restoreDescription is the description of "holdfast-backup restore".
const restoreDescription = `Restores data. WHAT and its names are one of:

- cluster: the whole cluster
- node: this node
- database NAME...: databases, with all objects in them
- table DATABASE.TABLE...: tables, with their triggers and foreign keys
- files DIRECTORY: the data files, for any use
- keys DIRECTORY: the key files of encrypted tables, from the backup --backup

"restore table" writes tables of an earlier state into the running cluster. An
existing table is never replaced; use --as to give the restored table another
name. A table that is restored with another name has no triggers and no foreign
keys. The tables get their names together, when all of them are complete. Write
a name that has a dot in backquotes, and in single quotes for the shell.

"restore database" does the same for all tables of a database, and also restores
its sequences, views, routines and events, but no accounts or privileges. The
database must be empty, or must not exist. With --as, the restored objects use
the new database in place of the original one, and the events are disabled. The
output names each object that is changed. Events run with the floating IP.
You can repeat both commands after a failure or an interruption.

"restore cluster" replaces the data of the whole cluster. First, the data are
restored beside the current ones, while the cluster serves. Then the servers of
all nodes stop. On this node, the restored data replace the current ones, and
the server starts. From then on, clients can write again. The other nodes
rename their data directories, and receive a full state transfer (SST). This
node must not be in standby. If the cluster runs, the server of this node must
be promoted. The servers also start if you have disabled the resource.

Without --before, "restore cluster" restores the newest state in the store. The
store does not yet contain the newest writes of a running cluster, and the
restore would lose these writes. Therefore, first stop all servers with "pcs
resource disable galera-clone". Then run "holdfast-backup logs" on every node,
to copy the last transactions to the store.

The restored cluster has a new UUID. So a node that returns later with old data
cannot mix these data with those of the restored cluster. After the restore,
the next run makes a full backup. The backups from before the restore are still
in the store. To restore a backup from before the restore, choose this backup
with --backup.

"restore node" restores the newest backup on this node. Another node must be
promoted, because otherwise the newest writes could be lost. The other nodes
then send only the writes since that backup, if their caches still have them
(GCACHE_SIZE in holdfast-cluster(8)). If no cache has these writes any more,
this node receives a full state transfer (SST), as without "restore node".
If you have put the node into standby before, it stays in standby.

"restore files" restores the data into a new directory, for any use. The user
mysql must be able to enter all directories above the new directory. A replica
can begin at the position in mariadb_backup_binlog_info or
xtrabackup_binlog_info, which is that of the restored state.

"restore keys" writes the key files of the plugin file_key_management, and an
option file for them, below a new directory. The servers of a new cluster need
these files before "restore cluster".

A restore that would be wrong, incomplete, or older than the cluster changes
nothing: it names what is missing, and exits with 1. --accept-loss accepts this.
If the data are restored, but something must still be repaired, such as an event
that runs on no node, the exit status is 3.

No restore deletes data: see OLD DATA in holdfast-backup(8).`

// restoreCommand defines "holdfast-backup restore", which restores the cluster, this node, databases, tables, or
// the data files into a directory.
func restoreCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "restore [OPTION...] WHAT [NAME...]",
		Short: "restore the cluster, a node, databases, tables, or the data files",
		Long:  restoreDescription,
		Example: "  holdfast-backup restore table shop.orders --before \"2026-12-20 05:47\"\n" +
			"  holdfast-backup restore database shop --as shop_then --before 0-1-4711\n" +
			"  holdfast-backup restore cluster --before 0-1-4711 --yes",
		Args:              checkRestoreArguments,
		ValidArgsFunction: suggestRestoreArguments,
	}
	var o restore.Options
	c.Flags().Func("before", "Restore the state before this `POINT`: a time, such as \"2026-12-31 14:00:00\", or a transaction that "+
		"holdfast-backup find shows on this node. The nodes can have different GTIDs for a transaction; for that of another node, "+
		"write NODE:GTID. A time is local time, and its fractions of a second are ignored. The time of a transaction comes "+
		"from the clock of the node on which it was written. For an exact result, use a transaction. Without this option, the newest "+
		"state is restored.", func(text string) error {
		p, err := restore.ParsePoint(text)
		o.Time, o.Transaction, o.Node = p.Time, p.Transaction, p.Node
		return err
	})
	c.Flags().StringVar(&o.Backup, "backup", "", "Begin with this `BACKUP`. Without this option, the newest proven backup of this cluster "+
		"from before the chosen point is used. A new cluster, of which no backup was ever made, uses the backups in the store if they "+
		"are all of one cluster.")
	c.Flags().StringVar(&o.As, "as", "", "The new `NAME` of the one restored database or table. For a table, it is TABLE or DATABASE.TABLE.")
	c.Flags().BoolVar(&o.AcceptsLoss, "accept-loss", false, "Restore also if the result is wrong, incomplete, or older than the cluster. "+
		"The output then has a warning for each such loss, and the exit status is 0.")
	c.Flags().BoolVar(&o.Yes, "yes", false, "Stop the servers, and replace their data. Without this option, \"restore cluster\" and \"restore "+
		"node\" only print what they would do.")
	_ = c.RegisterFlagCompletionFunc("backup", suggestBackups(c)) // fails only for a missing option
	return onHost(c, mode{isLocked: true}, func(ctx context.Context, h node.Host, args []string, _ io.Writer) error {
		return restore.Restorer{Host: h}.Restore(ctx, args, o)
	})
}

// checkRestoreArguments checks the arguments of "holdfast-backup restore".
func checkRestoreArguments(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cli.Usagef("say what to restore: cluster, node, database, table, files or keys")
	}
	as, _ := c.Flags().GetString("as") // fails only for a missing option
	if c.Flags().Changed("as") && as == "" {
		return cli.Usagef("--as is empty; give the new name, or omit --as")
	}
	if (args[0] == "table" || args[0] == "database") && len(args) > 1 {
		_, err := restore.ParseRequest(args, as)
		return err
	}
	count, known := map[string]int{string(datadir.WholeCluster): 1, string(datadir.ThisNode): 1, "files": 2, "keys": 2}[args[0]]
	if !known || len(args) != count {
		return cli.Usagef("wrong arguments of restore: %s; see holdfast-backup restore --help", strings.Join(args, " "))
	}
	if as != "" {
		return cli.Usagef("--as %q names a table or a database, but this restores %s; omit --as", as, args[0])
	}
	return nil
}

// suggestRestoreArguments returns the suggestions of the shell for the arguments of "holdfast-backup restore".
func suggestRestoreArguments(c *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	switch {
	case len(args) == 0:
		kinds := []string{string(datadir.WholeCluster), string(datadir.ThisNode), "database", "table", "files", "keys"}
		return kinds, cobra.ShellCompDirectiveNoFileComp
	case args[0] == "files", args[0] == "keys":
		return cli.SuggestDirectories(c, args, word)
	}
	return nil, cobra.ShellCompDirectiveNoFileComp
}

// undoCommand defines "holdfast-backup undo", which brings back the data that the last restore on this node has
// replaced. If that was a restore of the cluster, it replaces the data of all nodes.
func undoCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "undo [OPTION...]",
		Short: "go back to the data from before the last restore on this node",
		Long: `Brings back the data that the last "restore cluster" or "restore node" on this
node has replaced. If you run undo once more, it brings the restored data back.

After "restore cluster", the old data can lack the last writes of clients that
do not use the floating IP, for example those of a load balancer, because the
servers do not stop at the same moment. Stop these clients before the restore.

If the restore was interrupted before it began to replace data, undo deletes
the restored data. It starts the servers only if the restore has stopped them.
If you then run undo once more, it undoes the previous restore.

If you have put the node into standby before, it stays in standby. If undo
replaces the data of the whole cluster, the servers also start if you have
disabled the resource.`,
	}
	yes := c.Flags().Bool("yes", false, "Stop the servers, and replace their data. Without this option, the command only prints what it "+
		"would do.")
	return onHost(c, mode{isLocked: true}, func(ctx context.Context, h node.Host, _ []string, _ io.Writer) error {
		return h.WithLock(ctx, func(h node.Host) error { return restore.Restorer{Host: h}.Undo(ctx, *yes) })
	})
}
