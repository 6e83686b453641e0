package main

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

func TestParse(t *testing.T) {
	tests := []struct {
		args string
		want invocation
	}{
		{"up", invocation{state: defaultState, output: "table"}},
		{"up --deb a.deb --deb b.deb --replace", invocation{state: defaultState, output: "table", debs: []string{"a.deb", "b.deb"}, replace: true}},
		{"up --suite trixie", invocation{state: defaultState, output: "table", suite: "trixie"}},
		{"up --routed --delay 1ms", invocation{state: defaultState, output: "table", routed: true, delay: time.Millisecond}},
		{"--state /tmp/x down", invocation{state: "/tmp/x", output: "table"}},
		{"status --output json", invocation{state: defaultState, output: "json"}},
		{"power off db2", invocation{state: defaultState, output: "table", args: []string{"off", "db2"}}},
		{"freeze --time db3", invocation{state: defaultState, output: "table", time: true, args: []string{"db3"}}},
		{"join --set TOKEN=500", invocation{state: defaultState, output: "table", settings: []string{"TOKEN=500"}}},
		{"exec db1 -- ls -l --color", invocation{state: defaultState, output: "table", args: []string{"db1"}, commandLine: []string{"ls", "-l", "--color"}}},
		{"exec db1 ls -l", invocation{state: defaultState, output: "table", args: []string{"db1"}, commandLine: []string{"ls", "-l"}}},
		{"exec db1 -- sh -c -- x", invocation{state: defaultState, output: "table", args: []string{"db1"}, commandLine: []string{"sh", "-c", "--", "x"}}},
		{"client -- chaos --for 1s", invocation{state: defaultState, output: "table", commandLine: []string{"chaos", "--for", "1s"}}},
	}
	for _, tt := range tests {
		got, err := parse(strings.Fields(tt.args))
		if err != nil {
			t.Errorf("%s: %v", tt.args, err)
			continue
		}
		same := got.state == tt.want.state && got.output == tt.want.output && got.replace == tt.want.replace && got.time == tt.want.time &&
			got.suite == tt.want.suite && slices.Equal(got.debs, tt.want.debs) && slices.Equal(got.settings, tt.want.settings) &&
			got.routed == tt.want.routed && got.delay == tt.want.delay &&
			slices.Equal(got.args, tt.want.args) && slices.Equal(got.commandLine, tt.want.commandLine)
		if !same {
			t.Errorf("%s:\ngot  %+v\nwant %+v", tt.args, got, tt.want)
		}
	}
}

// TestParseErrors checks that an invalid command line is a usageError with this text.
func TestParseErrors(t *testing.T) {
	tests := []struct{ args, want string }{
		{"fly", `"fly"`},
		{"power", "usage: labctl power"},
		{"power cut db1", `"cut" is not one of on, off, shutdown, status`},
		{"power off db9", `"db9" is not one of db1, db2, db3`},
		{"exec db1", "needs a command"},
		{"exec db9 -- ls", `"db9"`},
		{"exec -- ls", "usage: labctl exec"},
		{"client", "needs a command"},
		{"status --output xml", `"xml"`},
		{"up --fast", "-fast"},
		{"down db1", "usage: labctl down"},
	}
	for _, tt := range tests {
		_, err := parse(strings.Fields(tt.args))
		var usage usageError
		if !errors.As(err, &usage) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got %v, want a usage error with %q", tt.args, err, tt.want)
		}
	}
}

func TestHelpHasEveryCommand(t *testing.T) {
	for _, line := range []string{"", "help", "--help"} {
		if _, err := parse(strings.Fields(line)); !errors.Is(err, errHelp) {
			t.Errorf("%q: got %v, want help", line, err)
		}
	}
	for _, c := range commands() {
		if !strings.Contains(usageText(), "\n  "+c.name+" ") {
			t.Errorf("the help text does not have %s", c.name)
		}
	}
}

// FuzzParse checks that the error for an invalid command line is always a usageError or errHelp.
func FuzzParse(f *testing.F) {
	f.Add("exec db1 -- ls -l")
	f.Add("up --deb x --replace")
	f.Fuzz(func(t *testing.T, args string) {
		inv, err := parse(strings.Fields(args))
		var usage usageError
		switch {
		case err == nil && inv.command.run == nil:
			t.Error("got neither a command nor an error")
		case err != nil && !errors.As(err, &usage) && !errors.Is(err, errHelp):
			t.Errorf("%v is neither a usageError nor errHelp", err)
		}
	})
}

func TestTable(t *testing.T) {
	since := time.Date(2026, 11, 23, 14, 2, 10, 0, time.Local)
	report := []lab.NodeReport{
		{Name: "db1", Address: "192.168.205.71", Power: "On", Cable: "in", Since: since, System: "running"},
		{Name: "db2", Address: "192.168.205.72", Power: "Off", Cable: "out", Since: since, System: "-"},
		{Name: "db3", Address: "192.168.205.73", Power: "On", Cable: "in", Since: since, Frozen: true, System: "no answer"},
		{Name: "db1", Address: "192.168.205.71", Power: "On", Cable: "in", Since: since, Crashed: true, System: "-"},
	}
	var out bytes.Buffer
	if err := printTable(&out, report); err != nil {
		t.Fatal(err)
	}
	want := `NODE  ADDRESS         POWER        CABLE  SYSTEM     SINCE
db1   192.168.205.71  On           in     running    2026-11-23 14:02:10
db2   192.168.205.72  Off          out    -          2026-11-23 14:02:10
db3   192.168.205.73  On, frozen   in     no answer  2026-11-23 14:02:10
db1   192.168.205.71  On, crashed  in     -          2026-11-23 14:02:10
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}
