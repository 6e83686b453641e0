package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"holdfast/backup/archive"
	"holdfast/backup/catalog"
	"holdfast/backup/maker"
	"holdfast/backup/node"
	"holdfast/backup/restore"
	"holdfast/backup/shortfall"
	"holdfast/backup/status"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/program"
	"holdfast/internal/system/binlog"
)

// runCommand defines "holdfast-backup run", which makes a backup if one is due.
func runCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "run [OPTION...]",
		Short: "make a backup if one is due, and prove it with a test restore",
		Long: `Makes and proves a backup, if one is due. The unit holdfast-backup.timer runs
this command every hour on every node.

One node whose server is synced makes the backup. The node with the floating IP
does not make the backup, because the backup would delay the writes of clients.
If the floating IP moves to a node while it copies its data, the run fails.
The node of the last backup is preferred, because only that node can make an
incremental backup. If the backup is overdue, any other suitable node makes it.

After the proof of the copy, the archived binary logs are replayed onto the
previous proven backup, and the result is compared with the new backup. If this
fails, the exit status is 1, but the backup stays proven. Without room for the
replay, the exit status is 3.

The node that is chosen to make the backups also prints the problems that
"holdfast-backup status" would print, and then exits with 1. The other nodes
exit with 0. With --now or --here, the exit status is 1 if this node cannot make
the backup.

Afterwards, old backups are deleted. The newest proven chains are kept, however
old they are; see KEEP_CHAINS in holdfast-backup(8).

A run that was interrupted affects no earlier backup. The next run makes a new
copy, or only proves the copy if it is already in the store.

The command "systemctl start holdfast-backup" does the same as "holdfast-backup
run", but slows down the server less. systemd ends each run of this unit after
a day; if your backups take longer, set TimeoutStartSec in a drop-in.`,
		Example: "  holdfast-backup run --full --now --here",
	}
	var o maker.Options
	c.Flags().BoolVar(&o.Now, "now", false, "Make a backup although none is due, and although another node is preferred.")
	c.Flags().BoolVar(&o.Full, "full", false, "Make a full backup, and begin a new chain.")
	c.Flags().BoolVar(&o.Here, "here", false, "Make the backup on this node, also if this node has the floating IP. During the "+
		"backup, writes of clients can wait for some seconds.")
	return onHost(c, mode{isLocked: true, inBackground: true}, func(ctx context.Context, h node.Host, _ []string, _ io.Writer) error {
		h, err := h.ConnectToPacemaker(ctx)
		if err != nil {
			return err
		}
		return backUp(ctx, h, o)
	})
}

// backUp makes a backup if one is due, and writes the status file. Only the node whose turn it is reports the problems
// of the backups, so that one problem does not fail the units of all nodes.
func backUp(ctx context.Context, h node.Host, o maker.Options) error {
	err := maker.Maker{Host: h}.BackUp(ctx, o)
	reporter := status.Reporter{Host: h}
	switch {
	case ctx.Err() != nil: // a signal is no problem of the backups
		return err
	case errors.As(err, new(maker.DeclinedError)):
		return withStatus(ctx, h, err)
	case errors.Is(err, maker.ErrNotOwnTurn):
		h.Printf("%v", err)
		_, err = reporter.WriteStatus(ctx, nil)
		return err
	}
	s, writeError := reporter.WriteStatus(ctx, err)
	if err == nil {
		reporter.PrintFindings(s)
	}
	return cmp.Or(err, writeError, status.Judge(s))
}

// logsCommand defines "holdfast-backup logs", which copies the binary logs of this node into the store.
func logsCommand() *cobra.Command {
	return onHost(&cobra.Command{
		Use:   "logs [OPTION...]",
		Short: "archive the binary logs of this node",
		Long: `Archives the binary logs of this node. The unit holdfast-backup-logs.timer runs
this command every five minutes.`,
	}, mode{inBackground: true}, func(ctx context.Context, h node.Host, _ []string, _ io.Writer) error {
		// This runs often, and the hourly run finds a damaged snapshot. The cache must not end its alarm.
		h.Store.TrustsCache = len(status.Reporter{Host: h}.ReadLast().Alarms) == 0
		return withStatus(ctx, h, archive.Archiver{Host: h}.ArchiveLogs(ctx))
	})
}

// withStatus writes the status file after a command, and returns the result of the command.
func withStatus(ctx context.Context, h node.Host, result error) error {
	if ctx.Err() != nil { // a signal is no problem of the backups
		return result
	}
	return cmp.Or(result, status.Reporter{Host: h}.Refresh(ctx))
}

// listCommand defines "holdfast-backup list", which prints all backups in the store.
func listCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "list [OPTION...]",
		Short: "list the backups in the store",
		Long:  "Lists the backups in the store. If a part of the store cannot be read, the exit\nstatus is 3.",
	}
	var format string
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	return onHost(c, mode{isImpatient: true}, func(ctx context.Context, h node.Host, _ []string, out io.Writer) error {
		return printBackups(ctx, h, format, out)
	})
}

// printBackups prints all backups in the store, as text or json.
func printBackups(ctx context.Context, h node.Host, format string, out io.Writer) error {
	c, err := h.Store.Read(ctx)
	if err != nil {
		return err
	}
	if format == "json" {
		return cmp.Or(cli.PrintJSON(out, backupsForJSON(c.Backups)), requireWhole(c))
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "BACKUP\tTIME\tKIND\tCLUSTER\tTRANSACTION\tSTATE")
	for _, b := range c.Backups {
		state := b.State()
		if b.Replay.Outcome != "" {
			state += "; replay " + string(b.Replay.Outcome)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%.8s\t%s\t%s\n", b.ID, catalog.FormatTime(b.Time), b.Kind(), b.Cluster, b.GTID, state)
	}
	for _, reason := range c.Unreadable {
		fmt.Fprintln(w, reason)
	}
	return cmp.Or(w.Flush(), requireWhole(c))
}

// requireWhole returns an error if the catalog lacks snapshots of the store.
func requireWhole(c catalog.Catalog) error {
	if len(c.Unreadable) == 0 {
		return nil
	}
	return shortfall.Incompletef("%s; %s", c.DescribeUnreadable(), catalog.UnreadableRemedy)
}

// suggestBackups makes the shell suggest the backups in the store. c must have the option --settings.
func suggestBackups(c *cobra.Command) cobra.CompletionFunc {
	return cli.Suggest(func(ctx context.Context) []string {
		s, err := node.ReadSettings(c.Flag("settings").Value.String())
		if err != nil {
			return nil
		}
		store := node.New(s, program.Runner{}, io.Discard, io.Discard).Store
		store.TrustsCache, store.IsImpatient = true, true
		stored, err := store.Read(ctx)
		if err != nil {
			return nil
		}
		var ids []string
		for _, b := range stored.Backups {
			ids = append(ids, cobra.CompletionWithDesc(b.ID, b.Kind()+", "+b.State()))
		}
		return ids
	})
}

// listedBackup is a backup in the output of list --output json.
type listedBackup struct {
	ID           string    `json:"id"`
	Time         time.Time `json:"time"`
	Kind         string    `json:"kind"`
	Node         string    `json:"node"`
	Cluster      string    `json:"cluster"`
	Transaction  string    `json:"transaction"`
	Proven       bool      `json:"proven"`
	Counted      int64     `json:"counted_tables"`
	Tables       int64     `json:"tables"`
	Problem      string    `json:"problem,omitempty"`
	Replay       string    `json:"replay,omitempty"` // passed, failed or skipped
	ReplayDetail string    `json:"replay_detail,omitempty"`
}

// backupsForJSON returns the backups for list --output json.
func backupsForJSON(backups []catalog.Backup) []listedBackup {
	list := []listedBackup{} // JSON has [] for an empty list, and null for nil
	for _, b := range backups {
		list = append(list, listedBackup{
			b.ID, b.Time, b.Kind(), b.Node, b.Cluster, b.GTID.String(), b.IsProven(), b.Proof.Counted, b.Proof.Tables, b.Proof.Problem,
			string(b.Replay.Outcome), b.Replay.Describe(b.ID),
		})
	}
	return list
}

// statusCommand defines "holdfast-backup status", which prints the state of the backups, and of a restore on
// this node.
func statusCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "status [OPTION...]",
		Short: "show the newest proven backup, and until when data can be restored",
		Long: `Shows the newest proven backup of this cluster, until when the binary logs were
replayed as a test, and until when they are archived. Notes name what the
backups cannot bring back.

The exit status is 1 if there is a problem:

- there is no proven backup, or the newest one is older than twice BACKUP_HOURS
- the newest backup or the last replay has failed
- a part of the store cannot be read
- a node writes no suitable binary logs, or cannot archive them
- the archived binary logs have a gap after the newest backup, or end more than
  30 minutes ago

crmbridge doctor reports the same problems, and the metric
ha_cluster_backup_problems counts them; see crmbridge(8). The exit status is
also 1 while a restore on this node is not finished.`,
	}
	var format string
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	return onHost(c, mode{isImpatient: true}, func(ctx context.Context, h node.Host, _ []string, out io.Writer) error {
		return status.Reporter{Host: h}.ReportStatus(ctx, format, out, c.Flag("settings").Value.String() == node.SettingsFile)
	})
}

// verifyCommand defines "holdfast-backup verify", which restores a backup into a scratch server and checks the
// data.
func verifyCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "verify [OPTION...] [BACKUP]",
		Short: "prove a backup again with a test restore",
		Long: `Restores a backup into a scratch server again, and checks the data. Then it
replays the archived binary logs onto the previous proven backup, and compares
the result with this backup, unless REPLAY_EVERY is 0. Without an argument, the
command uses the newest backup. If the backup is proven, but a gap or a lack of
room prevents the replay, the exit status is 3.`,
		Example: "  holdfast-backup verify 20261220T010000Z-db2",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.Usagef("verify takes one backup, not %q", args)
			}
			return nil
		},
	}
	c.ValidArgsFunction = suggestBackups(c)
	return onHost(c, mode{isLocked: true, inBackground: true}, func(ctx context.Context, h node.Host, args []string, _ io.Writer) error {
		if len(args) == 1 {
			return withStatus(ctx, h, maker.Maker{Host: h}.Verify(ctx, args[0]))
		}
		c, err := h.Store.Read(ctx)
		if err != nil {
			return err
		}
		if len(c.Unreadable) > 0 {
			return fmt.Errorf("%s, so the newest backup is unknown; name a backup, or %s", c.DescribeUnreadable(), catalog.UnreadableRemedy)
		}
		if len(c.Backups) == 0 {
			return errors.New("the store has no backup")
		}
		return withStatus(ctx, h, maker.Maker{Host: h}.Verify(ctx, c.Backups[len(c.Backups)-1].ID))
	})
}

// findCommand defines "holdfast-backup find", which prints the statements in the binary logs of this node that
// contain a text.
func findCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "find [OPTION...] TEXT",
		Short: "find a statement in the binary logs, to restore the state before it",
		Long: `Finds statements that contain a text in the binary logs of this node, and
prints their times and transactions. The server need not run. Use this command
to restore the state just before a statement. If a binary log cannot be read,
the exit status is 3.`,
		Example: "  # holdfast-backup find \"drop table\"\n" +
			"  2026-12-20 05:47:12  0-1-4711  shop: DROP TABLE `orders`\n" +
			"  # holdfast-backup restore table shop.orders --before 0-1-4711",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usagef("find needs one text, for example: holdfast-backup find \"drop table\"")
			}
			return nil
		},
	}
	since := time.Time{}
	c.Flags().Func("since", "Print only statements after this local `TIME`, such as \"2026-12-31 14:00\".", func(text string) error {
		p, err := restore.ParsePoint(text)
		if err == nil && p.Time.IsZero() {
			err = errors.New("the value is a GTID, not a time")
		}
		since = p.Time
		return err
	})
	return onHost(c, mode{}, func(ctx context.Context, h node.Host, args []string, out io.Writer) error {
		return printStatements(ctx, h, args[0], since, out)
	})
}

// printStatements prints the statements after a time that contain a text. It is an error if there are none.
func printStatements(ctx context.Context, h node.Host, text string, since time.Time, out io.Writer) error {
	found := false
	err := archive.Archiver{Host: h}.FindStatements(ctx, text, since, func(s binlog.Statement) {
		if !found {
			fmt.Fprintln(out, "To restore the state before one of these statements, use --before with its transaction.")
		}
		found = true
		text := binlog.Shorten(s.Text, 200)
		if s.Database != "" {
			text = s.Database + ": " + text
		}
		fmt.Fprintf(out, "%s  %s  %s\n", s.Transaction.Time.Local().Format(time.DateTime), s.Transaction.GTID, text)
	})
	if err == nil && !found {
		err = fmt.Errorf("no statement in the binary logs of this node contains %q; another node may have older binary logs", text)
	}
	return err
}

// initCommand defines "holdfast-backup init", which creates the backup store.
func initCommand() *cobra.Command {
	return onHost(&cobra.Command{
		Use:   "init [OPTION...]",
		Short: "create the store",
		Long:  "Creates the store that the settings name. See SETUP in holdfast-backup(8).",
	}, mode{isImpatient: true}, func(ctx context.Context, h node.Host, _ []string, _ io.Writer) error {
		if err := h.Store.Create(ctx); err != nil {
			return err
		}
		h.Printf("created the backup store %s", h.Store.Location())
		h.Printf("Keep a copy of /etc/holdfast/backup.conf and of the password file outside of the cluster: you need the password to read the backups.")
		return nil
	})
}

// checkSettingsCommand defines the command with which holdfast-cluster tests a settings file before it writes it.
func checkSettingsCommand() *cobra.Command {
	return onHost(&cobra.Command{
		Use:   "check-settings [OPTION...]",
		Short: "check the settings file",
		Long:  "Reads the settings, and fails if they are not valid. It does not use the store.",
	}, mode{}, func(context.Context, node.Host, []string, io.Writer) error { return nil })
}
