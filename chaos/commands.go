package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"holdfast/internal/base/cli"
)

// environment is what the commands need beside their options.
type environment struct {
	args   []string // the whole command line, for the suggestions of the shell
	getenv func(string) string
	stop   stopSignals
}

// newCommand defines the command line.
func newCommand(e environment) *cobra.Command {
	root := &cobra.Command{
		Use:   "chaos COMMAND [OPTION...]",
		Short: "inject faults into a Galera cluster, and measure interruptions",
		RunE:  cli.NoCommand,
	}
	root.AddCommand(e.initCommand(), e.watchCommand(), faultsCommand(), e.runCommand(), e.undoCommand(), e.verifyCommand())
	return root
}

// initCommand defines "chaos init".
func (e environment) initCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "init [OPTION...]",
		Short: "create the tables of chaos",
		Long: `Creates the database of the option --database, and in this database the tables
"writes", "counters" and "turns". The clients of chaos store their rows there.
Run chaos init before the first chaos watch.`,
		Example: "  chaos init --address 192.168.205.70 --password-file /etc/chaos.password",
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.checkAddress(); err != nil {
				return err
			}
			if err := o.readPassword(e.getenv); err != nil {
				return err
			}
			return runInit(o, c.OutOrStdout(), e.stop)
		},
	}
	o.addLoginOptions(c.Flags())
	o.addAddressOption(c.Flags())
	return c
}

// watchCommand defines "chaos watch", which measures the availability without injecting a fault.
func (e environment) watchCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "watch [OPTION...]",
		Short: "measure the availability of the cluster without a fault",
		Long: `Measures the availability of the cluster without injecting a fault. For each
write, chaos watch opens a new connection to the floating IP.

chaos watch ends after --duration, or when it receives SIGINT or SIGTERM. At
the end, chaos watch compares the interruptions with --objective and
--max-interruption, and deletes the rows that it has written.

chaos watch needs neither root nor access to the nodes. Its database user needs
only the privileges SELECT, INSERT and DELETE.

If chaos watch itself is delayed, for example on an overloaded machine, and no
write fails, the delay does not count as an interruption but as unmeasured
time.

Write a duration with its unit, for example 250ms, 5s or 3m.`,
		Example: `  chaos watch --address 192.168.205.70 --duration 720h \
      --password-file /etc/chaos.password \
      --objective 99.95% --window 30d --out /srv/chaos`,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.completeWatch(e.getenv); err != nil {
				return err
			}
			return runWatch(o, c.OutOrStdout(), c.ErrOrStderr(), e.stop)
		},
	}
	o.addWatchOptions(c.Flags())
	return c
}

// faultsCommand defines "chaos faults".
func faultsCommand() *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "faults [OPTION...]",
		Short: "list the faults",
		Long: `Lists the predefined faults, with the expected effect and the requirements of
each fault.`,
		RunE: func(c *cobra.Command, _ []string) error { return runFaults(format, c.OutOrStdout()) },
	}
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	return c
}

// runCommand defines "chaos run".
func (e environment) runCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "run [OPTION...] [FAULT... | -- COMMAND [ARGUMENT...]]",
		Short: "inject faults, and verify that no write is lost",
		Long: `Injects faults, measures how long clients are interrupted, and compares the
rows of all nodes with the acknowledged writes. REPETITIONS in chaos(8)
describes the steps.

FAULT is the name of a predefined fault, which chaos faults lists, or of one of
your own faults, or "all".

Instead of a FAULT, you can give a COMMAND that causes a fault. In the
arguments of the command, chaos replaces {node} by the hostname of the node
that acknowledged the last write. If you stop chaos, the command is terminated
too.

If you give neither a FAULT nor a COMMAND, chaos run only writes, until
--duration has passed or a signal arrives, and then compares the rows of all
nodes with the acknowledged writes.

Write a duration with its unit, for example 250ms, 5s or 3m.`,
		Example: `  chaos run database-kill planned-move --repeat 5 \
      --target ssh --inventory /etc/holdfast/machines \
      --address 192.168.205.70 --password-file /etc/chaos.password \
      --node db1=192.168.205.71 --node db2=192.168.205.72 \
      --node db3=192.168.205.73 --out /srv/chaos`,
		Args: cobra.ArbitraryArgs,
		ValidArgsFunction: func(c *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			switch {
			case !slices.Contains(e.args, "--"):
				return o.faultNames(), cobra.ShellCompDirectiveNoFileComp
			case len(args) == c.ArgsLenAtDash():
				return programNames(word), cobra.ShellCompDirectiveDefault
			}
			return nil, cobra.ShellCompDirectiveDefault
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := o.completeRun(args, c.ArgsLenAtDash(), e.getenv); err != nil {
				return err
			}
			return runCampaign(o, c.OutOrStdout(), c.ErrOrStderr(), e.stop)
		},
	}
	o.addRunOptions(c.Flags())
	return c
}

// faultNames returns the known faults as suggestions for the shell.
func (o *options) faultNames() []string {
	names := []string{"all"}
	_ = o.campaign.readCatalogue() // without a valid --catalogue, there are the predefined faults
	for _, f := range o.campaign.catalogue {
		names = append(names, cobra.CompletionWithDesc(f.Name, f.Description))
	}
	return names
}

// programNames returns the programs in PATH whose names start with word.
func programNames(word string) []string {
	var names []string
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		files, _ := os.ReadDir(dir) // a directory in PATH may be missing
		for _, f := range files {
			if strings.HasPrefix(f.Name(), word) {
				names = append(names, f.Name())
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// undoCommand defines "chaos undo".
func (e environment) undoCommand() *cobra.Command {
	var o options
	var afterInput bool
	c := &cobra.Command{
		Use:   "undo [OPTION...]",
		Short: "undo the fault of an interrupted run",
		Long: `Undoes the fault of an interrupted run. If no fault is injected, chaos undo
changes nothing on the nodes.`,
		RunE: func(c *cobra.Command, _ []string) error {
			if afterInput {
				waitForEndOfInput()
			}
			return runUndo(o.undoPath(), c.OutOrStdout(), e.stop)
		},
	}
	o.addUndoFileOption(c.Flags())
	c.Flags().BoolVar(&afterInput, "when-input-ends", false, "First wait until standard input is closed. chaos run starts its background "+
		"process with this option.")
	return c
}

// verifyCommand defines "chaos verify".
func (e environment) verifyCommand() *cobra.Command {
	var o options
	c := &cobra.Command{
		Use:   "verify [OPTION...]",
		Short: "compare the writes of an earlier run with the nodes",
		Long: `Compares the rows of all nodes with the writes in the ledger of an earlier run.

If chaos run was killed, its last writes may be missing in the ledger. chaos
verify then treats a row that is not in the ledger as the row of an
indeterminate write.`,
		Example: `  chaos verify --ledger /srv/chaos/ledger.jsonl \
      --password-file /etc/chaos.password \
      --node db1=192.168.205.71 --node db2=192.168.205.72 \
      --node db3=192.168.205.73`,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.completeVerify(e.getenv); err != nil {
				return err
			}
			return runVerify(o, c.OutOrStdout(), c.ErrOrStderr(), e.stop)
		},
	}
	o.addNodeOptions(c.Flags())
	c.Flags().StringVar(&o.runName, "run", "", "The `NAME` of the repetition to check, as in the field \"run\" of the ledger. Without this "+
		"option, it is the last repetition in the ledger.")
	return c
}
