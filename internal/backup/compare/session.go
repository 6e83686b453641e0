package compare

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"holdfast/internal/backup/server"
	"holdfast/internal/program"
)

// readEach runs a statement for each object, all in one client, and keeps only what parse makes of
// the result. A statement returns one row with two fields, or fails. parse gets the fields
// as the client prints them: a newline is \n.
func readEach(ctx context.Context, c server.Client, objects []object, statement func(object) string, parse func([]string) reading) (map[object]reading, error) {
	out := &resultWriter{parse: parse}
	client := program.Program{
		Command: c.Command("--batch", "--skip-column-names", "--force", "--skip-reconnect", "--max-allowed-packet=1G"),
		Stdout:  out,
	}
	err := c.Pipe(ctx, client, func(w io.Writer) error {
		var err error
		for i := 0; i < len(objects) && err == nil; i++ {
			_, err = io.WriteString(w, statement(objects[i])+";\nSHOW WARNINGS;\nSELECT '';\n")
		}
		return err
	})
	// With --force, the exit status does not tell a failed statement from a lost server.
	if len(out.results) != len(objects) {
		return nil, cmp.Or(err, errors.New("the connection to the server was lost"))
	}
	readings := make(map[object]reading, len(objects))
	for i, o := range objects {
		readings[o] = out.results[i]
	}
	return readings, nil
}

// resultWriter parses the output of readEach. An empty line ends the output for an object, and its first
// line is the result or the error.
type resultWriter struct {
	parse   func([]string) reading
	results []reading
	first   []string // the fields of the first line for the current object
	rest    []byte   // an incomplete line
}

// Write parses the lines that are complete. It never fails.
func (w *resultWriter) Write(data []byte) (int, error) {
	for part := range bytes.Lines(data) {
		w.rest = append(w.rest, part...)
		line, isComplete := bytes.CutSuffix(w.rest, []byte("\n"))
		switch {
		case !isComplete:
			continue
		case len(line) == 0:
			w.results, w.first = append(w.results, w.result()), nil
		case w.first == nil:
			w.first = strings.Split(string(line), "\t")
		}
		w.rest = w.rest[:0]
	}
	return len(data), nil
}

// result returns the reading of the current object.
func (w *resultWriter) result() reading {
	switch {
	case len(w.first) < 2:
		return reading{failure: "no result"}
	case len(w.first) == 3: // the level, the code and the message of SHOW WARNINGS
		return reading{failure: fmt.Sprintf("error %s: %s", w.first[1], printable(w.first[2]))}
	}
	return w.parse(w.first)
}
