package main

import (
	"io"
	"os"
	"time"

	"holdfast/chaos/ledger"
	"holdfast/chaos/monitor"
	"holdfast/chaos/result"
	"holdfast/internal/base/cli"
)

// completeVerify checks the options of chaos verify, and reads the password.
func (o *options) completeVerify(getenv func(string) string) error {
	switch {
	case o.ledger == "":
		return cli.Usagef("--ledger is missing: give the file that chaos run --ledger wrote")
	case len(o.nodeValues) == 0:
		return cli.Usagef("--node is missing: give --node NAME=ADDRESS once for every node")
	}
	if err := o.completeNodes(); err != nil {
		return err
	}
	return o.readPassword(getenv)
}

// runVerify runs "chaos verify", which compares the ledger of an earlier run with the nodes. It
// returns an error if writes were lost or a node was not verified.
func runVerify(opt options, stdout, stderr io.Writer, stop stopSignals) error {
	file, err := os.Open(opt.ledger)
	if err != nil {
		return startError("open the ledger: %w", err)
	}
	defer file.Close()
	writes, name, err := ledger.Read(file, opt.runName)
	if err != nil {
		return startError("%s: %w: give a file that chaos run --ledger wrote, and the name of a run in this file", opt.ledger, err)
	}
	nodes, err := opt.servers()
	if err != nil {
		return err
	}
	log, asJSON := opt.outputs(stdout, stderr)
	c := campaign{opt: opt, artifacts: &artifacts{console: &console{out: log}}, run: result.Run{ID: name, Started: time.Now()}}
	c.config = monitor.Config{Verified: nodes, VerifyWait: opt.verifyWait, Log: c.artifacts.logEvent}
	c.run.Faults = []result.Fault{monitor.VerifyRows(stop.graceful, c.config, name, writes)}
	c.run.Ended = time.Now()
	c.artifacts.console.print(formatFault(c.run.Faults[0]))
	return printReport(c.run, c.verdict(nil), c.artifacts.console, asJSON, stderr)
}
