package session

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
	"holdfast/internal/rules/schemachange"
	"holdfast/proxy/statement"
)

// tableDDL is what the text of a query shows of its DDL on tables.
type tableDDL struct {
	tables        []sqltext.TableName // that it changes; for a new table, its parents
	changes       []schemachange.Change
	addsRelation  bool
	isAlone       bool // the query has no other statement, so it commits before it does anything else
	isReplaceable bool // changes say all that the query does
	isCreateIndex bool
}

// parseTableDDL reads a query with the settings of its session.
func parseTableDDL(text string, with *settings) tableDDL {
	var d tableDDL
	mode, database, count, hasPrefix := with.variables["sql_mode"], with.database, 0, false
	for rest := text; rest != ""; {
		var first string
		first, rest = sqltext.Cut(rest, mode)
		head := sqltext.SplitHead(first, mode, 16)
		if head.At(0).Text == "" {
			continue
		}
		if count++; head.StartsWith("SET STATEMENT") {
			s := sqltext.Split(first, mode)
			first, hasPrefix = s[s.Index("FOR")+1:].String(), true
			head = sqltext.SplitHead(first, mode, 16)
		}
		if head.StartsWith("USE") {
			database = head.At(1).Name()
		}
		if !head.StartsWith("ALTER", "CREATE", "DROP", "OPTIMIZE", "TRUNCATE", "RENAME", "ANALYZE", "REPAIR") {
			continue
		}
		s := sqltext.Split(first, mode)
		kind := slices.IndexFunc(s, isKindOfObject)
		d.tables = append(d.tables, findTables(s, kind, database)...)
		d.changes = append(d.changes, schemachange.Parse(first, mode, database)...)
		d.addsRelation = d.addsRelation || s.Index("REFERENCES") >= 0
		d.isCreateIndex = s.StartsWith("CREATE")
		if s.StartsWith("CREATE", "ALTER") && s.At(kind).Is("TRIGGER", "PROCEDURE", "FUNCTION", "EVENT", "PACKAGE") {
			break // the rest can be its body, which does not run now
		}
	}
	d.isAlone = count == 1
	// A job has its names in UTF-8.
	isUTF8 := strings.HasPrefix(with.variables["character_set_client"], "utf8") ||
		!strings.ContainsFunc(text+database, func(c rune) bool { return c >= utf8.RuneSelf })
	d.isReplaceable = d.isAlone && !hasPrefix && len(d.changes) > 0 && isUTF8
	return d
}

func isKindOfObject(t sqltext.Token) bool {
	return t.Kind == sqltext.Word && t.Is("TABLE", "TABLES", "INDEX", "TRIGGER", "VIEW", "PROCEDURE", "FUNCTION", "EVENT", "PACKAGE",
		"TEMPORARY", "SEQUENCE", "DATABASE", "SCHEMA", "USER", "ROLE", "SERVER", "PREPARE", "SELECT", "UPDATE", "DELETE")
}

// findTables returns the tables of one statement. kind is the index of the keyword for the kind of its object.
func findTables(s sqltext.Tokens, kind int, database string) (tables []sqltext.TableName) {
	nameAt := func(s sqltext.Tokens, at int) sqltext.TableName {
		if s.Has(at+1, ".") {
			return sqltext.TableName{Database: s.At(at).Name(), Table: s.At(at + 2).Name()}
		}
		return sqltext.TableName{Database: database, Table: s.At(at).Name()}
	}
	switch at := s.Skip(kind+1, "IF EXISTS", "IF NOT EXISTS"); {
	case s.StartsWith("TRUNCATE"):
		tables = append(tables, nameAt(s, s.Skip(1, "TABLE")))
	case s.At(kind).Is("INDEX", "TRIGGER") && s.Index("ON") > 0:
		tables = append(tables, nameAt(s, s.Index("ON")+1))
	case !s.At(kind).Is("TABLE", "TABLES"):
	case s.StartsWith("ALTER"):
		tables = append(tables, nameAt(s, at))
	case s.StartsWith("CREATE"):
		database = nameAt(s, at).Database // a parent without a database is in that of its child
		for i, t := range s {
			if t.Kind == sqltext.Word && t.Is("REFERENCES") {
				tables = append(tables, nameAt(s, i+1))
			}
		}
	default:
		items, _ := s[at:].List()
		for _, item := range items {
			tables = append(tables, nameAt(item, 0))
		}
	}
	return slices.DeleteFunc(tables, func(t sqltext.TableName) bool { return t.Database == "" || t.Table == "" })
}

// isForJobs reports whether the form of a query lets jobs do its work.
func (d tableDDL) isForJobs() bool {
	return d.isReplaceable && (d.changes[0].IsOptimize || len(d.changes[0].Indexes) > 0)
}

// hasFormWithoutStall reports whether the server accepts ALGORITHM in the query.
func (d tableDDL) hasFormWithoutStall() bool {
	return d.isReplaceable && !d.changes[0].IsOptimize && !slices.ContainsFunc(sqltext.Split(d.changes[0].Clauses(), ""),
		func(t sqltext.Token) bool {
			return t.Kind == sqltext.Word && t.Is("PARTITION", "PARTITIONING", "TABLESPACE")
		})
}

// isGranted reports whether the rows of SHOW GRANTS allow both the query and the last statement of its job.
func (d tableDDL) isGranted(grants [][]string) bool {
	needed := []string{"ALTER"}
	if d.changes[0].IsOptimize {
		needed = []string{"SELECT", "INSERT"}
	} else if d.isCreateIndex {
		needed = append(needed, "INDEX")
	}
	return !slices.ContainsFunc(d.changes, func(c schemachange.Change) bool {
		return slices.ContainsFunc(needed, func(privilege string) bool { return !ddl.IsGranted(grants, c.Table, privilege) })
	})
}

// findStall returns the first table on which the changes may stop the writes, and whether jobs can do all of them.
func findStall(changes []schemachange.Change, tables map[sqltext.TableName]schemachange.Table) (sqltext.TableName, bool) {
	large, isAvoidable := sqltext.TableName{}, true
	for _, c := range slices.Backward(changes) {
		t := tables[c.Table]
		if method, _ := schemachange.Choose(c, t, nil); method != schemachange.AsItIs {
			large = c.Table
		}
		t.IsLarge = true // the client gets one answer for all its tables
		method, _ := schemachange.Choose(c, t, nil)
		isAvoidable = isAvoidable && method == schemachange.NodeByNode
	}
	return large, isAvoidable && large.Table != ""
}

// canAwaitJobs reports whether DDL in a session commits its transaction, and then runs on all nodes.
func canAwaitJobs(st *state) bool {
	isReadOnly := st.variables["tx_read_only"] == "ON" // READ ONLY of one transaction ends with the commit
	isLocal := slices.ContainsFunc(st.held, func(h statement.Holding) bool {
		return h.Class == statement.SystemVariable && slices.Contains([]string{"wsrep_on", "wsrep_osu_method", "sql_log_bin"}, h.Name)
	})
	return !isReadOnly && !isLocal && !st.hasLockedTables && !st.holds(statement.ReadLock)
}

// allowsInPlace is false for a session that would copy the table in the last statement, or refuse a build.
func allowsInPlace(st *state) bool {
	return !slices.Contains([]string{"COPY", "INSTANT"}, st.variables["alter_algorithm"]) && st.variables["old_alter_table"] != "COPY"
}

// jobResult is what a reading of a job means for its statement.
type jobResult byte

const (
	jobRuns jobResult = iota
	jobReady
	jobVanished
	jobDeclined // the statement runs without it
	jobFailed   // the client gets its error
	jobUnserved // no service has looked at it
)

// judgeJob follows [schemachange.Job.Update]. isLate is whether a service should have admitted the job by now.
func judgeJob(j schemachange.Job, isLate bool) jobResult {
	isOver, number := j.IsExpired || j.State == schemachange.Ended, j.Failure.Number
	switch {
	case number != 0 && j.Kind == schemachange.Prepare:
		return jobDeclined
	case isOver && (schemachange.IsRefusedAlgorithm(number) || number == mysql.ER_TABLEACCESS_DENIED_ERROR):
		return jobDeclined
	case isOver && number != 0:
		return jobFailed
	case isOver:
		return jobVanished
	case j.State == schemachange.Ready:
		return jobReady
	case j.State == schemachange.Requested && isLate:
		return jobUnserved
	}
	return jobRuns
}

// optimizeResult returns a query with the result of OPTIMIZE TABLE. So the server encodes it for the client's character set and protocol.
func optimizeResult(changes []schemachange.Change) string {
	const row = "SELECT CAST(%s AS CHAR(128)) `Table`, CAST('optimize' AS CHAR(10)) Op, CAST('%s' AS CHAR(10)) Msg_type, " +
		"CAST('%s' AS CHAR(98304)) Msg_text"
	var rows []string
	for _, c := range changes {
		name := literal("", c.Table.Database+"."+c.Table.Table)
		rows = append(rows, fmt.Sprintf(row, name, "note", "Table does not support optimize, doing recreate + analyze instead"),
			fmt.Sprintf(row, name, "status", "OK"))
	}
	return fmt.Sprint(unlimited, strings.Join(rows, " UNION ALL "), " LIMIT ", len(rows))
}

// stallError is the answer to a change that --refuse-stalls prevents.
func stallError(code uint16, table sqltext.TableName) *mysql.MyError {
	return &mysql.MyError{Code: code, State: "0A000", Message: fmt.Sprint("holdfast-proxy: this change of the large table ", table,
		" would stop all writes of the cluster, and the proxy runs with --refuse-stalls; run it with holdfast-cluster alter on a node")}
}
