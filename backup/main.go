package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"holdfast/backup/node"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/flock"
	"holdfast/internal/base/program"
)

func main() {
	syscall.Umask(0o022)          // the server with the restored data runs as another user, and must reach its directory
	signal.Ignore(syscall.SIGHUP) // a restore goes on when the connection to its terminal is lost
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	status := cli.Run(ctx, newCommand(), os.Args[1:], os.Stdout, os.Stderr)
	cancel()
	os.Exit(status)
}

// newCommand defines the command line.
func newCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "holdfast-backup COMMAND [OPTION...]",
		Short: "back up a Galera cluster, and restore any point in time",
		RunE:  cli.NoCommand,
	}
	root.AddCommand(
		runCommand(), logsCommand(), listCommand(), statusCommand(), verifyCommand(), findCommand(), restoreCommand(),
		undoCommand(), initCommand(), checkSettingsCommand(), checkStoreCommand(), resticCommand(),
	)
	return root
}

// mode is how a command runs.
type mode struct {
	isLocked     bool // only one such command may run on a node
	inBackground bool // the command must not slow down the server
	isImpatient  bool // a person waits for it, and it is easily repeated
}

// action runs a command whose options are parsed.
type action = func(ctx context.Context, h node.Host, args []string, out io.Writer) error

// onHost completes the definition of a command: it adds the option --settings, and the command calls do
// with the host that the settings describe.
func onHost(c *cobra.Command, m mode, do action) *cobra.Command {
	path := c.Flags().String("settings", node.SettingsFile, "The settings `FILE`.")
	c.RunE = func(c *cobra.Command, args []string) error {
		err := m.run(c, *path, args, do)
		if f := (*cli.Failure)(nil); err != nil && c.Context().Err() != nil && !errors.As(err, &f) {
			return errors.New("stopped by a signal; the backups in the store are not affected. If this was a restore, see: holdfast-backup status")
		}
		return err
	}
	return c
}

// run reads the settings, and calls do while no other command prevents it.
func (m mode) run(c *cobra.Command, settings string, args []string, do action) error {
	s, err := node.ReadSettings(settings)
	if err != nil {
		return err
	}
	for _, warning := range s.Warnings {
		fmt.Fprintln(c.ErrOrStderr(), "holdfast-backup: warning:", warning)
	}
	r := program.Runner{Background: m.inBackground}
	if m.isLocked {
		if r.Lock, err = lockNode(lockFile); err != nil {
			return err
		}
		defer r.Lock.Close()
	}
	h := node.New(s, r, c.OutOrStdout(), c.ErrOrStderr())
	h.Store.IsImpatient = m.isImpatient
	execute := func() error { return do(c.Context(), h, args, c.OutOrStdout()) }
	if m.isLocked {
		return h.WithWorkDirectory(execute)
	}
	return execute()
}

// lockFile is in a directory of root, because every user who can open the file could lock it.
const lockFile = "/run/holdfast/backup.lock"

// lockNode locks this node for one holdfast-backup. path is the lock file, which lockNode creates if
// necessary. If another one has the lock, it returns an error after a second. The kernel releases the lock
// when all processes that have the file open have ended.
func lockNode(path string) (*os.File, error) {
	// holdfast-cluster holds the lock for a moment, to see whether a backup runs, or to clean up after one that was killed.
	file, err := flock.Open(path, time.Second)
	if errors.Is(err, flock.ErrLocked) {
		return nil, errors.New("another holdfast-backup, or a program that it started, still runs on this node; see: systemctl status holdfast-backup")
	} else if err != nil {
		return nil, fmt.Errorf("open the lock file of holdfast-backup: %w; run as root", err)
	}
	return file, nil
}
