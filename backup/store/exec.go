package store

import (
	"context"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"holdfast/internal/base/program"
)

// otherAccess matches an argument with which restic does not open the store of the settings, or does so in another way.
var otherAccess = regexp.MustCompile( //nolint:gochecknoglobals // constant
	`^(init|help|version|options|features|cache|generate)$|^-[rpoh]|^--(repo|password|option|cacert|insecure|tls|help)`)

// Exec replaces this process by restic with these arguments, so that restic has its terminal and its signals. It
// returns only after an error, and after "unlock", which must not reach other processes.
func (s Store) Exec(ctx context.Context, args []string, out io.Writer) error {
	if isUnlock := args[0] == "unlock" || strings.HasPrefix(args[0], "-") && slices.Contains(args, "unlock"); isUnlock {
		if !slices.Contains(args, "--remove-all") { // that tests no process
			a, err := s.unlock(ctx, args...)
			fmt.Fprint(out, a.output)
			return err
		}
	}
	// restic reports other errors itself, with its own exit status.
	if !slices.ContainsFunc(args, otherAccess.MatchString) {
		if err := s.open(ctx, "--no-lock"); err != nil && err.isEndless {
			return s.explain(*err)
		}
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	path, err := program.Find("restic")
	if err != nil {
		return program.Error(ctx, "restic", err, "")
	}
	environment := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.ContainsFunc(s.Environment, func(own string) bool { return strings.HasPrefix(own, name+"=") })
	})
	return fmt.Errorf("start restic: %w", syscall.Exec(path, append([]string{"restic"}, args...), append(environment, s.Environment...)))
}
