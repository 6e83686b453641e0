package main

import (
	"path/filepath"
	"strings"
	"testing"

	"holdfast/tests/executable"
)

// TestTwoTableRestores: db1 and db2 restore tables of the same database at the same time. Neither may delete the table
// that the other one has not completed.
func TestTwoTableRestores(t *testing.T) {
	t.Parallel()
	target := tableName{"shop", "orders"}
	if one, other := target.temporaryName("db1"), target.temporaryName("db2"); one == other {
		t.Errorf("both nodes use the table %s", one)
	}
	if name := target.temporaryName(strings.Repeat("x", 64)).table; len(name) > 64 {
		t.Errorf("%s has %d characters", name, len(name))
	}
}

// TestRestoreAfterFailedRestore: the backup contains the incomplete table of a restore that has failed.
func TestRestoreAfterFailedRestore(t *testing.T) {
	h, _ := testHost(t, "")
	executable.Write(t, filepath.Join(filepath.Dir(h.work), "mariadb"), `#!/bin/sh
		case $(cat) in
		*"SELECT 1 FROM"*) echo 1 ;;
		"DROP TABLE IF EXISTS"*RENAME*) ;;
		*RENAME*) echo "ERROR 1050 (42S01): Table 'holdfast_restoring_db1' already exists" >&2; exit 1 ;;
		*) echo "end of the test" >&2; exit 1 ;;
		esac`)
	name := tableName{"shop", "orders"}
	if err := h.transferTable(t.Context(), &scratchServer{}, name, name); err == nil || !strings.Contains(err.Error(), "end of the test") {
		t.Errorf("%v; want an error after the table was renamed", err)
	}
}
