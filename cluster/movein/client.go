package movein

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"sync"

	"holdfast/cluster/movein/dump"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
)

// errSignal is the error after Ctrl-C.
var errSignal = errors.New("stopped by a signal")

// errorLine matches what the client prints for a statement that has failed.
var errorLine = regexp.MustCompile(`^ERROR (\d+)(?: \(\w+\))? at line (\d+): (.*)`)

// maxListed limits the number of statements or warnings in a message.
const maxListed = 10

// clientCommand returns the command line of the client that runs the statements of a dump.
func clientCommand(client mariadb.Client, options ...string) []string {
	// Without --binary-mode, the client would execute commands in its input, and \! runs a program as root.
	// Without --comments, it would remove the comments from routines.
	return client.CommandOf("mariadb", append(options, "--binary-mode", "--default-character-set=utf8mb4", "--init-command="+mariadb.SessionSetup,
		"--batch", "--comments", "--skip-reconnect", "--skip-print-query-on-error", "--max-allowed-packet=1G")...)
}

// runTrial runs the trial that write writes, and returns an error with the statements that the server refuses.
func runTrial(ctx context.Context, client mariadb.Client, write func(io.Writer) error) error {
	var refusals []error
	var writeError error
	last := ""
	err := client.Pipe(ctx, program.Program{
		Command: clientCommand(client, "--force"),
		Stdout:  io.Discard,
		OnLine: func(line string) {
			match := errorLine.FindStringSubmatch(line)
			if match == nil || match[2] == last || len(refusals) == maxListed {
				return
			}
			if number := match[1]; dump.IsRefusal(number, match[3]) || number == "2006" || number == "2013" {
				last = match[2]
				refusals = append(refusals, fmt.Errorf("line %s: the statement would fail with error %s (%s); %s", last, number, match[3], remedyFor(number)))
			}
		},
	}, func(out io.Writer) error {
		writeError = write(out)
		return nil // the client then ends as usual
	})
	if err != nil && !errorLine.MatchString(strings.TrimPrefix(err.Error(), "mariadb: ")) {
		return fmt.Errorf("check the statements with the server: %w", err)
	}
	return cmp.Or(writeError, errors.Join(refusals...))
}

// load runs the statements that write writes, until the first error. It returns the warnings of the server
// for the values that it has changed.
func load(ctx context.Context, client mariadb.Client, plan dump.Plan, write func(io.Writer) error) ([]string, error) {
	var failure, changed []string
	output, input := io.Pipe()
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines := bufio.NewReader(output); ; {
			line, _, err := lines.ReadLine() // returns a long line in parts
			if err != nil {
				return
			}
			if len(changed) < maxListed && plan.IsChangedValue(string(line)) {
				changed = append(changed, string(line))
			}
		}
	})
	err := client.Pipe(ctx, program.Program{
		Command: clientCommand(client, "--show-warnings"),
		Stdout:  input,
		OnLine: func(line string) {
			if match := errorLine.FindStringSubmatch(line); match != nil {
				failure = match
			}
		},
	}, write)
	input.Close()
	reading.Wait()
	if failure != nil {
		err = fmt.Errorf("line %s: the statement failed with error %s (%s); %s", failure[2], failure[1], failure[3], remedyFor(failure[1]))
	}
	return changed, err
}

// remedyFor returns the remedy for an error number of MariaDB.
func remedyFor(number string) string {
	switch number {
	case "1047", "1053", "1180", "1213", "1927", "2006", "2013":
		return "wait until pcs status shows a healthy cluster, and keep other clients away from the imported tables"
	case "1021", "1114":
		return "free disk space on every node"
	case "4165":
		return "make the tables of the cluster InnoDB with holdfast-cluster convert"
	case "1298":
		return "load the time zones as the handbook describes"
	case "1071", "1118", "1709":
		return "change the table on the old server so that InnoDB accepts it, and dump again"
	case "1418":
		return "run SET GLOBAL log_bin_trust_function_creators=1 on every node"
	case "1146", "1305":
		return "import the missing object first, or remove the grant or view that needs it"
	}
	return "correct this statement in the dump, or the object on the old server"
}
