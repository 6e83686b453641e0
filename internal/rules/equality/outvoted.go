package equality

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/sqltext"
)

// Ballot is Galera's vote on one write-set, as a server that has won it has logged it.
type Ballot struct {
	Seqno  int64
	Loser  string // wsrep_node_name
	Errors []int  // of the loser, with its warnings; none if the write-set has succeeded there
	// Statement is the DDL, if it has failed on this server. Otherwise the binary log has it.
	Statement string
}

var (
	voteLine = regexp.MustCompile(`^[-\d :]+\[Note\] WSREP: Member \d+\((.+)\) (?:initiates|responds to) vote on [-0-9a-f]+:(\d+),[0-9a-f]+: (.*)`)
	failLine = regexp.MustCompile(`^[-\d :]+\[ERROR\] Slave SQL: Error '.* Query: '(.*)`)
	codes    = regexp.MustCompile(`Error_code: (\d+)`)
)

// FindBallot returns the last vote in the log of a server for which a member has left. members are those that remain.
func FindBallot(log string, members []string) (b Ballot, found bool) {
	var statement string
	var seqno int64
	var ballots []Ballot
	results := map[string]string{}
	for line := range strings.Lines(log) {
		if m := failLine.FindStringSubmatch(line); m != nil {
			statement, _, _ = strings.Cut(m[1], "', Internal MariaDB error code")
		}
		m := voteLine.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		if n, _ := strconv.ParseInt(m[2], 10, 64); n != seqno { // the pattern has digits
			seqno, ballots, results = n, nil, map[string]string{}
		}
		ballot := Ballot{Seqno: seqno, Loser: m[1]}
		for _, code := range codes.FindAllStringSubmatch(m[3], -1) {
			n, _ := strconv.Atoi(code[1]) // the same
			ballot.Errors = append(ballot.Errors, n)
		}
		ballots, results[m[1]] = append(ballots, ballot), strings.TrimSpace(m[3])
	}
	winner := slices.IndexFunc(ballots, func(b Ballot) bool { return slices.Contains(members, b.Loser) })
	if winner < 0 {
		return Ballot{}, false
	}
	// A member that the others have not waited for has no line, but then it has succeeded where they have failed.
	b = Ballot{Seqno: seqno}
	if i := slices.IndexFunc(ballots, func(b Ballot) bool { return !slices.Contains(members, b.Loser) }); i >= 0 {
		if b = ballots[i]; results[b.Loser] == results[ballots[winner].Loser] {
			return Ballot{}, false
		}
	} else if len(ballots[winner].Errors) == 0 {
		return Ballot{}, false
	}
	if len(ballots[winner].Errors) > 0 {
		b.Statement = statement
		return b, statement != "" // else it was a change of rows
	}
	return b, true
}

// IsDenied reports whether the loser has refused the statement for lack of privileges. Appliers have all privileges, so
// only the node that has answered the client can.
func (b Ballot) IsDenied() bool {
	const database, table, column, privilege, routine, binaryLog, grant = 1044, 1142, 1143, 1227, 1370, 1419, 1698
	return slices.ContainsFunc(b.Errors, func(n int) bool {
		return slices.Contains([]int{database, table, column, privilege, routine, binaryLog, grant}, n)
	})
}

var ignoredError = regexp.MustCompile(`(?s)WSREP: Ignoring error '.*?' on query\. Default database: '(.*?)'\. Query: '(.*?)', Error_code: (\d+)`)

// HasRefused reports whether the log of a server shows that it has refused a trigger or a view for lack of privileges, while
// the vote was off. The other nodes have created the object all the same.
func HasRefused(log string, o Object) bool {
	return slices.ContainsFunc(ignoredError.FindAllStringSubmatch(log, -1), func(m []string) bool {
		code, _ := strconv.Atoi(m[3]) // the pattern has digits
		defined, _, _ := DefinedObject(m[2], m[1])
		return defined == o && Ballot{Errors: []int{code}}.IsDenied()
	})
}

var failedLine = regexp.MustCompile(`(?m)^(\d{4}-\d\d-\d\d +\d+:\d\d:\d\d) +\d+ \[Warning\] WSREP: Ignoring error `)

// LastFailure returns when DDL has last failed on a server while the vote was off; zero if its log has no such line.
func LastFailure(log string) (last time.Time) {
	for _, m := range failedLine.FindAllStringSubmatch(log, -1) {
		last, _ = time.ParseInLocation(time.DateTime, strings.Join(strings.Fields(m[1]), " "), time.Local) // then it is zero
	}
	return last
}

// DefinedObject returns the trigger or the view that a statement of the binary log defines, and whether it can have
// replaced another one.
func DefinedObject(statement, database string) (o Object, canReplace, found bool) {
	s := sqltext.SplitHead(statement, "", 32)
	at := slices.IndexFunc(s, func(t sqltext.Token) bool {
		return t.Kind == sqltext.Word && t.Is("TRIGGER", "VIEW", "TABLE", "PROCEDURE", "FUNCTION", "EVENT", "INDEX", "PACKAGE", "USER", "ROLE")
	})
	if !s.StartsWith("CREATE", "ALTER") || !s.At(at).Is("TRIGGER", "VIEW") {
		return o, false, false
	}
	name := s.Skip(at+1, "IF NOT EXISTS")
	o = Object{Kind: strings.ToLower(s[at].Text), Database: database, Name: s.At(name).Value()}
	if s.Has(name+1, ".") {
		o.Database, o.Name = o.Name, s.At(name+2).Value()
	}
	return o, s.StartsWith("ALTER", "CREATE OR REPLACE") || name > at+1, o.Database != "" && o.Name != ""
}
