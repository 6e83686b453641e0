package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"holdfast/crmbridge/check"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/metrics"
	"holdfast/crmbridge/observe"
	"holdfast/internal/rules/backupstatus"
	"holdfast/internal/rules/verdict"
)

// stateDirectory is the state directory of the package's systemd unit.
const stateDirectory = "/var/lib/holdfast-crmbridge"

// defaultUnits is the default of --units.
const defaultUnits = "mariadb.service,corosync.service,pacemaker.service"

// journalTimeout is the timeout for reading one entry from the journal when the daemon starts.
const journalTimeout = 30 * time.Second

// followOptions are the options of the commands that follow the cluster.
type followOptions struct {
	node  string   // this node's name in the cluster
	units []string // systemd units
	state string   // directory for the kept records, and the number and the hash of the newest journal entry
	// Addresses for Prometheus, for HTTP health checks, and for HAProxy's agent check. Each can be "".
	metrics, health, agentCheck string
}

// add defines the options of both commands.
func (o *followOptions) add(flags *pflag.FlagSet) {
	flags.StringVar(&o.node, "node", "", "The `NAME` of this node in the cluster. Without this option, it is the host name.")
	flags.StringSliceVar(&o.units, "units", nil, "The systemd `UNITS` to follow, separated by commas. Without this option, these are "+
		strings.ReplaceAll(defaultUnits, ",", ", ")+".")
}

// addDaemonOptions defines the options that only the daemon has.
func (o *followOptions) addDaemonOptions(flags *pflag.FlagSet) {
	flags.StringVar(&o.state, "state", "", "The `DIRECTORY` in which the daemon keeps the records, and the number and the hash of the newest journal "+
		"entry that it wrote. crmbridge verify compares the stored number with the journal, to detect that the newest entries were "+
		"removed. Without this option, it is the directory in the environment variable STATE_DIRECTORY, which systemd sets, or "+
		stateDirectory+".")
	flags.StringVar(&o.metrics, "metrics", "", "The `ADDRESS` at which the daemon serves metrics for Prometheus: HOST:PORT or "+
		"unix:PATH. See METRICS in crmbridge(8). Without this option, the daemon serves them at the port of "+
		"holdfast-crmbridge.socket, 19202, to clients in private networks and in the network of a floating IP.")
	flags.StringVar(&o.health, "health", "", "The `ADDRESS` at which the daemon answers HTTP health checks of load balancers: "+
		"HOST:PORT or unix:PATH. See HEALTH CHECKS in crmbridge(8). Without this option, the daemon does not answer HTTP health checks.")
	flags.StringVar(&o.agentCheck, "agent-check", "", "The `ADDRESS` at which the daemon answers the agent check of HAProxy: "+
		"HOST:PORT or unix:PATH. See HEALTH CHECKS in crmbridge(8). Without this option, the daemon does not answer agent checks.")
}

// complete sets the options that were not given.
func (o *followOptions) complete() (err error) {
	if len(o.units) == 0 {
		o.units = strings.Split(defaultUnits, ",")
	}
	o.state = cmp.Or(o.state, os.Getenv("STATE_DIRECTORY"), stateDirectory)
	if o.node == "" {
		if o.node, err = os.Hostname(); err != nil {
			return fmt.Errorf("cannot read the host name (%w): set --node", err)
		}
	}
	return nil
}

// runCommand defines "crmbridge run", the daemon.
func runCommand() *cobra.Command {
	var o followOptions
	c := &cobra.Command{
		Use:   "run [OPTION...]",
		Short: "run the daemon, which records failovers in the journal",
		Long: `Runs the daemon, which records every failover of the cluster in the journal.
The package starts the daemon as holdfast-crmbridge.service, with the options
in /etc/default/holdfast-crmbridge.`,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.complete(); err != nil {
				return err
			}
			return recordToJournal(c.Context(), o, newLogger(c.ErrOrStderr()))
		},
	}
	o.add(c.Flags())
	o.addDaemonOptions(c.Flags())
	return c
}

// recordToJournal follows the cluster, and writes events and records to the journal, until ctx
// ends, which is no error. It also serves metrics.
func recordToJournal(ctx context.Context, o followOptions, log *slog.Logger) error {
	passed, err := activation.Listeners() // first, so that no other program inherits them
	if err != nil {
		return fmt.Errorf("take the sockets from systemd: %w", err)
	}
	passed = slices.DeleteFunc(passed, func(l net.Listener) bool { return l == nil }) // no stream socket
	chain := chainFile(o.state)
	newest, written := readNewestEntry(ctx, o.node, log)
	since, err := lastEntryTime(chain, written)
	if err != nil {
		return err
	}
	keeper, stopKeeper := startKeeper(ctx, o, log)
	defer stopKeeper()
	w, err := journal.NewWriter(o.node, version, chain, newest, log)
	if err != nil {
		return err
	}
	defer w.Close()
	set := metrics.New(version)
	if err := exportMetrics(ctx, o.metrics, passed, metricFiles{check.ServerCertificate, backupstatus.StatusFile, verdict.File}, set, log); err != nil {
		return err
	}
	previous := observe.PreviousRun{End: since}
	if !since.IsZero() {
		previous.Record = readNewestRecord(ctx, o.node, log)
	}
	return followCluster(ctx, o, previous, countingOutput{keepingOutput{w, keeper}, set}, log)
}

// chainFile returns the path of the file in the state directory that identifies the newest journal
// entry.
func chainFile(state string) string { return filepath.Join(state, "chain") }

// readNewestEntry identifies the newest entry of a node in the journal, and returns when it was
// written; zero values if there is none, or if the journal cannot be read, which is logged. After a
// loss of power, or if the disk was full, it can be newer than the entry in the state directory.
func readNewestEntry(ctx context.Context, node string, log *slog.Logger) (journal.Head, time.Time) {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	head, written, err := journal.Newest(ctx, node)
	if err != nil {
		log.Warn("cannot read the newest entry of crmbridge from the journal; using the entry number in the state directory", "error", err)
	}
	return head, written
}

// readNewestRecord returns the newest record of a node in the journal; the zero Record if there is
// none, or if the journal cannot be read, which is logged.
func readNewestRecord(ctx context.Context, node string, log *slog.Logger) incident.Record {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	r, _, err := journal.NewestRecord(ctx, node)
	if err != nil {
		log.Warn("cannot read the record of the newest incident from the journal; reports may show its interruption as too long", "error", err)
	}
	return r
}

// lastEntryTime returns when crmbridge wrote its last journal entry on this node; the zero time if
// it never ran here. path is the result of chainFile, and inJournal the time of the newest entry in
// the journal. Each entry replaces the file, unless the disk is full. The journal can lack the
// newest entries after a loss of power. So the later time counts.
func lastEntryTime(path string, inJournal time.Time) (time.Time, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return inJournal, nil
	case err != nil:
		return time.Time{}, fmt.Errorf("cannot read the time of the last journal entry that crmbridge wrote: %w", err)
	case inJournal.After(info.ModTime()):
		return inJournal, nil
	}
	return info.ModTime(), nil
}

// eventsCommand defines "crmbridge events", which prints events, and the records of incidents, as JSON
// until a signal arrives.
func eventsCommand() *cobra.Command {
	var o followOptions
	c := &cobra.Command{
		Use:   "events [OPTION...]",
		Short: "print events and records as they happen, as JSON",
		Long: `Prints the events and records as JSON, one object per line, and writes nothing
to the journal. This command is for debugging, and can run at the same time as
the daemon.`,
		RunE: func(c *cobra.Command, _ []string) error {
			if err := o.complete(); err != nil {
				return err
			}
			return followCluster(c.Context(), o, observe.PreviousRun{}, newJSONOutput(c.OutOrStdout()), newLogger(c.ErrOrStderr()))
		},
	}
	o.add(c.Flags())
	return c
}

// newLogger creates the logger of the daemon.
func newLogger(w io.Writer) *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{ReplaceAttr: withoutTime}))
}

// withoutTime is the ReplaceAttr function of the logger. It removes the time from log messages,
// because journald adds it.
func withoutTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// followCluster writes events and records to out until ctx ends, which is no error. At the end,
// unless it could not start, it writes the records of incidents that are still open. previous
// describes the previous run of crmbridge; if there was one, the gap since then is written first.
func followCluster(ctx context.Context, o followOptions, previous observe.PreviousRun, out output, log *slog.Logger) error {
	r := &recorder{tracker: incident.NewTracker(o.node), out: out}
	r.tracker.Resume(previous.Record)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h, err := addHealthChecks(ctx, r, o, log)
	if err != nil {
		return err
	}
	l := &loop{handler: h, log: log}
	updates, err := observe.Follow(ctx, observe.Options{Node: o.node, Units: o.units, Previous: previous}, log)
	if err != nil {
		return err
	}
	err = l.run(ctx, updates)
	cancel()
	_, _ = daemon.SdNotify(false, daemon.SdNotifyStopping)
	for range updates { // until all connections are closed
	}
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(err, r.writeUnfinished())
}
