package transfer

import (
	"strings"
	"testing"

	"holdfast/internal/backup/scratch"
	"holdfast/internal/backup/server"
	"holdfast/tests/executable"
)

// TestTwoTableRestores: db1 and db2 restore tables of the same database at the same time. Neither may delete the table
// that the other one has not completed.
func TestTwoTableRestores(t *testing.T) {
	t.Parallel()
	target := server.TableName{"shop", "orders"}
	if one, other := temporaryName(target, "db1"), temporaryName(target, "db2"); one == other {
		t.Errorf("both nodes use the table %s", one)
	}
	if name := temporaryName(target, strings.Repeat("x", 64)).Table; len(name) > 64 {
		t.Errorf("%s has %d characters", name, len(name))
	}
}

// TestRestoreAfterFailedRestore: the backup contains the incomplete table of a restore that has failed.
func TestRestoreAfterFailedRestore(t *testing.T) {
	executable.Replace(t, "mariadb", `
		case $(cat) in
		*"SELECT 1 FROM"*) echo 1 ;;
		"DROP TABLE IF EXISTS"*RENAME*) ;;
		*RENAME*) echo "ERROR 1050 (42S01): Table 'holdfast_restoring_db1' already exists" >&2; exit 1 ;;
		*) echo "end of the test" >&2; exit 1 ;;
		esac`)
	name := server.TableName{"shop", "orders"}
	if err := (Writer{}).TransferTable(t.Context(), &scratch.Server{}, name, name); err == nil || !strings.Contains(err.Error(), "end of the test") {
		t.Errorf("%v; want an error after the table was renamed", err)
	}
}
