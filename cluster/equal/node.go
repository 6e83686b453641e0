// Package equal keeps the nodes equal, and reports where they are not. holdfast-cluster.service runs a [Service] and a [Node]
// on each node; the commands compare and repair use a [Cluster] directly. DESIGN.md argues why this is safe.
package equal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

// Request is a question or an order for one node. Nodes of different releases read it, so fields are only added.
type Request struct {
	Do      string            `json:"do"`
	Objects []equality.Object `json:"objects,omitempty"`
	Buckets []int             `json:"buckets,omitempty"`
	Columns []string          `json:"columns,omitempty"`
	Range   keyRange          `json:"range,omitzero"`
	Number  int64             `json:"number,omitempty"`
	At      time.Time         `json:"at,omitzero"`
}

// Answer has what a request has asked for. It has no password hash, and of rows only keys and checksums.
type Answer struct {
	Error   string            `json:"error,omitempty"`
	Pulse   equality.Pulse    `json:"pulse,omitzero"` // after the server had applied all that was committed before the request
	Entries []entry           `json:"entries,omitempty"`
	Sums    []string          `json:"sums,omitempty"`
	Values  map[string]string `json:"values,omitempty"`
	Key     []string          `json:"key,omitempty"`
	Is      bool              `json:"is,omitempty"`
	At      time.Time         `json:"at,omitzero"`   // when the server has switched the vote
	IsNew   bool              `json:"new,omitempty"` // the primary key has one of the request's columns
}

// Node does the part of one node on its own server.
type Node struct {
	Socket        func() string
	NoteFile      string                                    // see [vote.File]
	NotifyCommand string                                    // what wsrep_notify_cmd must be, so that the vote ends in time
	ReadLog       func(ctx context.Context) (string, error) // the last lines of the server's log

	noteLock sync.Mutex
	catalog  catalog
}

// requestTime ends the session of a request whose server hangs.
const requestTime = 10 * time.Minute

// Answer carries out a request.
func (n *Node) Answer(ctx context.Context, r Request) Answer {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	var a Answer
	var err error
	switch r.Do {
	case "outvoted": // the server is down
		a.Is, err = n.hasLostVote(ctx, r.Number)
	case "changed":
		a.Entries = n.catalog.changedAfter(r.At, r.Objects)
	case "refused":
		var log string
		log, err = n.ReadLog(ctx)
		a.Is = slices.ContainsFunc(r.Objects, func(o equality.Object) bool { return equality.HasRefused(log, o) })
	default:
		err = n.withSession(ctx, func(conn *mariadb.Conn) error { return n.do(ctx, conn, r, &a) })
	}
	if err != nil {
		return Answer{Error: err.Error()}
	}
	return a
}

func (n *Node) do(ctx context.Context, conn *mariadb.Conn, r Request, a *Answer) (err error) {
	switch r.Do { // these must not wait for a server that lags
	case "end vote":
		return n.endVote(ctx, conn)
	case "end vote at":
		return n.switchVote(ctx, conn, r, a, equality.VoteOff)
	case "setting":
		a.Pulse, err = readPulse(ctx, conn)
		return err
	}
	if err := conn.CatchUp(ctx); err != nil {
		return err
	}
	switch r.Do {
	case "prepare vote":
		err = n.prepareVote(ctx, conn, int(r.Number))
	case "begin vote":
		return n.switchVote(ctx, conn, r, a, equality.VoteOn)
	case "summary", "list", "reread":
		err = n.answerDefinitions(ctx, conn, r, a)
	case "replicate":
		a.Is, err = n.replicateTable(ctx, conn, r.Objects)
		return err
	case "samples":
		a.Sums, err = readSamples(ctx, conn, r.Objects)
		return err
	case "bound", "sum", "hashes", "rewrite":
		return answerRows(ctx, conn, r, a)
	case "redefine", "drop":
		a.Is, err = n.catalog.answerRepair(ctx, conn, r)
		return err
	case "defaults", "set defaults":
		a.Values, err = answerDefaults(ctx, conn, r)
		return err
	case "room":
		return requireRoom(ctx, conn)
	case "pulse":
	default:
		return fmt.Errorf("this release does not have the request %q; upgrade Holdfast on all nodes", r.Do)
	}
	if err == nil {
		err = conn.CatchUp(ctx)
	}
	if err == nil {
		a.Pulse, err = readPulse(ctx, conn)
	}
	return err
}

// answerDefinitions marks the tables that a job changes on one node after another. Their indexes that are not unique do not count.
// A job can end during the reading, and it builds nothing in its first seconds, so the jobs are read first.
func (n *Node) answerDefinitions(ctx context.Context, conn *mariadb.Conn, r Request, a *Answer) error {
	altered, err := conn.Query(ctx, schemachange.LocalTablesQuery)
	if err != nil && mariadb.Number(err) != mariadb.NoSuchTable { // migrate creates it
		return err
	}
	err = n.catalog.answer(ctx, conn, r, a)
	for i, e := range a.Entries {
		isAltered := func(row []string) bool { return row[0] == e.Database && row[1] == e.Name }
		a.Entries[i].IsAltered = e.Kind == equality.Table && slices.ContainsFunc(altered, isAltered)
	}
	return err
}

// withSession gives up a lock soon, so that no statement of a client queues behind that of a comparison.
func (n *Node) withSession(ctx context.Context, use func(*mariadb.Conn) error) error {
	conn, err := mariadb.ConnectAsOwner(ctx, n.Socket(), mariadb.SessionSetup+", lock_wait_timeout = 2, innodb_lock_wait_timeout = 2")
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn)
}

// The parts of a query for [NewPulse]: a condition for SHOW GLOBAL STATUS, and a SELECT of names and values.
const (
	PulseStatus = `Variable_name IN ('wsrep_cluster_status', 'wsrep_local_state_comment', 'wsrep_cluster_conf_id', 'wsrep_replicated')
 OR ` + equality.StatementCounters
	PulseVariables = `SELECT 'version', @@version UNION ALL SELECT 'wsrep_ignore_apply_errors', @@GLOBAL.wsrep_ignore_apply_errors`
)

// NewPulse returns the pulse of a server; nil outside of the primary component.
func NewPulse(values map[string]string) *equality.Pulse {
	if values["wsrep_cluster_status"] != "Primary" {
		return nil
	}
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(values[name], 10, 64) // the server prints numbers
		return n
	}
	p := equality.Pulse{
		Version: values["version"], IsSynced: values["wsrep_local_state_comment"] == "Synced", View: number("wsrep_cluster_conf_id"),
		IsDonor: values["wsrep_local_state_comment"] == "Donor/Desynced",
		Ignores: int(number("wsrep_ignore_apply_errors")), Replicated: number("wsrep_replicated"), Alters: number("Com_alter_table"),
	}
	for name := range values {
		if strings.HasPrefix(name, "Com_") {
			p.Statements += number(name)
		}
	}
	return &p
}

func readPulse(ctx context.Context, conn *mariadb.Conn) (equality.Pulse, error) {
	values, err := conn.Values(ctx, "SHOW GLOBAL STATUS WHERE "+PulseStatus, PulseVariables)
	if p := NewPulse(values); p != nil {
		return *p, nil
	}
	return equality.Pulse{}, cmp.Or(err, errors.New("the server is not in the primary component"))
}
