package journalctl

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/program"
)

// maxEntrySize is the maximum size of an entry; after a larger one Follow returns an error.
const maxEntrySize = 4 << 20

// Filter selects journal entries.
type Filter struct {
	// Units and Identifiers select entries of programs with one of these syslog identifiers in one
	// of these units. Any process can use any identifier, but journald verifies the unit.
	Units, Identifiers []string
	// RootIdentifiers and Messages select additional entries that root wrote, in any unit or in none:
	// those with one of these syslog identifiers, and those with one of these values of MESSAGE_ID.
	RootIdentifiers, Messages []string
	// Fields are additional fields to return with these entries.
	Fields []string
}

// arguments returns the filter as arguments of journalctl: different fields must all match, several
// values of one field are alternatives, and "+" separates alternative groups. machineID is the ID
// of this node, because only its entries are selected.
func (f Filter) arguments(machineID string) []string {
	group := func(matches []string, field string, values []string) []string {
		for _, v := range values {
			matches = append(matches, field+"="+v)
		}
		return matches
	}
	// Without --merge, --follow only shows the boot that /proc names. In a container this can be
	// the boot of the host, and nothing is shown. --merge also shows journals of other machines, so
	// select this one.
	here := "_MACHINE_ID=" + machineID
	inUnits := group(group([]string{here}, "_SYSTEMD_UNIT", f.Units), "SYSLOG_IDENTIFIER", f.Identifiers)
	orByRoot := func(field string, values []string) []string {
		if len(values) == 0 {
			return nil
		}
		return group([]string{"+", here, "_UID=0"}, field, values)
	}
	return slices.Concat(inUnits, orByRoot("SYSLOG_IDENTIFIER", f.RootIdentifiers), orByRoot("MESSAGE_ID", f.Messages))
}

// command returns a journalctl command that prints the selected entries. options are additional
// arguments.
func (f Filter) command(options ...string) (program.Program, error) {
	machine, err := os.ReadFile("/etc/machine-id")
	if err != nil {
		return program.Program{}, fmt.Errorf("read the machine ID: %w", err)
	}
	fields := strings.Join(append(strings.Split(fieldsOnRequest, ","), f.Fields...), ",")
	args := append([]string{"--merge", "--quiet", "--output=json", "--output-fields=" + fields}, options...)
	return program.Tool("journalctl", append(args, f.arguments(strings.TrimSpace(string(machine)))...)...), nil
}

// Newest returns the newest selected entry that contains text, which is no regular expression;
// false if there is none, or if journalctl fails with exit status 1. A text without capitals also
// matches capitals. If no entry contains the text, journalctl reads the whole journal, which can
// take long.
func Newest(ctx context.Context, f Filter, text string) (Entry, bool, error) {
	l, found, err := f.newest(ctx, "--grep="+regexp.QuoteMeta(text))
	if err != nil {
		return Entry{}, false, fmt.Errorf("search the journal for %q: %w", text, err)
	}
	return l, found, nil
}

// NewestBefore returns the newest entry of this node's journal before t, from any program; false if
// there is none, or if journalctl fails with exit status 1.
func NewestBefore(ctx context.Context, t time.Time) (Entry, bool, error) {
	// Without --reverse systemd 252 counts the lines from the end of the journal.
	l, found, err := Filter{}.newest(ctx, "--reverse", fmt.Sprintf("--until=@%d.%06d", t.Unix(), t.Nanosecond()/1000))
	if err != nil {
		return Entry{}, false, fmt.Errorf("read the newest journal entry before %s: %w", t.Format(time.RFC3339), err)
	}
	return l, found, nil
}

// newest returns the newest selected entry; false if there is none, or if journalctl fails with
// exit status 1. options are additional arguments of journalctl.
func (f Filter) newest(ctx context.Context, options ...string) (Entry, bool, error) {
	cmd, err := f.command(append(options, "--lines=1")...)
	if err != nil {
		return Entry{}, false, err
	}
	out, err := cmd.Run(ctx)
	if program.ExitStatus(err) == 1 && out == "" {
		return Entry{}, false, nil // as grep(1)
	}
	if err != nil {
		return Entry{}, false, err
	}
	if strings.TrimSpace(out) == "" {
		return Entry{}, false, nil
	}
	l, err := Parse([]byte(out), f.Fields...)
	return l, err == nil, err
}

// Follow calls handle with every new selected entry, until ctx ends, journalctl exits, or an entry
// cannot be parsed. It calls ready once, when journalctl has started. It always returns an error,
// also when ctx ends.
func Follow(ctx context.Context, f Filter, ready func(), handle func(Entry)) error {
	cmd, err := f.command("--follow", "--lines=0")
	if err != nil {
		return fmt.Errorf("follow the journal: %w", err)
	}
	err = cmd.Read(ctx, func(out io.Reader) error {
		ready()
		lines := bufio.NewScanner(out)
		lines.Buffer(make([]byte, 64<<10), maxEntrySize)
		for lines.Scan() {
			l, err := Parse(lines.Bytes(), f.Fields...)
			if err != nil {
				return err
			}
			handle(l)
		}
		return lines.Err()
	})
	return fmt.Errorf("follow the journal: %w", cmp.Or(err, errors.New("journalctl has ended")))
}
