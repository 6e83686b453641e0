// Package watch forms the verdict of this node every second, writes it to [verdict.File], and runs the alert command. It also
// keeps the writer port open, and guards the clients of the holder.
//
// It must cost little, and never wait for a source, because the sources fail just when the verdict matters. So each
// source is read in a goroutine of its own, and counts as silent when it takes too long. The nodes send each other their
// state at each full second. Programs run only after a change of the CIB, and once a minute.
package watch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"time"

	"holdfast/cluster/alter"
	"holdfast/cluster/equal"
	"holdfast/cluster/host"
	"holdfast/cluster/peers"
	"holdfast/cluster/status"
	"holdfast/internal/base/watchdog"
	"holdfast/internal/rules/verdict"
)

// The parts of a second for which a round waits.
const (
	serverWait = 150 * time.Millisecond
	pulseWait  = 450 * time.Millisecond
	knockWait  = 350 * time.Millisecond
)

type watcher struct {
	host.Machine
	log       io.Writer
	pulses    *peers.Pulses
	pacemaker *pacemakerSource
	server    serverSource
	knocker   knocker
	alerter   *alerter
	progress  *watchdog.Watchdog
	equal     *equal.Service
	alter     *alter.Service
	echoed    time.Time // when Corosync last delivered a pulse
	summary   string    // the last one in the log
	gatherer  status.Gatherer
}

// Run watches until ctx ends.
func Run(ctx context.Context, m host.Machine, log io.Writer) {
	w := &watcher{
		Machine: m, log: log, echoed: time.Now(), pulses: peers.NewPulses(), pacemaker: newPacemakerSource(m),
		alerter: newAlerter(m, log),
	}
	w.progress = watchdog.New()
	w.startEqual(ctx)
	defer w.startAlter(ctx)()
	// A query that hangs must not delay the end of the service.
	go w.pacemaker.run(ctx)
	go w.alerter.run(ctx)
	go maintainPort(ctx, m, log)
	go host.Repeat(ctx, io.Discard, func() error { return w.pulses.Run(ctx) }) // the verdict shows a failure
	go host.Repeat(ctx, log, func() error { return w.watchDisks(ctx) })
	go host.Repeat(ctx, log, func() error { return w.watchBackupLock(ctx) })
	host.Repeat(ctx, log, func() error {
		w.beginRound(ctx)
		err := makeDirectory(filepath.Dir(verdict.File))
		for err == nil {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(time.Until(time.Now().Truncate(time.Second).Add(time.Second))):
				if w.beginRound(ctx) {
					err = w.publish(w.observe(ctx))
				}
			}
		}
		return err
	})
}

// makeDirectory creates the directory for root and the group haclient, which may also read all that Pacemaker has.
func makeDirectory(path string) error {
	group, err := user.LookupGroup("haclient")
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	gid, _ := strconv.Atoi(group.Gid) // it is a number on Linux
	return errors.Join(os.MkdirAll(path, 0o750), os.Chown(path, 0, gid))
}

// observe takes less than a second.
func (w *watcher) observe(ctx context.Context) status.Published {
	sources := &roundSources{watcher: w, ctx: ctx, details: w.pacemaker.details()}
	r := w.gatherer.Gather(w.Observe(), sources)
	s := r.Status()
	if !w.isDelayed() {
		w.equal.Offer(newRound(r))
		w.alter.Offer(newAlterRound(r, s.Verdict))
	}
	for i := range s.Nodes {
		s.Nodes[i].Server = nil // a pulse has only some of its fields
	}
	w.alerter.offer(s, r.Reports, sources.details.port)
	return status.Published{Status: s, IsLate: sources.isLate || r.IsPacemakerSilent, LacksSuccessor: sources.details.lacksSuccessor}
}

func (w *watcher) publish(p status.Published) error {
	text, _ := json.Marshal(p) // it has only plain values
	err := replaceJSON(verdict.File, text)
	if p.Summary != w.summary {
		w.summary = p.Summary
		fmt.Fprintf(w.log, "%s: %s\n", p.Level, p.Summary)
	}
	return err
}
