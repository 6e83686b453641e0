package transfer

import (
	"strings"
	"testing"

	"holdfast/internal/base/sqltext"
)

func TestParseTables(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("ä", 64)
	for _, c := range []struct{ name, as, want string }{
		{"`my.db`.`t`", "", "the table `my.db`.t"},
		{"my db.a.b", "", "the table `my db`.`a.b`"},
		{"`a``b`.c", "`x.y`", "the table `a``b`.`x.y`"},
		{"shop.t", "shop.x", "the table shop.x"},
		{"shop.\x1b[2J", "", `the table shop."\x1b[2J"`},
		{long + "." + long, "", "the table " + long + "." + long},
		{"shop." + long + "a", "", "has 65 characters"},
		{"`shop.t`", "", "write DATABASE.TABLE"},
		{"`shop`t", "", "write DATABASE.TABLE"},
		{".t", "", "write DATABASE.TABLE"},
		{"shop.", "", "write DATABASE.TABLE"},
		{"shop.`t", "", "closing backquote"},
		{"shop.t ", "", "ends with a blank"},
		{"shop.\xe4", "", "not in UTF-8"},
		{"shop.t", "😀", "does not allow"},
		{"shop.t", "holdfast_restoring_1_db1", "incomplete table"},
		{"holdfast_proxy.marks", "", "belongs to holdfast-proxy"},
		{"shop.t", "holdfast_proxy.marks", "belongs to holdfast-proxy"},
	} {
		r, err := ParseTables([]string{c.name}, c.as)
		if err != nil && !strings.Contains(err.Error(), c.want) || err == nil && r.String() != c.want {
			t.Errorf("%q as %q: got %v, %v; want %s", c.name, c.as, r.Names, err, c.want)
		}
	}
}

// TestTemporaryNames: two nodes restore tables of the same database at the same time. Neither may
// delete a table that the other one has not completed.
func TestTemporaryNames(t *testing.T) {
	t.Parallel()
	nodes := []string{"db1", "1_db1", "DB2", strings.Repeat("x", 64) + "1", strings.Repeat("x", 64) + "2"}
	for _, node := range nodes {
		name := temporaryName("shop", node, 1234567)
		if _, err := sqltext.ParseName(name.Table); err != nil {
			t.Error(err)
		}
		for _, other := range nodes {
			if isTemporaryOf(other, name) != (other == node) {
				t.Errorf("the table %s of %s is taken for one of %s: %v", name, node, other, other != node)
			}
		}
	}
}
