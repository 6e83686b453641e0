package convert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

func events() []string { return []string{"INSERT", "UPDATE", "DELETE"} }

// freezeStatements returns the triggers that refuse all writes to a table, also those of other triggers and of views.
// owner is a part of their names, which are unique in a database.
func freezeStatements(t Table, owner string) string {
	const readOnly, message = 1036, "The table is read only until holdfast-cluster convert has finished" // ER_OPEN_AS_READONLY
	var statements strings.Builder
	for _, event := range events() {
		fmt.Fprintf(&statements, "CREATE TRIGGER IF NOT EXISTS %s BEFORE %s ON %s FOR EACH ROW SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = %d, MESSAGE_TEXT = '%s';\n",
			beside(t, owner+"_"+strings.ToLower(event)).Quoted(), event, t.Quoted(), readOnly, message)
	}
	return statements.String()
}

// freeze waits for the running writes to the copy of this node, and refuses later ones.
func (s Server) freeze(ctx context.Context, t Table) error {
	if engine, err := s.engine(ctx, t); err != nil || engine == "" {
		return err
	}
	return s.execute(ctx, locally+freezeStatements(t, oldTable))
}

// readTriggerNames returns the triggers of a table in the order in which they fire: those of its owner, and those of convert.
func (s Server) readTriggerNames(ctx context.Context, t Table) (owners, own []string, err error) {
	rows, err := s.query(ctx, "SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE "+is(t, "EVENT_OBJECT_SCHEMA", "EVENT_OBJECT_TABLE")+" ORDER BY ACTION_ORDER;")
	for _, row := range rows {
		if strings.HasPrefix(row[0], prefix) {
			own = append(own, row[0])
		} else {
			owners = append(owners, row[0])
		}
	}
	return owners, own, err
}

// dropTriggers lets clients write to a table again. scope is "" or locally.
func (s Server) dropTriggers(ctx context.Context, t Table, scope string) error {
	_, names, err := s.readTriggerNames(ctx, t)
	for _, name := range names {
		err = errors.Join(err, s.execute(ctx, scope+"DROP TRIGGER "+beside(t, name).Quoted()+";"))
	}
	return err
}

// note has what a later run needs after the copies are dropped. It is the only row of noteTable.
type note struct {
	Table    string    `json:"table"`
	Triggers []trigger `json:"triggers"`
}

// trigger is a row of SHOW CREATE TRIGGER.
type trigger struct {
	Name      string `json:"name"`
	Mode      string `json:"sql_mode"`
	Statement []byte `json:"statement"` // in Charset
	Charset   string `json:"charset"`
	Collation string `json:"collation"`
}

// readNote returns the note in the database of a table, or nil.
func (s Server) readNote(ctx context.Context, t Table) (*note, error) {
	if engine, err := s.engine(ctx, beside(t, noteTable)); err != nil || engine == "" {
		return nil, err
	}
	rows, err := s.query(ctx, "SELECT note FROM "+beside(t, noteTable).Quoted()+";")
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	var n note
	return &n, json.Unmarshal([]byte(rows[0][0]), &n)
}

// writeNote completes the new table, and stores the note. From then on, the conversion only goes forward.
func (s Server) writeNote(ctx context.Context, t Table, counter uint64) (*note, error) {
	names, _, err := s.readTriggerNames(ctx, t)
	if err != nil {
		return nil, err
	}
	n := note{Table: t.Table}
	for _, name := range names {
		rows, err := s.query(ctx, "SET character_set_results = binary; SHOW CREATE TRIGGER "+beside(t, name).Quoted()+";")
		if err != nil {
			return nil, err
		}
		n.Triggers = append(n.Triggers, trigger{name, rows[0][1], []byte(rows[0][2]), rows[0][3], rows[0][4]})
	}
	var statements string
	if counter > 0 {
		defaults, err := s.keepDefaults(ctx, beside(t, newTable))
		if err != nil {
			return nil, err
		}
		statements += fmt.Sprintf("ALTER TABLE %s AUTO_INCREMENT = %d%s;\n", beside(t, newTable).Quoted(), counter, defaults)
	}
	if len(names) > 0 { // no write may pass before the table has them again
		statements += freezeStatements(beside(t, newTable), newTable)
	}
	text, _ := json.Marshal(n) // it has only plain values
	return &n, s.execute(ctx, fmt.Sprintf("%sCREATE TABLE %s (id INT PRIMARY KEY, note LONGBLOB) ENGINE=InnoDB; INSERT INTO %[2]s VALUES (1, x'%x');", statements, beside(t, noteTable).Quoted(), text))
}

// replace puts the new table in the place of the copies on all nodes, or goes on with that.
func (s Server) replace(ctx context.Context, t Table, counter uint64) error {
	n, err := s.readNote(ctx, t)
	if err == nil && n == nil {
		n, err = s.writeNote(ctx, t, counter)
	}
	if err != nil {
		return err
	}
	engine, err := s.engine(ctx, beside(t, newTable))
	if err != nil {
		return err
	}
	statements := "DROP TABLE IF EXISTS " + beside(t, oldTable).Quoted() + ";"
	if engine != "" { // a node may lack the table
		statements = fmt.Sprintf("RENAME TABLE IF EXISTS %s TO %s, %s TO %[1]s; %[4]s", t.Quoted(), beside(t, oldTable).Quoted(), beside(t, newTable).Quoted(), statements)
	}
	if err := s.execute(ctx, statements); err != nil {
		return err
	}
	if err := s.createTriggers(ctx, t, n.Triggers); err != nil {
		return err
	}
	if err := s.dropTriggers(ctx, t, ""); err != nil {
		return err
	}
	return s.execute(ctx, "DROP TABLE "+beside(t, noteTable).Quoted()+";")
}

// createTriggers creates those of the triggers that a table lacks, each in a session like that of its original.
func (s Server) createTriggers(ctx context.Context, t Table, triggers []trigger) error {
	present, _, err := s.readTriggerNames(ctx, t)
	if err != nil {
		return err
	}
	for _, tr := range triggers {
		if slices.Contains(present, tr.Name) {
			continue
		}
		original := fmt.Sprintf("SET character_set_client = %s, collation_connection = %s, sql_mode = %s",
			sqltext.QuoteText(tr.Charset), sqltext.QuoteText(tr.Collation), sqltext.QuoteText(tr.Mode))
		_, err := s.send(ctx, "USE "+sqltext.QuoteName(t.Database), original, string(tr.Statement))
		if err != nil {
			return fmt.Errorf("the server refuses the former trigger %q (%w); create a trigger with this name on %s", tr.Statement, err, t)
		}
	}
	return nil
}
