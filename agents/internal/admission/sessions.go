package admission

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/movesignal"
)

// formerWriterFile exists from when the node gives up an address for writing until the sessions of that time are killed.
const formerWriterFile = "former-writer"

// MarkFormerWriter stores that all sessions of TCP clients must end. [Conn.EndWriterSessions] ends them.
func (s Server) MarkFormerWriter() error { return s.writeFile(formerWriterFile, 0) }

// IsFormerWriter reports whether the running server still has the sessions of [Server.MarkFormerWriter].
func (s Server) IsFormerWriter() bool {
	_, exists := s.readFile(formerWriterFile)
	return exists
}

// EndWriterSessions ends all events, and all sessions of TCP clients on any address of the node. A load balancer uses the node's own
// address, and each of these sessions would go on reading without a wait. If new sessions must wait, call
// [Conn.SetWaits] first. The caller must have the lock.
func (c *Conn) EndWriterSessions(ctx context.Context) error {
	// The scheduler comes last, because a stalled disk can hold it.
	err := c.killWriters(ctx)
	if err == nil {
		return UnlessRefusal(c.ObserveScheduler(ctx, false))
	}
	// That disk can also hold a KILL at each attempt, which ends this session. The next holder starts its scheduler all the same.
	if c.server.Scheduler().IsStarted {
		if next, openErr := c.server.Open(ctx); openErr == nil {
			defer next.Close()
			_ = next.ObserveScheduler(ctx, false) // the service tries again
		}
	}
	return err
}

func (c *Conn) killWriters(ctx context.Context) error {
	if err := UnlessRefusal(c.SignalLeaving()); err != nil {
		return err
	}
	killed, err := c.kill(ctx, func(row []string) bool {
		return isEvent(row) || isClient(row, func(netip.AddrPort) bool { return true })
	})
	if err != nil {
		return err
	}
	if err := UnlessRefusal(c.signal(movesignal.Serving())); err != nil {
		return err
	}
	if err := errors.Join(c.server.removeFile(formerWriterFile), c.awaitCommits(killed)); err != nil {
		return err
	}
	return c.server.removeFile(writerFile)
}

// EndSessions ends the sessions of the selected TCP clients. It returns when none of them can begin a commit.
func (c *Conn) EndSessions(ctx context.Context, isSelected func(client netip.AddrPort) bool) error {
	killed, err := c.kill(ctx, func(row []string) bool { return isClient(row, isSelected) })
	if err != nil {
		return err
	}
	return c.awaitCommits(killed)
}

// The columns of SHOW PROCESSLIST.
const idColumn, userColumn, hostColumn, commandColumn, stateColumn, infoColumn = 0, 1, 2, 4, 6, 7

// isClient reports whether a row is the session of a selected TCP client. A replica that only reads the binary log is none.
func isClient(row []string, isSelected func(client netip.AddrPort) bool) bool {
	client, isTCP := ParseClient(row[hostColumn])
	return isTCP && row[commandColumn] != "Binlog Dump" && isSelected(client)
}

// kill kills the selected sessions, and returns by their IDs whether the server has confirmed it. The end of its connection
// would not stop a statement.
func (c *Conn) kill(ctx context.Context, isSelected func(row []string) bool) (killed map[string]bool, err error) {
	rows, err := c.Query("SHOW PROCESSLIST")
	if err != nil {
		return nil, fmt.Errorf("list the sessions: %w", err)
	}
	slices.SortStableFunc(rows, func(a, b []string) int { return killRank(a) - killRank(b) })
	killed = map[string]bool{}
	for _, row := range rows {
		if !isSelected(row) {
			continue
		}
		isConfirmed, err := c.killOne(ctx, row)
		if err == nil {
			killed[row[idColumn]] = isConfirmed
		} else if !IsRefusal(err) { // the session has ended, or runs a schema change that Galera has already replicated
			return nil, fmt.Errorf("kill the session %s: %w", row[idColumn], err)
		}
	}
	return killed, nil
}

func isCommitting(row []string) bool { return strings.EqualFold(row[stateColumn], "commit") }

// mayBlockKill reports whether the KILL of a session can take as long as a disk stalls. A session is busy while an
// earlier KILL waits for it.
func mayBlockKill(row []string) bool { return isCommitting(row) || row[commandColumn] == "Busy" }

// killRank orders the sessions. Idle ones come first, because they free connections for [Conn.killOne].
func killRank(row []string) int {
	switch {
	case row[commandColumn] == "Sleep":
		return 0
	case mayBlockKill(row):
		return 2
	}
	return 1
}

// ErrBlocked means that a KILL does not return, and the server has no free connection for the next one.
var ErrBlocked = errors.New("the server does not confirm it, and accepts no other connection")

// killPatience is how long killOne waits for the server. KILL marks the session at once, but then tries for up to two seconds
// to wake it (THD::abort_current_cond_wait). Meanwhile, all other sessions could commit.
const killPatience = 5 * time.Millisecond

// killOne kills a session. If the server is slow to confirm it, c goes on with a new connection.
func (c *Conn) killOne(ctx context.Context, row []string) (isConfirmed bool, err error) {
	var next *Conn
	_, err = c.queryWatched("KILL CONNECTION "+row[idColumn], func(hasResult func(time.Duration) bool) error {
		if isCommitting(row) {
			if !hasResult(stallPatience) {
				return errors.New("its commit does not end")
			}
		} else if !hasResult(killPatience) {
			// The error ends this connection.
			if next, _ = c.server.Open(ctx); next != nil || !hasResult(stallPatience) {
				return ErrBlocked
			}
		}
		return nil
	})
	if next != nil {
		*c = *next
		return false, nil
	}
	return err == nil, err
}

// sendTime is how long a session may need from the beginning of its commit until it is in Galera's send queue.
const sendTime = 20 * time.Millisecond

// awaitCommits waits for the killed sessions whose commit Galera has not ordered yet; it lets them finish. A commit that is
// ordered needs no wait, also if it waits for a stalled disk: the next holder applies it before it admits clients.
// The deadline of the connection ends the wait.
func (c *Conn) awaitCommits(killed map[string]bool) error {
	mayCommit := func(row []string) bool {
		_, isKilled := killed[row[idColumn]]
		return isKilled && (row[commandColumn] != "Killed" || isCommitting(row))
	}
	// A session is busy while KILL has its locks, which a commit needs too.
	isUnmarked := func(row []string) bool {
		return mayCommit(row) && !killed[row[idColumn]] && row[commandColumn] != "Busy" && !isCommitting(row)
	}
	for begin := time.Now(); len(killed) > 0; time.Sleep(2 * time.Millisecond) {
		rows, err := c.Query("SHOW PROCESSLIST")
		if err != nil {
			return fmt.Errorf("wait for the killed sessions: %w", err)
		}
		if !slices.ContainsFunc(rows, mayCommit) {
			break
		}
		if time.Since(begin) < sendTime || slices.ContainsFunc(rows, isUnmarked) {
			continue
		}
		if isEmpty, err := c.isSendQueueEmpty(); err != nil || isEmpty {
			return err
		}
	}
	return nil
}

// stallPatience limits the wait for a statement that a stalled disk blocks: SHOW STATUS, and the KILL of a commit.
const stallPatience = 50 * time.Millisecond

func (c *Conn) isSendQueueEmpty() (bool, error) {
	rows, err := c.queryWatched("SHOW GLOBAL STATUS LIKE 'wsrep_local_send_queue'", func(hasResult func(time.Duration) bool) error {
		if !hasResult(stallPatience) {
			return errors.New("the sessions are killed, but the server does not report whether their commits are replicated")
		}
		return nil
	})
	return len(rows) == 0 || rows[0][1] == "0", err
}

// ParseClient parses the column Host of SHOW PROCESSLIST. The result has only the port if the server shows a host name.
func ParseClient(host string) (client netip.AddrPort, isTCP bool) {
	colon := strings.LastIndexByte(host, ':') // an IPv6 address has no brackets here
	port, err := strconv.ParseUint(host[colon+1:], 10, 16)
	if colon < 0 || err != nil {
		return netip.AddrPort{}, false
	}
	address, _ := netip.ParseAddr(host[:colon]) // invalid for a host name
	return netip.AddrPortFrom(address.Unmap().WithZone(""), uint16(port)), true
}
