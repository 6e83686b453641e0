package port

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/rules/writerport"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

const (
	reportInterval = time.Second
	// refusalPause keeps a refused login from filling the log of the server, and a failing nft from using a core.
	refusalPause = 10 * time.Second
	// The weight is that of Galera's present view, but an operator can raise it. The size changes only after the running DDL.
	weightQuery  = "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_cluster_weight', 'wsrep_cluster_size', 'Threads_connected')"
	optionsQuery = "SELECT 'options', @@GLOBAL.wsrep_provider_options UNION ALL SELECT 'max_connections', @@GLOBAL.max_connections"
)

// errFull ends a session that would take the last connection from a client or an administrator.
var errFull = errors.New("the server has no free connection")

// serverWatch reads the server for the guard, which must never wait for it.
type serverWatch struct {
	socket string
	log    io.Writer
	wake   chan struct{}
	first  chan struct{}                      // closed when last has a report
	last   atomic.Pointer[writerport.Reading] // what the server has reported in its last primary view
}

func (s *serverWatch) requestProof() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// run has no timeout: a new session for each attempt would pile up in a server that hangs.
func (s *serverWatch) run(ctx context.Context) {
	var denied sync.Once
	for ctx.Err() == nil {
		pause := reportInterval / 10
		if err := s.readWhileOpen(ctx); mariadb.IsDenied(err) {
			pause = refusalPause
			denied.Do(func() {
				fmt.Fprintf(s.log, "could not protect the clients of the floating IP from old reads: %v\n", err)
			})
		} else if mariadb.Number(err) != 0 || errors.Is(err, errFull) {
			pause = reportInterval
		}
		_ = clock.Sleep(ctx, pause) // the loop ends with ctx
	}
}

func (s *serverWatch) readWhileOpen(ctx context.Context) error {
	conn, err := mariadb.ConnectAsOwner(ctx, s.socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	err = conn.Exec(ctx, "SET SESSION wsrep_sync_wait=0, wsrep_dirty_reads=OFF, autocommit=1, max_statement_time=0")
	for wait := time.Duration(0); err == nil || mariadb.Number(err) != 0; wait = reportInterval {
		needsProof := len(s.wake) > 0
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.wake:
			needsProof = true
		case <-time.After(wait):
		}
		err = s.read(ctx, conn, needsProof)
	}
	return err
}

func (s *serverWatch) read(ctx context.Context, conn *mariadb.Conn, needsProof bool) error {
	var next writerport.Reading
	if needsProof {
		next.ProvenAt = time.Now()
		if err := conn.CatchUp(ctx); err != nil {
			return err
		}
	} else if last := s.last.Load(); last != nil {
		next.ProvenAt = last.ProvenAt
	}
	values, err := conn.Values(ctx, weightQuery, optionsQuery)
	if err != nil {
		return err
	}
	weight, weightErr := strconv.Atoi(values["wsrep_cluster_weight"])
	size, sizeErr := strconv.Atoi(values["wsrep_cluster_size"])
	members := min(weight, size)
	timers, timersErr := options.ParseTimers(values["options"])
	provider := options.ParseProvider(values["options"])
	address := provider.Get("gmcast.listen_addr")
	port, portErr := strconv.ParseUint(address[strings.LastIndex(address, ":")+1:], 10, 16)
	// In maintenance mode, an operator can run the server without Galera. Multicast has no acknowledgements.
	if values["wsrep_cluster_weight"] == "" || provider.Get("gmcast.mcast_addr") != "" {
		next.Group = writerport.Group{Members: 1, Keepalive: reportInterval}
		s.store(&next)
	} else if errors.Join(weightErr, sizeErr, timersErr, portErr) == nil && members > 0 { // it is in the primary component
		next.Group, next.GaleraPort = writerport.Group{Members: members, Keepalive: timers.Keepalive}, uint16(port)
		s.store(&next)
	}
	used, _ := strconv.Atoi(values["Threads_connected"]) // the server always has both
	if limit, _ := strconv.Atoi(values["max_connections"]); used >= limit {
		return errFull
	}
	return nil
}

func (s *serverWatch) store(report *writerport.Reading) {
	if s.last.Swap(report) == nil {
		close(s.first)
	}
}
