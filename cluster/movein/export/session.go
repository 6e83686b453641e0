package export

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"holdfast/internal/base/program"
)

// session is a client that stays connected, so that it keeps a lock or a snapshot.
type session struct {
	statements io.WriteCloser
	answers    *bufio.Reader
	stop       context.CancelFunc
	ended      chan struct{}
}

// open starts a session. Its first statement returns the error of the login.
func (s Server) open(ctx context.Context) *session {
	ctx, stop := context.WithCancel(ctx)
	answers, stdout := io.Pipe()
	statements, stdin := io.Pipe()
	c := &session{statements: stdin, answers: bufio.NewReader(answers), stop: stop, ended: make(chan struct{})}
	context.AfterFunc(ctx, func() {
		stdin.Close()
		answers.Close()
	})
	go func() {
		defer close(c.ended)
		// The client ends at an error, but Run would wait for the end of its input.
		_, err := s.Run(ctx, program.Program{Command: s.client(), Stdin: io.MultiReader(strings.NewReader(setup), statements), Stdout: stdout,
			OnLine: func(line string) {
				if strings.HasPrefix(line, "ERROR") {
					stdin.Close()
				}
			}})
		stdout.CloseWithError(cmp.Or(err, errors.New("the client has ended")))
		statements.Close()
	}()
	return c
}

// close ends the session, with its locks.
func (c *session) close() {
	c.stop()
	<-c.ended
}

// each runs statements whose rows have several fields, and calls use with the line of each row.
func (c *session) each(statements string, use func(line []byte) error) error {
	_, _ = io.WriteString(c.statements, statements+"\nSELECT 'end';\n") // the answer has the cause of an error
	for {
		line, err := c.answers.ReadBytes('\n')
		if err != nil || string(line) == "end\n" {
			return err
		}
		if err := use(line[:len(line)-1]); err != nil {
			return err
		}
	}
}

// query is each for a few short rows.
func (c *session) query(statements string) (rows [][]string, err error) {
	err = c.each(statements, func(line []byte) error {
		rows = append(rows, strings.Split(string(line), "\t"))
		return nil
	})
	return rows, err
}
