package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/rules/equality"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/vote"
)

// switchDelay lets each node log in before the moment at which all of them switch.
const switchDelay = 300 * time.Millisecond

// beginVote switches the vote on at the same moment on all nodes, or leaves it off on all.
func (c Cluster) beginVote(ctx context.Context, nodes []string) error {
	limited, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	// After this, no statement from before the quiet time still runs on any node.
	prepared, err := c.askAll(limited, nodes, Request{Do: "prepare vote", Number: int64(len(nodes))})
	if err != nil {
		return err
	}
	at := time.Now().Add(switchDelay)
	switched, err := c.askEach(limited, nodes, func(node string) Request {
		return Request{Do: "begin vote", At: at, Number: prepared[node].Pulse.Statements}
	})
	if err == nil {
		c.saySwitch("on", switched)
		return nil
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	_, _ = c.askAll(ending, nodes, Request{Do: "end vote"}) // a node that misses this finds the settings mixed
	return err
}

// saySwitch names the time in which a failing statement could have cost a node.
func (c Cluster) saySwitch(state string, answers map[string]Answer) {
	all := slices.SortedFunc(maps.Values(answers), func(a, b Answer) int { return a.At.Compare(b.At) })
	spread := all[len(all)-1].At.Sub(all[0].At).Round(100 * time.Microsecond)
	c.Say(fmt.Sprintf("the vote on DDL is %s; the servers have switched within %v", state, spread))
}

// endVote switches the vote off at the same moment on all nodes, or leaves it on. The idle nodes need not catch up.
func (c Cluster) endVote(ctx context.Context, nodes, idle []string) error {
	limited, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	prepared, err := c.askEach(limited, nodes, func(node string) Request {
		return Request{Do: map[bool]string{true: "setting", false: "pulse"}[slices.Contains(idle, node)]}
	})
	if err != nil || !slices.ContainsFunc(nodes, func(node string) bool { return prepared[node].Pulse.Ignores == equality.VoteOn }) {
		return err
	}
	at := time.Now().Add(switchDelay)
	switched, err := c.askEach(limited, nodes, func(node string) Request {
		return Request{Do: "end vote at", At: at, Number: prepared[node].Pulse.Statements}
	})
	if err == nil {
		c.saySwitch("off", switched)
		return nil
	}
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	now, _ := c.askAll(ending, nodes, Request{Do: "setting"}) // a node that misses this finds the settings mixed
	if slices.ContainsFunc(nodes, func(node string) bool { return now[node].Pulse.Ignores == equality.VoteOff }) {
		_, err = c.askAll(ending, nodes, Request{Do: "end vote"})
	}
	return err
}

// prepareVote leaves the note for wsrep_notify_cmd.
func (n *Node) prepareVote(ctx context.Context, conn *mariadb.Conn, count int) error {
	n.noteLock.Lock()
	defer n.noteLock.Unlock()
	rows, err := conn.Query(ctx, "SELECT @@wsrep_notify_cmd", "SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'")
	if err != nil {
		return err
	} else if rows[0][0] != n.NotifyCommand {
		return fmt.Errorf("wsrep_notify_cmd is not %s, which ends the vote when a node leaves; set it in the option file", n.NotifyCommand)
	}
	login, err := mariadb.OwnerLogin(n.Socket())
	if err != nil {
		return err
	}
	socket, err := os.Stat(login.Socket)
	if err != nil {
		return err
	}
	note := vote.Note{Socket: login.Socket, Listening: socket.ModTime()}
	note.Begin, _ = strconv.ParseInt(rows[len(rows)-1][1], 10, 64) // the server prints numbers
	if note.Members, err = readMembers(ctx, conn, "node_uuid"); err == nil && len(note.Members) != count {
		return fmt.Errorf("Galera has %d members, and the cluster has %d nodes", len(note.Members), count) //nolint:staticcheck // a name
	}
	// The user of the server writes into the file, so it is never opened as it was left.
	return cmp.Or(err, n.removeNote(), note.Write(n.NoteFile), os.Chown(n.NoteFile, login.UID, -1))
}

func (n *Node) removeNote() error {
	if err := os.Remove(n.NoteFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func readMembers(ctx context.Context, conn *mariadb.Conn, column string) (members []string, err error) {
	rows, err := conn.Query(ctx, "SELECT "+column+" FROM mysql.wsrep_cluster_members")
	for _, row := range rows {
		members = append(members, row[0])
	}
	slices.Sort(members)
	return members, err
}

// switchVote switches at the time of a request, unless DDL has begun since the preparation, whose count the request has.
func (n *Node) switchVote(ctx context.Context, conn *mariadb.Conn, r Request, a *Answer, value int) error {
	if err := clock.Sleep(ctx, min(time.Until(r.At), 2*switchDelay)); err != nil {
		return err
	}
	n.noteLock.Lock()
	defer n.noteLock.Unlock()
	if p, err := readPulse(ctx, conn); err != nil || p.Statements != r.Number {
		return cmp.Or(err, errInterrupted)
	}
	if value == equality.VoteOff {
		defer func() { a.At = time.Now() }()
		return n.switchOff(ctx, conn)
	}
	if err := conn.Exec(ctx, fmt.Sprint("SET GLOBAL wsrep_ignore_apply_errors = ", equality.VoteOn)); err != nil {
		return err
	}
	a.At = time.Now()
	if isValid, err := n.isNoteValid(ctx, conn); !isValid {
		return cmp.Or(conn.Exec(ctx, vote.Off), err, errInterrupted)
	}
	return nil
}

// errInterrupted needs no operator: the next attempt follows soon.
var errInterrupted = errors.New("DDL or a change of the members has come between")

// isNoteValid reports whether wsrep_notify_cmd will end the vote at the next change of the members.
func (n *Node) isNoteValid(ctx context.Context, conn *mariadb.Conn) (bool, error) {
	members, err := readMembers(ctx, conn, "node_uuid")
	note, noteError := vote.Read(n.NoteFile)
	return err == nil && noteError == nil && !note.IsEnded && slices.Equal(members, note.Members), cmp.Or(err, noteError)
}

func (n *Node) endVote(ctx context.Context, conn *mariadb.Conn) error {
	n.noteLock.Lock()
	defer n.noteLock.Unlock()
	return n.switchOff(ctx, conn)
}

// switchOff leaves a server alone whose setting is the operator's.
func (n *Node) switchOff(ctx context.Context, conn *mariadb.Conn) error {
	if _, err := os.Stat(n.NoteFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := conn.Exec(ctx, vote.Off); err != nil {
		return err
	}
	return n.removeNote()
}
