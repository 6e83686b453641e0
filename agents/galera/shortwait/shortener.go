package shortwait

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/coreos/go-systemd/v22/journal"
	"golang.org/x/sys/unix"

	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/sockdiag"
)

// Server is the local server.
type Server interface {
	Administer(ctx context.Context, use func(mariadb.Session) error) error
}

// View reads the last primary view. Galera writes this file as soon as the view changes; wsrep_cluster_size
// changes only when the server has applied all write-sets before the view.
type View interface {
	Gvwstate(ctx context.Context) (wsrep.Gvwstate, error)
}

// Shortener lowers evs.suspect_timeout of the local server after the death of a peer.
type Shortener struct {
	Server    Server
	View      View
	Addresses []string // of Galera on all nodes, as host:port
	NoteFile  string   // must outlast the agent, but need not outlast a reboot

	lowered time.Time // when the timeout was last lowered
}

// Run waits for the death of peers until ctx ends. Meanwhile it uses no CPU time and no connection to the server.
func (s *Shortener) Run(ctx context.Context) error {
	events, err := sockdiag.Subscribe(s.ports())
	if err != nil {
		return err
	}
	defer events.Close()
	defer context.AfterFunc(ctx, func() { _ = events.SetDeadline(time.Now()) })()
	for {
		closed, _, err := events.Receive()
		if err != nil && !errors.Is(err, unix.ENOBUFS) { // the kernel has dropped events
			return errors.Join(err, ctx.Err())
		}
		for _, c := range closed {
			if err := s.shorten(ctx, c.Peer, time.Now()); err != nil && !endsSoon(ctx) {
				report(journal.PriNotice, "the connection to %v has closed; could not shorten Galera's wait: %v", c.Peer, err)
			}
		}
	}
}

// endsSoon reports whether ctx ends within a moment. The death of the local server closes its connections too,
// and ends the monitor.
func endsSoon(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return true
	case <-time.After(500 * time.Millisecond):
		return false
	}
}

// report writes to the journal. A message in the agent's log would end the monitor.
func report(priority journal.Priority, format string, values ...any) {
	_ = journal.Send(fmt.Sprintf(format, values...), priority, map[string]string{"SYSLOG_IDENTIFIER": "holdfast-short-wait"})
}

// ports returns the different ports of Addresses.
func (s *Shortener) ports() (ports []uint16) {
	for _, address := range s.Addresses {
		_, text, _ := net.SplitHostPort(address)
		if port, err := strconv.ParseUint(text, 10, 16); err == nil && !slices.Contains(ports, uint16(port)) {
			ports = append(ports, uint16(port))
		}
	}
	return ports
}

// shortenTimeout limits the reaction to one closed connection. With Galera's default timers it takes two seconds.
const shortenTimeout = 10 * time.Second

// shorten does what Decide returns for the connection to a peer, which closed at a time.
func (s *Shortener) shorten(ctx context.Context, peer netip.Addr, closed time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, shortenTimeout)
	defer cancel()
	return s.Server.Administer(ctx, func(session mariadb.Session) error {
		for isConfirmed := false; ctx.Err() == nil; isConfirmed = true {
			o, err := s.observe(ctx, session, closed)
			if err != nil {
				return err
			}
			d := Decide(o)
			next := time.Now().Add(d.Delay)
			if d == (Decision{}) || !isConfirmed && !isRefusing(ctx, peer, s.ports()) {
				return nil
			}
			if isConfirmed && d.Timeout > 0 { // the confirmation takes time, and the silences must be fresh
				return s.lower(session, peer, d, o.Suspect)
			}
			time.Sleep(time.Until(next))
		}
		return nil
	})
}

// observe reads the state of the server and of its connections.
func (s *Shortener) observe(ctx context.Context, session mariadb.Session, closed time.Time) (Observation, error) {
	// This query waits while Galera writes a new view, so it comes before the file.
	status, err := session.Values("SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_status', 'wsrep_evs_state')")
	if err != nil || status["wsrep_cluster_status"] != mariadb.Primary {
		return Observation{}, err
	}
	timers, err := readTimers(session)
	if err != nil {
		return Observation{}, err
	}
	view, err := s.View.Gvwstate(ctx)
	if err != nil {
		return Observation{}, err
	}
	silences, err := listSilences(ctx, s.ports())
	return Observation{
		Timers: timers, IsPrimary: true, IsOperational: status["wsrep_evs_state"] == "OPERATIONAL",
		Members: len(view.Members), Silences: slices.Collect(maps.Values(silences)),
		SinceClose: time.Since(closed), SinceLowered: time.Since(s.lowered),
	}, err
}

// lower lowers the timeout and restores it. After an error, the note remains for Repair.
func (s *Shortener) lower(session mariadb.Session, peer netip.Addr, d Decision, usual time.Duration) error {
	n, err := lockNote(s.NoteFile)
	if err != nil {
		return fmt.Errorf("lock %s: %w", s.NoteFile, err)
	}
	defer n.Close()
	if _, _, isPending := n.read(); isPending { // usual may be a lowered value
		_, err := n.settle(session)
		return err
	}
	if err := n.write(d.Timeout, usual); err != nil {
		return err
	}
	s.lowered = time.Now()
	if err := session.Exec(lowerStatement(d, usual)); err != nil {
		return err
	}
	_, err = n.settle(session) // KILL QUERY can end the statement without an error
	report(journal.PriInfo, "the server on %v has died; lowered %s from %v to %v for %v", peer, suspectOption, usual, d.Timeout, d.Hold)
	return err
}
