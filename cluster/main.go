package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/cluster/host"
	"holdfast/internal/base/cli"
)

func main() {
	// A lost terminal must not end a change, for example while packages are missing.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, cancel) // a second signal ends the program at once
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := newCommand()
	return cli.Run(ctx, root, withCommandFirst(root, args), stdout, stderr)
}

// machineKey is the key of a context value that replaces this machine, so that tests need no cluster.
type machineKey struct{}

func localMachine(ctx context.Context) (host.Machine, error) {
	if machine, found := ctx.Value(machineKey{}).(host.Machine); found {
		return machine, nil
	}
	return host.Local()
}

// newCommand defines the command line.
func newCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "holdfast-cluster COMMAND [OPTION...]",
		Short: "set up and change a Galera cluster from one settings file",
		RunE:  cli.NoCommand,
	}
	root.AddCommand(
		statusCommand(), checkCommand(), initCommand(), prepareCommand(), setupCommand(), dumpCommand(), importCommand(),
		followCommand(), switchCommand(), convertCommand(), alterCommand(), compareCommand(), repairCommand(),
		migrateCommand(), upgradeCommand(), restartCommand(), encryptCommand(), rekeyCommand(), renewCommand(), authorityCommand(), abortCommand(),
		addCommand(), replaceCommand(), removeCommand(), serveCommand(), storeCommand(), backUpCommand(), workCommand(),
		openPortCommand(), sendCommand(), receiveCommand(),
	)
	return root
}

// withCommandFirst moves the command before the options, which can stand in any position.
func withCommandFirst(root *cobra.Command, args []string) []string {
	takesValue := func(word string) bool {
		return slices.ContainsFunc(root.Commands(), func(c *cobra.Command) bool {
			option := c.Flags().Lookup(strings.TrimLeft(word, "-"))
			return option != nil && option.NoOptDefVal == ""
		})
	}
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			if args[i] == "help" { // it has none of the other options
				end := slices.IndexFunc(append(slices.Clone(args[i:]), "-"), func(word string) bool { return strings.HasPrefix(word, "-") })
				return args[i : i+end]
			}
			return slices.Concat(args[i:i+1], args[:i], args[i+1:])
		}
		if takesValue(args[i]) {
			i++
		}
	}
	if slices.Contains(args, "--help") || slices.Contains(args, "-h") {
		return []string{"--help"}
	}
	return args
}
