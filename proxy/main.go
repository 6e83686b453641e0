// Holdfast-proxy runs beside an application, and hides the failovers of a Galera cluster from it. DESIGN.md explains how.
//
// Its parts:
//
//	session      serves one client, and restores its state, transaction and command on a new connection
//	statement    classifies the text of a statement
//	cluster      finds the writer, logs in there, and notices a failover
//	wire         reads and writes packets
//	credentials  follows the files with accounts and authorities
//	metrics      counts
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/internal/base/cli"
)

// version is set when the package is built.
var version = "unreleased" //nolint:gochecknoglobals // the linker sets variables only

func main() {
	// The application needs processors too, and Go's idle threads would spin on them after each packet.
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(max(1, runtime.GOMAXPROCS(0)/2))
	}
	signal.Ignore(syscall.SIGHUP) // changed files are read without it
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := cli.Run(ctx, newCommand(), os.Args[1:], os.Stdout, os.Stderr)
	cancel()
	os.Exit(status)
}

// newCommand defines the command line.
func newCommand() *cobra.Command {
	root := &cobra.Command{
		Use:     "holdfast-proxy COMMAND [OPTION...]",
		Short:   "hide the failovers of a Galera cluster from an application",
		Version: version,
		RunE:    cli.NoCommand,
	}
	root.AddCommand(serveCommand())
	return root
}
