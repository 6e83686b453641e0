//go:build mariadb

package check_test

import (
	"strings"
	"testing"

	"holdfast/internal/cluster/check"
	"holdfast/internal/cluster/state/statetest"
	"holdfast/tests/mariadbtest"
)

func TestKeysOfTablesThatDifferInCase(t *testing.T) {
	server := mariadbtest.Start(t)
	server.Query(t, `CREATE DATABASE shop; CREATE DATABASE Shop; USE shop;
		CREATE TABLE users (a INT, b INT, PRIMARY KEY (a, b)); CREATE TABLE Users LIKE users; CREATE TABLE üsers LIKE users;
		CREATE TABLE Shop.users LIKE users; CREATE TABLE USERS (a INT)`)
	m := statetest.Healthy(t)
	m.Print("information_schema.TABLES", server.Query(t, check.KeysQuery)+"\n")
	problems := check.Problems(check.RunSubject(statetest.Settings(t), m.Observe(), "tables"))
	if len(problems) != 1 || !strings.HasPrefix(problems[0].Text, "there is no primary key in shop.USERS, so") {
		t.Errorf("%+v", problems)
	}
}
