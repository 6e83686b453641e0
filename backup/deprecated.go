package main

import (
	"github.com/spf13/cobra"

	"holdfast/backup/restore"
)

// addDeprecatedOptions adds the former name of --accept-loss to "holdfast-backup restore".
func addDeprecatedOptions(c *cobra.Command, o *restore.Options) {
	c.Flags().BoolVar(&o.AcceptsLoss, "skip-gaps", false, "The same as --accept-loss.")
	_ = c.Flags().MarkHidden("skip-gaps") // fails only for a missing option
}
