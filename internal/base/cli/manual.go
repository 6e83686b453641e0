//go:build manual

package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"
)

// addManual adds the hidden command "manual DIRECTORY", which writes a manual page for each command.
func addManual(root *cobra.Command) {
	root.AddCommand(&cobra.Command{Use: "manual DIRECTORY", Hidden: true, Args: cobra.ExactArgs(1), RunE: func(_ *cobra.Command, args []string) error {
		for _, c := range root.Commands() {
			if !c.IsAvailableCommand() {
				continue
			}
			if err := writePage(c, args[0]); err != nil {
				return fmt.Errorf("write the manual page of %s: %w", c.CommandPath(), err)
			}
		}
		return nil
	}})
}

// writePage writes the manual page of a command into a directory.
func writePage(c *cobra.Command, directory string) error {
	c.DisableAutoGenTag = true // it has the date of the build
	c.Long += describeOptions(c.Flags())
	header := doc.GenManHeader{Section: "8", Source: "Holdfast", Manual: "System Administration"}
	var page bytes.Buffer
	if err := doc.GenMan(c, &header, &page); err != nil { // sets the date to SOURCE_DATE_EPOCH
		return err
	}
	text := strings.Replace(page.String(), header.Date.Format("Jan 2006"), header.Date.UTC().Format(time.DateOnly), 1)
	text = regexp.MustCompile("\n+").ReplaceAllString(text, "\n") // man would print the empty lines
	name := strings.ReplaceAll(c.CommandPath(), " ", "-") + ".8"
	return os.WriteFile(filepath.Join(directory, name), []byte(text), 0o644) //nolint:gosec // a manual page is for all users
}

// describeOptions returns the section OPTIONS of a page, and hides the options from cobra, which would not
// print the names of their values.
func describeOptions(flags *pflag.FlagSet) string {
	text := "\n\n# OPTIONS\n"
	flags.VisitAll(func(f *pflag.Flag) {
		f.Hidden = true
		value, usage := pflag.UnquoteUsage(f)
		name := "**--" + f.Name + "**"
		if value != "" {
			name += " *" + value + "*"
		}
		if initial := strings.Trim(f.DefValue, "[]"); !slices.Contains([]string{"", "0s", "false"}, initial) {
			usage += " The default is " + initial + "."
		}
		text += name + "\n: " + usage + "\n\n"
	})
	return text
}
