package main

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/internal/base/cli"
	"holdfast/internal/base/cli/clitest"
)

// withPassword replaces os.Getenv: each variable has the value "secret".
func withPassword(string) string { return "secret" }

// parseRun returns the options of chaos run for a command line.
func parseRun(args []string, getenv func(string) string) (options, error) {
	var o options
	flags := pflag.NewFlagSet("run", pflag.ContinueOnError)
	o.addRunOptions(flags)
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	return o, o.completeRun(flags.Args(), flags.ArgsLenAtDash(), getenv)
}

func TestRunOptions(t *testing.T) {
	opt, err := parseRun([]string{
		"--address", "192.168.205.70", "--node", "db1=192.168.205.71", "--node", "db2=[fd00::72]:3307",
		"--", "labctl", "power", "off", "{node}",
	}, withPassword)
	if err != nil {
		t.Fatal(err)
	}
	if opt.address != "192.168.205.70:3306" || opt.nodes[1].address != "[fd00::72]:3307" || opt.password != "secret" {
		t.Errorf("got %+v", opt)
	}
	if got := strings.Join(opt.command, " "); got != "labctl power off {node}" {
		t.Errorf("the fault is %q", got)
	}
}

func TestPasswordFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(file, []byte("from file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	opt, err := parseRun([]string{"--address", "a", "--no-verify", "--password-file", file}, withPassword)
	if err != nil || opt.password != "from file" {
		t.Errorf("got %q, %v", opt.password, err)
	}
}

// The error for an invalid command line must name the option.
func TestWrongUsage(t *testing.T) {
	node := "--node=db1=192.168.205.71"
	for _, test := range []struct {
		args []string
		want string
	}{
		{nil, "no command"},
		{[]string{"walk"}, `"walk"`},
		{[]string{"run", node}, "--address"},
		{[]string{"run", "--address", "x:"}, "--address"},
		{[]string{"run", "--address", "x"}, "--node is missing"},
		{[]string{"run", "--address", "x", "--node", "192.168.205.71"}, "NAME=HOST"},
		{[]string{"run", "--address", "x", "--node", "a b=1.2.3.4"}, "NAME=HOST"},
		{[]string{"run", "--address", "x", node, node}, "once"},
		{[]string{"run", "--address", "x", node, "--interval", "soon"}, "interval"},
		{[]string{"run", "--address", "x", node, "--interval", "0s"}, "--interval"},
		{[]string{"run", "--address", "x", node, "--interval", "1us"}, "--interval"},
		{[]string{"run", "--address", "x", node, "--threshold", "15ms"}, "--threshold"},
		{[]string{"run", "--address", "x", node, "--limit", "4s"}, "--limit"},
		{[]string{"run", "--address", "x", node, "--output", "xml"}, "xml"},
		{[]string{"run", "--address", "x", node, "--database", "a`b"}, "--database"},
		{[]string{"run", "--address", "x", node, "--duration", "5s", "--", "true"}, "--duration"},
		{[]string{"run", "--address", "x", node, "--no-verify", "--repeat", "2", "--", "true"}, "--repeat"},
		{[]string{"run", "--address", "x", node, "--password-file", "/nonexistent"}, "/nonexistent"},
		{[]string{"run", "--address", "x", node, "--password", "p"}, "--password"},
		{[]string{"run", "--address", "x", node, "--client", "shop"}, "NAME=COMMAND"},
		{[]string{"run", "--address", "x", node, "--client", "shop=/nonexistent"}, "/nonexistent"},
		{[]string{"run", "--address", "x", node, "--client", "shop=true", "--client", "shop=true"}, "twice"},
		{[]string{"verify", node}, "--ledger"},
		{[]string{"verify", "--ledger", "f"}, "--node"},
		{[]string{"verify", "--ledger", "f", node, "more"}, `"more"`},
	} {
		var stdout, stderr bytes.Buffer
		status := command(test.args, withPassword, &stdout, &stderr, nil)
		if status != cli.ExitUsage || !strings.Contains(stderr.String(), test.want) || strings.Count(stderr.String(), "\n") != 1 {
			t.Errorf("%q: status %d, %q; want %d and %q", test.args, status, stderr.String(), cli.ExitUsage, test.want)
		}
	}
	if _, err := parseRun([]string{"--address", "x", "--no-verify"}, func(string) string { return "" }); cli.ExitStatus(err) != cli.ExitUsage {
		t.Errorf("without a password: %v", err)
	}
}

func TestCommands(t *testing.T) {
	clitest.Check(t, func() *cobra.Command { return newCommand(environment{}) }, "../packaging/man/chaos.8")
}

// TestSuggestions: the last word of each command line is completed.
func TestSuggestions(t *testing.T) {
	own := filepath.Join(t.TempDir(), "own.json")
	if err := os.WriteFile(own, []byte(`[{"fault": "clock-jump", "inject": [{"on": "each", "script": "true"}]}]`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"run", "--catalogue", own, ""}, "\nclock-jump\n:4\n"},
		{[]string{"run", "--yes", "planned"}, "\nplanned-move\t"},
		{[]string{"run", "--node", "db1=192.168.205.71", "--no"}, "--node\t"},
		{[]string{"run", "--target", ""}, "lab\nssh\n:4\n"},
		{[]string{"watch", "--output=j"}, "text\njson\n:4\n"},
		{[]string{"run", "--repeat", ""}, ":4\n"},
		{[]string{"watch", ""}, ":4\n"},
		{[]string{"run", "--", "printen"}, "printenv\n:0\n"},
		{[]string{"run", "--", "cat", ""}, ":0\n"},
	} {
		var stdout strings.Builder
		command(append([]string{"__complete"}, test.args...), withPassword, &stdout, io.Discard, nil)
		if got := stdout.String(); !strings.Contains(got, test.want) || strings.HasPrefix(test.want, ":") && got != test.want {
			t.Errorf("%q: got %q, want %q", test.args, got, test.want)
		}
	}
}

func TestExpandCommand(t *testing.T) {
	got, err := expandCommand([]string{"sh", "-c", "cut {node}; echo {node}"}, "db1")
	if err != nil || got[2] != "cut db1; echo db1" {
		t.Errorf("got %q, %v", got, err)
	}
	for _, name := range []string{"", "-rf", "db1; reboot", "$(reboot)"} {
		if got, err := expandCommand([]string{"sh", "-c", "cut {node}"}, name); err == nil {
			t.Errorf("the name %q was put into the command: %q", name, got)
		}
	}
	if _, err := expandCommand([]string{"true"}, "odd name"); err != nil {
		t.Errorf("a command without {node} was refused: %v", err)
	}
}

func TestIsOwnAddress(t *testing.T) {
	own := []net.Addr{
		&net.IPNet{IP: net.ParseIP("192.0.2.71"), Mask: net.CIDRMask(24, 32)},
		&net.IPNet{IP: net.ParseIP("2001:db8::71"), Mask: net.CIDRMask(64, 128)},
	}
	for address, want := range map[string]bool{
		"192.0.2.71": true, "::ffff:192.0.2.71": true, "2001:db8::71": true, "127.0.1.1": true, "::1": true,
		"192.0.2.72": false, "2001:db8::72": false,
	} {
		if got := isOwnAddress(netip.MustParseAddr(address), own); got != want {
			t.Errorf("%s: got %v, want %v", address, got, want)
		}
	}
}

// FuzzParseNode: a node that parseNode accepts has a valid name and address.
func FuzzParseNode(f *testing.F) {
	for _, seed := range []string{"db1=192.168.205.71", "db2=[fd00::2]:3306", "db3=fd00::3", "=x", "a=", "a=:1", "a=b:c:d"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		node, err := parseNode(value)
		if err != nil {
			return
		}
		if again, err := withPort(node.address); !isHostname(node.name) || err != nil || again != node.address {
			t.Errorf("%q gave %+v, which does not parse again: %q, %v", value, node, again, err)
		}
	})
}
