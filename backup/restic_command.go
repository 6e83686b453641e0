package main

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"holdfast/backup/node"
	"holdfast/internal/base/cli"
)

// resticCommand defines "holdfast-backup restic", which runs restic with the store of the settings.
func resticCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "restic [OPTION...] COMMAND [ARGUMENT...]",
		Short: "run restic with the store and the password of the settings",
		Long: `Runs restic with the variables of the settings file. The file is not read by a
shell, so a value can contain any character. All words from COMMAND on are those
of restic, and so is the exit status.

The store has the only copy of the backups. Commands such as forget delete
backups without a check whether later ones need them.

restic unlock would send SIGHUP to each process that has the PID of an old lock.
So it runs in a PID namespace, and only while no other restic runs on the node.`,
		Example: "  holdfast-backup restic check\n  holdfast-backup restic snapshots --tag holdfast=full",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Usagef("restic needs a command, for example: holdfast-backup restic snapshots")
			}
			return nil
		},
	}
	c.Flags().SetInterspersed(false)
	return onHost(c, mode{isImpatient: true}, func(ctx context.Context, h node.Host, args []string, out io.Writer) error {
		return h.Store.Exec(ctx, args, out)
	})
}
