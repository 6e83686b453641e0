package convert

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/state"
)

// Conversion is what happens to one table.
type Conversion struct {
	Table  string `json:"table"`
	Engine string `json:"engine"`
	Node   string `json:"node"` // whose rows the table gets
	Rows   int64  `json:"rows"`
	Saved  []Save `json:"saved,omitempty"`
}

// Save is a copy with other rows, which becomes a replicated table of its own.
type Save struct {
	Node  string `json:"node"`
	Table string `json:"table"` // in the same database
	Rows  int64  `json:"rows"`

	isDone bool // by an interrupted run
}

// roomFactor times the size of a table must be free on each node. InnoDB needs about twice the room of MyISAM, and a node
// can have the new table, its own copy as InnoDB, the numbered rows, and the binary log.
const roomFactor = 6

// decide chooses the rows of a table. copies has the nodes with this table. rowsOf is the choice of the operator, or "".
func decide(t Table, copies map[string]Copy, rowsOf string) (Conversion, error) {
	nodes := slices.Sorted(maps.Keys(copies))
	if len(nodes) == 0 {
		return Conversion{}, fmt.Errorf("%s was dropped meanwhile; repeat this command", t)
	}
	var engine string
	var different, counts []string // the first node with each set of rows
	var size int64
	for _, node := range nodes {
		c := copies[node]
		if err := refuseKind(t, c); err != nil {
			return Conversion{}, err
		}
		if c.Engine != "InnoDB" {
			engine = c.Engine
		}
		if c.Rows > 0 && !slices.ContainsFunc(different, func(other string) bool { return copies[other].Checksum == c.Checksum }) {
			different, size = append(different, node), size+c.Size
		}
		counts = append(counts, fmt.Sprintf("%d on %s", c.Rows, node))
	}
	source := append(different, nodes[0])[0]
	if _, hasCopy := copies[rowsOf]; hasCopy && len(different) > 1 {
		source = rowsOf
	} else if len(different) > 1 {
		return Conversion{}, fmt.Errorf("the nodes have different rows in %s (%s); to go on, choose one of these nodes with --rows-of NODE, which keeps each other copy as a table %s",
			t, strings.Join(counts, ", "), savedName(t, "NODE"))
	}
	result := Conversion{Table: t.String(), Engine: cmp.Or(engine, "InnoDB"), Node: source, Rows: copies[source].Rows}
	for _, node := range different {
		if copies[node].Checksum != copies[source].Checksum {
			result.Saved = append(result.Saved, Save{Node: node, Table: savedName(t, node), Rows: copies[node].Rows})
		}
	}
	for _, node := range nodes {
		if free := copies[node].Free; free < roomFactor*size {
			return Conversion{}, fmt.Errorf("the conversion of %s can need %d MB in the data directory of %s, which has %d MB free; make room there", t, roomFactor*size>>20+1, node, free>>20)
		}
	}
	return result, nil
}

// refuseKind returns an error for a table whose copy would not have the same meaning.
func refuseKind(t Table, c Copy) error {
	const byHand = `; see "Converting by hand" in handbook.md`
	switch {
	case c.Type == "SEQUENCE":
		return fmt.Errorf("the sequence %s has the engine %s, and its own next value on each node; create it again with InnoDB%s", t, c.Engine, byHand)
	case c.Type != "BASE TABLE":
		return fmt.Errorf("%s is system-versioned, and convert would lose its history; dump and import it%s", t, byHand)
	case strings.EqualFold(c.Engine, "MRG_MyISAM"):
		return fmt.Errorf("%s is a MERGE table, which works only with MyISAM tables; replace it with a view%s", t, byHand)
	case state.HasRowsElsewhere(c.Engine):
		return fmt.Errorf("%s has the engine %s, which stores no rows in the server; omit this table", t, c.Engine)
	case c.HasForeignKey:
		return fmt.Errorf("%s is part of a foreign key, which would not follow the new table; drop that key, and add it again afterwards", t)
	}
	return nil
}

// savedName returns the name for the copy of a node, within the 64 characters of a name.
func savedName(t Table, node string) string {
	node, _, _ = strings.Cut(strings.ReplaceAll(node, "-", "_"), ".")
	name := []rune(t.Table)
	return string(name[:min(len(name), max(63-len(node), 0))]) + "_" + node
}

// findChange returns a node whose copy was changed or replaced although it was frozen, or "". DDL does not fire triggers.
func findChange(before, after map[string]Copy) string {
	for _, node := range slices.Concat(slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(after))) {
		if b, a := before[node], after[node]; !a.IsFrozen || a.Checksum != b.Checksum || a.Shape != b.Shape {
			return node
		}
	}
	return ""
}
