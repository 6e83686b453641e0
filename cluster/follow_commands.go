package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"holdfast/cluster/movein/cutover"
	"holdfast/cluster/movein/follow"
	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
)

// exitAfterSwitch is the exit status of a switch that is done, but has had an error afterwards.
const exitAfterSwitch = 3

// followCommand defines "holdfast-cluster follow", with which the cluster gets the writes of the server of an import.
func followCommand() *cobra.Command {
	actions := []string{"start", "status", "skip", "cancel"}
	c := &cobra.Command{
		Use:   "follow [OPTION...] ACTION",
		Short: "get the writes of the old server after an import",
		Long: `After the import of a dump that was made with --follow, the cluster can apply
the binary log of the old server, until "holdfast-cluster switch". It gets rows,
definitions and accounts, each exactly once, also through a failover. No other
client may write to these databases of the cluster meanwhile.

The ACTION start checks the old server, and starts holdfast-follow.service on
this node. Run it on every node: one follows, and another one takes over when
that fails. After an error that has stopped the following, it tries again. The
service has a copy of LOGIN in ` + follow.LoginFile + `, which only
root can read, and deletes it when the following has ended.

status shows the position in the old server's log, the lag, the node that
follows, and those that can. The exit status is 1, with the cause, if the
cluster does not get the writes of the old server now.

skip goes on after the statement at which the following has stopped. First make
its change in the cluster yourself; otherwise the switch finds a difference.

cancel ends the following on all nodes, without a switch. The cluster keeps its
data. To follow again, dump and import again.`,
		Example: `  holdfast-cluster follow start --login /root/old-server.cnf
  holdfast-cluster follow status`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || !slices.Contains(actions, args[0]) && args[0] != "serve" { // serve is for the unit
				return cli.Usagef("follow takes one ACTION: start, status, skip or cancel")
			}
			return nil
		},
		ValidArgs: actions,
	}
	var login, format string
	c.Flags().StringVar(&login, "login", "", loginUsage+" Only for start.")
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		ctx, cluster := c.Context(), mariadb.Client{}
		if (args[0] == "start") != (login != "") {
			return cli.Usagef("follow start needs --login with the option file for the old server, and no other ACTION takes it")
		}
		var s follow.Status
		switch args[0] {
		case "serve":
			return follow.RunService(ctx, cluster, c.ErrOrStderr())
		case "start":
			s, err = follow.Start(ctx, cluster, login)
		case "status":
			s, err = follow.ReadStatus(ctx, cluster)
			err = cmp.Or(err, s.Err())
		case "skip":
			if err = follow.Skip(ctx, cluster); err == nil {
				s, err = follow.ReadStatus(ctx, cluster)
			}
		case "cancel":
			if s, err = follow.ReadStatus(ctx, cluster); err == nil {
				s, err = follow.Status{Position: s.Position, Nodes: []string{}}, follow.End(ctx, cluster)
			}
		}
		switch {
		case s.Position == "":
		case format == "json":
			return cmp.Or(err, cli.PrintJSON(c.OutOrStdout(), s))
		default:
			s.Print(c.OutOrStdout())
		}
		return err
	}
	return c
}

// switchCommand defines "holdfast-cluster switch", which ends the following.
func switchCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "switch [OPTION...]",
		Short: "move the writes from the old server to the cluster that follows it",
		Long: `Compares all definitions, accounts and rows of the old server with the cluster,
while the applications write on. Then comes the pause: the command stops the
writes of the old server, waits for the last one, and compares again what it
can in a second. It makes the old server read-only, locks its accounts except
root at localhost and that of the login, ends its sessions, creates its events
in the cluster, and ends the following. After the pause, it compares the other
tables again, as they were at the switch.

If the old server is a node of a Galera cluster, the command does this on all
its nodes. Give --peer-login for each of the other ones.

The first comparison reads all rows, so the pause can begin hours later. Give
the command that points the applications to the cluster with --then.

The exit status is 0 after a switch. It is 1 if nothing was switched, such as
after a DIFFERENCE, and 2 for a wrong command line. It is 3 if the switch is
done, but COMMAND or the last comparison has failed.`,
		Example: `  holdfast-cluster switch --dry-run
  holdfast-cluster switch --then /root/point-applications-to-cluster`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cli.Usagef("switch takes no argument; put the command of --then in quotes, and see %s --help", c.CommandPath())
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	o := cutover.Options{PauseBudget: time.Second}
	var login, then, format string
	c.Flags().StringVar(&login, "login", follow.LoginFile, loginUsage)
	var peers []string
	c.Flags().StringArrayVar(&peers, "peer-login", nil,
		"The option file `LOGIN` is for another node of the old Galera cluster. Repeat the option for each node.")
	c.Flags().StringArrayVar(&o.Absent, "absent-node", nil,
		"`ADDRESS` in wsrep_cluster_address of the old cluster needs no login, such as that of a node that is gone for good. Repeatable.")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "Only compare. The old server writes on.")
	c.Flags().BoolVar(&o.AcceptLoss, "accept-loss", false, "Switch although the cluster differs, and list the differences.")
	c.Flags().StringVar(&then, "then", "", "Run the shell command `COMMAND` as soon as the applications can use the cluster.")
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	c.RunE = func(c *cobra.Command, _ []string) (err error) {
		if o.Follower, err = follow.NewFollower(c.Context(), mariadb.Client{}, login); err != nil {
			return err
		}
		for _, path := range peers {
			peer, err := oldserver.Read(c.Context(), path)
			if err != nil {
				return err
			}
			o.Peers = append(o.Peers, peer)
		}
		o.Progress = c.ErrOrStderr()
		o.OnSwitch = func() error {
			if fmt.Fprintln(o.Progress, "the applications can now use the cluster"); then == "" {
				return nil
			}
			command := program.Program{Command: []string{"sh", "-c", then}, Stdout: o.Progress, Stderr: o.Progress}
			if _, err := command.Run(context.WithoutCancel(c.Context())); err != nil {
				return fmt.Errorf("the switch is done, but the command of --then has failed: %w; "+
					"point the applications to the cluster", err)
			}
			return nil
		}
		result, err := cutover.Switch(c.Context(), o)
		if err != nil && result.Switched {
			err = &cli.Failure{Status: exitAfterSwitch, Err: err}
		}
		if format == "json" {
			return cmp.Or(err, cli.PrintJSON(c.OutOrStdout(), result))
		}
		result.Print(c.OutOrStdout(), err == nil)
		return err
	}
	return c
}
