package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// choice is the value of an option that must be one of several words.
type choice struct {
	value *string
	words []string
}

// AddChoice defines an option whose value must be one of several words. *value is the default.
func AddChoice(flags *pflag.FlagSet, value *string, name, usage string, words ...string) {
	flags.Var(choice{value, words}, name, usage)
}

// AddOutput defines the option --output, with the values text and json.
func AddOutput(flags *pflag.FlagSet, format *string, usage string) {
	*format = "text"
	AddChoice(flags, format, "output", usage, "text", "json")
}

// Set implements pflag.Value.
func (c choice) Set(word string) error {
	if !slices.Contains(c.words, word) {
		return fmt.Errorf("use %s", strings.Join(c.words, " or "))
	}
	*c.value = word
	return nil
}

// String returns the value.
func (c choice) String() string { return *c.value }

// Type returns the words as the help shows them.
func (c choice) Type() string { return strings.Join(c.words, "|") }

// PrintJSON prints a value as indented JSON.
func PrintJSON(out io.Writer, value any) error {
	encoder := json.NewEncoder(out)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(value); err != nil {
		return fmt.Errorf("print JSON: %w", err)
	}
	return nil
}

// suggestValues makes the shell suggest values for the options of all commands: the words of a choice,
// and file names if the value is called FILE, PATH or DIRECTORY.
func suggestValues(root *cobra.Command) {
	for _, c := range root.Commands() {
		c.Flags().VisitAll(func(f *pflag.Flag) {
			var name string
			name, f.Usage = pflag.UnquoteUsage(f) // cobra would show the quotes
			value, isChoice := f.Value.(choice)
			suggest := cobra.NoFileCompletions
			switch {
			case isChoice:
				suggest = cobra.FixedCompletions(value.words, cobra.ShellCompDirectiveNoFileComp)
			case name == "FILE" || name == "PATH":
				suggest = cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault)
			case name == "DIRECTORY":
				suggest = SuggestDirectories
			}
			_ = c.RegisterFlagCompletionFunc(f.Name, suggest) // fails if the program has its own function
		})
	}
}

// SuggestDirectories is the completion function for the name of a directory.
func SuggestDirectories(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return []string{"."}, cobra.ShellCompDirectiveFilterDirs // without ".", the script fails under set -u
}

// completionTime is how long the shell waits for suggestions.
const completionTime = 3 * time.Second

// Suggest returns a completion function for values that take time to read, for example from a
// journal. If read takes longer than completionTime, there are no suggestions.
func Suggest(read func(context.Context) []string) cobra.CompletionFunc {
	return func(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		ctx, cancel := context.WithTimeout(c.Context(), completionTime)
		defer cancel()
		found := make(chan []string, 1)
		go func() { found <- read(ctx) }()
		select {
		case values := <-found:
			return values, cobra.ShellCompDirectiveNoFileComp
		case <-ctx.Done():
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
	}
}
