package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"holdfast/cluster/alter"
	"holdfast/cluster/change"
	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/convert"
	"holdfast/cluster/equal"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/cluster/watch"
	"holdfast/internal/base/cli"
)

// result is the JSON output of an action.
type result struct {
	Action string `json:"action"`
	Node   string `json:"node"`
	DryRun bool   `json:"dry_run"`
	host.Result
	Findings []check.Finding `json:"findings,omitempty"`
	Tables   *convert.Result `json:"tables,omitempty"`
	Compared *equal.Result   `json:"compared,omitempty"`
	Altered  *alter.Result   `json:"alter,omitempty"`
	Error    string          `json:"error,omitempty"`
}

// action is one run of a command that has the options of all actions.
type action struct {
	task     change.Task
	runner   host.Runner
	path     string // of the settings
	format   string
	findings []check.Finding
	tables   *convert.Result
	compared *equal.Result
	altered  *alter.Result
}

// define completes a command. It adds the options of all actions, and the command calls do, and prints the result.
func (a *action) define(c *cobra.Command, do func(ctx context.Context, args []string) error) *cobra.Command {
	c.Flags().StringVar(&a.path, "settings", config.File, "The settings `FILE`.")
	c.Flags().BoolVar(&a.task.DryRun, "dry-run", false, "Print the commands that would change something, without passwords, but do not run them.")
	cli.AddOutput(c.Flags(), &a.format, "With json, print the result as JSON, and the progress on standard error.")
	c.RunE = func(c *cobra.Command, args []string) error {
		machine, err := localMachine(c.Context())
		if err != nil {
			return err
		}
		a.task.Node, a.task.Action = machine.Node, c.Name()
		a.runner = host.Runner{Machine: machine, DryRun: a.task.DryRun, Stdout: c.OutOrStdout(), Stderr: c.ErrOrStderr()}
		a.runner.Result = host.Result{Commands: []string{}, Messages: []string{}, Warnings: []string{}}
		if a.format == "json" {
			a.runner.Stdout = c.ErrOrStderr()
		}
		if err = do(c.Context(), args); config.IsWrongSetting(err) {
			err = cli.Usagef("%w", err)
		}
		if a.format != "json" {
			return err
		}
		r := result{Action: c.Name(), Node: machine.Node, DryRun: a.task.DryRun, Result: a.runner.Result, Findings: a.findings, Tables: a.tables}
		if r.Compared, r.Altered = a.compared, a.altered; err != nil {
			r.Error = err.Error()
		}
		return cmp.Or(err, cli.PrintJSON(c.OutOrStdout(), r))
	}
	return c
}

func (a *action) readSettings() (err error) {
	a.task.SettingsFile = a.path
	a.task.Settings, err = a.runner.ReadSettings(a.path)
	for _, warning := range a.task.Warnings {
		a.runner.Warn(warning)
	}
	return err
}

// change reads the settings, and calls do with a task that may change this machine.
func (a *action) change(do func(change.Task) error) error {
	if err := a.readSettings(); err != nil {
		return err
	}
	if err := a.makeWorkDirectory(); err != nil {
		return err
	}
	defer os.RemoveAll(a.task.Work)
	return do(a.task)
}

func (a *action) makeWorkDirectory() (err error) {
	if a.task.DryRun {
		return nil
	}
	if os.Geteuid() != 0 {
		return fmt.Errorf("%s must run as root", a.task.Action)
	}
	a.task.Work, err = os.MkdirTemp("", "holdfast-cluster-")
	return err
}

// run carries out a plan that needs no turn.
func (a *action) run(ctx context.Context, plan func(change.Task) step.Plan) error {
	return a.change(func(t change.Task) error { return a.runner.Run(ctx, plan(t)) })
}

// runLocked carries out a plan that can take the turn. It goes on, with its commands, if the terminal is lost.
func (a *action) runLocked(ctx context.Context, plan func(change.Task) step.Plan) error {
	return a.change(func(t change.Task) error {
		if !t.DryRun {
			signal.Ignore(syscall.SIGHUP)
			if err := a.runner.Lock(); err != nil {
				return err
			}
		}
		return a.runner.Change(ctx, t, plan(t))
	})
}

// serveCommand defines the command of holdfast-cluster.service.
func serveCommand() *cobra.Command {
	return &cobra.Command{Use: "serve", Hidden: true, RunE: func(c *cobra.Command, _ []string) error {
		machine, err := host.Local()
		if err == nil {
			state.Together(
				func() { machine.Serve(c.Context(), c.ErrOrStderr()) },
				func() { watch.Run(c.Context(), machine, c.ErrOrStderr()) })
		}
		return err
	}}
}

// openPortCommand defines the step with which the unit of the service opens the writer port before Pacemaker starts.
func openPortCommand() *cobra.Command {
	return &cobra.Command{Use: "open-port", Hidden: true, RunE: func(c *cobra.Command, _ []string) error {
		machine, err := host.Local()
		if err != nil {
			return err
		}
		return watch.OpenPort(c.Context(), machine)
	}}
}

// storeCommand defines the step of setup that lets the other nodes store the secrets of some fence devices.
func storeCommand() *cobra.Command {
	return &cobra.Command{Use: change.StoreCommand + " NODE...", Hidden: true, Args: cobra.MinimumNArgs(1), RunE: func(_ *cobra.Command, nodes []string) error {
		machine, err := host.Local()
		if err == nil {
			machine.Ask(string(state.FenceStore(nodes...))) // setup reads the result from the next reports
		}
		return err
	}}
}

// backUpCommand defines the step of setup that lets the other nodes start their backup unit.
func backUpCommand() *cobra.Command {
	return &cobra.Command{Use: change.BackUpCommand, Hidden: true, RunE: func(*cobra.Command, []string) error {
		machine, err := host.Local()
		if err == nil {
			machine.Ask(string(state.StartBackup)) // setup reads the result from the next reports
		}
		return err
	}}
}

// sendCommand defines the step of migrate that brings the sealed files on its standard input to some nodes.
func sendCommand() *cobra.Command {
	c := &cobra.Command{Use: change.SendCommand + " NODE...", Hidden: true, Args: cobra.MinimumNArgs(1)}
	c.RunE = func(c *cobra.Command, nodes []string) error {
		machine, err := host.Local()
		if err != nil {
			return err
		}
		sealed, err := io.ReadAll(c.InOrStdin())
		if err != nil {
			return err
		}
		return machine.Send(c.Context(), c.ErrOrStderr(), nodes, string(sealed))
	}
	return c
}

// receiveCommand defines the command of holdfast-receive.service.
func receiveCommand() *cobra.Command {
	return &cobra.Command{Use: change.ReceiveCommand, Hidden: true, RunE: func(c *cobra.Command, _ []string) error {
		machine, err := host.Local()
		if err != nil {
			return err
		}
		return machine.Receive(c.Context(), c.ErrOrStderr())
	}}
}

// workCommand defines the command of holdfast-change.service.
func workCommand() *cobra.Command {
	var a action
	return a.define(&cobra.Command{Use: "work", Hidden: true}, func(ctx context.Context, _ []string) error {
		if err := a.runner.Lock(); errors.Is(err, host.ErrLocked) { // an operator was faster
			return nil
		} else if err != nil {
			return err
		}
		failure := cmp.Or(a.readSettings(), a.makeWorkDirectory())
		defer os.RemoveAll(a.task.Work)
		return a.runner.Work(ctx, a.task, failure)
	})
}
