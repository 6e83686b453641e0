//go:build mariadb

package transfer

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"holdfast/backup/server"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/cli"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

//go:embed testdata/shop.sql
var shop string

// servers are a server with the restored data, and the cluster.
type servers struct {
	backup, live *mariadbtest.Server
	client       mariadb.Client // of live
}

// TestWithServers shares two servers. Their time zone has an hour that occurs twice.
func TestWithServers(t *testing.T) {
	t.Setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
	s := servers{backup: mariadbtest.Start(t), live: mariadbtest.Start(t, mariadbtest.StrictMode)}
	s.client = s.live.Client()
	const accounts = "GRANT ALL ON *.* TO shop@localhost IDENTIFIED BY 'x', `Ã¤`@localhost IDENTIFIED BY 'x'" // ä, read as latin1
	s.backup.Query(t, accounts)
	s.live.Query(t, accounts)
	load := exec.CommandContext(t.Context(), "mariadb", s.backup.Option(), "--comments", "--default-character-set=utf8mb4")
	load.Stdin = strings.NewReader(shop)
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, test := range map[string]func(*testing.T){
		"database": s.testDatabase, "session defaults": s.testSessionDefaults, "new name of a database": s.testNewDatabaseName,
		"objects that are left out": s.testLeftOut, "several databases": s.testSeveralDatabases, "several tables": s.testSeveralTables,
		"new name of a table": s.testNewTableName, "refusals": s.testRefusals, "taken names": s.testTakenNames,
		"small transactions": s.testSmallTransactions, "wide rows": s.testWideRows, "engines": s.testEngines, "directories": s.testDirectories,
		"failure": s.testFailure, "killed": s.testKilled, "failure after the tables": s.testLateFailure, "changed rows": s.testChangedRows,
		"history of transactions": s.testHistoryOfTransactions, "scratch server": s.testScratchServer, "sequences": s.testAdvanceSequences,
		"table that is too wide for the strict mode": s.testStrictMode, "defaults of FLOAT": s.testFloatDefaults,
	} {
		t.Run(name, func(t *testing.T) {
			t.Cleanup(func() {
				for name := range strings.Lines(s.databases(t)) {
					s.live.Query(t, "SET foreign_key_checks = 0; DROP DATABASE "+sqltext.QuoteName(strings.TrimSuffix(name, "\n")))
				}
			})
			test(t)
		})
	}
}

// databases returns the databases of users in the cluster, one on each line.
func (s servers) databases(t *testing.T) string {
	t.Helper()
	return s.live.Query(t, "SHOW DATABASES WHERE `Database` NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')")
}

func clientOf(s *mariadbtest.Server) server.Client {
	return server.Client{Client: s.Client()}
}

// try runs a transfer for the arguments of "restore", which can end with --accept-loss, and returns its output.
func (s servers) try(ctx context.Context, as string, args ...string) (string, error) {
	ledger := &shortfall.Ledger{IsAccepted: args[len(args)-1] == acceptLoss}
	if ledger.IsAccepted {
		args = args[:len(args)-1]
	}
	parse := ParseTables
	if args[0] == "database" {
		parse = ParseDatabases
	}
	r, err := parse(args[1:], as)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	ledger.Printf = func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	err = cmp.Or(Writer{Server: server.Client{Client: s.client}, Node: "db2", Printf: ledger.Printf, Ledger: ledger}.Transfer(ctx, clientOf(s.backup), r), ledger.Finish())
	return out.String(), err
}

const acceptLoss = "--accept-loss"

// restoreShop restores the database shop, and returns the output. Its only shortfall is the event of another node.
func (s servers) restoreShop(t *testing.T) string {
	t.Helper()
	out, err := s.try(t.Context(), "", "database", "shop")
	want := "the data are restored, but " + shortfall.IdleEvent("shop.elsewhere").String()
	if cli.ExitStatus(err) != shortfall.ExitIncomplete || err.Error() != want {
		t.Fatalf("%v; want %s\n%s", err, want, out)
	}
	return out
}

// restoreWithLoss checks that a transfer is refused with these texts and writes nothing, and then restores with --accept-loss.
func (s servers) restoreWithLoss(t *testing.T, as string, args []string, want ...string) string {
	t.Helper()
	before := s.databases(t)
	s.refuse(t, as, args, append(want, "add --accept-loss")...)
	if got := s.databases(t); got != before {
		t.Errorf("after the refusal, the cluster has the databases %q", got)
	}
	out := s.restore(t, as, append(args, acceptLoss)...)
	checkContains(t, out, want...)
	return out
}

// restore is try, but an error ends the test.
func (s servers) restore(t *testing.T, as string, args ...string) string {
	t.Helper()
	out, err := s.try(t.Context(), as, args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// refuse checks that a transfer fails with these texts.
func (s servers) refuse(t *testing.T, as string, args []string, want ...string) {
	t.Helper()
	_, err := s.try(t.Context(), as, args...)
	if err == nil {
		t.Fatalf("%s has succeeded", args)
	}
	checkContains(t, err.Error(), want...)
}

// check checks the result of statements in the cluster.
func (s servers) check(t *testing.T, statements, want string) {
	t.Helper()
	if got := s.live.Query(t, statements); got != want {
		t.Errorf("%s\ngot  %q\nwant %q", statements, got, want)
	}
}

// checkSame checks that statements have the same result on both servers.
func (s servers) checkSame(t *testing.T, statements string) {
	t.Helper()
	s.check(t, statements, s.backup.Query(t, statements))
}

// setGlobal changes variables of the cluster until the end of the test, or until reset is called.
func (s servers) setGlobal(t *testing.T, settings ...string) (reset func()) {
	t.Helper()
	var old []string
	for _, setting := range settings {
		name, _, _ := strings.Cut(setting, "=")
		value := s.live.Query(t, "SELECT @@GLOBAL."+name)
		if value == "" || value != "NULL" && value != "DEFAULT" && strings.Trim(value, "0123456789.") != "" {
			value = sqltext.QuoteText(value)
		}
		old = append(old, name+"="+value)
	}
	s.live.Query(t, "SET GLOBAL "+strings.Join(settings, ", GLOBAL "))
	reset = func() { s.live.Query(t, "SET GLOBAL "+strings.Join(old, ", GLOBAL ")) }
	t.Cleanup(reset)
	return reset
}

// checkShop compares the database shop of both servers, by other means than a transfer uses.
func (s servers) checkShop(t *testing.T) {
	t.Helper()
	// A renamed table changes the text of its triggers before their bodies.
	header := regexp.MustCompile(`(?i)TRIGGER \S+ (\w+ \w+) ON \S+ +FOR`)
	dump := func(from *mariadbtest.Server) []string {
		out, err := exec.CommandContext(t.Context(), "mariadb-dump", from.Option(), "--routines", "--events", "--hex-blob", "--dump-history",
			"--skip-lock-tables", "--skip-comments", "--skip-extended-insert", "--order-by-primary", "--databases", "shop").CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return strings.Split(header.ReplaceAllString(string(out), "$1"), "\n")
	}
	got, want := dump(s.live), dump(s.backup)
	for i := range max(len(got), len(want)) {
		if i >= min(len(got), len(want)) || got[i] != want[i] {
			t.Fatalf("the dumps differ from line %d:\ngot  %q\nwant %q", i, got[i:min(len(got), i+3)], want[i:min(len(want), i+3)])
		}
	}
	s.checkSame(t, `USE shop; SELECT CAST(f AS DOUBLE), CAST(DEFAULT(f) AS DOUBLE), e + 0 FROM numbers; SELECT HEX(l), HEX(j), face, DEFAULT(face), DEFAULT(mark) FROM texts;
		SELECT UNIX_TIMESTAMP(ts), day, twice FROM computed; SELECT * FROM ring; SELECT * FROM a_outer; SELECT * FROM z_inner; SELECT *, umlaut() FROM latin;
		SELECT TRIGGER_NAME, ACTION_ORDER, DEFINER FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop' ORDER BY 1;
		SELECT name, db_collation, HEX(body) FROM mysql.proc WHERE db = 'shop' ORDER BY name, type`)
}

func checkContains(t *testing.T, text string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			t.Errorf("no %q in:\n%s", part, text)
		}
	}
}
