package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast/tests/lab"
	"holdfast/tests/lab/image"
)

// defaultState is relative to the checkout in which labctl is run.
const defaultState = "build/lab"

// command is one of labctl's commands.
type command struct {
	name, synopsis, help string
	// arguments has the valid words of each argument, for example "out|in".
	arguments []string
	// takesCommand is true if the arguments end with a command line to run, after "--" or directly.
	takesCommand bool
	run          func(context.Context, invocation) error
}

// invocation is a parsed command line.
type invocation struct {
	command     command
	state       string        // --state
	output      string        // --output
	suite       string        // --suite
	debs        []string      // --deb
	replace     bool          // --replace
	resume      bool          // --continue
	routed      bool          // --routed
	delay       time.Duration // --delay
	virtual     []string      // --vm
	keep        bool          // --keep
	settings    []string      // --set
	time        bool          // --time
	args        []string
	commandLine []string // the command line to run
}

// anyNode stands for the name of a node in command.arguments.
const anyNode = "NODE"

// commands returns all commands of labctl, in the order of the help text.
func commands() []command {
	return []command{
		{"check", "", "check whether this machine can run a lab", nil, false, check},
		{"up", "[--suite NAME] [--deb FILE]... [--replace] [--continue] [--routed [--delay TIME]]",
			"boot the three nodes and install packages", nil, false, up},
		{"join", "[--set NAME=VALUE]...", "create a cluster of the nodes with holdfast-cluster", nil, false, withLab(join)},
		{"status", "[--output json]", "show power, cable and system state of the nodes", nil, false, withLab(showStatus)},
		{"shell", "NODE", "open a root shell on a node", []string{anyNode}, false, withLab(shell)},
		{"exec", "NODE -- COMMAND...", "run a command on a node", []string{anyNode}, true, withLab(execute)},
		{"client", "-- COMMAND...", "run a command outside the nodes, in the lab's network", nil, true, withLab(client)},
		{"power", "[--time] on|off|shutdown|status NODE", "switch a node's power on or off, press its power button, or show its state",
			[]string{"on|off|shutdown|status", anyNode}, false, withLab(powerCommand)},
		{"cable", "[--time] out|in NODE", "unplug a node's network cable, or plug it in", []string{"out|in", anyNode}, false, withLab(cable)},
		{"freeze", "[--time] NODE", "pause all processes of a node, as a hypervisor pauses a virtual machine", []string{anyNode}, false, withLab(freeze)},
		{"thaw", "NODE", "continue the processes of a frozen node", []string{anyNode}, false, withLab(thaw)},
		{"crash", "NODE", "kill all processes of a node, as after a kernel panic; the node's power stays on", []string{anyNode}, false, withLab(crash)},
		{"logs", "DIR", "collect the nodes' logs in a directory", []string{"DIR"}, false, withLab(logs)},
		{"down", "[--keep]", "end the lab; its logs stay in the state directory", nil, false, down},
	}
}

// usageText returns the help text.
func usageText() string {
	var b strings.Builder
	b.WriteString("usage: labctl [--state DIR] COMMAND\n\nStarts, controls and ends three cluster nodes on this machine. Commands:\n\n")
	for _, c := range commands() {
		fmt.Fprintf(&b, "  %-37s %s\n", c.name+" "+c.synopsis, c.help)
	}
	b.WriteString("\n  --keep       keep the nodes' disks; up --continue boots these nodes again, if the packages are the same\n")
	b.WriteString("  --routed     give each node a subnet of its own; join then creates a cluster with ADDRESS=none\n")
	b.WriteString("  --delay TIME delay each packet between two nodes, for example by 1ms\n")
	b.WriteString("  --vm NODE    with up, make this node a virtual machine with Debian 13\n")
	b.WriteString("  --time       print when the command took effect: at 2026-11-25T07:00:00.123456789Z\n")
	fmt.Fprintf(&b, "  --suite NAME the nodes' Debian suite: %s (default $SUITE, or %s)\n", strings.Join(image.Suites(), " or "), image.DefaultSuite)
	fmt.Fprintf(&b, "  --state DIR  directory for disks and logs of the lab (default %s)\n", defaultState)
	b.WriteString("\nExit status: 0 success, 1 failure, 2 wrong usage, 3 no lab is running;\n" +
		"exec, shell and client return the status of the command that they run.\n")
	return b.String()
}

// usageError is the error for an invalid command line.
type usageError string

func (e usageError) Error() string { return string(e) }

// errHelp is returned if the command line requests the help text.
var errHelp = flag.ErrHelp

// parse parses a command line. Every error is a usageError or errHelp.
func parse(args []string) (invocation, error) {
	inv := invocation{output: "table"}
	global := flagSet()
	global.StringVar(&inv.state, "state", defaultState, "")
	if err := parseFlags(global, args); err != nil {
		return inv, err
	}
	args = global.Args()
	if len(args) == 0 || args[0] == "help" {
		return inv, errHelp
	}
	i := slices.IndexFunc(commands(), func(c command) bool { return c.name == args[0] })
	if i < 0 {
		return inv, usageError(fmt.Sprintf("there is no command %q", args[0]))
	}
	inv.command = commands()[i]
	args = args[1:]
	if inv.command.takesCommand {
		args, inv.commandLine = splitCommand(args, len(inv.command.arguments))
		if len(inv.commandLine) == 0 {
			return inv, usageError(fmt.Sprintf("%s needs a command to run: labctl %s %s", inv.command.name, inv.command.name, inv.command.synopsis))
		}
	}
	own := inv.flags()
	if err := parseFlags(own, args); err != nil {
		return inv, err
	}
	inv.args = own.Args()
	return inv, inv.checkArguments()
}

// flags returns the options of the command. Parsing them sets the fields of inv.
func (inv *invocation) flags() *flag.FlagSet {
	f := flagSet()
	switch inv.command.name {
	case "up":
		f.StringVar(&inv.suite, "suite", "", "")
		f.Func("deb", "", func(file string) error { inv.debs = append(inv.debs, file); return nil })
		f.Func("vm", "", func(node string) error { inv.virtual = append(inv.virtual, node); return nil })
		f.BoolVar(&inv.replace, "replace", false, "")
		f.BoolVar(&inv.resume, "continue", false, "")
		f.BoolVar(&inv.routed, "routed", false, "")
		f.DurationVar(&inv.delay, "delay", 0, "")
	case "down":
		f.BoolVar(&inv.keep, "keep", false, "")
	case "power", "cable", "freeze":
		f.BoolVar(&inv.time, "time", false, "")
	case "join":
		f.Func("set", "", func(s string) error { inv.settings = append(inv.settings, s); return nil })
	case "status":
		f.StringVar(&inv.output, "output", "table", "")
	}
	return f
}

// checkArguments returns a usageError if the number of arguments is wrong, or if an argument or
// --output is invalid.
func (inv invocation) checkArguments() error {
	c := inv.command
	if len(inv.args) != len(c.arguments) {
		return usageError(fmt.Sprintf("usage: labctl %s %s", c.name, c.synopsis))
	}
	for i, want := range c.arguments {
		words := strings.Split(want, "|")
		if want == anyNode {
			words = nil
			for _, n := range append(lab.Nodes(), lab.Spare()) {
				words = append(words, n.Name)
			}
		}
		if want != "DIR" && !slices.Contains(words, inv.args[i]) {
			return usageError(fmt.Sprintf("%s: %q is not one of %s", c.name, inv.args[i], strings.Join(words, ", ")))
		}
	}
	if inv.output != "table" && inv.output != "json" {
		return usageError(fmt.Sprintf("--output: %q is not one of table, json", inv.output))
	}
	return nil
}

// splitCommand separates labctl's own arguments from the command line to run, which follows "--".
// Without "--", it follows the first n arguments.
func splitCommand(args []string, n int) (own, commandLine []string) {
	if i := slices.Index(args, "--"); i >= 0 && i <= n {
		return args[:i], args[i+1:]
	}
	n = min(n, len(args))
	return args[:n], args[n:]
}

// flagSet returns an empty set of options that prints nothing itself.
func flagSet() *flag.FlagSet {
	f := flag.NewFlagSet("labctl", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	return f
}

// parseFlags parses options. Every error is a usageError or errHelp.
func parseFlags(f *flag.FlagSet, args []string) error {
	err := f.Parse(args)
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return err
	}
	return usageError(err.Error())
}
