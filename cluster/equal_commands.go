package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/cluster/equal"
	"holdfast/cluster/host"
	"holdfast/cluster/status"
	"holdfast/cluster/step"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/equality"
)

func compareCommand() *cobra.Command {
	var a action
	c := &cobra.Command{
		Use:   "compare [OPTION...] [DATABASE.TABLE...]",
		Short: "compare all definitions, accounts and rows of the nodes",
		Long: `Compares the definitions, the accounts, and the rows of these tables, or of all
tables, and names each object in which a node differs from the node with the
floating IP. Run it on one node, while all servers are synced. Clients can write
meanwhile. Each node reads all its rows once, and locks none.

The exit status is 1 if a node differs, or if a table could not be compared.
The cluster records the result: status shows it, and a node that differs gets
the floating IP only if no other node can serve.`,
		Example: `  holdfast-cluster compare
  holdfast-cluster compare shop.orders`,
		Args: cobra.ArbitraryArgs,
	}
	a.define(c, func(ctx context.Context, args []string) error {
		comparison, err := a.compare(ctx, "", args)
		if err == nil && !a.task.DryRun {
			comparison.Say = func(string) {} // compare has printed the differences
			err = comparison.Record(ctx, comparison.Nodes, comparison.Reference, a.compared.Differences)
		}
		return a.concludeComparison(ctx, err)
	})
	c.Flags().Lookup("dry-run").Usage = "Do not record the result in the cluster."
	return c
}

func repairCommand() *cobra.Command {
	var a action
	var from string
	c := &cobra.Command{
		Use:   "repair --from NODE [OPTION...] [DATABASE.TABLE...]",
		Short: "make the other nodes equal to one node",
		Long: `Compares the nodes as compare does, and gives all nodes what NODE has. What only
another node has is given up. Run it on one node, while all servers are synced.
Clients can write meanwhile.

It repairs views, triggers, defaults and the values of rows with replicated
statements. For anything else, one node after another sets its data aside and
gets a state transfer, which replaces all its tables. Such a node needs room for
its data twice; delete the old copy when you do not need it any more. If the
command is killed, repeat it.`,
		Example: `  holdfast-cluster repair --from db1 --dry-run
  holdfast-cluster repair --from db1`,
		Args: cobra.ArbitraryArgs,
	}
	c.Flags().StringVar(&from, "from", "", "The `NODE` whose data are right.")
	a.define(c, func(ctx context.Context, args []string) error {
		if from == "" {
			return cli.Usagef("repair needs the node whose data are right; run holdfast-cluster compare, and give --from NODE")
		}
		signal.Ignore(syscall.SIGHUP)
		comparison, err := a.compare(ctx, from, args)
		if err == nil && !a.task.DryRun {
			a.runner.HasChanged = len(a.compared.Differences) > 0
			err = comparison.Repair(ctx, a.compared)
		}
		return a.concludeComparison(ctx, err)
	})
	c.Flags().Lookup("dry-run").Usage = "Only print in what the other nodes differ from NODE."
	return c
}

// compare compares all nodes with one of them, which is "" for the holder, and prints the differences.
func (a *action) compare(ctx context.Context, reference string, args []string) (c equal.Comparison, err error) {
	var tables []sqltext.TableName
	for _, arg := range args {
		table, err := sqltext.ParseTableName(arg)
		if err != nil {
			return c, cli.Usagef("%w", err)
		}
		tables = append(tables, table)
	}
	o := a.runner.Observe()
	if !o.IsRoot {
		return c, fmt.Errorf("%s must run as root", a.task.Action)
	}
	cluster, err := o.Cluster()
	if err != nil {
		return c, err
	}
	c = equal.Comparison{Cluster: equal.NewCluster(a.task.Node, nil, a.runner.Say), Nodes: cluster.NodeNames(), Reference: reference}
	if reference == "" {
		records, err := c.Records(ctx)
		if err != nil {
			return c, err
		}
		c.Reference = equality.Reference(cmp.Or(status.Reading{Cluster: cluster}.Holder(), a.task.Node), c.Nodes, records)
	} else if !slices.Contains(c.Nodes, reference) {
		return c, cli.Usagef("--from %q is no node; give one of %s", reference, strings.Join(c.Nodes, " "))
	} else if err := a.runner.Lock(); err != nil { // the service then leaves the records alone
		return c, err
	}
	result, err := c.All(ctx, tables)
	if err != nil {
		return c, err
	}
	a.compared = &result
	for _, line := range result.Lines() {
		a.runner.Say(line)
	}
	return c, nil
}

func (a *action) concludeComparison(ctx context.Context, err error) error {
	switch r := a.compared; {
	case errors.Is(err, context.Canceled):
		return host.ErrInterrupted
	case err != nil:
		return err
	case len(r.Differences) > 0:
		return errors.New("the nodes differ; decide which node is right, and run: holdfast-cluster repair --from NODE")
	case len(r.NotCompared) > 0:
		return fmt.Errorf("%s could not be compared (tables: %d): %w; add a primary key, or repeat this when nobody writes to it",
			r.NotCompared[0], len(r.NotCompared), equal.ErrChanging)
	default:
		return a.runner.Run(ctx, step.Summarize(fmt.Sprintf("the nodes have the same definitions, accounts and rows (tables: %d)", r.Tables)))
	}
}
