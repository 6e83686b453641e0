package config_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/config"
)

func TestParseServerFile(t *testing.T) {
	t.Parallel()
	const want = "[mariadbd]\nslow_query_log\ninit_connect=\"DO '#'\"\n[mariadbd-11.8]\nbinlog_format=ROW\n"
	for _, text := range []string{
		want,
		"\ufeff[MySQLd] # all\r\n Slow-Query-Log\t\r\n\r\ninit_connect\u00a0= \"DO '#'\" # it's\r\n" +
			"; old\r\n[mariadb-11.8]\r\nbinlog_format = ROW",
		"slow_query_log # on\rinit-connect=\"DO '#'\"\r[mysqld-11.8]\rbinlog_format=ROW\r",
	} {
		if got, err := config.ParseServerFile(text); err != nil || got.String() != want {
			t.Errorf("%q: %v\n%s", text, err, got)
		}
	}
	for text, want := range map[string]string{
		"!include /root/a.cnf":      "line 1: the other nodes would not get",
		"\n[client]":                "line 2: the section [client]",
		"max_connections 5":         "neither NAME = VALUE",
		"init_connect='sesame":      "close its quotes",
		"loose-wsrep-on=OFF":        "wsrep_on is managed",
		"skip-sync-binlog":          "can lose acknowledged writes",
		"wsrep-sst-auth=a:sesame":   "80-local.cnf on the node that needs it",
		"wsrep_sst_donor=db1":       "80-local.cnf on the node that needs it",
		"skip_networking":           "would lock the clients out",
		"wsrep_provider_options=a=": "set GCACHE_SIZE",
	} {
		_, err := config.ParseServerFile(text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

func TestMerge(t *testing.T) {
	t.Parallel()
	base := config.ReadLines("JOIN=60\nTOKEN=900\nSTOP_TIMEOUT=120\n")
	edited := config.ReadLines("JOIN=70 # new\nREADERS=\"a b\"\nMEMORY=1G\nHACLUSTER_PASSWORD=x\n")
	merged, conflicts, err := config.Merge("# own\nJOIN=60\nMEMORY=2G\nTOKEN=800\nSTOP_TIMEOUT=120", base, edited)
	const want = "# own\nJOIN=70 # new\nMEMORY=2G\n\nSTOP_TIMEOUT=120\nREADERS=\"a b\"\n"
	if merged != want || !slices.Equal(conflicts, []string{"TOKEN"}) || err != nil {
		t.Errorf("got %q, the conflicts %v, and %v", merged, conflicts, err)
	}
}
