// Package clitest checks the definitions of command lines.
package clitest

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"holdfast/internal/base/cli"
)

// Check checks that each command of a program has a description, that its help fits into 80 columns, and that
// the hand-written manual page of the program refers to the page of the command.
func Check(t *testing.T, newRoot func() *cobra.Command, page string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	checkHelp(t, newRoot())
	for _, c := range newRoot().Commands() {
		if c.Short == "" || c.Long == "" {
			t.Errorf("%s has no description", c.CommandPath())
		}
		name := strings.ReplaceAll(c.CommandPath(), " ", "-")
		if !bytes.Contains(text, []byte(name+" 8")) && !bytes.Contains(text, []byte(name+" (8)")) {
			t.Errorf("%s does not refer to %s(8)", page, name)
		}
		checkHelp(t, newRoot(), c.Name())
	}
}

// checkHelp checks the width of the help of a command.
func checkHelp(t *testing.T, root *cobra.Command, command ...string) {
	t.Helper()
	var help strings.Builder
	if status := cli.Run(t.Context(), root, append(command, "--help"), &help, &help); status != cli.ExitOK {
		t.Errorf("%s %s --help: exit status %d", root.Name(), command, status)
	}
	for line := range strings.Lines(help.String()) {
		if len(line) > 81 {
			t.Errorf("%s %s --help: a line has more than 80 columns: %s", root.Name(), command, line)
		}
	}
}
