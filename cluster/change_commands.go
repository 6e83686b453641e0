package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"holdfast/cluster/change"
	"holdfast/cluster/config"
	"holdfast/cluster/host"
	"holdfast/cluster/step"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/nodestate"
)

// defineRolling completes a command that changes one node after another.
func (a *action) defineRolling(c *cobra.Command, before func(ctx context.Context, isForAll bool) (isDone bool, err error)) *cobra.Command {
	isForAll := c.Flags().Bool("all", false, "Let every node run the command, and print their progress. The change goes on without the terminal, and after a reboot.")
	c.Flags().BoolVar(&a.task.AllowReadOnly, "allow-read-only", false, "The server is read-only on purpose, so the next node may have its turn.")
	return a.define(c, func(ctx context.Context, _ []string) error {
		if before != nil {
			if isDone, err := before(ctx, *isForAll); isDone || err != nil {
				return err
			}
		}
		if !*isForAll {
			return a.runLocked(ctx, func(t change.Task) step.Plan { return step.Sequence(t.Rolling(), t.Conclude(nodestate.Done)) })
		}
		if a.path != config.File {
			return cli.Usagef("with --all, every node reads %s, and not --settings %s; omit one of the two options", config.File, a.path)
		}
		return a.runRequest(ctx, change.Task.All)
	})
}

// runRequest carries out a plan that lets all nodes work.
func (a *action) runRequest(ctx context.Context, plan func(change.Task) step.Plan) error {
	err := a.run(ctx, plan)
	if errors.Is(err, host.ErrInterrupted) {
		return errors.New("stopped by a signal, but the nodes go on; to see their progress, repeat the command; to end the change, run: holdfast-cluster abort")
	}
	return err
}

func migrateCommand() *cobra.Command {
	var a action
	c := &cobra.Command{
		Use:   "migrate [OPTION...]",
		Short: "bring a running cluster to its settings; run it on one node",
		Long: `Brings all nodes of a running cluster to the settings, while clients go on. Run
it on the node where you have edited /etc/holdfast/cluster.conf or the options
of MariaDB in /etc/holdfast/server.cnf, or on any node after an upgrade of
Holdfast. Until then, check fails and status warns.

It changes nothing unless all nodes serve, have this release, and find that the
edit suits their server, memory and disk. It also stops at another edit on
another node, and at what could lock applications out: a table that is not
replicated, or a fence device that a node cannot use.

Then it copies the edit to the other nodes, first to one without the floating
IP. If the running servers can set all edited options, they do, and it ends.

Otherwise it prepares every node, and restarts one server after another if its
options require that. If a server does not start, its old files return, and the
command fails with the reason. At last it sets wsrep_mode on all servers, and
configures Pacemaker and Corosync, the early takeover before longer timeouts.
Clients must connect again when the floating IP moves or gets new parameters.

The nodes go on if you close the terminal. If the command fails or is killed,
repeat it. It does not change the encryption; encrypt --all does.`,
		Example: "  holdfast-cluster migrate --dry-run",
	}
	c.Flags().BoolVar(&a.task.AllowReadOnly, "allow-read-only", false, "A server is read-only on purpose, so the next node may have its turn.")
	c.Flags().BoolVar(&a.task.Force, "force", false,
		"Give all nodes the settings and the options of this node, also if they have edits of their own.")
	return a.define(c, func(ctx context.Context, _ []string) error {
		if a.path != config.File && !a.task.DryRun {
			return cli.Usagef("every node reads %s, and not --settings %s; omit the option, or add --dry-run", config.File, a.path)
		}
		return a.runRequest(ctx, change.Task.Migrate)
	})
}

func upgradeCommand() *cobra.Command {
	var a action
	c := &cobra.Command{
		Use:   "upgrade [--all | --release trixie] [OPTION...]",
		Short: "install newer packages on one node after another",
		Long: `Upgrades the Debian packages. Run it with --all on one node, or without on every
node. Each node waits for its turn, and the node with the floating IP is last.

A node begins only if all resources run, and the other servers can serve. It
goes into standby, installs the packages, and keeps the turn until its server
can serve clients again. Edited configuration files and held packages stay. It
also restarts the server, Pacemaker and Corosync if they use old libraries.

If a step fails, the node stays in standby, and the others are not upgraded.
Solve the problem, and repeat the command. If the packages need a reboot, --all
waits for it; without --all, repeat the command after the reboot.

With --release, it upgrades this node from Debian 12 to Debian 13. Without
--yes, it only checks the cluster, the caches of the other servers, the backup,
the package sources and the disks, and downloads the packages. First read
/usr/share/doc/holdfast-cluster/upgrades.md.`,
		Example: "  holdfast-cluster upgrade --all --reboot",
	}
	release := c.Flags().String("release", "", "Upgrade this node to another `RELEASE` of Debian; only trixie is supported.")
	c.Flags().BoolVar(&a.task.Confirmed, "yes", false, "With --release: upgrade the node if all checks succeed.")
	c.Flags().BoolVar(&a.task.HasOtherBackup, "other-backup", false, "With --release: you have a new backup of another tool than holdfast-backup, and have tested its restore.")
	c.Flags().BoolVar(&a.task.Reboot, "reboot", false, "With --all: reboot a node in its turn if its packages need this.")
	return a.defineRolling(c, func(ctx context.Context, isForAll bool) (bool, error) {
		switch hasRelease := c.Flags().Changed("release"); {
		case a.task.Reboot && !isForAll:
			return true, cli.Usagef("--reboot is only for upgrade --all; omit it")
		case !hasRelease && a.task.HasOtherBackup:
			return true, cli.Usagef("--other-backup is only for upgrade --release; omit it")
		case !hasRelease && a.task.Confirmed:
			return true, cli.Usagef("--yes is only for upgrade --release; omit it")
		case !hasRelease:
			return false, nil
		case *release == "":
			return true, cli.Usagef("--release needs the name of a Debian release; use --release %s, which is Debian 13", change.NewRelease)
		case *release != change.NewRelease:
			return true, cli.Usagef("--release %s is not supported; use --release %s, which is Debian 13", *release, change.NewRelease)
		case isForAll:
			return true, cli.Usagef("--release upgrades one node, so that you can check it before the next; omit --all")
		}
		return true, a.runLocked(ctx, change.Task.UpgradeRelease)
	})
}

func restartCommand() *cobra.Command {
	var a action
	c := &cobra.Command{
		Use:   "restart [--all] [OPTION...]",
		Short: "restart the servers whose option files have changed",
		Long: `Restarts a server if an option file was changed or deleted after its start. Run
it with --all on one node, or without on every node. Each node waits for its
turn, and keeps it until its server can serve clients again. The node with the
floating IP is the last.`,
		Example: "  holdfast-cluster restart --all",
	}
	c.Flags().BoolVar(&a.task.Force, "force", false, "Restart a server even if no option file has changed.")
	return a.defineRolling(c, nil)
}

func encryptCommand() *cobra.Command {
	return new(action).defineRolling(&cobra.Command{
		Use:   "encrypt [--all] [OPTION...]",
		Short: "encrypt the replication and the state transfers",
		Long: `Encrypts the replication and the state transfers of a running cluster. First set
ENCRYPTION=yes on every node. Then run it with --all on one node, or without on
all nodes at the same time.

It restarts each server twice, one node after another. Until it has finished on
all nodes, a failover can interrupt clients for 5 seconds or longer. If it is
interrupted, repeat it.`,
	}, nil)
}

func rekeyCommand() *cobra.Command {
	var a action
	return a.defineRolling(&cobra.Command{
		Use:   "rekey [--all] [OPTION...]",
		Short: "replace the secret of the certificates",
		Long: `Replaces the secret from which the nodes compute their certificate authority.
Afterwards, the servers reject all earlier certificates. First write the same
256 random bytes into /etc/pacemaker/authkey.new on every node. Then run it with
--all on one node, or without on all nodes at the same time. Before that, give
the output of holdfast-cluster authority to the clients that verify the servers.

It restarts each server once, one node after another. If it is interrupted,
repeat it. Do not add a node until it has finished. After the theft of a node,
follow /usr/share/doc/holdfast-cluster/certificates.md.`,
	}, func(context.Context, bool) (bool, error) {
		if warning := change.RekeyWarning(a.runner.Observe()); warning != "" {
			a.runner.Warn(warning)
		}
		return false, nil
	})
}

func renewCommand() *cobra.Command {
	var a action
	return a.define(&cobra.Command{
		Use:   "renew [OPTION...]",
		Short: "issue a new certificate for this node, without a restart",
		Long: `Issues a new certificate for the server of this node, for example if its private
key may have been stolen. The old certificate stays valid until it expires; to
make it invalid, use rekey. A timer renews a certificate that will expire soon.`,
	}, func(ctx context.Context, _ []string) error { return a.run(ctx, change.Task.Renew) })
}

func abortCommand() *cobra.Command {
	var a action
	c := &cobra.Command{
		Use:   "abort [OPTION...]",
		Short: "end a change that is stuck",
		Long: `Ends a change that has failed or is stuck, so that other changes and backups can
run. Run it on any node. It kills nothing and undoes nothing: after --all, it
waits until each node has ended its present step. It refuses while a command
without --all still runs on a node.

It ends the standby of the node that had the turn, unless that node does not
report, its packages may be incomplete, or nodes were being added or removed.
An aborted encrypt or rekey must be repeated, so abort then exits with 1.`,
	}
	c.Flags().BoolVar(&a.task.Force, "force", false, "Go on without quorum, or if the node with the turn cannot report whether its command still runs.")
	return a.define(c, func(ctx context.Context, _ []string) error { return a.run(ctx, change.Task.Abort) })
}

func addCommand() *cobra.Command {
	return nodeCommand(&cobra.Command{
		Use:   "add NODE [OPTION...]",
		Short: "add a node; run it on every node, first on NODE",
		Long: `Adds a node, and restarts no server. First add the node to NODES on every node.
Then run it on the new node, and on the other nodes, one after another.

On the new node, it does the same as prepare, and renames old data of a Galera
cluster to DATADIR.TIME. On the first of the other nodes, it makes the new node
a member, and waits until its server is promoted. On the remaining nodes, it
writes the new address into the option file.

It changes only the list of nodes and the fence device of NODE; migrate applies
other settings. It fails if a server is not promoted, or another change runs.`,
	})
}

func replaceCommand() *cobra.Command {
	return nodeCommand(&cobra.Command{
		Use:   "replace NODE [OPTION...]",
		Short: "replace a lost node; run it on NODE, then on one other node",
		Long: `Replaces a lost machine by a new one with the same name and address. Run it on
the new machine, and then on one of the other nodes. To use the old machine
again, first run pcs cluster destroy there.

It needs more than half of all nodes in service, apart from NODE. If Pacemaker
could not fence the lost machine, switch that machine off, and run pcs stonith
confirm NODE.`,
	})
}

func removeCommand() *cobra.Command {
	return nodeCommand(&cobra.Command{
		Use:   "remove NODE [OPTION...]",
		Short: "remove a node; run it on every node, first on NODE",
		Long: `Stops the server of a node, and removes the node and its fence device. First
remove the node from NODES on every node. Then run it on the node that leaves,
unless that is lost, and on the other nodes, one after another. It needs more
than half of all nodes in service, apart from NODE.

On the removed node, it moves the data into the subdirectory removed-TIME of the
data directory, and renames the option file, so that the server cannot join the
cluster by accident.`,
	})
}

func nodeCommand(c *cobra.Command) *cobra.Command {
	var a action
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) != 1 || !config.IsNodeName(args[0]) {
			return cli.Usagef("%s needs the name of a node, for example: holdfast-cluster %[1]s db4", c.Name())
		}
		return nil
	}
	return a.define(c, func(ctx context.Context, args []string) error {
		return a.runLocked(ctx, func(t change.Task) step.Plan { return t.ChangeNode(c.Name(), args[0]) })
	})
}
