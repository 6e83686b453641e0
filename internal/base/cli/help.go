package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// width is the number of columns of the help.
const width = 80

func init() { //nolint:gochecknoinits // the only way to keep the order in which a program defines its commands
	cobra.EnableCommandSorting = false
}

// printUsage prints what follows the description of a command in its help: the synopsis, and then either
// the subcommands, or the options and the example.
func printUsage(c *cobra.Command) error {
	var text strings.Builder
	fmt.Fprintf(&text, "Usage: %s\n\n", c.UseLine())
	if c.HasAvailableSubCommands() {
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				fmt.Fprintf(&text, "  %-8s  %s\n", sub.Name(), sub.Short)
			}
		}
		fmt.Fprintf(&text, "\n%[1]s COMMAND --help describes a command; see man %[1]s.\n", c.Name())
	} else {
		fmt.Fprintf(&text, "Options:\n%s", c.Flags().FlagUsagesWrapped(width))
	}
	if c.HasExample() {
		fmt.Fprintf(&text, "\nExample:\n%s\n", c.Example)
	}
	_, err := io.WriteString(c.OutOrStderr(), text.String())
	return err
}
