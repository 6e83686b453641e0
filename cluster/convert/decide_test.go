package convert

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

// withRows returns a MyISAM table with a row for each letter.
func withRows(letters string) Copy {
	return Copy{Engine: "MyISAM", Type: "BASE TABLE", Rows: int64(len(letters)), Checksum: letters, Size: 1 << 20, Free: 1 << 30, IsFrozen: true}
}

func TestDecide(t *testing.T) {
	edited := func(edit func(*Copy)) Copy {
		c := withRows("a")
		edit(&c)
		return c
	}
	none, a, b, ab := withRows(""), withRows("a"), withRows("b"), withRows("ab")
	for _, test := range []struct {
		name         string
		copies       []Copy
		rowsOf, want string
	}{
		{"empty", []Copy{none, none, none}, "", "with the rows of db1 (0)."},
		{"one holder", []Copy{none, ab, none}, "", "with the rows of db2 (2)."},
		{"equal copies", []Copy{none, a, a}, "", "with the rows of db2 (1)."},
		{"the choice is only for different rows", []Copy{none, a, none}, "db1", "with the rows of db2 (1)."},
		{"same count", []Copy{a, b, none}, "", "different rows in shop.t (1 on db1, 1 on db2, 0 on db3); to go on, choose one of these nodes with --rows-of NODE"},
		{"a superset may undo a DELETE", []Copy{a, ab, a}, "", "different rows"},
		{"chosen", []Copy{a, ab, a}, "db2", "with the rows of db2 (2); the rows of db1 (1) are kept in the table t_db1."},
		{"chosen twin", []Copy{a, ab, a}, "db3", "with the rows of db3 (1); the rows of db2 (2) are kept in the table t_db2."},
		{"chosen empty copy", []Copy{a, b, none}, "db3", "rows of db3 (0); the rows of db1 (1) are kept in the table t_db1; the rows of db2 (1) are kept in the table t_db2."},
		{"chosen node lacks the table", []Copy{a, b}, "db3", "different rows"},
		{"dropped", nil, "", "was dropped meanwhile"},
		{"no room", []Copy{a, edited(func(c *Copy) { c.Free = 5 << 20 })}, "", "can need 7 MB in the data directory of db2, which has 5 MB free"},
		{"sequence", []Copy{edited(func(c *Copy) { c.Type = "SEQUENCE" })}, "", "its own next value on each node"},
		{"history", []Copy{edited(func(c *Copy) { c.Type = "SYSTEM VERSIONED" })}, "", "would lose its history"},
		{"merge", []Copy{edited(func(c *Copy) { c.Engine = "MRG_MyISAM" })}, "", "replace it with a view"},
		{"remote", []Copy{edited(func(c *Copy) { c.Engine = "FEDERATED" })}, "", "stores no rows in the server"},
		{"foreign key", []Copy{a, edited(func(c *Copy) { c.HasForeignKey = true })}, "", "part of a foreign key"},
	} {
		copies := map[string]Copy{}
		for i, c := range test.copies {
			copies[fmt.Sprint("db", i+1)] = c
		}
		conversion, err := decide(Table{Database: "shop", Table: "t"}, copies, test.rowsOf)
		got := conversion.describe("converted") + "."
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, test.want) {
			t.Errorf("%s: %s\nwant %s", test.name, got, test.want)
		}
	}
}

func TestSavedNameIsValid(t *testing.T) {
	got := savedName(Table{Table: strings.Repeat("ü", 64)}, "db-1.example.com")
	if utf8.RuneCountInString(got) != 64 || !strings.HasSuffix(got, "ü_db_1") {
		t.Error(got)
	}
}

func TestFindChange(t *testing.T) {
	a, thawed, altered := withRows("a"), withRows("a"), withRows("a")
	thawed.IsFrozen, altered.Shape = false, "another key"
	for name, after := range map[string]map[string]Copy{
		"truncated": {"db1": withRows("")}, "dropped": {}, "thawed": {"db1": thawed}, "altered": {"db1": altered}, "created": {"db1": a, "db2": a},
	} {
		if findChange(map[string]Copy{"db1": a}, after) == "" {
			t.Errorf("%s: no change found", name)
		}
	}
	if node := findChange(map[string]Copy{"db1": a}, map[string]Copy{"db1": a}); node != "" {
		t.Errorf("a change on %s", node)
	}
}
