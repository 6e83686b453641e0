package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"holdfast/tests/lab"
)

// withLab returns a function for command.run that opens the running lab and then calls do. If no
// lab is running, the error is [lab.ErrDown].
func withLab(do func(context.Context, *lab.Lab, invocation) error) func(context.Context, invocation) error {
	return func(ctx context.Context, inv invocation) error {
		l, err := lab.Open(inv.state)
		if err != nil {
			return err
		}
		return do(ctx, l, inv)
	}
}

// check runs "labctl check": it returns an error if this machine cannot run a lab.
func check(context.Context, invocation) error {
	if err := lab.CheckHost(); err != nil {
		return err
	}
	fmt.Println("this machine can run a lab")
	return nil
}

// up runs "labctl up": it starts a lab and returns when all nodes have booted.
func up(ctx context.Context, inv invocation) error {
	options := lab.Options{
		State: inv.state, Suite: inv.suite, Debs: inv.debs, Replace: inv.replace, Routed: inv.routed, Delay: inv.delay, Progress: os.Stderr,
		Virtual: inv.virtual,
	}
	if inv.resume {
		options.Kept = inv.state
	}
	_, err := lab.Start(ctx, options)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "the lab is running (labctl status, labctl shell db1, labctl down)")
	return nil
}

// join runs "labctl join": it creates a cluster of the nodes of the running lab.
func join(ctx context.Context, l *lab.Lab, inv invocation) error {
	settings := map[string]string{}
	for _, s := range inv.settings {
		name, value, ok := strings.Cut(s, "=")
		if !ok || name == "" {
			return usageError(fmt.Sprintf("--set %q is not NAME=VALUE", s))
		}
		settings[name] = value
	}
	return l.CreateCluster(ctx, settings, os.Stderr)
}

// showStatus runs "labctl status": it prints the state of each node, as a table or as JSON.
func showStatus(ctx context.Context, l *lab.Lab, inv invocation) error {
	report, err := l.Report(ctx)
	if err != nil {
		return err
	}
	if inv.output == "json" {
		encoder := json.NewEncoder(os.Stdout)
		encoder.SetIndent("", "  ")
		return encoder.Encode(report)
	}
	return printTable(os.Stdout, report)
}

// shell runs "labctl shell": it replaces this process by a root shell on a node, and returns only
// after an error.
func shell(ctx context.Context, l *lab.Lab, inv invocation) error {
	return l.ReplaceProcess(ctx, inv.args[0], "bash", "--login")
}

// execute runs "labctl exec": it replaces this process by a command on a node, and returns only
// after an error.
func execute(ctx context.Context, l *lab.Lab, inv invocation) error {
	return l.ReplaceProcess(ctx, inv.args[0], inv.commandLine...)
}

// client runs "labctl client": it replaces this process by a command in the lab's network, outside
// the nodes, and returns only after an error.
func client(_ context.Context, l *lab.Lab, inv invocation) error {
	return l.ReplaceProcessByClient(inv.commandLine...)
}

// run runs the command. With --time, it then prints when the lab daemon began to execute it, also
// after an error.
func (inv invocation) run(ctx context.Context) error {
	if !inv.time {
		return inv.command.run(ctx, inv)
	}
	ctx, beginTime := lab.WithBeginTime(ctx)
	err := inv.command.run(ctx, inv)
	if !beginTime.IsZero() {
		fmt.Println("at", beginTime.Format(time.RFC3339Nano))
	}
	return err
}

// powerCommand runs "labctl power": it switches a node on or off, presses its power button, or
// prints its power state.
func powerCommand(ctx context.Context, l *lab.Lab, inv invocation) error {
	node := inv.args[1]
	switch inv.args[0] {
	case "on":
		return l.PowerOn(ctx, node)
	case "off":
		return l.PowerOff(ctx, node)
	case "shutdown":
		return l.Shutdown(ctx, node)
	default:
		state, err := l.PowerState(ctx, node)
		if err == nil {
			fmt.Println(strings.ToLower(string(state)))
		}
		return err
	}
}

// cable runs "labctl cable": it unplugs a node's network cable, or plugs it in.
func cable(ctx context.Context, l *lab.Lab, inv invocation) error {
	if inv.args[0] == "out" {
		return l.UnplugCable(ctx, inv.args[1])
	}
	return l.PlugInCable(ctx, inv.args[1])
}

// freeze runs "labctl freeze": it stops all processes of a node until "labctl thaw".
func freeze(ctx context.Context, l *lab.Lab, inv invocation) error {
	return l.Freeze(ctx, inv.args[0])
}

// thaw runs "labctl thaw": it continues the processes of a frozen node.
func thaw(ctx context.Context, l *lab.Lab, inv invocation) error { return l.Thaw(ctx, inv.args[0]) }

// crash runs "labctl crash": it kills all processes of a node, but leaves its power on.
func crash(ctx context.Context, l *lab.Lab, inv invocation) error { return l.Crash(ctx, inv.args[0]) }

// logs runs "labctl logs": it writes the logs of all nodes to a directory.
func logs(ctx context.Context, l *lab.Lab, inv invocation) error {
	return l.CollectLogs(ctx, inv.args[0])
}

// down runs "labctl down": it ends the lab and removes the nodes' disks. If no lab is running, it
// removes what earlier labs have left, also kept disks. With --keep, it removes no disks: it only
// ends the lab, if one is running.
func down(ctx context.Context, inv invocation) error {
	l, err := lab.Open(inv.state)
	if errors.Is(err, lab.ErrDown) {
		if inv.keep {
			return nil
		}
		return lab.RemoveLeftovers(ctx, inv.state)
	}
	if err != nil {
		return err
	}
	if inv.keep {
		return l.Keep(ctx)
	}
	return l.Down(ctx)
}
