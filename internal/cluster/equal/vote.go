package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"holdfast/internal/binlog"
	"holdfast/internal/equality"
	"holdfast/internal/mariadb"
	"holdfast/internal/nodestate"
	"holdfast/internal/vote"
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
	_, err = c.askEach(limited, nodes, func(node string) Request {
		return Request{Do: "begin vote", At: at, Number: prepared[node].Pulse.Statements}
	})
	if err != nil {
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
		defer cancel()
		_, _ = c.askAll(ending, nodes, Request{Do: "end vote"}) // a node that misses this finds the settings mixed
	}
	return err
}

// prepareVote leaves the note for wsrep_notify_cmd.
func (n *Node) prepareVote(ctx context.Context, conn *mariadb.Conn, count int) error {
	n.noteLock.Lock()
	defer n.noteLock.Unlock()
	rows, err := conn.Query(ctx, "SELECT @@wsrep_notify_cmd")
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

// beginVote switches at a time, unless DDL has begun since the preparation, whose pulse had this count.
func (n *Node) beginVote(ctx context.Context, conn *mariadb.Conn, at time.Time, statements int64) error {
	if err := sleep(ctx, min(time.Until(at), 2*switchDelay)); err != nil {
		return err
	}
	n.noteLock.Lock()
	defer n.noteLock.Unlock()
	if p, err := readPulse(ctx, conn); err != nil || p.Statements != statements {
		return cmp.Or(err, errInterrupted)
	}
	if err := conn.Exec(ctx, fmt.Sprint("SET GLOBAL wsrep_ignore_apply_errors = ", equality.VoteOn)); err != nil {
		return err
	}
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

// endVote leaves a server alone whose setting is the operator's.
func (n *Node) endVote(ctx context.Context, conn *mariadb.Conn) error {
	n.noteLock.Lock()
	defer n.noteLock.Unlock()
	if _, err := os.Stat(n.NoteFile); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := conn.Exec(ctx, vote.Off); err != nil {
		return err
	}
	return n.removeNote()
}

func (n *Node) hasLostVote(ctx context.Context, seqno int64) (bool, error) {
	log, err := n.ReadLog(ctx)
	lost := regexp.MustCompile(fmt.Sprintf(`Inconsistent by consensus on [-0-9a-f]+:%[1]d\b|:%[1]d is inconsistent with group`, seqno))
	return lost.MatchString(log), err
}

// explainVote finds out whether a node has left because it was outvoted on DDL. It removes an object that this node has
// refused, and leaves a notice if a client got a wrong answer. before is a round in which the node was a member.
func (s *Service) explainVote(ctx context.Context, note vote.Note, before equality.Round) error {
	var members []string
	var logs [][]string
	err := s.Node.withSession(ctx, func(conn *mariadb.Conn) (err error) {
		if members, err = readMembers(ctx, conn, "node_name"); err == nil {
			logs, err = conn.Query(ctx, "SELECT @@log_bin_basename")
		}
		return err
	})
	first := slices.IndexFunc(before.Nodes, func(node string) bool { return slices.Contains(members, node) })
	if err != nil || first < 0 || before.Nodes[first] != s.Name { // one node acts
		return err
	}
	log, err := s.Node.ReadLog(ctx)
	ballot, found := equality.FindBallot(log, members)
	if !found {
		return err
	}
	loser := s.findLoser(ctx, before.Nodes, members, ballot.Seqno)
	if loser == "" {
		return nil
	}
	statement := binlog.Statement{Text: ballot.Statement}
	if statement.Text == "" && note.Log != "" {
		path := filepath.Join(filepath.Dir(logs[0][0]), filepath.Base(note.Log))
		if statement, err = binlog.LastDefinition(ctx, path, note.Offset, ballot.Seqno); err != nil {
			s.Say(err.Error())
		}
	}
	if statement.Text == "" && !ballot.IsDenied() { // it was a change of rows
		return nil
	}
	notice := fmt.Sprintf("%s was outvoted on %q, which ", loser, cmp.Or(binlog.DescribeStatement(statement.Text), "DDL"))
	if ballot.Statement != "" {
		notice += "has failed on the other nodes"
	} else {
		notice += fmt.Sprintf("has failed there with the error %d, and has run on the other nodes", slices.Concat([]int{0}, ballot.Errors)[len(ballot.Errors)])
	}
	if o, canReplace, isDefined := equality.DefinedObject(statement.Text, statement.Database); isDefined && ballot.IsDenied() {
		notice += s.takeBack(ctx, o, canReplace)
	}
	if s.Say(notice); loser != before.Holder && !ballot.IsDenied() && ballot.Statement == "" {
		return nil // its own trouble, such as a full disk
	}
	value := equality.FormatNotice(time.Now(), notice)
	return s.Pacemaker.SetPermanent(ctx, nodestate.Change{Node: loser, Name: nodestate.Outvoted, Value: value})
}

// findLoser returns the node whose own log has the lost vote. A node that has left for another reason has none.
func (s *Service) findLoser(ctx context.Context, nodes, members []string, seqno int64) string {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for range 3 { // the journal can be late
		for _, node := range nodes {
			if slices.Contains(members, node) {
				continue
			}
			if a, _ := s.ask(ctx, node, Request{Do: "outvoted", Number: seqno}); a.Is { // a lost node does not answer
				return node
			}
		}
		_ = sleep(ctx, 500*time.Millisecond) // then the questions fail, too
	}
	return ""
}

// takeBack undoes the definition of an object that a client had no privilege for, and returns the end of the notice.
func (s *Service) takeBack(ctx context.Context, o equality.Object, canReplace bool) string {
	var did string
	err := s.Node.withSession(ctx, func(conn *mariadb.Conn) (err error) {
		did, err = s.Node.catalog.takeBack(ctx, conn, o, canReplace)
		return err
	})
	if err != nil {
		return fmt.Sprintf("; drop %s, which Holdfast could not do: %v", o, err)
	}
	return fmt.Sprintf("; Holdfast has %s %s", did, o)
}
