package schemachange

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/ddl"
)

// Column is a row of information_schema.COLUMNS.
type Column struct {
	Name, Type, FullType, CharacterSet, Collation, Expression string
	Characters, Bytes, Digits, Scale, Fraction                int64
	IsNullable, HasDefault, IsGenerated, IsCounter            bool
}

func readShape(session ddl.Session, name sqltext.TableName) (Shape, error) {
	t, err := ReadDefinition(session, name)
	if err != nil {
		return Shape{}, err
	}
	rows, err := session(plain + `SELECT COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, COLLATION_NAME, GENERATION_EXPRESSION,
 CHARACTER_MAXIMUM_LENGTH, CHARACTER_OCTET_LENGTH, NUMERIC_PRECISION, NUMERIC_SCALE, DATETIME_PRECISION,
 IS_NULLABLE = 'YES', COLUMN_DEFAULT IS NOT NULL, IS_GENERATED <> 'NEVER', EXTRA LIKE '%auto_increment%'
 FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ` + literal(name.Database) + " AND TABLE_NAME = " + literal(name.Table))
	s := Shape{Table: t}
	for _, r := range rows {
		s.Columns = append(s.Columns, Column{
			Name: r[0], Type: r[1], FullType: r[2], CharacterSet: r[3], Collation: r[4], Expression: r[5],
			Characters: parseNumber(r[6]), Bytes: parseNumber(r[7]), Digits: parseNumber(r[8]), Scale: parseNumber(r[9]), Fraction: parseNumber(r[10]),
			IsNullable: r[11] == "1", HasDefault: r[12] == "1", IsGenerated: r[13] == "1", IsCounter: r[14] == "1",
		})
	}
	return s, err
}

func (c Column) is(types ...string) bool { return slices.Contains(types, c.Type) }
func (c Column) isUnsigned() bool        { return strings.Contains(c.FullType, "unsigned") }
func (c Column) isText() bool            { return c.is("char", "varchar") || strings.HasSuffix(c.Type, "text") }
func (c Column) isBytes() bool           { return c.is("varbinary") || strings.HasSuffix(c.Type, "blob") }

// integerRank is -1 for any other type.
func (c Column) integerRank() int {
	return slices.Index([]string{"tinyint", "smallint", "mediumint", "int", "bigint"}, c.Type)
}

// isWidening reports whether the new type holds each value of the old one as it is. NULL is not considered.
func isWidening(old, now Column) bool {
	const longestCharacter = 4
	isSameSet, losesSign := old.CharacterSet == now.CharacterSet, now.isUnsigned() && !old.isUnsigned()
	switch {
	case old.FullType == now.FullType && isSameSet:
		return true
	case old.integerRank() >= 0 && now.integerRank() >= 0:
		return !losesSign && (now.integerRank() > old.integerRank() || now.Type == old.Type && now.isUnsigned() == old.isUnsigned())
	case now.is("decimal") && (old.is("decimal") || old.integerRank() >= 0):
		digits := old.Digits + map[bool]int64{true: 1}[old.is("mediumint") && old.isUnsigned()] // the server reports 7 for both signs
		return !losesSign && now.Scale >= old.Scale && now.Digits-now.Scale >= digits-old.Scale
	case now.FullType == "double":
		return old.is("float", "double")
	case now.is("datetime", "timestamp", "time"):
		return (old.Type == now.Type || old.is("date") && now.is("datetime")) && now.Fraction >= old.Fraction
	case old.isBytes() && now.isBytes():
		return now.Bytes >= old.Bytes
	case old.is("enum", "set") && old.Type == now.Type:
		return isSameSet && strings.HasPrefix(now.FullType, strings.TrimSuffix(old.FullType, ")")+",")
	case !old.isText() || !now.isText() || now.is("char") && !old.is("char") || !isSameSet && now.CharacterSet != "utf8mb4":
		return false
	case now.is("char", "varchar"):
		return now.Characters >= old.Characters
	case isSameSet || old.CharacterSet == "utf8mb3":
		return now.Bytes >= old.Bytes
	}
	return now.Bytes >= longestCharacter*old.Characters
}

// lossCondition is true for the values that the new type changes; "" if the server refuses all such values by itself.
func lossCondition(old, now Column) string {
	name := sqltext.QuoteName(old.Name)
	var conditions []string
	addf := func(format string, args ...any) {
		conditions = append(conditions, fmt.Sprintf(format, append([]any{name}, args...)...))
	}
	if old.IsNullable && !now.IsNullable { // a TIMESTAMP would become the present time, and a counter the next number
		addf("%s IS NULL")
	}
	if now.IsCounter && !old.IsCounter {
		addf("%s = 0")
	}
	hasDate := old.is("date", "datetime", "timestamp")
	switch {
	case isWidening(old, now):
	case now.IsGenerated, hasDate && now.is("time", "year"), old.is("enum", "set") && now.Digits > 0:
		addf("%s IS NOT NULL")
	case now.integerRank() >= 0, now.is("year", "bit"):
		addf("%s <> ROUND(%[1]s)")
	case now.is("decimal"):
		addf("%s <> CAST(%[1]s AS DECIMAL(%d, %d))", now.Digits, now.Scale)
	case now.is("float", "double"):
		addf("CAST(%s AS DECIMAL(65, 30)) <> CAST(CAST(%[1]s AS %s) AS DECIMAL(65, 30)) OR CAST(%[1]s AS DOUBLE) <> CAST(%[1]s AS %s)", now.Type)
		if strings.Contains(now.FullType, ",") {
			addf("%s <> ROUND(%[1]s, %d)", now.Scale)
		}
	case now.is("date"):
		addf("CAST(%s AS DATETIME(6)) <> CAST(%[1]s AS DATE)")
	case now.is("datetime", "timestamp", "time"): // in a comparison, a CAST keeps all digits
		addf("MICROSECOND(%s) MOD POW(10, %d) <> 0", 6-now.Fraction)
	case now.is("enum"):
		addf("BINARY CONVERT(%s USING utf8mb4) NOT IN %s", strings.TrimPrefix(now.FullType, "enum"))
	case now.is("char"): // it drops blanks at the end
		addf("CHAR_LENGTH(%s) > %d OR %[1]s LIKE '%% '", now.Characters)
	case now.is("varchar"):
		addf("CHAR_LENGTH(%s) > %d", now.Characters)
	case now.isText():
		addf("LENGTH(CONVERT(%s USING %s)) > %d", now.CharacterSet, now.Bytes)
	case now.isBytes():
		addf("LENGTH(%s) > %d", now.Bytes)
	case now.is("binary"): // it appends zeros
		addf("LENGTH(%s) <> %d", now.Bytes)
	}
	return strings.Join(conditions, " OR ")
}
