package transfer

import (
	"context"
	"fmt"

	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/sqltext"
)

// sequenceColumnsQuery lists the integer columns whose default is the next value of a sequence.
const sequenceColumnsQuery = `SELECT TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME, COLUMN_DEFAULT FROM information_schema.COLUMNS
	WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND COLUMN_DEFAULT LIKE 'nextval(%)' AND DATA_TYPE LIKE '%int';`

// advanceQuery moves the sequence %[1]s past the values of the column %[3]s in the table %[2]s, if the
// column has one of its next hundred values. A value that is farther away was not from the sequence.
// It returns a row if it has moved the sequence.
const advanceQuery = `SELECT next_not_cached_value, IF(increment = 0, 1, increment), cycle_option INTO @next, @step, @cycles FROM %[1]s;
SET @last = (SELECT IF(@step > 0, MAX(%[3]s), MIN(%[3]s)) FROM %[2]s
	HAVING NOT @cycles AND SUM((CAST(%[3]s AS DECIMAL(30)) - @next) / @step BETWEEN 0 AND 99));
EXECUTE IMMEDIATE IF(@last IS NULL, 'DO 0', CONCAT('SELECT SETVAL(', %[4]s, ', ', @last, ')'));`

// AdvanceSequences corrects the sequences of a scratch server that are behind their columns. If the
// default of a column takes a value from a sequence, MariaDB does not always write the new position
// into the binary log. After a replay, the sequence would then return values that are in use.
// It returns a shortfall for each sequence that it could not check.
func AdvanceSequences(ctx context.Context, c server.Client, printf func(format string, args ...any)) (found []shortfall.Shortfall, err error) {
	columns, err := query(ctx, c, sequenceColumnsQuery)
	if err != nil {
		return nil, fmt.Errorf("list the columns that use a sequence: %w", err)
	}
	for _, column := range columns {
		table := sqltext.TableName{Database: column[0], Table: column[1]}
		for _, sequence := range usedSequences(sqltext.Split(column[3], ""), table.Database) {
			rows, err := query(ctx, c, fmt.Sprintf(advanceQuery, sequence.Quoted(), table.Quoted(), sqltext.QuoteName(column[2]), sqltext.QuoteText(sequence.Quoted())))
			switch {
			case ctx.Err() != nil:
				return nil, context.Cause(ctx)
			case err != nil: // a damaged table must not prevent the restore of others
				found = append(found, shortfall.Shortfall{
					Problem: fmt.Sprintf("the sequence %s may return values that the table %s has, because they could not be compared: %q", sequence, table, err),
					Tables:  []string{sequence.Database + "." + sequence.Table},
				})
			case len(rows) > 0 && rows[0][0] != "":
				printf("note: the sequence %s continues after %s, because the table %s already has its next values", sequence, rows[0][0], table)
			}
		}
	}
	return found, nil
}
