package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/chaos/client"
	"holdfast/chaos/fault"
	"holdfast/chaos/mariadb"
	"holdfast/chaos/monitor"
	"holdfast/chaos/result"
	"holdfast/chaos/sla"
	"holdfast/chaos/target"
	"holdfast/internal/base/cli"
)

// campaign runs "chaos run".
type campaign struct {
	opt        options
	terms      sla.Terms
	config     monitor.Config // for every repetition
	target     target.Target  // the zero value without --target
	artifacts  *artifacts
	undoLog    undoLog
	transcript transcript // of the current repetition
	run        result.Run // the results so far
	ledgers    []repetitionLedger

	repeat func(stop stopSignals, r monitor.Repetition) monitor.Outcome
}

// runCampaign runs "chaos run". It prints the results and returns the verdict on them, or the
// reason why the run could not start or ended early.
func runCampaign(opt options, stdout, stderr io.Writer, stop stopSignals) error {
	log, asJSON := opt.outputs(stdout, stderr)
	c, faults, err := prepareCampaign(stop.graceful, opt, log)
	if err != nil {
		return err
	}
	undoProcess, err := startUndoProcess(c.undoLog)
	if err != nil {
		return startError("could not start: %w", err)
	}
	if opt.injectsNoFault() {
		stop.graceful = stop.immediate // the signal ends only the fault, which is none
	}
	ended := c.runAll(stop, faults)
	c.run.Ended = time.Now()
	ended = errors.Join(ended, c.verifyAgain(stop.immediate), c.artifacts.writeAll(c.run), undoProcess.end())
	ended = cmp.Or(ended, c.artifacts.writeError())
	verdict := printReport(c.run, c.verdict(ended), c.artifacts.console, asJSON, stderr)
	return cmp.Or(verdict, c.artifacts.close())
}

// prepareCampaign checks that the campaign can start, asks for confirmation before faults on real
// machines, and opens the files. It also returns the selected faults. The files of an earlier
// campaign are overwritten only after all checks.
func prepareCampaign(ctx context.Context, opt options, log io.Writer) (*campaign, []fault.Fault, error) {
	c, err := newCampaign(opt)
	if err != nil {
		return nil, nil, err
	}
	faults, err := c.selectFaults(ctx)
	if err != nil {
		return nil, nil, err
	}
	if c.target.Name == "ssh" {
		if err := checkOutsideCluster(ctx, opt.nodes); err != nil {
			return nil, nil, err
		}
	}
	if err := c.checkCluster(ctx); err != nil {
		return nil, nil, err
	}
	if c.target.Name == "ssh" && !opt.campaign.yes {
		if err := requireConfirmation(os.Stdin, &console{out: log}, faults, c.run); err != nil {
			return nil, nil, err
		}
	}
	if err := c.open(log); err != nil {
		return nil, nil, err
	}
	c.readVersions(ctx)
	return c, faults, c.continueEarlier()
}

// newCampaign creates a campaign from the options. It does not connect to the cluster. It returns
// an error if another run uses the undo file, or if the fault of an earlier run is still injected.
func newCampaign(opt options) (*campaign, error) {
	terms, err := opt.terms()
	if err != nil {
		return nil, err
	}
	server, err := opt.server(opt.address)
	if err != nil {
		return nil, err
	}
	nodes, err := opt.servers()
	if err != nil {
		return nil, err
	}
	c := &campaign{opt: opt, terms: terms}
	c.config = monitor.Config{
		Address: server, AddressName: mariadb.Host(opt.address), Resource: opt.resource, VerifyWait: opt.verifyWait,
		Interval: opt.interval, Direct: opt.direct, Sample: opt.sample, ARP: opt.arp, Deadline: opt.timeout,
		Threshold: opt.threshold, Before: opt.before, After: opt.after, Limit: opt.limit, Heal: opt.heal, MaxDuplicateAddress: opt.maxDuplicateAddress, OnAttempt: c.logAttempt,
		Programs: opt.programs, InsertsOnly: opt.insertsOnly,
	}
	if !opt.noVerify {
		c.config.Verified = nodes
	}
	if opt.injectsNoFault() {
		c.config.Before, c.config.After = 0, 0
	}
	c.run = result.Run{ID: runName(time.Now()), Started: time.Now(), Address: mariadb.Host(opt.address),
		Interval: result.Of(opt.interval), Deadline: result.Of(opt.timeout), Versions: map[string]string{}, Settings: map[string]string{}}
	for _, n := range opt.nodes {
		c.run.Nodes = append(c.run.Nodes, result.Node{Name: n.name, Address: mariadb.Host(n.address)})
	}
	c.repeat = func(stop stopSignals, r monitor.Repetition) monitor.Outcome {
		return monitor.RunRepetition(stop.graceful, stop.immediate, c.config, c.undoLog, r)
	}
	if opt.campaign.target == "" {
		return c, nil
	}
	if c.target, c.undoLog.base, err = opt.newTarget(); err != nil {
		return nil, err
	}
	c.config.Target, c.config.Nodes = c.target, nodes
	c.undoLog.file, c.undoLog.lock, err = prepareUndoFile(opt.undoPath())
	return c, err
}

// open opens the log, the files of --out and the file of --ledger. Without --continue, it deletes
// the results of an earlier run in --out. It also logs which faults are skipped.
func (c *campaign) open(log io.Writer) error {
	var err error
	if c.artifacts, err = openArtifacts(c.opt.outDir, log, c.opt.campaign.continueRun); err != nil {
		return err
	}
	c.config.Ledger, c.config.Log, c.config.WriteError = c.artifacts.appendLedger, c.artifacts.logEvent, c.artifacts.writeError
	if c.opt.ledger != "" {
		if err := c.artifacts.openLedger(c.opt.ledger); err != nil {
			return err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.run.Settings)) {
		if fault, skipped := strings.CutPrefix(name, notRunPrefix); skipped {
			c.artifacts.console.logLine(time.Now(), kindInfo, "the fault %s is skipped: %s", fault, c.run.Settings[name])
		}
	}
	return nil
}

// selectFaults returns the requested faults. "all" skips faults that the target does not support, and
// faults of the disk if a node has no disk for its data. It records the reasons in c.run.Settings. Such a fault is an error if it was requested by name.
// If the user gave a command instead, the only fault runs this command. If the user gave neither,
// it only waits.
func (c *campaign) selectFaults(ctx context.Context) ([]fault.Fault, error) {
	switch {
	case c.opt.injectsNoFault():
		return []fault.Fault{c.noFault(ctx)}, nil
	case len(c.opt.command) > 0:
		return []fault.Fault{c.commandFault()}, checkCommand(c.opt.command)
	}
	var faults []fault.Fault
	findSharedDisk := sync.OnceValues(func() (string, error) { return c.findSharedDisk(ctx) })
	for _, name := range c.opt.faults {
		found, err := fault.Find(c.opt.campaign.catalogue, []string{name})
		if err != nil {
			return nil, cli.Usagef("%w", err)
		}
		for _, f := range found {
			why := c.target.Unsupported(f)
			if why == "" && affectsDisk(f) {
				if why, err = findSharedDisk(); err != nil {
					return nil, err
				}
			}
			switch {
			case why == "":
				faults = append(faults, f)
			case name == "all":
				c.run.Settings[notRunPrefix+f.Name] = why
			default:
				return nil, cli.Usagef("--target %s does not support the fault %s: %s", c.target.Name, f.Name, why)
			}
		}
	}
	return faults, nil
}

// checkCluster creates the table through the floating IP. With a target, it also returns an error
// if the cluster is not healthy.
func (c *campaign) checkCluster(ctx context.Context) error {
	if err := createTable(ctx, c.config.Address); err != nil {
		return err
	}
	if c.config.Target == nil {
		return nil
	}
	status, err := monitor.Status(ctx, c.config)
	if err != nil {
		return startError("could not start: %w: check that --target %s reaches the nodes", err, c.target.Name)
	}
	// Each repetition waits for pending actions. They are usual right after another run, because
	// Pacemaker starts the monitors again after a cleanup.
	why := status.Unclean(nodeNames(c.opt.nodes), c.opt.resource)
	if !slices.Equal(why, status.PendingActions()) {
		return startError("could not start: the cluster is not healthy: %s", strings.Join(why, "; "))
	}
	return nil
}

// continueEarlier adopts the earlier run in --out, if --continue is given and there is one. It
// always writes run.json.
func (c *campaign) continueEarlier() error {
	if c.opt.campaign.continueRun {
		earlier, found, err := readEarlier(c.opt.outDir)
		if err != nil {
			return startError("could not start: %w", err)
		}
		if found {
			if err := c.adoptEarlier(earlier); err != nil {
				return err
			}
			c.artifacts.console.logLine(time.Now(), kindInfo, "continuing run %s; %d repetitions are finished, and their rows are not compared again", c.run.ID, len(c.run.Faults))
		}
	}
	if err := c.artifacts.saveHead(c.run); err != nil {
		return startError("could not start: %w", err)
	}
	return nil
}

// requireConfirmation lists the faults and asks the user for confirmation. Any answer but "yes" is an
// error. Without a terminal, it returns an error at once.
func requireConfirmation(in *os.File, log *console, faults []fault.Fault, run result.Run) error {
	if _, err := unix.IoctlGetTermios(int(in.Fd()), unix.TCGETS); err != nil {
		return cli.Usagef("faults on real machines need confirmation: add --yes")
	}
	log.print(fmt.Sprintf("These faults interrupt the service at %s:\n", run.Address))
	for _, f := range faults {
		log.print(fmt.Sprintf("  %-28s %s\n", f.Name, f.Description))
	}
	log.print("Type yes to continue: ")
	answer, err := bufio.NewReader(in).ReadString('\n')
	if err != nil || strings.TrimSpace(answer) != "yes" {
		return startError("not confirmed; no fault was injected")
	}
	return nil
}

// runAll runs all faults once, then all faults again, and so on. So an interrupted campaign has
// about the same number of repetitions for each fault. It skips repetitions that the earlier run
// finished, and ends at the first error.
func (c *campaign) runAll(stop stopSignals, faults []fault.Fault) error {
	total := len(faults) * c.opt.campaign.repeat
	for n := range c.opt.campaign.repeat {
		repeated := false
		for i, f := range faults {
			if c.isDone(f.Name, n+1) {
				continue
			}
			repeated = true
			c.artifacts.console.print(fmt.Sprintf("\n%d of %d: %s, repetition %d\n", n*len(faults)+i+1, total, f.Name, n+1))
			if err := c.runRepetition(stop, f, n+1); err != nil {
				return err
			}
		}
		if !repeated { // the earlier run finished this round and wrote its page
			continue
		}
		if err := c.artifacts.writeAll(c.run); err != nil {
			return err
		}
	}
	return nil
}

// runRepetition injects a fault once, and adds the result to c.run, the log and the files. An error
// ends the campaign. A failed measurement is not an error; it is recorded in the result.
func (c *campaign) runRepetition(stop stopSignals, f fault.Fault, number int) error {
	c.transcript = transcript{address: c.run.Address, minDuration: c.opt.threshold}
	name := runName(time.Now())
	if len(c.opt.faults) == 0 && c.opt.campaign.repeat == 1 && !c.opt.campaign.continueRun {
		name = c.run.ID // scripts pass the field "run" of the output to chaos verify --run
	}
	out := c.repeat(stop, monitor.Repetition{Fault: f, Number: number, Run: name})
	if !out.Injected {
		return c.recordNotInjected(f, number, stop.graceful.Err() != nil, out.Err)
	}
	if out.Failed != nil && len(c.opt.command) > 0 && !out.Fault.Stopped {
		out.Err = errors.Join(startError("the command failed, so the measurement is not valid: %w", out.Failed), out.Err)
	}
	if out.Fault.Error != "" {
		out.Fault.Unmeasured = append(out.Fault.Unmeasured, "This repetition counts as an error: "+out.Fault.Error+".")
	}
	c.run.Faults = append(c.run.Faults, out.Fault)
	c.run.Ended = time.Now()
	c.ledgers = append(c.ledgers, repetitionLedger{name: name, ledger: out.Ledger, index: len(c.run.Faults) - 1})
	c.updateSLA()
	plain := withoutDots(out.Fault)
	c.artifacts.appendEvent(eventLine{At: c.run.Ended, Kind: "RESULT", Done: &plain})
	c.artifacts.console.print(formatFault(out.Fault))
	return errors.Join(out.Err, c.artifacts.saveRepetition(out.Fault), c.artifacts.writeSummaries(c.run))
}

// recordNotInjected records a repetition whose fault was not injected, and returns the error that
// ends the campaign. If stopped is true, the reason is a signal and not err.
func (c *campaign) recordNotInjected(f fault.Fault, number int, stopped bool, err error) error {
	n := result.NotInjected{Name: f.Name, Repetition: number, At: time.Now(), Reason: err.Error()}
	if stopped {
		n.Reason = "the run was stopped by a signal"
	}
	c.run.NotInjected = append(c.run.NotInjected, n)
	if stopped {
		return errors.New("stopped by a signal before the run was over")
	}
	return startError("could not start %s: %w", f.Name, err)
}

// logAttempt logs an attempt of the writer if the service failed or recovered with it. The times in
// the attempt count from origin.
func (c *campaign) logAttempt(origin time.Time, a client.Attempt) {
	if l, changed := c.transcript.add(a); changed {
		c.artifacts.console.logLine(origin.Add(a.Done), l.kind, "%s", l.text)
		c.artifacts.appendEvent(eventLine{At: origin.Add(a.Done), Kind: string(l.kind), Text: l.text})
	}
}

// updateSLA compares the interruptions of all repetitions so far with the objective and
// --max-interruption, and stores the result in c.run.SLA. If neither is set, it does nothing.
func (c *campaign) updateSLA() {
	if !c.terms.Objective.IsSet() && c.terms.MaxInterruption == 0 {
		return
	}
	observed := sla.Observation{IsCampaign: true}
	for _, f := range c.run.Faults {
		writer, measured := sla.Writer(f)
		if !measured {
			continue
		}
		for i, g := range writer.Gaps {
			observed.Interruptions = append(observed.Interruptions, sla.Interruption{
				From: observed.Length + (g.From - f.From).Duration(), To: observed.Length + (g.To - f.From).Duration(),
				Open: writer.Open && i == len(writer.Gaps)-1,
			})
		}
		observed.Length += (f.To - f.From).Duration()
	}
	c.run.SLA = sla.Evaluate(c.terms, observed).Result()
}

// verdict returns the error for the exit status, or nil. The order of precedence is: violations and
// lost writes, ended (the error that ended the run), failed measurements, long interruptions.
func (c *campaign) verdict(ended error) error {
	for _, f := range c.run.Faults {
		for _, b := range sla.Breaches(f, 0) {
			breach := fmt.Errorf("%s, repetition %d: %s: %s", f.Name, f.Repetition, b.Kind, b.Text)
			return &cli.Failure{Status: cli.ExitFailed, Err: errors.Join(breach, ended)}
		}
	}
	if ended != nil {
		return ended
	}
	for _, f := range c.run.Faults {
		if f.Error != "" {
			return fmt.Errorf("%s, repetition %d: could not measure: %s", f.Name, f.Repetition, f.Error)
		}
	}
	for _, f := range c.run.Faults {
		for _, b := range sla.Breaches(f, result.Of(c.opt.maxInterruption)) {
			return &cli.Failure{Status: exitTooLong, Err: fmt.Errorf("%s, repetition %d: %s", f.Name, f.Repetition, b.Text)}
		}
	}
	return nil
}
