package dump

import (
	"encoding/hex"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
)

// trialTable is the temporary table with which the server checks the definition of a table.
const trialTable = "mysql.holdfast_import_trial"

// trial returns statements that change nothing outside of their session, and fail if the server would refuse
// a statement for its text.
func (f *filter) trial(c converted, t *text) []string {
	s := c.tokens
	switch {
	case s.StartsWith("USE", "SET ROLE", "EXECUTE", "SELECT", "DO", "CALL"), changesRows(s) && (f.isDump || t.size > headSize):
		return nil
	case s.StartsWith("SET") && !s.StartsWith("SET DEFAULT ROLE", "SET PASSWORD"):
		if s.Index("(") >= 0 || s.Index("VALUE FOR") >= 0 || s.Index("NEXTVAL") >= 0 { // can write
			return nil
		}
		return []string{s.String()}
	}
	statements := []string{"PREPARE trial FROM x'" + hex.EncodeToString([]byte(s.String())) + "'"}
	if 2*t.size > f.target.MaxPacket-headSize {
		statements = nil
	}
	if !s.StartsWith("CREATE") || !s.At(kindIndex(s)).Is("TABLE") || s.Index("SELECT") >= 0 {
		return statements
	}
	at := s.Skip(kindIndex(s)+1, "IF NOT EXISTS")
	items, options := tableParts(s, at)
	if items == nil || options == nil {
		return statements
	}
	// A temporary table can have neither partitions, nor foreign keys, nor a full-text index.
	var kept []string
	for _, item := range items {
		if !item.StartsWith("FULLTEXT", "FOREIGN") && (!item.StartsWith("CONSTRAINT") || item.Index("FOREIGN KEY") < 0) {
			kept = append(kept, joinLine(item))
		}
	}
	charset := charsetOption(options)
	if charset == "" {
		charset = f.databases[f.qualify(s, at, Table).Database]
	}
	if s.Index("FOREIGN KEY") >= 0 && s.Index("PRIMARY KEY") < 0 { // a foreign key can be the key of an AUTO_INCREMENT column
		return statements
	}
	definition := "CREATE OR REPLACE TEMPORARY TABLE " + trialTable + " (" + strings.Join(kept, ", ") + ") ENGINE=InnoDB " + charset
	if strings.Contains(definition, "\n") { // would move the later statements to other lines
		return statements
	}
	return append(statements, definition)
}

// joinLine returns the tokens on one line, without comments.
func joinLine(s sqltext.Tokens) string {
	var text strings.Builder
	for _, t := range s {
		if t.Before != "" {
			text.WriteByte(' ')
		}
		text.WriteString(t.Text)
	}
	return text.String()
}

// IsRefusal reports whether an error in the trial proves that the real statement would fail. Other errors
// come from what the trial lacks, such as the tables of a view.
func IsRefusal(number, message string) bool {
	if number == "1231" { // a wrong value for a variable; NULL is from a statement that the trial has left out
		return !strings.Contains(message, "'NULL'")
	}
	return slices.Contains([]string{
		"1064", "1115", "1128", "1193", "1253", "1273", "1298", "4161", // syntax; unknown character sets, parsers, variables, time zones and types
		"1059", "1060", "1061", "1063", "1067", "1068", "1072", "1075", "1166", "1170", "1291", "1425", "1426", "1427", "1901", // columns and keys
		"1069", "1070", "1071", "1074", "1117", "1118", "1709", // sizes
	}, number)
}

// changedValue matches the warnings of the client for a value or a row that was not stored as it was written.
var changedValue = regexp.MustCompile(`^Warning \(Code (1048|1062|1263|1264|1265|1292|1300|1366|1406|1452|1918|4025)\): (?:Data truncated for column '(.*)' at row)?`)

// IsChangedValue reports whether a line in the output of "mariadb --show-warnings" proves that the cluster
// has other rows than the dump. A dump turns off the strict mode, so the server only warns.
func (p Plan) IsChangedValue(line string) bool {
	match := changedValue.FindStringSubmatch(line)
	// The empty value of an ENUM causes a warning, although it arrives.
	return p.isDump && match != nil && !p.enumColumns[match[2]]
}
