package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/binlog"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/internal/system/vote"
)

func (n *Node) hasLostVote(ctx context.Context, seqno int64) (bool, error) {
	log, err := n.ReadLog(ctx)
	lost := regexp.MustCompile(fmt.Sprintf(`Inconsistent by consensus on [-0-9a-f]+:%[1]d\b|:%[1]d is inconsistent with group`, seqno))
	return lost.MatchString(log), err
}

// explainVote finds out whether a node has left because it was outvoted on DDL. It takes back what this node has
// refused, and leaves a notice. before is a round in which the node was a member.
func (s *Service) explainVote(ctx context.Context, note vote.Note, before equality.Round) error {
	var members []string
	var variables map[string]string
	err := s.Node.withSession(ctx, func(conn *mariadb.Conn) (err error) {
		if members, err = readMembers(ctx, conn, "node_name"); err == nil {
			variables, err = conn.Values(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name RLIKE '^(log_bin_basename|datadir|file_key_)'")
		}
		return err
	})
	first := slices.IndexFunc(before.Nodes, func(node string) bool { return slices.Contains(members, node) })
	if err != nil || first < 0 || before.Nodes[first] != s.Name { // one node acts
		return err
	}
	log, err := s.Node.ReadLog(ctx)
	ballot, found := equality.FindBallot(log, members)
	if !found || ballot.Seqno <= note.Begin {
		return err
	}
	loser := s.findLoser(ctx, before.Nodes, members, ballot.Seqno)
	if loser == "" {
		return nil
	}
	statements, isKnown := []binlog.Statement{{Text: ballot.Statement}}, true
	if ballot.Statement == "" {
		statements, isKnown = s.readStatements(ctx, note, ballot, variables)
	}
	if len(statements) == 0 && !ballot.IsDenied() && (isKnown || loser != before.Holder) { // it was a change of rows
		return nil
	}
	var texts []string
	for _, statement := range statements {
		texts = append(texts, fmt.Sprintf("%q", binlog.DescribeStatement(statement.Text)))
	}
	notice := fmt.Sprintf("%s was outvoted on %s, which ", loser, cmp.Or(binlog.Shorten(strings.Join(texts, " or "), 600), "DDL"))
	if ballot.Statement != "" {
		notice += "has failed on the other nodes"
	} else {
		code := slices.Concat([]int{0}, ballot.Errors)[len(ballot.Errors)]
		notice += fmt.Sprintf("has failed there with the error %d, and has run on the other nodes", code)
	}
	if ballot.IsDenied() && ballot.Statement == "" && (len(statements) == 1 || !isKnown) {
		notice += s.takeBack(ctx, append(statements, binlog.Statement{})[0], ballot)
	}
	s.Say(notice)
	value := equality.FormatNotice(time.Now(), notice)
	return s.Pacemaker.SetPermanent(ctx, nodestate.Change{Node: loser, Name: nodestate.Outvoted, Value: value})
}

// readStatements returns the DDL in the binary log that the vote can have been about, and whether there is such a log.
func (s *Service) readStatements(ctx context.Context, note vote.Note, b equality.Ballot, variables map[string]string) (
	statements []binlog.Statement, isKnown bool,
) {
	if note.Log == "" {
		return nil, false
	}
	keys, _ := keyfile.Read(variables) // only encrypted logs need them, and their reader reports that
	path := filepath.Join(filepath.Dir(variables["log_bin_basename"]), filepath.Base(note.Log))
	statements, err := binlog.FindDefinitions(ctx, path, note.Offset, b.Seqno, note.Seqno-1, keys.LogKey()) // the view has a seqno
	if err != nil {
		s.Say(err.Error())
		return nil, false
	}
	deniable := slices.DeleteFunc(slices.Clone(statements), func(s binlog.Statement) bool {
		_, _, isDefined := equality.DefinedObject(s.Text, s.Database)
		return !isDefined && !isGrant(s.Text)
	})
	if b.IsDenied() && len(deniable) > 0 {
		return deniable, true
	}
	return statements, true
}

func isGrant(statement string) bool {
	return sqltext.SplitHead(statement, "", 1).StartsWith("GRANT", "REVOKE")
}

// findLoser returns the node whose own log has the lost vote. A node that has left for another reason has none.
func (s *Service) findLoser(ctx context.Context, nodes, members []string, seqno int64) string {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for range 6 { // the journal can be late
		for _, node := range nodes {
			if slices.Contains(members, node) {
				continue
			}
			if a, _ := s.ask(ctx, node, Request{Do: "outvoted", Number: seqno}); a.Is { // a lost node does not answer
				return node
			}
		}
		_ = clock.Sleep(ctx, 500*time.Millisecond) // then the questions fail, too
	}
	return ""
}

// recent is the longest time from a refused statement until it is taken back.
const recent = 30 * time.Second

// takeBack undoes a statement that a client had no privilege for, and returns the end of the notice. Without the text of the
// statement, it undoes the last change of a trigger, a view or a grant.
func (s *Service) takeBack(ctx context.Context, statement binlog.Statement, b equality.Ballot) (did string) {
	err := s.Node.withSession(ctx, func(conn *mariadb.Conn) (err error) {
		c := &s.Node.catalog
		c.lock.Lock()
		defer c.lock.Unlock()
		for attempt := range 5 { // the next DDL of the client can come between
			if err = c.refresh(ctx, conn); err == nil || attempt == 4 {
				break
			}
		}
		switch {
		case err != nil:
		case slices.Contains(b.Errors, grantDenied):
			did, err = s.Node.takeBackGrants(ctx, conn, statement.Text)
		default:
			did, err = c.takeBackObject(ctx, conn, statement)
		}
		return err
	})
	switch {
	case err != nil:
		return fmt.Sprintf("; undo it, which Holdfast could not do: %v", err)
	case did != "":
		return "; Holdfast has " + did
	}
	return ""
}

// takeBackObject drops a trigger or a view, or restores the one that it has replaced. It returns what it has done.
func (c *catalog) takeBackObject(ctx context.Context, conn *mariadb.Conn, statement binlog.Statement) (string, error) {
	o, canReplace, isDefined := equality.DefinedObject(statement.Text, statement.Database)
	if statement.Text == "" {
		o, isDefined = c.lastDefined()
		canReplace, statement.Transaction.Time = true, time.Now().Add(-recent)
	}
	f, exists := c.fileOf(o)
	former, existed := f.former[o]
	switch {
	case !isDefined, !exists:
		return "", nil
	case !canReplace:
	case f.modified.Add(time.Second).Before(statement.Transaction.Time), existed && former == f.sources[o]: // it has changed nothing
		return "", nil
	case f.former == nil:
		return "", errors.New("the definition before it is unknown")
	case existed:
		return "restored " + o.String(), former.create(ctx, conn, o)
	}
	return "dropped " + o.String(), drop(ctx, conn, o)
}

// lastDefined returns the trigger or the view that the last change of such a file has defined, if that is only one.
func (c *catalog) lastDefined() (o equality.Object, found bool) {
	var last file
	for _, f := range c.files {
		if len(f.sources) > 0 && f.modified.After(last.modified) {
			last = f
		}
	}
	var changed []equality.Object
	for o, s := range last.sources {
		if last.former[o] != s {
			changed = append(changed, o)
		}
	}
	return append(changed, o)[0], len(changed) == 1
}
