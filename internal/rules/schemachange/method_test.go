package schemachange

import (
	"math/rand/v2"
	"strings"
	"testing"

	"holdfast/internal/base/sqltext"
)

const orders = "CREATE TABLE `orders` (\n  `id` int(11) NOT NULL,\n  `customer` int(11) NOT NULL,\n  `note` text DEFAULT NULL,\n" +
	"  PRIMARY KEY (`id`),\n  KEY `customer` (`customer`),\n" +
	"  CONSTRAINT `buyer` FOREIGN KEY (`customer`) REFERENCES `customers` (`id`)\n) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4"

func TestChooseWithoutTrial(t *testing.T) {
	for statement, want := range map[string]Method{
		"CREATE INDEX `i` ON `orders` (`id`, note(10) DESC);":                         NodeByNode,
		"create index if not exists i using btree on shop.orders (id) comment 'a'":    NodeByNode,
		"CREATE INDEX i ON orders (id) ALGORITHM=INPLACE LOCK=NONE":                   NodeByNode,
		"CREATE INDEX i ON orders (id) LOCK NONE ALGORITHM COPY":                      Stall,
		"/* app */ ALTER TABLE orders ADD KEY (id), ADD INDEX i (customer) -- a note": NodeByNode,
		"ALTER ONLINE TABLE IF EXISTS orders WAIT 5 ADD KEY (id), LOCK=NONE":          NodeByNode,
		"OPTIMIZE TABLE orders":                                    NodeByNode,
		"ALTER TABLE orders ENGINE = InnoDB":                       NodeByNode,
		"CREATE UNIQUE INDEX i ON orders (id)":                     Stall,
		"CREATE FULLTEXT INDEX i ON orders (note)":                 Stall,
		"CREATE OR REPLACE INDEX i ON orders (id)":                 Stall,
		"CREATE INDEX Customer ON orders (id)":                     Stall,
		"ALTER TABLE orders ADD KEY i (id), ADD KEY I (customer)":  Stall,
		"ALTER TABLE orders ADD KEY (id) USING HASH":               Stall,
		"ALTER TABLE orders ADD KEY (id), ADD n INT":               Stall,
		"ALTER TABLE orders ADD KEY (id) PARTITION BY KEY (id)":    Stall,
		"ALTER TABLE orders ENGINE=Aria":                           Stall,
		"ALTER TABLE orders ADD KEY (id), ALGORITHM=INSTANT":       AsItIs,
		"ALTER TABLE orders DROP INDEX customer, ALGORITHM=COPY":   Stall,
		"DROP INDEX `PRIMARY` ON orders":                           Stall,
		"DROP INDEX customer ON orders":                            AsItIs,
		"ALTER TABLE orders DROP FOREIGN KEY buyer, RENAME TO old": AsItIs,
		"ALTER TABLE orders ADD KEY (id); DROP TABLE customers":    "",
		"ALTER TABLE orders /*!999999 ADD KEY (id) */":             "",
		"OPTIMIZE LOCAL TABLE orders":                              "",
		"ALTER USER orders ACCOUNT LOCK":                           "",
		"CREATE TABLE orders (id INT, INDEX (id))":                 "",
	} {
		var got Method
		if changes := Parse(statement, "", "shop"); len(changes) == 1 {
			table := Table{Name: sqltext.TableName{Database: "shop", Table: "orders"}, Definition: orders}
			if small, _ := Choose(changes[0], table, nil); small != AsItIs || changes[0].Table != table.Name {
				t.Errorf("%s: %s of the small table %s", statement, small, changes[0].Table)
			}
			table.IsLarge = true
			got, _ = Choose(changes[0], table, nil)
		}
		if got != want {
			t.Errorf("%s: the method is %q, want %q", statement, got, want)
		}
	}
}

// TestParseAnything: any client can send any text, and what it names stays one name in the statement of the service.
func TestParseAnything(t *testing.T) {
	starts := []string{"ALTER TABLE t", "ALTER TABLE t ADD INDEX", "CREATE INDEX", "CREATE INDEX i ON t", "DROP INDEX", "OPTIMIZE TABLE", "ALTER"}
	pieces := strings.Fields("( ( ) ) , a `a``;b` 'x''y' 5 . = ON USING BTREE COMMENT DESC LOCK ALGORITHM IF NOT EXISTS WAIT ADD KEY IGNORED DROP")
	random, table := rand.New(rand.NewPCG(1, 2)), Table{Definition: orders, IsLarge: true}
	for range 20_000 {
		text := starts[random.IntN(len(starts))]
		for range random.IntN(7) {
			text += " " + pieces[random.IntN(len(pieces))]
		}
		for _, c := range Parse(text, "", "shop") {
			c.triedClauses(table)
			if method, _ := Choose(c, table, nil); method == NodeByNode && len(sqltext.Statements(NewJob(c, method).BuildStatement())) != 1 {
				t.Fatalf("%s gives %s", text, NewJob(c, method).BuildStatement())
			}
		}
	}
}

func TestWithoutWorkIndexes(t *testing.T) {
	const work = "  KEY `holdfast_0123456789abcdef_1` (`customer`,`id`) COMMENT 'a,'"
	for _, definition := range []string{
		strings.Replace(orders, "  CONSTRAINT", work+",\n"+work+",\n  CONSTRAINT", 1), strings.Replace(orders, "\n) ", ",\n"+work+"\n) ", 1),
	} {
		if got := WithoutWorkIndexes(definition); got != orders {
			t.Errorf("got %s", got)
		}
	}
}

func TestClausesHaveNoComment(t *testing.T) {
	c := Parse("ALTER TABLE orders /* change total to bigint */ MODIFY total -- a note\n DECIMAL(9,2) DEFAULT -1.5e0", "", "shop")[0]
	if want := "MODIFY total DECIMAL(9,2) DEFAULT -1.5e0"; c.Clauses() != want {
		t.Errorf("got %q, want %q", c.Clauses(), want)
	}
}
