package statement

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var examples = []struct {
	sql    string
	kind   Kind
	traits Trait
}{
	{"select 1;", Read, Selects},
	{"select 1 ; ;\n", Read, Selects},
	{"/* a; */ (SELECT ';', \"\\\";\", `a;`) -- ; COMMIT\n", Read, Selects},
	{"SELECT 1--1; COMMIT", Once, Selects | Mixes},
	{"DELETE FROM t; -- note", Write, EndsWithComment},
	{"COMMIT; /* note", Once, Unknown},
	{"DELETE FROM t; ; -- note", Once, 0},
	{"SELECT /*!40001 SQL_NO_CACHE */ next FROM t", Read, Selects},
	{"/*!99999 SELECT */ COMMIT", Commit, 0},
	{"/*!99999 /* */ SELECT */ COMMIT", Once, Selects | Unknown},
	{"SELECT 1 /*M!999999 ' */; COMMIT -- '", Once, Selects | Unknown},
	{"SELECT next FROM t WHERE id IN (1) AND due < NOW() FOR UPDATE SKIP LOCKED", Read, Selects | LocksRows},
	{"SELECT f() FROM t FOR UPDATE", Write, Selects | LocksRows},
	{"SELECT NEXT VALUE FOR s", Write, Selects},
	{"SELECT PREVIOUS VALUE FOR s, previous", Read, Selects | ReadsSequence},
	{"SELECT next INTO OUTFILE 'a'", Once, Selects},
	{"SELECT 1.INTO @a", Once, Selects},
	{"SELECT nextval, lastval, t.currval, t.update, t.into, connection_id, found_rows, get_lock FROM t", Read, Selects},
	{"UPDATE t SET `error_count` = `error_count` + row_count, duplicate = 1", Write, 0},
	{"SELECT @@session.error_count", Read, Selects | ReadsWarnings},
	{"DO `get_lock`('a', 1)", Read, UsesNamedLocks},
	{"SELECT last_insert_id( ), row_count /**/ ()", Read, Selects | ReadsRowCount},
	{"UPDATE t SET n = LAST_INSERT_ID(n + 1)", Write, SetsInsertID},
	{"INSERT INTO t VALUES ('IGNORE')", Write, Inserts},
	{"INSERT LOW_PRIORITY IGNORE t VALUES (1) ON DUPLICATE KEY UPDATE a = 1", Write, Inserts | Ignores | Updates},
	{"REPLACE row_count (a) VALUES (1)", Write, Inserts | Replaces},
	{"SHOW COUNT(*) WARNINGS", Read, ReadsWarnings},
	{"begin work", Begin, 0},
	{"BEGIN NOT ATOMIC COMMIT; END", Once, Unknown | Nests | Mixes},
	{"START SLAVE", Once, Unknown},
	{"COMMIT WORK AND NO CHAIN NO RELEASE", Commit, 0},
	{"COMMIT AND CHAIN", Once, 0},
	{"COMMIT RELEASE", Once, Unknown},
	{"ROLLBACK WORK TO SAVEPOINT a", RollbackTo, 0},
	{"RELEASE SAVEPOINT `a`", Savepoint, 0},
	{"SET AUTOCOMMIT := 1, @@session.sql_mode = CONCAT(@@sql_mode, ',A')", Setting, SetsVariables | SetsAutocommit},
	{"SET sql_mode = (SELECT REPLACE(@@sql_mode, 'A', '')); SET NAMES utf8", Setting, SetsVariables},
	{"SET sql_mode = TRIM(BOTH ',' FROM @@sql_mode)", Setting, SetsVariables},
	{"SET session_track_system_variables = IF(@@session_track_system_variables, '', '*')", Setting, SetsVariables | ReadsTracking},
	{"SET time_zone = 'a'; SET autocommit = 1", Once, SetsVariables | SetsAutocommit},
	{"SET sql_mode = f()", Once, SetsVariables},
	{"SET sql_mode = db.concat()", Once, SetsVariables},
	{"SET sql_mode = (SELECT a FROM v)", Once, SetsVariables},
	{"SET @a = NEXT VALUE FOR s", Once, SetsVariables},
	{"SET GLOBAL read_only = 1", Once, SetsVariables},
	{"SET @@global.read_only = 1", Once, SetsVariables},
	{"SET ROLE a", Once, SetsVariables | Unknown},
	{"SET STATEMENT max_statement_time = 1 FOR DELETE FROM t", Write, SetsVariables},
	{"SET STATEMENT max_statement_time = 1 FOR COMMIT", Once, SetsVariables | Unknown},
	{"PREPARE s FROM 'SELECT GET_LOCK(''a'', 0)'", Once, SetsVariables | Unknown},
	{"PREPARE s FROM @text", Once, SetsVariables | Unknown},
	{"EXECUTE IMMEDIATE 'SELECT ' 'GET_LOCK(1, 0)'", Once, Nests | Unknown},
	{"EXECUTE IMMEDIATE 'DO ?' USING 1", Once, Nests},
	{"ALTER TABLE a RENAME b", Once, Renames},
	{"TRUNCATE t", Once, 0},
	{"XA START 'a'", Once, Unknown},
	{"KILL QUERY 7", Once, Kills},
}

func TestClassify(t *testing.T) {
	for _, e := range examples {
		if got := Classify([]byte(e.sql), Mode{}); got.Kind != e.kind || got.Traits != e.traits {
			t.Errorf("%s: got kind %d and traits %b, expected %d and %b", e.sql, got.Kind, got.Traits, e.kind, e.traits)
		}
	}
}

func TestTheModeDecidesWhereAStringEnds(t *testing.T) {
	for sql, mode := range map[string]Mode{`DO '\'; COMMIT -- '`: {NoBackslashEscapes: true}, `DO "\"; COMMIT -- "`: {ANSIQuotes: true}} {
		if Classify([]byte(sql), Mode{}).Kind != Read || Classify([]byte(sql), mode).Kind != Once {
			t.Errorf("%s is not one statement by default, and two with %+v", sql, mode)
		}
	}
}

func TestDetails(t *testing.T) {
	for sql, expected := range map[string]Statement{
		"SET @A = -1.5, Time_Zone = 'x', @b = 'a,b'": {
			Kind: Setting, Traits: SetsVariables, Variables: []string{"time_zone"}, Constants: map[string]string{"@a": "-1.5", "@b": "'a,b'"},
			Effects: []Effect{{Holding{UserVariable, "", "@a"}, true}, {Holding{UserVariable, "", "@b"}, true}},
		},
		"SET TRANSACTION READ ONLY": {Kind: Setting, Traits: SetsVariables},
		"kill soft query 7;":        {Traits: Kills, Kill: &Kill{Verb: "KILL soft query ", ID: 7, IsQuery: true}},
		"KILL 7; DO 1":              {Traits: Kills | Mixes, First: &Statement{Traits: Kills, Kill: &Kill{Verb: "KILL ", ID: 7}}},

		"INSERT INTO `a``b`.t (n) VALUES (db.f(NOW()))": {
			Kind: Write, Traits: Inserts, Target: Table{"a`b", "t"}, Calls: []string{"T", "F"},
		},
		"CALL db.p": {Traits: Nests, Calls: []string{"P"}},
		"SET GLOBAL a = 1, b = 2, SESSION c = DEFAULT": {Traits: SetsVariables, Variables: []string{"c"}, Defaults: []string{"c"}},
	} {
		if diff := cmp.Diff(expected, Classify([]byte(sql), Mode{})); diff != "" {
			t.Errorf("%s:\n%s", sql, diff)
		}
	}
}

func TestEffects(t *testing.T) {
	classes := map[Class]string{
		UserVariable: "variable", NamedLock: "lock", TemporaryTable: "table", Prepared: "prepared", ReadLock: "read lock",
		Snapshot: "snapshot",
	}
	for sql, expected := range map[string]string{
		"SELECT 1, 2 INTO @A, @b FROM t WHERE @c":                      "+variable @a +variable @b",
		"UPDATE t SET a = @b := 1, c = @`d` := 2":                      "+variable @b +variable",
		"SET @a = @b, @c := NULL, sql_mode = (@d := '')":               "+variable @a -variable @c +variable @d",
		"SET @a = 1; DO 1":                                             "-variable @a +variable @a",
		"CALL p(@out)":                                                 "+variable @out",
		`DO GET_LOCK("it's", 0), GET_LOCK(CONCAT('a', 1), 0)`:          "+lock 'it''s' +lock CONCAT('a' ,1)",
		"DO GET_LOCK(?, ?), GET_LOCK(?, 0)":                            "+lock ? +lock",
		"SELECT GET_LOCK(md5, 0) FROM t":                               "+lock",
		"SELECT RELEASE_ALL_LOCKS()":                                   "-lock",
		"SELECT RELEASE_ALL_LOCKS() FROM t":                            "",
		"CREATE OR REPLACE TEMPORARY TABLE IF NOT EXISTS db.T (a INT)": "+table dbT",
		"DROP TEMPORARY TABLE IF EXISTS a, db.`b`":                     "-table a -table dbb",
		"CREATE TABLE t SELECT @a := 1":                                "+variable @a",
		"CREATE DEFINER = a@b TRIGGER x BEFORE DELETE ON t FOR EACH ROW SET @a := GET_LOCK('a', 0)": "",
		"PREPARE S FROM 'DO 1'":                                  "+prepared s",
		"DEALLOCATE PREPARE `S`":                                 "-prepared s",
		"FLUSH TABLES WITH READ LOCK":                            "+read lock",
		"UNLOCK TABLES":                                          "-read lock",
		"START TRANSACTION /*!40100 WITH CONSISTENT SNAPSHOT */": "+snapshot",
	} {
		var got []string
		for _, e := range Classify([]byte(sql), Mode{}).Effects {
			got = append(got, strings.TrimSpace(map[bool]string{false: "+", true: "-"}[e.Releases]+classes[e.Class]+" "+e.Database+e.Name))
		}
		if strings.Join(got, " ") != expected {
			t.Errorf("%s: got %q, expected %q", sql, got, expected)
		}
	}
}

func TestAnOutlineHasNoValues(t *testing.T) {
	for sql, expected := range map[string]string{
		"/* secret */ SELECT @a := f('secret', \"secret\", 4711, 0x5ec, x'5ec') -- secret": "SELECT @a := f(?, ?, ?, ?, x?)",
		"HANDLER `t` READ k = ('sec\\'ret'":                                                "HANDLER `t` READ k = (?",
		"DO 1; DO 'O'secret'":                                                              "DO ?",
		"DO /*M!999999 ' */ 'secret'":                                                      "DO",
	} {
		if got := Outline([]byte(sql), Mode{}); got != expected {
			t.Errorf("%s: got %q", sql, got)
		}
	}
}

// FuzzClassify: a text must end, and no statement may hide a COMMIT after it unless a quote or a comment is open.
func FuzzClassify(f *testing.F) {
	for _, e := range examples {
		f.Add(e.sql, false, false)
	}
	f.Fuzz(func(t *testing.T, sql string, noEscapes, ansi bool) {
		mode := Mode{NoBackslashEscapes: noEscapes, ANSIQuotes: ansi}
		Outline([]byte(sql), mode)
		alone := Classify([]byte(sql), mode)
		if alone.Has(Unknown) && alone.Kind != Once {
			t.Errorf("an unknown statement has the kind %d", alone.Kind)
		}
		if alone.Kind != Once && !strings.ContainsAny(sql, "'\"`/") && Classify([]byte(sql+"\n;COMMIT"), mode).Kind != Once {
			t.Error("the second statement is not seen")
		}
	})
}
