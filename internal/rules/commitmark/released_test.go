//go:build slow

package commitmark_test

import (
	_ "embed"
	"encoding/hex"
	"strings"
	"testing"

	"holdfast/internal/rules/commitmark"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/servertest"
)

// The samples are from a cluster of the released commit, in which a session of the account shop has committed three times.
// Never change them.
var (
	//go:embed testdata/released/1cb452ee/marks.sql
	releasedMarks string
	//go:embed testdata/released/1cb452ee/grants.sql
	releasedGrants string
)

// TestReleasedMarks: after migrate, a released cluster has the same objects as a new one, and its marks still count.
func TestReleasedMarks(t *testing.T) {
	const objects = `SELECT name, type, param_list, body, definer FROM mysql.proc WHERE db = 'holdfast_proxy' ORDER BY name;
		SELECT Routine_name, User, Proc_priv FROM mysql.procs_priv ORDER BY 1, 2; SHOW CREATE TABLE holdfast_proxy.marks;
		SHOW GRANTS FOR ` + commitmark.Definer
	install := "DELIMITER $$\n" + strings.Join(commitmark.Statements(), "$$\n") + "$$"
	start := func() string {
		return servertest.Start(t, "--skip-networking", "--character-set-server=utf8mb4", "--collation-server=utf8mb4_general_ci")
	}
	fresh, released := start(), start()
	servertest.Run(t, fresh, install)
	want := servertest.Run(t, fresh, objects)
	servertest.Run(t, released, releasedMarks+strings.ReplaceAll(releasedGrants, "\n", ";\n")+"CREATE USER shop@localhost")
	if servertest.Run(t, released, commitmark.InstalledQuery) != "1" { // only then does migrate install
		servertest.Run(t, released, install)
	}
	if got := servertest.Run(t, released, objects); got != want || servertest.Run(t, released, commitmark.InstalledQuery) != "1" {
		t.Errorf("the released cluster has\n%s\nwant\n%s", got, want)
	}

	conn, err := mariadb.Login{Socket: released, User: "shop"}.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var mark commitmark.Mark
	if _, err := hex.Decode(mark.ID[:], []byte("5DE53A5742CE6E1543DAD50EB2B4D74D")); err != nil {
		t.Fatal(err)
	}
	if rows, err := conn.Query(t.Context(), mark.Fence()); err != nil || len(rows) != 1 || rows[0][0] != "3" {
		t.Errorf("the fence returns %v, %v; want 3", rows, err)
	}
}
