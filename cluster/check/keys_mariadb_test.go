//go:build mariadb

package check_test

import (
	"os/exec"
	"strings"
	"testing"

	"holdfast/cluster/check"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/system/mariadb/servertest"
)

func TestKeysOfTablesThatDifferInCase(t *testing.T) {
	const tables = `CREATE DATABASE shop; CREATE DATABASE Shop; USE shop;
		CREATE TABLE users (a INT, b INT, PRIMARY KEY (a, b)); CREATE TABLE Users LIKE users; CREATE TABLE üsers LIKE users;
		CREATE TABLE Shop.users LIKE users; CREATE TABLE USERS (a INT);`
	socket := servertest.Start(t, "--skip-networking")
	client := exec.CommandContext(t.Context(), "mariadb", "--no-defaults", "--default-character-set=utf8mb4", "-NB", "--socket="+socket)
	client.Stdin = strings.NewReader(tables + check.KeysQuery)
	rows, err := client.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, rows)
	}
	m := statetest.Healthy(t)
	m.Print("information_schema.TABLES", string(rows))
	problems := check.Problems(check.RunSubject(statetest.Settings(t), m.Observe(), "tables"))
	if len(problems) != 1 || !strings.HasPrefix(problems[0].Text, "there is no primary key in shop.USERS, so") {
		t.Errorf("%+v", problems)
	}
}
