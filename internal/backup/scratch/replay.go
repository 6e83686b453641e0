package scratch

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"

	"holdfast/internal/program"
)

// StatementError is a statement of a binary log that the server has refused.
type StatementError struct {
	File    string
	Offset  int64  // of an event of the transaction
	Message string // the error of the server, in one line
}

func (e *StatementError) Error() string {
	return fmt.Sprintf("the transaction at byte %d of %s failed: %s", e.Offset, e.File, e.Message)
}

// Replay applies whole binary logs in order. After each one it calls onFile, which may be nil, with the
// number of the files that are done. If the server refuses a statement, the error is a *StatementError.
func (s *Server) Replay(ctx context.Context, files []string, onFile func(done int)) error {
	for i, file := range files {
		print := program.Program{Command: []string{"mariadb-binlog", "--no-defaults", "--skip-gtid-strict-mode", file}}
		err := s.Pipe(ctx, program.Program{Command: s.Command("--max-allowed-packet=1G", "--comments")}, func(statements io.Writer) error {
			print.Stdout = statements
			_, err := s.Run(ctx, print)
			return err
		})
		if err != nil {
			match := regexp.MustCompile(`ERROR (1\d\d\d|4\d\d\d) \(\w+\) at line (\d+): (.*)`).FindStringSubmatch(err.Error())
			if match == nil {
				return fmt.Errorf("replay the binary logs: %w", err)
			}
			failed := &StatementError{File: file, Message: "ERROR " + match[1] + ": " + match[3]}
			number, _ := strconv.Atoi(match[2])
			output, input := io.Pipe()
			defer output.Close()
			print.Stdout = input
			go func() { _, err := s.Run(ctx, print); input.CloseWithError(err) }()
			for lines := bufio.NewReader(output); number > 0; number-- {
				line, _ := lines.ReadString('\n')
				if at, ok := strings.CutPrefix(line, "# at "); ok {
					failed.Offset, _ = strconv.ParseInt(strings.TrimSpace(at), 10, 64)
				}
			}
			return failed
		}
		if err := s.Restart(ctx); err != nil {
			return err
		}
		if onFile != nil {
			onFile(i + 1)
		}
	}
	return nil
}
