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

// EndWriterSessions ends all sessions of TCP clients, on any address of the node. A load balancer uses the node's own
// address, and each of these sessions would go on reading without a wait. If new sessions must wait, call
// [Conn.SetWaits] first. The caller must have the lock.
func (c *Conn) EndWriterSessions(ctx context.Context) error {
	killed, err := c.kill(func(netip.AddrPort) bool { return true })
	if err != nil {
		return err
	}
	return errors.Join(c.server.removeFile(formerWriterFile), c.awaitCommits(ctx, killed))
}

// EndSessions ends the sessions of the selected TCP clients. It returns when none of them can begin a commit.
func (c *Conn) EndSessions(ctx context.Context, isSelected func(client netip.AddrPort) bool) error {
	killed, err := c.kill(isSelected)
	if err != nil {
		return err
	}
	return c.awaitCommits(ctx, killed)
}

// The columns of SHOW PROCESSLIST.
const idColumn, hostColumn, commandColumn, stateColumn = 0, 2, 4, 6

// kill kills the sessions of the selected clients, and returns their IDs. The end of its connection would not stop a
// statement. A replica that only reads the binary log keeps its session.
func (c *Conn) kill(isSelected func(client netip.AddrPort) bool) (killed map[string]bool, err error) {
	rows, err := c.Query("SHOW PROCESSLIST")
	if err != nil {
		return nil, fmt.Errorf("list the sessions: %w", err)
	}
	killed = map[string]bool{}
	for _, row := range rows {
		client, isTCP := ParseClient(row[hostColumn])
		if !isTCP || row[commandColumn] == "Binlog Dump" || !isSelected(client) {
			continue
		}
		// The server refuses if the session has ended, or runs a schema change that Galera has already replicated.
		_, err := c.Query("KILL CONNECTION " + row[idColumn])
		if err != nil && !IsRefusal(err) {
			return nil, fmt.Errorf("kill the session %s: %w", row[idColumn], err)
		}
		if err == nil {
			killed[row[idColumn]] = true
		}
	}
	return killed, nil
}

// sendTime is how long a session may need from the beginning of its commit until it is in Galera's send queue.
const sendTime = 20 * time.Millisecond

// awaitCommits waits for the killed sessions whose commit Galera has not ordered yet; it lets them finish. A commit that is
// ordered needs no wait, also if it waits for a stalled disk: the next holder applies it before it admits clients.
func (c *Conn) awaitCommits(ctx context.Context, killed map[string]bool) error {
	mayCommit := func(row []string) bool {
		return killed[row[idColumn]] && (row[commandColumn] != "Killed" || strings.EqualFold(row[stateColumn], "commit"))
	}
	for begin := time.Now(); len(killed) > 0; time.Sleep(2 * time.Millisecond) {
		rows, err := c.Query("SHOW PROCESSLIST")
		if err != nil || !slices.ContainsFunc(rows, mayCommit) {
			return err
		}
		if time.Since(begin) < sendTime {
			continue
		}
		if queue, err := c.Value("SHOW GLOBAL STATUS LIKE 'wsrep_local_send_queue'"); err != nil || queue == "0" {
			return err
		}
		if ctx.Err() != nil {
			return errors.New("commits of killed sessions still wait for flow control")
		}
	}
	return nil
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
