package main

import (
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"holdfast/backup/node"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/backupstatus"
)

// checkStoreCommand defines "holdfast-backup check-store", which holdfast-cluster also uses.
func checkStoreCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "check-store [OPTION...]",
		Short: "test whether this node can read and write the store",
		Long: `Opens the store, and writes and deletes a lock there. This takes seconds,
however many backups the store has. If it fails, the command prints the reason
that restic gave, and the exit status is 1.

In JSON, state is usable, read_only, missing or unavailable.`,
	}
	var format string
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	return onHost(c, mode{isImpatient: true}, func(ctx context.Context, h node.Host, _ []string, out io.Writer) error {
		access := h.Store.Check(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if format == "json" {
			if err := cli.PrintJSON(out, access); err != nil {
				return err
			}
		} else if access.State == backupstatus.Usable {
			h.Printf("%s", access.Text)
		}
		if access.State != backupstatus.Usable {
			return errors.New(access.Text)
		}
		return nil
	})
}
