package session

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
	"holdfast/proxy/cluster"
	"holdfast/proxy/wire"
)

// Galera stops all writes while DDL runs. So the nodes do the long part of some statements beforehand, as a job, and the client's
// session waits for it. change_plan.go has the decisions, and change_jobs.go the wait.

const (
	// unlimited keeps the time limit of a session from ending a statement of the proxy.
	unlimited = "SET STATEMENT max_statement_time = 0 FOR "
	// longStall is the duration of DDL that is logged.
	longStall = time.Second
	// maxSearches limits the searches for children of one statement, each of which opens all tables of a database.
	maxSearches = 8
)

// The labels of the metric of schema changes.
const (
	changeByJob   = "job"
	changeStalled = "stalled"
	changeRefused = "refused"
)

// schemaChange is how far a request with DDL on tables has come. It outlasts a connection.
type schemaChange struct {
	tableDDL
	large      sqltext.TableName   // on which the query may stop the writes
	usesJobs   bool                // until one is declined
	built      int                 // the tables that OPTIMIZE has finished
	unprepared []sqltext.TableName // each needs a job of the kind Prepare
	mayReuse   bool                // no job works on any table, so the last Prepare of the session serves
	wait       *jobWait            // the job that the request must release

	isWithoutStall bool
	result         *prepared // the result of OPTIMIZE for an execution
}

// planChange reads the tables of a query with DDL, and sets r.change.
func (s *Session) planChange(r *request, text string) error {
	with := s.state.settings
	if r.prepared != nil {
		with = r.prepared.settings
	}
	c := &schemaChange{tableDDL: parseTableDDL(text, with)}
	if len(c.tables) == 0 {
		return nil
	}
	if p := r.prepared; p != nil && (r.command != mysql.COM_STMT_EXECUTE || p.parameters > 0 ||
		slices.ContainsFunc(parsing(), func(name string) bool { return with.variables[name] != s.state.variables[name] })) {
		c.isReplaceable = false
	}
	canWait := c.isAlone && canAwaitJobs(&s.state)
	if !canWait && !s.proxy.RefusesStalls {
		r.change = c
		return nil
	}
	err := s.readTables(c, canWait)
	if err == nil {
		err = s.hideQueries()
	}
	if err == nil && (c.usesJobs || len(c.unprepared) > 0 && s.state.inTransaction()) {
		// The server would refuse a wrong text before it commits, and before it builds anything.
		var p *prepared
		if p, err = s.prepareOwn(text); p != nil {
			s.closeOnServer(p)
		} else if code := cluster.Code(err); !cluster.IsTransient(err) && code != 0 {
			if err = nil; code != mysql.ER_MAX_PREPARED_STMT_COUNT_REACHED && code != mysql.ER_UNSUPPORTED_PS {
				c.usesJobs, c.unprepared, c.large = false, nil, sqltext.TableName{}
			}
		}
	}
	if err == nil {
		r.change = c
	}
	return err
}

// readTables finds out what a change needs. It reads the size of a table only where that decides something.
func (s *Session) readTables(c *schemaChange, canWait bool) error {
	mayUseJobs := canWait && c.isForJobs() && allowsInPlace(&s.state)
	read := schemachange.ReadDefinition
	if mayUseJobs || s.proxy.RefusesStalls && len(c.changes) > 0 {
		read = schemachange.ReadTable
	}
	tables := map[sqltext.TableName]schemachange.Table{}
	var existing []sqltext.TableName
	for _, name := range c.tables {
		if _, isRead := tables[name]; isRead {
			continue
		}
		t, err := read(s.queryForDDL, name)
		if err != nil {
			return err
		}
		if tables[name] = t; t.Definition != "" {
			existing = append(existing, name)
		}
	}
	var isAvoidable bool
	if c.large, isAvoidable = findStall(c.changes, tables); mayUseJobs && isAvoidable {
		grants, err := s.queryForDDL(unlimited + "SHOW GRANTS")
		if err != nil {
			return err
		}
		c.usesJobs = c.isGranted(grants)
	}
	if c.tables = existing; !canWait || len(existing) == 0 {
		return nil
	}
	return s.findUnprepared(c, tables)
}

// findUnprepared finds the tables on which DDL could meet a job, or deadlock the appliers.
func (s *Session) findUnprepared(c *schemaChange, tables map[sqltext.TableName]schemachange.Table) error {
	count, err := s.queryForDDL(unlimited + schemachange.CountCall)
	if len(count) == 0 { // the cluster has no procedures for jobs
		return err
	}
	if c.mayReuse = count[0][0] == "0"; !c.mayReuse {
		c.unprepared = c.tables
		return nil
	}
	isRelated := c.addsRelation || len(c.tables) > maxSearches
	for _, name := range c.tables {
		t := tables[name]
		if !isRelated && !t.HasRelations() {
			if err := t.ReadIsParent(s.queryForDDL, false); err != nil {
				return err
			}
		}
		isRelated = isRelated || t.HasRelations()
	}
	if isRelated { // the number of appliers is the same for all tables
		c.unprepared = c.tables[:1]
	}
	return nil
}

// hideQueries undoes what the proxy's queries have left in the session: a transaction, and used characteristics. It fails if the
// session is killed.
func (s *Session) hideQueries() error {
	var commands [][]byte
	if !s.state.inTransaction() && !s.state.isAutocommit() {
		commands = append(commands, wire.Query(rollback))
	}
	_, err := s.runOwn(slices.Concat(commands, s.state.characteristics(), [][]byte{wire.Query(collectReports)})...)
	return err
}

// prepareOwn prepares a statement that the client does not see.
func (s *Session) prepareOwn(text string) (*prepared, error) {
	p := &prepared{}
	s.server.AddCommand(append([]byte{mysql.COM_STMT_PREPARE}, text...))
	if err := s.server.Flush(); err != nil {
		return nil, err
	}
	switch a, err := s.readAnswer(&request{command: mysql.COM_STMT_PREPARE, preparing: p}, &output{}); {
	case err != nil:
		return nil, err
	case a.err != nil && cluster.IsConflict(a.err.Code):
		return nil, &answerError{a.err}
	case a.err != nil:
		return nil, a.err
	}
	return p, nil
}

// awaitChange waits for the jobs of a request. It returns the statement to send instead of the client's, or "". For OPTIMIZE, it
// sets r.instead.
func (s *Session) awaitChange(r *request) (string, error) {
	c := r.change
	for c.usesJobs && c.built < len(c.changes) {
		isReady, err := s.awaitJob(r, c.changes[c.built], schemachange.NodeByNode)
		switch {
		case err != nil:
			return "", err
		case !isReady:
			c.usesJobs = false
		case !c.changes[0].IsOptimize:
			return c.wait.job.LastStatement(false), nil
		default:
			c.built++
		}
		s.releaseJob(c)
	}
	if c.usesJobs {
		return "", s.answerOptimize(r)
	}
	c.isWithoutStall = s.proxy.RefusesStalls && c.large.Table != ""
	if c.isWithoutStall && !c.hasFormWithoutStall() {
		s.proxy.Metrics.SchemaChanges.Add(changeRefused, 1)
		return "", &answerError{stallError(mysql.ER_ALTER_OPERATION_NOT_SUPPORTED_REASON, c.large)}
	}
	for ; len(c.unprepared) > 0 && !s.proxy.lacksService(); c.unprepared = c.unprepared[1:] {
		isReady, err := s.awaitJob(r, schemachange.Change{Table: c.unprepared[0]}, schemachange.AsItIs)
		if err != nil {
			return "", err
		}
		if isReady { // it lasts for the next statements of the migration
			s.lastPrepare, c.wait = c.wait, nil
		}
		s.releaseJob(c)
	}
	if c.isWithoutStall {
		return c.changes[0].WithoutStall(), nil
	}
	return "", nil
}

// answerOptimize lets the server produce the result of OPTIMIZE, without anything that it replicates.
func (s *Session) answerOptimize(r *request) (err error) {
	c := r.change
	query := optimizeResult(c.changes)
	if r.sendInstead(query); r.prepared == nil {
		return nil
	}
	if c.result, err = s.prepareOwn(query); cluster.Code(err) != 0 && !cluster.IsTransient(err) {
		return &answerError{mysql.NewError(cluster.Code(err), "holdfast-proxy has rebuilt the tables, but could not prepare the result")}
	} else if err != nil {
		return err
	}
	const noCursor, once = 0, 1
	r.instead = append(binary.LittleEndian.AppendUint32([]byte{mysql.COM_STMT_EXECUTE}, c.result.serverID), noCursor, once, 0, 0, 0)
	return nil
}

// noteChange follows the answer to DDL on tables, which the server has given after some time.
func (s *Session) noteChange(c *schemaChange, a *answer, took time.Duration) {
	switch {
	case c.usesJobs:
		s.proxy.Metrics.SchemaChanges.Add(changeByJob, 1)
	case c.isWithoutStall && a.err != nil && schemachange.IsRefusedAlgorithm(int(a.err.Code)):
		s.proxy.Metrics.SchemaChanges.Add(changeRefused, 1)
		a.err = stallError(a.err.Code, c.large)
	case took >= longStall && len(c.tables) > 0:
		table := c.tables[0]
		if c.large.Table != "" {
			table = c.large
		}
		s.proxy.Metrics.SchemaChanges.Add(changeStalled, 1)
		s.proxy.Log.Warn("a schema change has stopped all writes of the cluster; holdfast-cluster alter makes most changes without that",
			"session", s.id, "user", s.login.User, "table", table.String(), "duration", took.Round(time.Millisecond))
	}
}

// endChange follows each request, however it has ended.
func (s *Session) endChange(r *request) {
	c := r.change
	if c == nil {
		return
	}
	if c.result != nil {
		s.closeOnServer(c.result)
	}
	s.releaseJob(c)
}
