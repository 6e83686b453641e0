package observe

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker/ipc"
	"holdfast/internal/system/qb"
)

// How long a source waits before it tries to connect again.
const (
	firstRetry   = 50 * time.Millisecond
	longestRetry = 2 * time.Second
	// requestTimeout is the timeout of every request to a service.
	requestTimeout = 30 * time.Second
	// queueBytes is how many bytes of Pacemaker's events may wait while the disk is slow. When it
	// is reached, Pacemaker has to wait, and finally disconnects crmbridge, which is recorded as a
	// gap.
	queueBytes = 2 << 20
)

// source sends the observations of one service, and whether the service is connected.
type source struct {
	name sourceName
	out  chan<- observation
	log  *slog.Logger

	mu             sync.Mutex
	connected      bool
	disconnectedAt time.Time // when the connection was lost; zero before the first connection
}

// followAll sends the observations of all services to out until ctx ends. It returns when all
// connections are closed. dialer connects to Pacemaker.
func followAll(ctx context.Context, dialer *qb.Dialer, o Options, out chan<- observation, log *slog.Logger) {
	dialer.QueueBytes = queueBytes
	var wg sync.WaitGroup
	follow := func(name sourceName, serve func(context.Context, *source) error) {
		wg.Go(func() { retry(ctx, &source{name: name, out: out, log: log}, serve) })
	}
	followQB := func(name sourceName, d *qb.Dialer, service string, serve func(context.Context, *source, *qb.Conn) error) {
		follow(name, func(ctx context.Context, src *source) error {
			c, err := d.Dial(ctx, service)
			if err != nil {
				return err
			}
			defer c.Close()
			return serve(ctx, src, c)
		})
	}
	document := &cibCopy{}
	followQB(sourceCIB, dialer, ipc.ServiceCIB, func(ctx context.Context, src *source, c *qb.Conn) error { return document.follow(ctx, src, c) })
	followQB(sourceFencer, dialer, ipc.ServiceFencer, func(ctx context.Context, src *source, c *qb.Conn) error { return followFencer(ctx, src, c) })
	followQB(sourceQuorum, corosync.NewDialer(), "quorum", func(ctx context.Context, src *source, c *qb.Conn) error { return followQuorum(ctx, src, c, o.Node) })
	follow(sourceUnits, func(ctx context.Context, src *source) error { return followUnits(ctx, src, o.Units) })
	follow(sourceAddresses, followAddresses)
	follow(sourceClock, followClock)
	follow(sourceJournal, func(ctx context.Context, src *source) error { return followJournal(ctx, src, o.Units) })
	wg.Wait()
}

// retry calls serve until ctx ends. serve follows a service until its connection is lost; then
// retry reports this, and calls serve again after 50 ms to 2 s.
func retry(ctx context.Context, s *source, serve func(context.Context, *source) error) {
	pause := firstRetry
	for ctx.Err() == nil {
		began := time.Now()
		err := serve(ctx, s)
		if ctx.Err() != nil {
			return
		}
		s.reportDisconnected(ctx, err)
		if time.Since(began) > longestRetry {
			pause = firstRetry
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		pause = min(2*pause, longestRetry)
	}
}

// send passes an observation to the translator. It blocks while maxWaiting observations wait, at
// most until ctx ends; further events wait in the connection.
func (s *source) send(ctx context.Context, received time.Time, what any) {
	select {
	case s.out <- observation{s.name, received, what}:
	case <-ctx.Done():
	}
}

// reportConnected sends an observation that the source is connected, unless it already was.
func (s *source) reportConnected(ctx context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.connected {
		return
	}
	s.connected = true
	s.send(ctx, time.Now(), connected{since: s.disconnectedAt})
}

// reportDisconnected logs that the source lost its connection, and sends an observation of it. It
// does so only once until the source reconnects.
func (s *source) reportDisconnected(ctx context.Context, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.connected && !s.disconnectedAt.IsZero() || errors.Is(err, context.Canceled) {
		return
	}
	s.log.Warn("no connection to a source of events; crmbridge tries to connect again", "source", s.name, "error", err)
	s.connected, s.disconnectedAt = false, time.Now()
	s.send(ctx, s.disconnectedAt, disconnected{reason: err.Error()})
}
