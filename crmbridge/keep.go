package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/report"
	"holdfast/internal/base/program"
	"holdfast/internal/base/stall"
)

const (
	// rejoinInterval is the time between two attempts to join the process group while Corosync is stopped.
	rejoinInterval = 2 * time.Second
	// The pause between two collections doubles from the first to the longest, because Corosync starts after the daemon.
	firstCollectPause, longestCollectPause = 15 * time.Second, time.Hour
	collectTimeout                         = 30 * time.Minute
	lastSaveTimeout                        = 10 * time.Second
)

// keepingOutput is an output that also keeps the records.
type keepingOutput struct {
	output
	keeper *archive.Keeper
}

// WriteEvent writes an event.
func (k keepingOutput) WriteEvent(e incident.Event) error {
	k.keeper.AddEvent(e)
	return k.output.WriteEvent(e)
}

// WriteRecord writes a record, and keeps it.
func (k keepingOutput) WriteRecord(r incident.Record) error {
	return errors.Join(k.output.WriteRecord(r), k.keeper.AddRecord(r))
}

// startKeeper keeps the records of this run, and exchanges records with the other nodes. Call stop after the last journal entry.
func startKeeper(ctx context.Context, o followOptions, log *slog.Logger) (_ *archive.Keeper, stop func()) {
	started, store := time.Now(), archive.In(o.state)
	keeper := archive.NewKeeper(store, o.node, started, log)
	ctx, cancel := context.WithCancel(ctx)
	var work sync.WaitGroup
	work.Go(func() { keeper.Run(ctx) })
	work.Go(func() {
		for ok := true; ok; ok = sleep(ctx, rejoinInterval) {
			_ = archive.Group.Serve(ctx, o.node, keeper.Answer) // the daemon already reports that Corosync is away
		}
	})
	work.Go(func() {
		for pause, ok := firstCollectPause, true; ok; pause, ok = min(2*pause, longestCollectPause), sleep(ctx, pause) {
			if err := runCollect(ctx, o.state, started); err != nil && ctx.Err() == nil {
				log.Warn("cannot collect the records of the journal and of the other nodes; trying again later", "error", err)
			}
		}
	})
	return keeper, func() {
		cancel()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSaveTimeout)
		defer cancel()
		if err := stall.Do(ctx, string(store), func() error { work.Wait(); return keeper.Close() }); err != nil {
			log.Error("cannot save the last records; the next start takes them from the journal", "error", err)
		}
	}
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// runCollect runs "crmbridge collect". It is another process, because a journal needs much memory, and because a process can
// join a group of Corosync only once.
func runCollect(ctx context.Context, state string, started time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, collectTimeout)
	defer cancel()
	p := program.Tool("/proc/self/exe", "collect", state, started.Format(time.RFC3339Nano))
	p.StopsChildren = true
	_, err := p.Run(ctx)
	return err
}

// collectCommand defines "crmbridge collect STATE STARTED", which only the daemon runs.
func collectCommand() *cobra.Command {
	return &cobra.Command{Use: "collect", Hidden: true, Args: cobra.ExactArgs(2), RunE: func(c *cobra.Command, args []string) error {
		started, err := time.Parse(time.RFC3339Nano, args[1])
		if err != nil {
			return err
		}
		// If a large journal exhausts the memory, the kernel must end this process, and not the server.
		if err := os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0); err != nil {
			return err
		}
		store := archive.In(args[0])
		return errors.Join(report.KeepJournal(c.Context(), store, started), archive.Fetch(c.Context(), store, archive.Group.Ask, time.Now()))
	}}
}
