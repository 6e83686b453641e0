package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/cluster/change"
	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/host"
	"holdfast/cluster/step"
	"holdfast/internal/base/cli"
)

func initCommand() *cobra.Command {
	var a action
	var nodes, fenceOptions []string
	c := &cobra.Command{
		Use:   "init --node NAME=IP... --address IP/PREFIX [OPTION...]",
		Short: "write the settings file from a few options",
		Long: `Writes the settings file, with the comments of the example, and with its values
for all other settings. Run it with the same options on every node, or copy the
file. It checks the values, and replaces another file only with --force.

Other users can read the options of a command. So give the password of a fence
device with password_script, or add it to the file afterwards.`,
		Example: `  holdfast-cluster init --address 192.0.2.10/24 \
    --node db1=192.0.2.1 --node db2=192.0.2.2 --node db3=192.0.2.3 \
    --password-file /root/hacluster --fence-agent fence_ipmilan \
    --fence-options 'lanplus=1 username=admin password_script=/root/ipmi' \
    --fence-options db1:ip=10.0.0.1 --fence-options db2:ip=10.0.0.2 \
    --fence-options db3:ip=10.0.0.3 \
    --backup-store sftp:backup@store.example.com:/srv/holdfast`,
	}
	flags := c.Flags()
	flags.SortFlags = false
	flags.StringArrayVar(&nodes, "node", nil, "A node as `NAME=IP`; give three or more.")
	values := map[string]*string{
		"ADDRESS":                 flags.String("address", "", "The floating IP with its prefix length, as `IP/PREFIX`; or none."),
		"CLUSTER_NAME":            flags.String("name", "holdfast", "The `NAME` of the cluster."),
		"READERS":                 flags.String("readers", "", "Floating `IPs` for reading, separated by commas."),
		"HACLUSTER_PASSWORD_FILE": flags.String("password-file", "", "A `FILE` with the password of the user hacluster."),
		"FENCE_AGENT":             flags.String("fence-agent", "", "The fence `AGENT`, or none for no fencing."),
		"BACKUP_STORE":            flags.String("backup-store", "", "The `STORE` for the backups, such as sftp:USER@HOST:/PATH, or none."),
		"BACKUP_PASSWORD_FILE":    flags.String("backup-password-file", "", "A `FILE` with the password that encrypts them; default "+config.BackupPasswordFile+"."),
	}
	flags.StringArrayVar(&fenceOptions, "fence-options", nil, "`OPTIONS` of the fence agent; with NODE: before them, only for that node.")
	flags.BoolVar(&a.task.Force, "force", false, "Replace a file with other settings.")
	return a.define(c, func(ctx context.Context, _ []string) error {
		for _, name := range []string{"node", "address", "fence-agent"} {
			if !flags.Changed(name) {
				return cli.Usagef("init needs the option --%s; see holdfast-cluster init --help", name)
			}
		}
		given := map[string]string{"NODES": strings.Join(nodes, " ")}
		for key, value := range values {
			given[key] = *value
		}
		return a.runner.Run(ctx, a.task.Init(a.path, given, fenceOptions))
	})
}

func prepareCommand() *cobra.Command {
	var a action
	return a.define(&cobra.Command{
		Use:   "prepare [OPTION...]",
		Short: "configure MariaDB on this node; run it on every node",
		Long: `Prepares this node for the cluster. Run it on every node before setup. In a
running cluster, migrate runs it for you.

It removes the one-node cluster of Debian's package corosync, but fails on a
machine that belongs to another cluster. It disables mariadb.service, and stops
a server that Pacemaker has not started. It starts pcsd.service, and writes the
option file 70-holdfast-galera.cnf; the previous one gets the suffix .old. It
issues a certificate, and stores the secrets of new fence devices for root.
With BACKUP_STORE, it writes the settings and the password of holdfast-backup.

The option file turns the binary logs on, and has sizes that follow from this
machine. The same options in any other file take precedence.

The server uses only the last file that sets wsrep_provider_options. So prepare
copies the provider options of other files into its own, except for socket.ssl
in an encrypted cluster. It lists options of other files that have no effect.
In an existing cluster, it leaves a stricter wsrep_mode to migrate.`,
	}, func(ctx context.Context, _ []string) error {
		return a.run(ctx, func(t change.Task) step.Plan {
			return step.Sequence(t.Prepare(), step.Summarize("prepared "+t.Node), t.AdviseMigration())
		})
	})
}

func setupCommand() *cobra.Command {
	var a action
	return a.define(&cobra.Command{
		Use:   "setup [OPTION...]",
		Short: "create the cluster, or apply changed settings; run it on one node",
		Long: `Creates and starts the cluster, with fence devices, the servers, the floating
IPs and their constraints, and waits until all of them run. It loads the time
zones into a new cluster. With BACKUP_STORE, it creates the store, and waits for
the first proven backup. At the end, it shows what check finds, except for
updates. The exit status is 1 for a problem, or if a part could not be checked.
A new cluster needs a store, a backup.conf of your own, or BACKUP_STORE=none.

In an existing cluster, it applies changed settings of Corosync, the fence
devices, the agents and the floating IPs. If the cluster has another name or
other nodes than the settings, it changes nothing, and shows what to run.

It deletes options of a fence device that are not in the settings, except those
that begin with pcmk_. Other resources keep what you have added with pcs, unless
it has a setting. It does not change the servers' options; migrate does both.`,
		Example: "  holdfast-cluster setup --dry-run",
	}, func(ctx context.Context, _ []string) error {
		if err := a.run(ctx, change.Task.Setup); err != nil {
			return err
		}
		if !a.task.DryRun {
			if a.findings = findLastingFailures(ctx, a.runner.Machine, a.task.Settings); ctx.Err() != nil {
				return host.ErrInterrupted
			}
			a.printFindings()
			if reminder := check.NextCommand(a.task.Settings, a.runner.Observe()); reminder != "" {
				a.runner.Say(reminder)
			}
		}
		if err := check.Verdict(a.findings); err != nil {
			return fmt.Errorf("the settings are applied, but the cluster is not ready: %w, solve them, and run: holdfast-cluster check", err)
		}
		return a.runner.Run(ctx, step.Summarize("cluster "+a.task.Name+" is set up"))
	})
}

func checkCommand() *cobra.Command {
	var a action
	return a.define(&cobra.Command{
		Use:   "check [OPTION...]",
		Short: "list problems with their remedies; change nothing",
		Long: `Looks for problems, and prints a remedy for each. A line begins with ok, with
WRONG, with WARN for a lack that you may accept, or with - if something could
not be checked. The exit status is 0 only if all lines begin with ok or WARN.
With --settings on a machine without a cluster that is no node, it only checks
that file.

On a node, it checks the packages, the addresses, the option files, pcsd on all
nodes, large packets and packet loss on the link to each of them, the fence
devices, the encryption, the clock, the security updates and the backup store.
In a running cluster, it tests the ports of Corosync, pcsd and the servers
between all nodes.

In a running cluster, it also finds what pcs status does not show: a floating IP
that waits or has no server, a missing vote, an account for state transfers or
for the agents that does not work, variables that can lose writes or return old
data, tables that are not replicated or have no primary key, events that run on
no node or on several, generated IDs that collide or whose step can change, a
gcache that is too small, a disk that is 80% full, and settings, options,
tables, first rows, accounts, time zones or GTIDs that differ between nodes.

A buffer pool that does not suit the machine, and a server without binary logs,
are wrong, or a warning if your own option file asks for them. A problem of the
backups is wrong. No backup store, no time zones and no metrics are warnings.
Rows of encrypted tables in binary logs without encryption are wrong.

Each node with a running server must follow Galera's views, and each floating IP
with an early takeover must have a successor, if another node can run it. Both
need a moment after a change, so check waits for them for up to ten seconds.`,
	}, func(ctx context.Context, _ []string) error {
		if err := a.readSettings(); err != nil {
			return err
		}
		var findings []check.Finding
		if o := a.runner.Observe(); a.path != config.File && !a.task.HasNode(o.Node) && !o.Corosync().IsCluster() {
			findings = check.Settings(a.task.Settings, o)
		} else {
			findings = check.Run(a.task.Settings, observeSettled(ctx, a.runner.Machine))
		}
		if ctx.Err() != nil { // the signal may also have ended a program that reads the state
			return host.ErrInterrupted
		}
		a.findings = findings
		a.printFindings()
		return check.Verdict(a.findings)
	})
}

func (a *action) printFindings() {
	for _, f := range a.findings {
		fmt.Fprintln(a.runner.Stdout, f)
	}
}
