//go:build !manual

package cli

import "github.com/spf13/cobra"

// addManual does nothing, so that the programs do not contain the generator of the manual pages.
func addManual(*cobra.Command) {}
