package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/check"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/report"
	"holdfast/crmbridge/sla"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/findings"
	"holdfast/internal/rules/slo"
)

// historyCommand defines "crmbridge history", which lists the incidents.
func historyCommand(now time.Time) *cobra.Command {
	o := readOptions{now: now}
	var f report.Filter
	var isLast bool
	c := &cobra.Command{
		Use:   "history [OPTION...]",
		Short: "list the incidents",
		Long: `Lists the incidents: cause, node, resource, whether the incident was planned,
the interruption of the service, and the nodes that recorded the incident.

The command merges the records of all nodes, as crmbridge sla does.`,
		Example: `  crmbridge history --unplanned --since 7d`,
		RunE: func(c *cobra.Command, _ []string) error {
			if f.Planned && f.Unplanned {
				return cli.Usagef("--planned and --unplanned cannot be used together: remove one of them")
			}
			var h report.History
			var err error
			switch {
			case isLast && len(o.journals) > 0:
				return cli.Usagef("--last reads only the journal of this node: remove --last or --journal")
			case isLast:
				h, err = report.ReadLast(c.Context())
			default:
				h, err = o.readCluster(c.Context(), f.Period, f.Period.From)
			}
			if err != nil {
				return err
			}
			h.PrintProblems(c.ErrOrStderr())
			records := h.Select(f)
			if o.output == "json" {
				return cli.PrintJSON(c.OutOrStdout(), records)
			}
			o.printer(c.OutOrStdout()).PrintTable(h, records)
			return nil
		},
	}
	o.add(c.Flags())
	addFilter(c.Flags(), &f, now)
	c.Flags().BoolVar(&isLast, "last", false, "Only the last incident that this node has recorded, if it meets the other conditions. "+
		"This is quick also with a long history.")
	return c
}

// showCommand defines "crmbridge show", which prints all details of one incident.
func showCommand(now time.Time) *cobra.Command {
	o := readOptions{now: now}
	c := &cobra.Command{
		Use:   "show [OPTION...] ID",
		Short: "show one incident: cause, evidence and phases",
		Long: `Shows one incident. ID is the ID of the incident, or the first characters of
the ID; crmbridge history lists the IDs.

The output has the times of failure, detection and recovery, the evidence, the
phases, the actions of the operator, and the transitions of Pacemaker. The
output also states whether the clocks of the nodes were synchronised, and for
which times events are missing. To simulate a transition of Pacemaker again,
use crm_simulate(8).`,
		Example:           `  crmbridge show 5omo47qo77`,
		ValidArgsFunction: cli.Suggest(o.suggestIncidents),
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usagef("show needs the ID of one incident; crmbridge history lists the IDs")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			h, err := o.readCluster(c.Context(), sla.Span{To: o.now}, time.Time{})
			if err != nil {
				return err
			}
			h.PrintProblems(c.ErrOrStderr())
			records, err := h.Find(args[0])
			if err != nil && len(o.journals) == 0 { // the merge drops the ID with which a node has recorded its own return
				if h, err = o.readNode(c.Context()); err == nil {
					records, err = h.Find(args[0])
				}
			}
			if err != nil {
				return err
			}
			if o.output == "json" {
				return cli.PrintJSON(c.OutOrStdout(), records)
			}
			o.printer(c.OutOrStdout()).PrintRecords(records)
			return nil
		},
	}
	o.add(c.Flags())
	return c
}

// suggestIncidents returns the ID and a summary of each incident in the journals.
func (o *readOptions) suggestIncidents(ctx context.Context) []string {
	h, err := o.readNode(ctx)
	if err != nil {
		return nil
	}
	var ids []string
	for _, r := range h.Records {
		ids = append(ids, strings.Replace(journal.Summarize(r), ": ", "\t", 1)) // cobra wants a tab after the value
	}
	return ids
}

// slaCommand defines "crmbridge sla", whose exit status is exitMet, exitBreached or exitUnknown.
func slaCommand(now time.Time) *cobra.Command {
	o := readOptions{now: now}
	var p objectiveOptions
	c := &cobra.Command{
		Use:   "sla [OPTION...]",
		Short: "compare the availability with an objective",
		Long: `Compares the availability of the service with an objective. The output has the
number of failovers, the mean time to detect (MTTD), the mean time to recover
(MTTR), and the remaining error budget. The exit status states whether the
objective is met: see EXIT STATUS in crmbridge(8).

A failover is an incident after which another node has the floating IP. All
interruptions use the error budget, also those without a failover: a stall, or
the wait while a node leaves or joins.

The command reads the records of the whole cluster, which each node keeps for
13 months, and names the nodes that do not answer. Time counts as measured only
if a node with a running daemon was connected to a quorate cluster.

Nor does time count as measured before crmbridge was installed, or while the
floating IP, the servers or the node of the floating IP are in maintenance or
unmanaged. The objective is met only if the error budget also suffices for an
interruption in all the time that was not measured.

If a node lost quorum, the other nodes may have run the service. Until their
records are read, the interruption is only shown as possible, and counts as not
measured.

An interruption across the end of a month counts in each month with its part.
The running month has the error budget of the whole month, and its result is
unknown until it has ended or the budget is exceeded.`,
		Example: `  crmbridge sla --objective 99.95% --month last
  crmbridge sla --window 30d`,
		RunE: func(c *cobra.Command, _ []string) error {
			return withStatus(exitUnknown, o.compare(c, p))
		},
	}
	o.add(c.Flags())
	p.add(c.Flags(), "The `PERIOD` up to now for which the availability is required.")
	return c
}

// compare compares the availability of the service with the objective in p, and prints the result.
// The error is nil only if the objective is met.
func (o *readOptions) compare(c *cobra.Command, p objectiveOptions) error {
	terms, err := p.terms(c.Flags(), o.zonedNow())
	if err != nil {
		return err
	}
	h, err := o.readCluster(c.Context(), terms.Span(o.now), time.Time{})
	if err != nil {
		return err
	}
	v := h.Compare(terms, o.now)
	if o.output == "json" {
		err = cli.PrintJSON(c.OutOrStdout(), v)
	} else {
		o.printer(c.OutOrStdout()).PrintVerdict(v)
	}
	switch {
	case err != nil:
		return err
	case v.Outcome == slo.Met:
		return nil
	case v.Outcome == slo.Breached:
		return &cli.Failure{Status: exitBreached}
	}
	return &cli.Failure{Status: exitUnknown}
}

// withStatus gives an error this exit status, unless it already has one.
func withStatus(status int, err error) error {
	if f := (*cli.Failure)(nil); err == nil || errors.As(err, &f) {
		return err
	}
	return &cli.Failure{Status: status, Err: err}
}

// reportCommand defines "crmbridge report", which writes an HTML page.
func reportCommand(now time.Time) *cobra.Command {
	o := readOptions{now: now}
	var p objectiveOptions
	var file string
	c := &cobra.Command{
		Use:   "report [OPTION...]",
		Short: "write incidents and availability to an HTML page",
		Long: `Writes all incidents and the availability to one HTML page. The availability is
the same as in the output of crmbridge sla.`,
		Example: `  crmbridge report --month 2026-11 --file november.html`,
		RunE: func(c *cobra.Command, _ []string) error {
			terms, err := p.terms(c.Flags(), o.zonedNow())
			if err != nil {
				return err
			}
			h, err := o.readCluster(c.Context(), terms.Span(o.now), time.Time{})
			if err != nil {
				return err
			}
			page := h.Page(terms, o.now)
			if o.output == "json" {
				return cli.PrintJSON(c.OutOrStdout(), page)
			}
			return writeFile(file, c.OutOrStdout(), func(w io.Writer) error { return o.printer(w).PrintPage(page, version) })
		},
	}
	o.add(c.Flags())
	p.add(c.Flags(), "The `PERIOD` up to now that the report covers.")
	c.Flags().StringVar(&file, "file", "", "The `FILE` for the HTML page. Without this option, the page is written to standard output.")
	return c
}

// writeFile writes content to standard output if file is "", or to a file, which appears only when
// it is complete.
func writeFile(file string, stdout io.Writer, content func(io.Writer) error) error {
	if file == "" {
		return content(stdout)
	}
	var text bytes.Buffer
	err := content(&text)
	if err == nil {
		err = atomicfile.Replace(file, text.Bytes(), 0o644, nil)
	}
	if err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	return nil
}

// verifyCommand defines "crmbridge verify". Its exit status is exitFindings if entries were removed or
// altered, and exitUnable if there are no entries or they cannot be read.
func verifyCommand(now time.Time) *cobra.Command {
	o := readOptions{now: now}
	c := &cobra.Command{
		Use:   "verify [OPTION...]",
		Short: "check that no journal entry was removed or altered",
		Long: `Checks that no journal entry of the daemon was removed or altered. Without
--journal, the command also checks that the newest entries of this node were
not removed.

If a node loses power, its last entries may be lost. When the daemon starts
after a crash, it logs the numbers of the lost entries. The output lists
entries that were lost in a crash, but does not count their loss as an error.

The exit status is 1 if entries are missing or altered, and 2 if the check
could not run.`,
		RunE: func(c *cobra.Command, _ []string) error {
			return withStatus(exitUnable, o.verify(c))
		},
	}
	o.add(c.Flags())
	return c
}

// verify checks the journals, and prints the result. The error is nil only if the journals are intact.
func (o *readOptions) verify(c *cobra.Command) error {
	v, err := report.Verify(c.Context(), chainFile(o.state), o.journals...)
	if err != nil {
		return err
	}
	if o.output == "json" {
		err = cli.PrintJSON(c.OutOrStdout(), v)
	} else {
		o.printer(c.OutOrStdout()).PrintVerification(v)
	}
	switch {
	case err != nil:
		return err
	case len(v.Chains) == 0:
		return &cli.Failure{Status: exitUnable}
	case !v.Intact:
		return &cli.Failure{Status: exitFindings}
	}
	return nil
}

// doctorCommand defines "crmbridge doctor", which checks this node and the cluster. Its exit status is
// exitFindings if a finding is an error, but not if there are only warnings.
func doctorCommand() *cobra.Command {
	var output string
	c := &cobra.Command{
		Use:   "doctor [OPTION...]",
		Short: "check the node and the cluster for problems, and print remedies",
		Long: `Checks the connections of the daemon, the clock, the journal, how far back the
records go, fencing, quorum, the nodes, the settings and failures of the
resources, when the certificate of this node's server expires, and the problems
that "holdfast-backup status" reports. For each problem, the command also prints
a remedy.

The exit status is 1 if a finding is an error, and 0 if there are only
warnings.`,
		RunE: func(c *cobra.Command, _ []string) error {
			found := check.Run(c.Context(), archive.In(stateDirectory))
			if output == "text" {
				check.Print(c.OutOrStdout(), found)
			} else if err := cli.PrintJSON(c.OutOrStdout(), found); err != nil {
				return &cli.Failure{Status: exitUnable, Err: err}
			}
			if slices.ContainsFunc(found, func(f findings.Finding) bool { return f.Grade == findings.Error }) {
				return &cli.Failure{Status: exitFindings}
			}
			return nil
		},
	}
	cli.AddOutput(c.Flags(), &output, "The format of the output.")
	return c
}
