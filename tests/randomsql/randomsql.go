// Package randomsql generates a varied schema, and a seeded mix of statements that change its rows,
// its definitions and the accounts. The statements are meant for the client mariadb with --force,
// because some of them fail. They give the same result on all nodes of a Galera cluster.
package randomsql

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// The databases of the schema.
const (
	Shop = "random_shop"
	Odd  = "random d.b`ü"
)

// AccountPrefix begins the name of each user and role.
const AccountPrefix = "random_"

// Generator returns the same statements for the same seed.
type Generator struct {
	random *rand.Rand
	// tables are the tables that come and go, with their qualified names. All have the columns id, n and s.
	tables []string
	names  int   // how many new names were used
	bounds []int // the upper bounds of the partitions of readings
}

// New returns a generator. Its statements need those of [Schema] first.
func New(seed uint64) *Generator {
	return &Generator{random: rand.New(rand.NewPCG(seed, 0)), bounds: []int{100, 200, 300}}
}

// Script returns the input of the client for n random actions. An action is a statement, or a few
// that belong together.
func (g *Generator) Script(n int) string {
	var statements []string
	for range n {
		actions := g.rowActions()
		if g.random.IntN(5) < 2 {
			actions = g.definitionActions()
		}
		statements = append(statements, pick(g, actions...)()...)
	}
	return script(statements)
}

// action returns statements, and notes their effect in the generator.
type action func() []string

// script returns the input of the client for statements. The session waits for the statements that
// other nodes have run, so that the order is that of the scripts.
func script(statements []string) string {
	return "SET NAMES utf8mb4;\nSET wsrep_sync_wait = 15;\nUSE " + Shop + ";\nDELIMITER ;;\n" +
		strings.Join(statements, ";;\n") + ";;\n"
}

// sql returns an action with one statement.
func sql(format string, args ...any) action {
	return func() []string { return []string{fmt.Sprintf(format, args...)} }
}

// pick returns one of the choices.
func pick[T any](g *Generator, choices ...T) T { return choices[g.random.IntN(len(choices))] }

// quote returns a name for statements.
func quote(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

// oddNames returns names that need quotes, or an encoding in the name of a file.
func oddNames() []string {
	return []string{"plain", "with space", "dot.ted", "back`quote", "it's", `back\slash`, "semi;colon", "größe", "表", "select", "per%cent", "sl/ash", "-- dash"}
}

// newTableName returns a qualified name that was not used before.
func (g *Generator) newTableName() string {
	g.names++
	return quote(pick(g, Shop, Odd)) + "." + quote(fmt.Sprint(pick(g, oddNames()...), g.names))
}

// text returns an expression for a text or NULL.
func (g *Generator) text() string {
	return pick(g, "NULL", "''", "'NULL'", "' '", `'it''s \\ "x"'`, `'line\nbreak\ttab\0'`, "'größe 表 🐬'", "'/* no comment */ -- ;'", "UUID()",
		fmt.Sprintf("'text %d'", g.random.IntN(1000)))
}
