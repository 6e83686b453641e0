package cluster

import (
	"strconv"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
)

const statusQuery = "SET STATEMENT wsrep_sync_wait=0 FOR SELECT LOWER(variable_name), variable_value, UNIX_TIMESTAMP(), @@wsrep_on " +
	"FROM information_schema.global_status " +
	"WHERE variable_name IN ('uptime','threads_connected','wsrep_ready','wsrep_cluster_conf_id','innodb_deadlocks'," +
	"'wsrep_incoming_addresses','wsrep_evs_state','wsrep_cluster_weight'," +
	"'wsrep_last_committed','wsrep_local_bf_aborts','wsrep_local_cert_failures') OR variable_name NOT LIKE '%temporary%' AND " +
	"LEFT(variable_name, 8) IN ('com_alte','com_anal','com_crea','com_drop','com_opti','com_rena','com_repa','com_trun') LIMIT 200"

// Conflicts are the counters of a server that show why it has rolled a transaction back.
type Conflicts struct {
	Definitions      int64 // DDL that has begun
	EndedDefinitions int64 // an earlier value of Definitions, whose DDL no longer runs. Only the watcher sets it.
	Aborts           int64 // by Galera
	RowDeadlocks     int64

	lastCommitted int64
	advances      int // readings with a new commit since the last new DDL
}

// follow returns the counters with what the reading before them adds. The server counts DDL when it begins, and the aborts can come
// much later. No counter shows its end, but Galera commits nothing while DDL runs. One new commit would not prove the end: it can be
// a write that was ordered before the DDL, or the first of two statements.
func (c Conflicts) follow(last Conflicts) Conflicts {
	const advancesAfterEnd = 3
	c.EndedDefinitions = last.EndedDefinitions
	if c.Definitions != last.Definitions {
		return c
	}
	if c.advances = last.advances; c.lastCommitted != last.lastCommitted {
		c.advances++
	}
	if c.advances >= advancesAfterEnd {
		c.EndedDefinitions = c.Definitions
	}
	return c
}

// ReadConflicts reads the counters.
func (s *Server) ReadConflicts() (Conflicts, error) {
	result, err := s.Exec(statusQuery)
	return parseStatus(result.Rows).conflicts, err
}

// Conflicts returns a recent result of [Server.ReadConflicts]. The watcher renews it every second.
func (c *Cluster) Conflicts() Conflicts { return *c.conflicts.Load() }

// observeSignal reads the signal of a server. Only the loss of the connection is an error.
func (w *watcher) observeSignal(s *Server) error {
	began := time.Now()
	present, err := s.readOrigin()
	if err != nil {
		return s.unlessAlive(err)
	}
	w.update(func(e *evidence) {
		if s.Node == e.node && began.After(e.seenAt) {
			e.signal, e.seenAt = present.signal, began
		}
	})
	return nil
}

// unlessAlive returns nil for an error of the server after which the connection still answers.
func (s *Server) unlessAlive(err error) error {
	if Code(err) != 0 {
		_, err = s.Run([]byte{mysql.COM_PING})
	}
	return err
}

// observe is like observeSignal, but also reads the status.
func (w *watcher) observe(s *Server) error {
	began := time.Now()
	if err := w.observeSignal(s); err != nil {
		return err
	}
	result, err := s.Exec(statusQuery)
	if err != nil && Code(err) != mysql.ER_UNKNOWN_COM_ERROR {
		return s.unlessAlive(err)
	}
	o := parseStatus(result.Rows)
	o.isOutside = o.isOutside || err != nil
	w.update(func(e *evidence) {
		if s.Node != e.node || began.Before(w.observedAt) {
			return
		}
		if w.observedNode != s.Node {
			w.observed = observation{}
		}
		if e.note(w.observed, o, time.Now()); err == nil {
			o.conflicts = o.conflicts.follow(w.observed.conflicts)
			w.observed, w.observedNode, w.observedAt = o, s.Node, began
			w.membership.Store(&o.membership)
			w.conflicts.Store(&o.conflicts)
			w.lease.counted = ddlCount{definitions: o.conflicts.Definitions, isKnown: true}
		}
	})
	if w.HasList() && !o.isOutside {
		w.directory.noteMembers(o.members, s.target, began)
	}
	return nil
}

func parseStatus(rows [][]string) observation {
	var o observation
	for _, row := range rows {
		if len(row) != 4 {
			continue
		}
		number, _ := strconv.ParseInt(row[1], 10, 64)
		switch row[0] {
		case "uptime":
			now, _ := strconv.ParseInt(row[2], 10, 64)
			o.started, o.uptime = now-number, time.Duration(number)*time.Second
		case "threads_connected":
			o.connections = int(number)
		case "wsrep_ready":
			o.isOutside = row[3] == "1" && !strings.EqualFold(row[1], "ON")
		case "wsrep_cluster_conf_id":
			o.membership = row[1]
		case "wsrep_incoming_addresses":
			o.members = row[1]
		case "wsrep_evs_state":
			o.isOperational = row[1] == "OPERATIONAL"
		case "wsrep_cluster_weight":
			o.weight = number
		case "wsrep_last_committed":
			o.conflicts.lastCommitted = number
		case "innodb_deadlocks":
			o.conflicts.RowDeadlocks = number
		case "wsrep_local_bf_aborts", "wsrep_local_cert_failures":
			o.conflicts.Aborts += number
		default:
			o.conflicts.Definitions += number
		}
	}
	return o
}
