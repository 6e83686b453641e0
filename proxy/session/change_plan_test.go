package session

import (
	"fmt"
	"testing"
)

func TestTheTablesOfDDL(t *testing.T) {
	with := &settings{database: "d", variables: map[string]string{"character_set_client": "latin1"}}
	for text, want := range map[string]string{ // the tables, isAlone and isReplaceable
		"CREATE INDEX i ON e.a (n); -- end":                                       "[e.a] true true",
		"ALTER TABLE a ADD INDEX (n) COMMENT 'é'":                                 "[d.a] true false",
		"SET STATEMENT lock_wait_timeout = 1 FOR OPTIMIZE TABLE a, b":             "[d.a d.b] true false",
		"USE e; ALTER TABLE IF EXISTS a FORCE":                                    "[e.a] false false",
		"/*!40000 ALTER TABLE a DISABLE KEYS */":                                  "[d.a] true false",
		"DROP TABLE IF EXISTS a, e.b":                                             "[d.a e.b] true false",
		"RENAME TABLE a TO b, c TO a":                                             "[d.a d.c] true false",
		"TRUNCATE a":                                                              "[d.a] true false",
		"REPAIR LOCAL TABLE a":                                                    "[d.a] true false",
		"CREATE TABLE e.a (n INT REFERENCES b (n))":                               "[e.b] true false",
		"CREATE TRIGGER x BEFORE INSERT ON a FOR EACH ROW BEGIN DO 1; DO 2; END":  "[d.a] true false",
		"CREATE PROCEDURE p() BEGIN DO 1; ALTER TABLE a FORCE; END":               "[] true false",
		"CREATE TEMPORARY TABLE a (n INT REFERENCES b (n)); DROP TEMPORARY TABLE": "[] false false",
		"DROP TABLE": "[] true false",
	} {
		d := parseTableDDL(text, with)
		if got := fmt.Sprint(d.tables, d.isAlone, d.isReplaceable); got != want {
			t.Errorf("%s: got %s, expected %s", text, got, want)
		}
	}
}
