package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holdfast/internal/base/cli"
)

// version is set by the build (-ldflags -X main.version=...).
var version = "unreleased" //nolint:gochecknoglobals // the linker sets variables only

// The exit statuses of "crmbridge sla", as crmbridge(8) documents them. After a wrong command line, or
// if the journal cannot be read, the status is exitUnknown.
const (
	exitMet      = 0
	exitBreached = 1
	exitUnknown  = 2
)

// The exit statuses of "crmbridge verify" and "crmbridge doctor".
const (
	exitFindings = 1
	exitUnable   = 2
)

func main() {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := cli.Run(ctx, newCommand(time.Now()), os.Args[1:], os.Stdout, os.Stderr)
	cancel()
	os.Exit(status)
}

// newCommand defines the command line. Relative times like 7d count back from now.
func newCommand(now time.Time) *cobra.Command {
	root := &cobra.Command{
		Use:     "crmbridge COMMAND [OPTION...]",
		Short:   "record the failovers of a Pacemaker cluster",
		Version: version,
	}
	root.SetVersionTemplate("{{.Name}} {{.Version}}\n")
	root.AddCommand(
		runCommand(), eventsCommand(), historyCommand(now), showCommand(now), slaCommand(now), reportCommand(now),
		verifyCommand(now), doctorCommand(), collectCommand(),
		&cobra.Command{
			Use:   "version",
			Short: "print the version",
			Long:  "Prints the version of crmbridge.",
			Run:   func(c *cobra.Command, _ []string) { fmt.Fprintln(c.OutOrStdout(), root.Name(), version) },
		},
	)
	return root
}
