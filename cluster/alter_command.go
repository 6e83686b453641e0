package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/cluster/alter"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/findings"
)

func alterCommand() *cobra.Command {
	var a action
	var command alter.Command
	var abort string
	c := &cobra.Command{
		Use:   "alter [OPTION...] [DATABASE STATEMENT]",
		Short: "change a table while clients write",
		Long: `Runs one ALTER TABLE, CREATE INDEX, DROP INDEX or OPTIMIZE TABLE in a way that
does not stop the writes of the cluster. Run it on any node. Without arguments,
it lists the jobs that change tables.

A small table, and a change that the server makes instantly, need nothing
special. Ordinary indexes and OPTIMIZE TABLE are built on one node after
another. For other changes, pt-online-schema-change copies the table, if no
value can be lost by that. The command refuses all others, and names the time
for which they would stop the writes. It always refuses a change that would
round or cut a value.

The long methods run as a job in the cluster, which goes on after a failover,
and if the command ends. To follow the job again, repeat the command.`,
		Example: `  holdfast-cluster alter --dry-run shop 'ALTER TABLE orders MODIFY id BIGINT'
  holdfast-cluster alter shop 'ALTER TABLE orders ADD INDEX (created)'
  holdfast-cluster alter --abort shop.orders`,
		Args: cobra.ArbitraryArgs,
	}
	c.Flags().BoolVar(&command.AcceptsStall, "accept-stall", false, "If no other method is safe, stop all writes for the time of the change.")
	c.Flags().StringVar(&abort, "abort", "", "Undo the job that changes `DATABASE.TABLE`.")
	a.define(c, func(ctx context.Context, args []string) error {
		isAbort := c.Flags().Changed("abort")
		if len(args) > 0 && (len(args) != 2 || isAbort) {
			return cli.Usagef("alter needs a database and one statement in quotes, or --abort DATABASE.TABLE, or nothing")
		}
		table, tableError := sqltext.ParseTableName(abort)
		if isAbort && tableError != nil {
			return cli.Usagef("%w", tableError)
		}
		o := a.runner.Observe()
		if !o.IsRoot {
			return errors.New("alter must run as root")
		}
		signal.Ignore(syscall.SIGHUP)
		command.Server, command.Ask, command.Say, command.DryRun = o.Socket, alter.AskHolder, a.runner.Say, a.task.DryRun
		command.Disks = func() map[string][]findings.Disk {
			disks := map[string][]findings.Disk{}
			for node, report := range o.Reports(state.Health) {
				disks[node] = report.Disks
			}
			return disks
		}
		var result alter.Result
		var err error
		switch {
		case isAbort:
			result, err = command.Abort(ctx, table)
		case len(args) == 0:
			result, err = command.List(ctx)
		default:
			result, err = command.Run(ctx, args[0], args[1])
			if err == nil && command.DryRun { // as for each other command, the result is whether a real run would change something
				result.HasChanged = result.Method != alter.Nothing
			}
		}
		a.altered, a.runner.HasChanged = &result, result.HasChanged
		switch {
		case errors.Is(err, alter.ErrStatement):
			return cli.Usagef("%w", err)
		case errors.Is(err, context.Canceled):
			return host.ErrInterrupted
		case err != nil || len(args) == 0:
			return err
		}
		return a.runner.Run(ctx, step.Summarize(fmt.Sprintf("all nodes have this change in %s", sqltext.FormatName(args[0]))))
	})
	c.Flags().Lookup("dry-run").Usage = "Only print the method, the time for which writes would wait, and the room that each node needs."
	return c
}
