package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/cluster/convert"
	"holdfast/cluster/host"
	"holdfast/cluster/plan"
	"holdfast/cluster/step"
	"holdfast/internal/base/cli"
)

func convertCommand() *cobra.Command {
	var a action
	var o convert.Options
	c := &cobra.Command{
		Use:   "convert [OPTION...] [DATABASE.TABLE...]",
		Short: "convert the tables that are not replicated to InnoDB",
		Long: `Converts tables of MyISAM, Aria, MEMORY and other engines to InnoDB, and gives
their rows to all nodes. Without a table, it converts all of them. Run it on one
node. It needs all servers, because each can have rows that were written there.

First it compares the copies of the nodes. If several nodes have different rows,
or InnoDB cannot store a table, it changes nothing, and names the way on. With
--rows-of, such a table gets the rows of one node, and each other copy becomes a
replicated table TABLE_NODE, from which you can merge rows.

It converts one table after another. Meanwhile clients can read this table, and
their writes to it fail with the error 1036. Values, triggers, privileges and
the next value of AUTO_INCREMENT stay as they are. Each node needs free room for
six times the largest table. If the command is killed, repeat it: until then,
one table can stay read only.`,
		Example: `  holdfast-cluster convert --dry-run
  holdfast-cluster convert
  holdfast-cluster convert --rows-of db1 shop.visits`,
		Args: cobra.ArbitraryArgs,
	}
	c.Flags().StringVar(&o.RowsOf, "rows-of", "", "If the nodes have different rows, use those of `NODE`, and keep the others in tables of their own.")
	a.define(c, func(ctx context.Context, args []string) error {
		for _, arg := range args {
			table, err := convert.ParseTable(arg)
			if err != nil {
				return cli.Usagef("%w", err)
			}
			o.Tables = append(o.Tables, table)
		}
		if err := a.readSettings(); err != nil {
			return err
		}
		if c.Flags().Changed("rows-of") && !a.task.HasNode(o.RowsOf) {
			return cli.Usagef("--rows-of %q is no node; give one of %s", o.RowsOf, strings.Join(a.task.Names(), " "))
		}
		o.DryRun = a.task.DryRun
		return a.convert(ctx, o)
	})
	c.Flags().Lookup("dry-run").Usage = "Only compare the copies, and print what would be converted or refused."
	return c
}

func (a *action) convert(ctx context.Context, o convert.Options) error {
	switch observation := a.runner.Observe(); {
	case !a.task.HasNode(a.task.Node):
		return fmt.Errorf("this machine, %s, is not in NODES; run the command on a node of NODES", a.task.Node)
	case !observation.IsRoot:
		return errors.New("convert must run as root")
	default: // a node that the settings omit can have rows, too
		if difference := plan.DifferentNodes(a.task.Settings, observation.Corosync()); difference != "" {
			return errors.New(difference)
		}
	}
	signal.Ignore(syscall.SIGHUP)
	if err := a.runner.Lock(); err != nil {
		return err
	}
	cluster := convert.Cluster{Nodes: a.task.Names(), Own: &convert.Worker{Node: a.task.Node}, Ask: a.runner.Ask, Say: a.runner.Say}
	result, err := cluster.Run(ctx, o)
	a.tables, a.runner.HasChanged = &result, len(result.Converted) > 0 || result.IsResumed
	if errors.Is(err, context.Canceled) {
		return host.ErrInterrupted
	} else if err != nil {
		return err
	}
	summary := "all tables are replicated"
	if len(o.Tables) > 0 {
		summary = "these tables are replicated"
	}
	return a.runner.Run(ctx, step.Summarize(summary))
}
