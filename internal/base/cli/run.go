package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
)

// The exit statuses that all programs have.
const (
	ExitOK     = 0
	ExitFailed = 1
	ExitUsage  = 2
)

// Failure is an error with its exit status.
type Failure struct {
	Status int
	Err    error // nil if the reason is already printed
}

// Error implements error.
func (f *Failure) Error() string {
	if f.Err == nil {
		return fmt.Sprintf("exit status %d", f.Status)
	}
	return f.Err.Error()
}

// Unwrap returns the error without its exit status.
func (f *Failure) Unwrap() error { return f.Err }

// Usagef returns the error for a wrong command line.
func Usagef(format string, args ...any) error {
	return &Failure{Status: ExitUsage, Err: fmt.Errorf(format, args...)}
}

// ExitStatus returns the exit status for the result of a command: that of a Failure, and otherwise
// ExitFailed for an error.
func ExitStatus(err error) int {
	if err == nil {
		return ExitOK
	}
	if f := (*Failure)(nil); errors.As(err, &f) {
		return f.Status
	}
	return ExitFailed
}

// PrintError prints an error in one line that starts with the name of the program. It prints nothing
// for nil, and for a Failure whose reason is already printed.
func PrintError(out io.Writer, program string, err error) {
	if f := (*Failure)(nil); err == nil || errors.As(err, &f) && f.Err == nil {
		return
	}
	fmt.Fprintf(out, "%s: %s\n", program, strings.ReplaceAll(err.Error(), "\n", "; "))
}

// Run runs the command of root that args name, prints its error, and returns the exit status.
func Run(ctx context.Context, root *cobra.Command, args []string, stdout, stderr io.Writer) int {
	root.SetOut(stdout)
	root.SetErr(stderr)
	prepare(root)
	root.SetArgs(append([]string{}, args...)) // cobra replaces nil by the arguments of the process
	if len(args) > 0 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		suggestValues(root)
	}
	c, err := root.ExecuteContextC(ctx)
	if c == root && err != nil { // the root command does nothing, so the command line is wrong
		err = wrongUsage(root, err)
	}
	PrintError(stderr, root.Name(), err)
	return ExitStatus(err)
}

// NoCommand is the function of a root command for which a call without a subcommand is an error.
func NoCommand(*cobra.Command, []string) error { return errors.New("no command given") }

// prepare gives root and its commands the help, usage errors, completion and manual that all programs
// share. It also stops cobra from printing errors.
func prepare(root *cobra.Command) {
	root.SilenceErrors, root.SilenceUsage, root.DisableSuggestions = true, true, true
	root.DisableFlagsInUseLine = true
	root.Long = root.Name() + ": " + root.Short
	root.CompletionOptions.HiddenDefaultCmd = true
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	root.SetUsageFunc(printUsage)
	root.SetFlagErrorFunc(wrongUsage)
	for _, c := range root.Commands() {
		c.DisableFlagsInUseLine = true
		if c.Args == nil {
			c.Args = noArguments
		}
		c.Flags().BoolP("help", "h", false, "Print this help.")
	}
	addManual(root)
}

// wrongUsage returns the error for a command line that cobra does not accept.
func wrongUsage(c *cobra.Command, err error) error {
	if f := (*Failure)(nil); errors.As(err, &f) {
		return err
	}
	return Usagef("%w; see %s --help", err, c.CommandPath())
}

// noArguments returns an error if a command has arguments beside its options.
func noArguments(c *cobra.Command, args []string) error {
	if len(args) > 0 {
		return Usagef("%s takes no argument %q; see %s --help", c.CommandPath(), args[0], c.CommandPath())
	}
	return nil
}
