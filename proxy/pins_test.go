package main

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/rules/commitmark"
)

func (f *fixture) pinned(reason string) string {
	return f.metric(fmt.Sprintf("pinned_sessions{reason=%q}", reason))
}

func TestAPinEndsWithItsCause(t *testing.T) {
	f := startProxy(t)
	for _, test := range []struct{ pins, keeps, ends, reason string }{
		{"SELECT GET_LOCK('DB', 0)|DO GET_LOCK('DB', 0)", "DO RELEASE_LOCK('DB')|DO RELEASE_LOCK('other')",
			"DO RELEASE_LOCK(DATABASE())", "named_lock"},
		{"execute: SELECT GET_LOCK(?, 0)", "DO 1", "execute: SELECT RELEASE_LOCK(?)", "named_lock"},
		{"DO GET_LOCK(DATABASE(), 0)", "DO RELEASE_LOCK('other')", "DO RELEASE_ALL_LOCKS()", "named_lock"},
		{"CREATE TEMPORARY TABLE a (i INT)|CREATE TEMPORARY TABLE DB.b (i INT)", "DROP TABLE DB.a|INSERT INTO b VALUES (1)",
			"DROP TEMPORARY TABLE b", "temporary_table"},
		{"SET @text = 'SELECT 1'|PREPARE s FROM @text", "EXECUTE s", "DEALLOCATE PREPARE S", "sql_prepare"},
		{"SELECT @a := 1|SELECT 1 INTO @b", "SET @a = NULL", "SET @b = 0", "user_variable"},
		{"SET timestamp = 1000", "DO 1", "SET timestamp = DEFAULT", "system_variable"},
		{"LOCK TABLES counter READ", "DO 1", "UNLOCK TABLES", "locked_tables"},
		{"START TRANSACTION WITH CONSISTENT SNAPSHOT", "SELECT * FROM t", "COMMIT", "snapshot"},
		{"HANDLER t OPEN", "DO 1", "reset: ", "unknown_statement"},
	} {
		steps := func(text string) []string { return strings.Split(strings.ReplaceAll(text, "DB", f.name), "|") }
		c := f.connect(modern)
		f.doAll(c, "INSERT INTO t (v) VALUES (1)")
		id := fmt.Sprint(c.end.InsertID)
		f.doAll(c, append(append(steps(test.pins), steps(test.keeps)...), "ping: ")...)
		f.expect(test.pins, f.pinned(test.reason), "1")
		f.doAll(c, append(steps(test.ends), "ping: ")...)
		f.expect(test.ends, f.pinned(test.reason), "0")
		f.failOver()
		if test.ends == "reset: " {
			id = "0"
		}
		f.expect("after "+test.ends, c.do("SELECT LAST_INSERT_ID()"), id)
		c.quit()
	}
}

func TestWhatLeavesNothingDoesNotPin(t *testing.T) {
	f := startProxy(t)
	f.createRoutines()
	c := f.connect(modern)
	for _, step := range []string{
		"SELEC 1", "XA START", "SELECT @a := FROM", "SET nothing = 1", "SET GLOBAL read_only = 1",
		"CREATE TEMPORARY TABLE counter SELECT nothing",
		"CREATE PROCEDURE p() BEGIN SET @a = 1; CREATE TEMPORARY TABLE x (i INT); END", "PREPARE s FROM 'SELECT nothing'",
		"CALL results()",
		"SELECT bump()", "SET time_zone = REVERSE('00:10+')", "SET NAMES utf8mb4; SET autocommit = 1", "SET @n = 1",
		"EXECUTE IMMEDIATE 'DO 1'",
		"SET character_set_server = 'latin1'", "SET collation_server = 'utf8mb4_unicode_ci'", "SET sql_mode = 'ANSI'",
		"DROP TABLE IF EXISTS x",
		"SET @@session_track_system_variables = CONCAT(@@session_track_system_variables, ',sql_mode'), NAMES latin1",
		"/*!80000 SET @@x = 1 */",
		// The logins of Node's mariadb, and of Connector/J 3.5, use these functions.
		"SET @@session_track_system_variables = IF(FIND_IN_SET('time_zone', @@session_track_system_variables), '*', " +
			"CONCAT_WS(',', NULLIF(@@session_track_system_variables, ''), 'time_zone')), NAMES utf8mb4",
		"SET sql_mode = CONCAT(@@sql_mode, ',STRICT_TRANS_TABLES'), session_track_system_variables = CONCAT('tx_isolation', " +
			"IF(LOCATE('*', LOWER(REPLACE(@@session_track_system_variables, ' ', ''))) > 0, ',last_gtid', '')), session_track_schema = 1",
	} {
		c.do(step)
		f.doAll(c, "DO 1")
		const query = "SELECT @@time_zone, @@collation_server, @@character_set_client, @@session_track_system_variables, @n"
		expected := f.doAll(c, query)
		f.cutSessions()
		f.expect(step, c.do(query), expected)
		if c.problem != "" {
			c = f.connect(modern)
		}
	}
}

func TestWhatStoredCodeLeavesIsNotLostSilently(t *testing.T) {
	f := startProxy(t)
	inNames := func(sql string) string { return strings.ReplaceAll(sql, "NAME", f.name) }
	for _, sql := range []string{
		"CREATE FUNCTION DB.locks_NAME() RETURNS INT DETERMINISTIC RETURN get_lock(CONCAT(UUID()), 0)",
		"CREATE PROCEDURE DB.calls_NAME() DO `locks_NAME`()",
		"CREATE PROCEDURE DB.harmless_NAME() BEGIN DECLARE n INT; SELECT 1 INTO n; DO 'no_locks_NAME', 'a@b', @only_read, @@sql_mode; END",
		"CREATE PROCEDURE DB.counts_NAME() SELECT COUNT(*) INTO @a FROM counter",
		"CREATE FUNCTION DB.assigns_NAME() RETURNS INT DETERMINISTIC RETURN @a := 7",
		"CREATE TABLE DB.jobs_NAME (id INT PRIMARY KEY)", "CREATE TABLE DB.runs_NAME (id INT PRIMARY KEY)",
		"CREATE TRIGGER DB.takes BEFORE INSERT ON DB.jobs_NAME FOR EACH ROW CALL calls_NAME()",
		"CREATE TRIGGER DB.sets BEFORE INSERT ON DB.runs_NAME FOR EACH ROW SET @a = NEW.id",
	} {
		f.runAsRoot(inNames(sql))
	}
	for step, expected := range map[string]string{
		"SELECT locks_NAME()": closed, "CALL NAME.CALLS_NAME": closed, "INSERT INTO jobs_NAME VALUES (1)": closed,
		"DO RELEASE_ALL_LOCKS(); CALL calls_NAME()": closed, "CALL calls_NAME()|DO RELEASE_ALL_LOCKS()": "1", "CALL harmless_NAME()": "1",
		"CALL counts_NAME()|DO RELEASE_ALL_LOCKS()": closed, "SELECT assigns_NAME()": closed,
		"SET STATEMENT max_statement_time = 100 FOR INSERT INTO runs_NAME VALUES (1)": closed,
	} {
		c := f.connect(classic)
		f.doAll(c, strings.Split(inNames(step), "|")...)
		f.failOver()
		f.expect(step, c.do("SELECT 1"), expected)
	}
	c := f.connect(classic)
	f.onCommand("COMMIT", true, cutLink)
	f.expect("a write whose commit is in doubt", c.do(inNames("INSERT INTO jobs_NAME VALUES (2)")), closed)
	f.doAll(f.connect(classic), inNames("SELECT locks_NAME()"))
	await(t, "the pin shows", func() bool { return f.pinned("named_lock") == "1" })

	// Without the procedure, a routine counts as one that takes a lock if the account cannot read its text, as in MariaDB 10.11.
	direct := f.connectDirectly(classic)
	visible := must(new(commitmark.Routines).Update(func(callees string) (rows [][]string, _ error) {
		for row := range strings.SplitSeq(f.doAll(direct, commitmark.RoutinesQuery(callees, false)), ";") {
			rows = append(rows, strings.Split(row, ","))
		}
		return rows, nil
	}))
	find := func(name string) commitmark.Effect { return visible.Find(strings.ToUpper(inNames(name))) }
	isHidden := f.doAll(direct,
		inNames("SELECT routine_definition IS NULL FROM information_schema.routines WHERE routine_name = 'harmless_NAME'"))
	f.expect("effects", fmt.Sprint(find("harmless_NAME"), find("jobs_NAME"), find("runs_NAME"), find("counter")), isHidden+" 1 4 0")
}

func TestAReplayTakesNoLockThatWasRefused(t *testing.T) {
	f := startProxy(t)
	leader, c, lock := f.connect(classic), f.connect(classic), "'"+f.name+"'"
	f.doAll(leader, "DO GET_LOCK("+lock+", 0)")
	f.expect("the lock", f.doAll(c, "BEGIN", increase, "SELECT GET_LOCK("+lock+", 0)"), "0")
	f.failOver()
	await(t, "the lock is free", func() bool { return f.read("SELECT IS_FREE_LOCK("+lock+")") == "1" })
	f.expect("the commit and the lock", c.do("COMMIT")+" "+f.read("SELECT IS_FREE_LOCK("+lock+")"), "1213 1")
}

func TestTheLogNamesThePinWithoutItsValues(t *testing.T) {
	f := startProxy(t)
	for range 3 {
		f.doAll(f.connect(classic), "SELECT @a := 'private' /* private */", "ping: ")
	}
	if log := f.log.String(); strings.Count(log, `reason=user_variable statement="SELECT @a := ?"`) != 1 || strings.Contains(log,
		"private") {
		t.Errorf("the log is:\n%s", log)
	}
	c := f.connect(classic)
	f.doAll(c, "DO GET_LOCK(DATABASE(), 0)")
	f.failOver()
	f.awaitEnd("a pinned session after a failover", c)
}

func TestColumnsAreNoFunctions(t *testing.T) {
	f := startProxy(t)
	f.runAsRoot("CREATE TABLE DB.runs (id INT PRIMARY KEY, error_count INT, found_rows INT, lastval INT)",
		"INSERT INTO DB.runs VALUES (1, 0, 0, 0)")
	c := f.connect(classic)
	f.doAll(c, "BEGIN", "UPDATE runs SET `error_count` = `error_count` + 1, found_rows = lastval")
	f.failOver()
	f.expect("the row", f.doAll(c, "COMMIT", "SELECT error_count, found_rows, lastval FROM runs"), "1,0,0")
}
