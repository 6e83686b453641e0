package mariadb

import (
	"strings"

	"holdfast/internal/base/sqltext"
)

// MayBeRounded reports whether the default of a FLOAT column, as the server prints it, may have lost digits. The server
// prints six, and also keeps only six in each copy of the column.
func MayBeRounded(printed string) bool {
	return strings.Trim(printed, "0123456789.e-") == "" && strings.ContainsAny(printed, "123456789")
}

// FloatDefaultScript returns statements whose one row has all digits of such a default. The server evaluates the
// condition before it reads a row. In a result, DEFAULT() of a NOT NULL column is NULL if the table is empty.
func FloatDefaultScript(table sqltext.TableName, column string) string {
	return "SELECT 1 FROM " + table.Quoted() + " WHERE (@exact := CAST(DEFAULT(" + sqltext.QuoteName(column) + ") AS DOUBLE)) IS NULL; SELECT @exact;"
}
