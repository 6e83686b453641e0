package program

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"
)

func TestProgramRun(t *testing.T) {
	t.Setenv("CALLERS", "kept")
	p := Tool("sh", "-c", `cat; echo "$CALLERS $LC_ALL"; echo one >&2; echo two >&2; exit 3`)
	p.Stdin = strings.NewReader("in ")
	if out, err := p.Run(t.Context()); out != "in kept C\n" || fmt.Sprint(err) != "sh: exit status 3: one two" || ExitStatus(err) != 3 {
		t.Errorf("%q, %v", out, err)
	}
	if out, err := (Program{Command: []string{"env"}, OnlyEnv: true}).Run(t.Context()); out != "" || err != nil {
		t.Errorf("with only its own variables: %q, %v", out, err)
	}
	if _, err := Tool("no-such-program").Run(t.Context()); !errors.Is(err, ErrNotFound) || ExitStatus(err) != -1 {
		t.Errorf("a missing program: %v", err)
	}
}

func TestStopsChildren(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	p, child := Tool("sh", "-c", "sleep 600 & echo $!; wait"), 0
	p.StopsChildren = true
	err := p.Read(ctx, func(output io.Reader) error {
		_, err := fmt.Fscan(output, &child)
		cancel()
		return err
	})
	if !errors.Is(err, context.Canceled) || child == 0 {
		t.Fatalf("child %d, %v", child, err)
	}
	for isRunning(child) {
		time.Sleep(10 * time.Millisecond) // until the test's own deadline
	}
}

// TestRead: the error is that of the program or function that failed first.
func TestRead(t *testing.T) {
	t.Parallel()
	for command, want := range map[string]string{
		"echo good":                      "<nil>",
		"echo bad; exec sleep 600":       "bad",
		"echo good; echo no >&2; exit 1": "sh: exit status 1: no",
	} {
		err := Tool("sh", "-c", command).Read(t.Context(), func(output io.Reader) error {
			for lines := bufio.NewScanner(output); lines.Scan(); {
				if lines.Text() != "good" {
					return errors.New(lines.Text())
				}
			}
			return nil
		})
		if fmt.Sprint(err) != want {
			t.Errorf("%s: %v, want %s", command, err, want)
		}
	}
}
