package observe

import (
	"context"
	"sync"
	"time"

	"holdfast/crmbridge/journalctl"
	"holdfast/crmbridge/kernel"
	"holdfast/crmbridge/unit"
)

// followUnits sends the state of systemd units, and every change, until ctx ends or the connection
// is lost. It always returns an error.
func followUnits(ctx context.Context, s *source, names []string) error {
	conn, err := unit.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	f, err := withTimeout(ctx, func(ctx context.Context) (*unit.Follower, error) { return unit.Follow(ctx, conn, names...) })
	if err != nil {
		return err
	}
	s.reportConnected(ctx)
	for {
		state, err := f.Next(ctx)
		if err != nil {
			return err
		}
		s.send(ctx, state.Received, state)
	}
}

// followAddresses sends the IP addresses of this node, and every change, until ctx ends or changes
// may be missing. It always returns an error.
func followAddresses(ctx context.Context, s *source) error {
	a, err := kernel.FollowAddresses()
	if err != nil {
		return err
	}
	defer a.Close()
	asked := time.Now() // later changes are reported by a
	now, err := kernel.CurrentAddresses()
	if err != nil {
		return err
	}
	s.reportConnected(ctx)
	s.send(ctx, asked, addressList(now))
	for {
		address, err := a.Next(ctx)
		if err != nil {
			return err
		}
		s.send(ctx, address.Received, address)
	}
}

// followClock sends every step of the clock until ctx ends or an error occurs. It always returns an
// error.
func followClock(ctx context.Context, s *source) error {
	steps, err := kernel.FollowClockSteps()
	if err != nil {
		return err
	}
	defer steps.Close()
	s.reportConnected(ctx)
	for {
		step, err := steps.Next(ctx)
		if err != nil {
			return err
		}
		s.send(ctx, step.Received, step)
	}
}

// followJournal sends new log messages of Pacemaker, Corosync and mariadbd, for events that they
// only report there, and new entries of probes and agents, until ctx ends or journalctl exits. It
// always returns an error. It also sends one older message, with Galera's settings. units are the
// systemd units of these three services; messages of Pacemaker and mariadbd from other units are
// ignored.
func followJournal(ctx context.Context, s *source, units []string) error {
	filter := journalctl.Filter{
		Units: units, Identifiers: logIdentifiers(), Messages: []string{probeEntry, serverEntry},
		Fields: []string{probeAnswer, probeAt, probeName, serverEvent, serverAt},
		// If Corosync cannot get its real-time priority, it moves itself to the root control group
		// (corosync.conf(5), move_to_root_cgroup). Its messages then belong to no unit.
		RootIdentifiers: []string{"corosync"},
	}
	searchCtx, cancel := context.WithTimeout(ctx, searchTimeout)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { s.sendGaleraSettings(searchCtx, units) })
	return journalctl.Follow(ctx, filter, func() { s.reportConnected(ctx) }, func(l journalctl.Entry) {
		s.send(ctx, time.Now(), l)
	})
}

// searchTimeout is the timeout of a search in a long journal.
const searchTimeout = 10 * time.Second

// sendGaleraSettings sends the log message with Galera's settings, which mariadbd wrote when it
// started, if it is found before ctx ends. Errors are ignored, because without the message only the
// times at which a Galera peer fell silent or asked to join are less exact.
func (s *source) sendGaleraSettings(ctx context.Context, units []string) {
	l, found, err := journalctl.Newest(ctx, journalctl.Filter{Units: units, Identifiers: []string{"mariadbd"}}, gcsConfig)
	if err == nil && found {
		s.send(ctx, time.Now(), l)
	}
}
