package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"holdfast/cluster/status"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/verdict"
)

const watchPause = 2 * time.Second

func statusCommand() *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "status [OPTION...]",
		Short: "show whether clients can commit, and the state of each node",
		Long: `Shows the whole cluster from any node. The first line says whether clients can
commit, and whether the cluster would survive the loss of another node. The
next lines name what the cluster waits for, and what would end each wait.

For each node, it shows the role, the fitness, the position and the queue of the
server, the vote in Galera, the floating IPs, the versions, a pending restart
and the end of the certificate. Then follow the change in progress, the last
incident that crmbridge has recorded here, and the newest proven backup.

It warns of a floating IP that waits for its last holder, of a node that is not
fenced yet or does not follow Galera's views, and of a floating IP without a
successor for its early takeover. A successor may be missing for six seconds.
It also warns of a node that does not report, and until the cluster has all its
settings, including the encryption.

The exit status is that of a monitoring plugin: 0 if all is well, 1 if clients
can commit but there is a warning, 2 if they cannot, and 3 if this is unknown,
because Pacemaker or Corosync does not answer on this node.

While Corosync, Pacemaker or a server does not answer, the command does not wait
for it. It prints the last verdict of holdfast-cluster.service, which lacks the
positions, the versions and the differences from the settings.`,
		Example: "  holdfast-cluster status --watch",
	}
	isWatching := c.Flags().Bool("watch", false, "Show the status again every two seconds, until Ctrl+C.")
	cli.AddOutput(c.Flags(), &format, "With json, print the status as JSON; with --watch, one line each time.")
	c.RunE = func(c *cobra.Command, _ []string) error {
		machine, err := localMachine(c.Context())
		if err != nil {
			return err
		}
		for reader := (statusReader{machine: machine}); ; {
			s := reader.read(c.Context())
			// The signal may also have ended a program that reads the state.
			if c.Context().Err() != nil && *isWatching {
				return nil
			} else if c.Context().Err() != nil {
				return &cli.Failure{Status: verdict.Unknown.ExitStatus(), Err: errors.New("stopped by a signal, so the status is unknown")}
			}
			if err := printStatus(c.OutOrStdout(), s, format, *isWatching); err != nil {
				return err
			}
			if !*isWatching {
				return &cli.Failure{Status: s.Level.ExitStatus()}
			}
			select {
			case <-c.Context().Done():
				return nil
			case <-time.After(watchPause):
			}
		}
	}
	return c
}

func printStatus(out io.Writer, s status.Status, format string, isWatching bool) error {
	switch {
	case format == "json" && isWatching:
		return json.NewEncoder(out).Encode(s)
	case format == "json":
		return cli.PrintJSON(out, s)
	}
	var text bytes.Buffer
	if _, err := unix.IoctlGetTermios(int(os.Stdout.Fd()), unix.TCGETS); isWatching && err == nil {
		text.WriteString("\x1b[H\x1b[2J") // clears the terminal
	}
	if s.Print(&text); isWatching {
		fmt.Fprintf(&text, "%s\n\n", s.Time.Format(time.DateTime))
	}
	_, err := text.WriteTo(out)
	return err
}
