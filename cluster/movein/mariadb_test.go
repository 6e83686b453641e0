//go:build mariadb

package movein

import (
	"bytes"
	"embed"
	"errors"
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/cluster/movein/export"
	"holdfast/tests/mariadbtest"
)

//go:embed testdata/*.sql
var samples embed.FS

// servers are a standalone server and a cluster.
type servers struct{ old, cluster *mariadbtest.Server }

// TestWithServers shares two servers. The cluster numbers rows as one of three nodes does.
func TestWithServers(t *testing.T) {
	const zone = "default_time_zone = +03:00"
	s := servers{
		mariadbtest.Start(t, zone, "wsrep_on = OFF", "skip_log_bin"),
		mariadbtest.Start(t, zone, "wsrep_mode = STRICT_REPLICATION,DISALLOW_LOCAL_GTID", "skip_name_resolve",
			"wsrep_auto_increment_control = OFF", "auto_increment_increment = 3", "auto_increment_offset = 2"),
	}
	s.old.Query(t, "DELETE FROM mysql.proxies_priv; FLUSH PRIVILEGES;"+sample(t, "old_server.sql"))
	t.Run("exact dump", s.testExactDump)
	t.Run("dumps of mariadb-dump", s.testPlainDumps)
	t.Run("files of other programs", s.testOtherFiles)
	t.Run("refusals", s.testRefusals)
	t.Run("accepted losses", s.testAcceptedLosses)
	t.Run("changed values", s.testChangedValues)
	t.Run("default of FLOAT in an empty table", s.testFloatDefault)
}

func sample(t *testing.T, name string) string {
	t.Helper()
	text, err := samples.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// load imports a text through a pipe.
func (s servers) load(t *testing.T, text string, o Options) (Result, error) {
	t.Helper()
	o.Path, o.Stdin, o.Progress, o.Client = "-", strings.NewReader(text), io.Discard, s.cluster.Client()
	return Import(t.Context(), o)
}

// mustLoad is load, but an error ends the test.
func (s servers) mustLoad(t *testing.T, text string, o Options) Result {
	t.Helper()
	result, err := s.load(t, text, o)
	if err != nil {
		t.Fatalf("%v\n%s", err, strings.Join(result.Losses, "\n"))
	}
	return result
}

// refuse checks that an import and its dry run fail with these texts, and write nothing.
func (s servers) refuse(t *testing.T, text string, want ...string) {
	t.Helper()
	const position = "SHOW STATUS LIKE 'wsrep_last_committed'; SELECT @@gtid_binlog_pos"
	before := s.cluster.Query(t, position)
	for _, isDryRun := range []bool{true, false} {
		result, err := s.load(t, text, Options{Replace: true, DryRun: isDryRun})
		if err == nil {
			t.Fatalf("the import has succeeded, want %q", want)
		}
		for _, part := range want {
			if got := err.Error() + "\n" + strings.Join(result.Losses, "\n"); !strings.Contains(got, part) {
				t.Errorf("got %s\nwant %q", got, part)
			}
		}
	}
	if after := s.cluster.Query(t, position); after != before {
		t.Errorf("the refusal has moved the cluster from %q to %q", before, after)
	}
}

// checkSame checks that statements have the same result on both servers.
func (s servers) checkSame(t *testing.T, statements string) {
	t.Helper()
	if diff := cmp.Diff(strings.Split(s.old.Query(t, statements), "\n"), strings.Split(s.cluster.Query(t, statements), "\n")); diff != "" {
		t.Errorf("%.300s (-old server +cluster):\n%.3000s", statements, diff)
	}
}

// checkRows compares the bytes of all values in the tables and views of a database.
func (s servers) checkRows(t *testing.T, database string) {
	t.Helper()
	queries := s.old.Query(t, `SELECT CONCAT('SELECT ', QUOTE(c.table_name), ', CONCAT_WS('' '', ',
		GROUP_CONCAT('IFNULL(HEX(CONCAT(', IF(data_type = 'float', CONCAT('CAST(', column_name, ' AS DOUBLE)'), CONCAT('t.', column_name)), ')), ''null'')'),
		') FROM ', c.table_name, ' t ORDER BY 2;') FROM information_schema.columns c
		WHERE table_schema = '`+database+`' AND table_name NOT IN ('numbers', 'rings') GROUP BY c.table_name`)
	if queries == "" {
		t.Fatalf("%s has no tables", database)
	}
	s.checkSame(t, "USE "+database+";"+queries)
}

// dump returns the output of mariadb-dump for the old server.
func (s servers) dump(t *testing.T, options string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "mariadb-dump", append([]string{s.old.Option()}, strings.Fields(options)...)...).Output()
	if err != nil {
		t.Fatalf("mariadb-dump %s: %v", options, err)
	}
	return string(out)
}

func (s servers) testExactDump(t *testing.T) {
	old := export.Server{Login: s.old.Directory + "/my.cnf"}
	for _, databases := range [][]string{nil, {"shop"}} {
		var text bytes.Buffer
		if err := old.Dump(t.Context(), databases, &text); err != nil {
			t.Fatal(err)
		}
		s.mustLoad(t, text.String(), Options{Replace: databases != nil})
		s.checkRows(t, "shop")
		s.checkSame(t, `USE shop; SELECT *, row_start, row_end FROM prices FOR SYSTEM_TIME ALL ORDER BY row_start, id;
			SELECT id, CAST(rate AS DOUBLE), since, till FROM rates FOR SYSTEM_TIME ALL ORDER BY since;
			SELECT next_not_cached_value FROM numbers; SHOW CREATE TABLE moods; SHOW CREATE TABLE measures; SHOW CREATE FUNCTION half;
			SELECT HEX(DEFAULT(mood)), HEX(DEFAULT(sign)), CAST(DEFAULT(f) AS DOUBLE) FROM moods, measures LIMIT 1;
			SELECT trigger_name, definer, action_statement FROM information_schema.triggers WHERE trigger_schema = 'shop';
			SELECT name, body, starts FROM mysql.event`)
		s.checkSame(t, `SHOW GRANTS FOR PUBLIC; SHOW GRANTS FOR orphan; SHOW GRANTS FOR writer; SHOW GRANTS FOR monthly; SHOW GRANTS FOR owner;
			SHOW CREATE USER expired; SHOW CREATE USER monthly; SHOW CREATE USER "o'hara"@'10.%'; SELECT user, host FROM mysql.user ORDER BY 1, 2`)
		end := strings.LastIndex(text.String(), "-- Dump completed")
		s.refuse(t, text.String()[:end], "the dump ends in line", "--accept-loss")
	}
}

func (s servers) testPlainDumps(t *testing.T) {
	s.refuse(t, s.dump(t, "--databases shop --routines"), "shop.measures.f", "shop.prices, shop.rates", "shop.moods.mood", "holdfast-cluster dump")
	s.refuse(t, "USE shop;"+s.dump(t, "--skip-tz-utc shop plain"), "shop.plain; dump without --skip-tz-utc")
	compact := "USE shop;\n" + s.dump(t, "--compact shop a_child plain")
	s.refuse(t, compact, "--compact", "--accept-loss")
	s.mustLoad(t, compact, Options{Replace: true, AcceptLoss: true})
	s.mustLoad(t, s.dump(t, "--dump-history shop prices parts"), Options{Replace: true, Database: "shop"})
	s.checkRows(t, "shop")
	s.checkSame(t, "SELECT *, row_start, row_end FROM shop.prices FOR SYSTEM_TIME ALL ORDER BY row_start, id")
	s.mustLoad(t, s.dump(t, "--no-data shop prices moods measures"), Options{Database: "schema_only"})

	s.old.Query(t, "CREATE USER late@'%'; CREATE PROCEDURE shop.late() DO 1; INSERT INTO mysql.time_zone_name VALUES ('Mars', 1)")
	s.refuse(t, s.dump(t, "--all-databases"), "late@%; dump with --system=users", "shop.late; dump with --routines", "time zones")
}

// exactSample returns a sample without the FLOAT that its dump may have rounded, which an import refuses.
func exactSample(t *testing.T, name string) string {
	t.Helper()
	return strings.Replace(sample(t, name), ",3.14159)", ",3.14)", 1)
}

func (s servers) testOtherFiles(t *testing.T) {
	s.refuse(t, sample(t, "mysql8.sql"), "rounded to six digits: sample.words.weight")
	for _, name := range []string{"phpmyadmin.sql", "script.sql", "mysql57.sql", "mysql8.sql"} {
		t.Run(name, func(t *testing.T) {
			text := exactSample(t, name)
			// MariaDB itself knows neither the GTIDs of MySQL nor, in 10.11, its collations.
			plain := regexp.MustCompile(`SET @@GLOBAL.GTID_PURGED.*`).ReplaceAllString(text, "")
			plain = regexp.MustCompile(`utf8mb4_\w*0900_a._c.|utf8mb4_0900_bin DEF`).ReplaceAllStringFunc(plain, func(old string) string {
				return "utf8mb4_uca1400_nopad_ai_ci" + strings.Repeat(" DEF", strings.Count(old, " DEF"))
			})
			s.old.Query(t, "DROP DATABASE IF EXISTS sample;\n"+plain)
			s.cluster.Query(t, "DROP DATABASE IF EXISTS sample")
			if result := s.mustLoad(t, text, Options{}); len(result.WithoutPrimaryKey) > 0 {
				t.Errorf("tables without a primary key: %v", result.WithoutPrimaryKey)
			}
			s.checkRows(t, "sample")
			for _, file := range []string{pack(t, "xz", "\ufeff"+strings.ReplaceAll(text, "\n", "\r\n")), pack(t, "zstd", text)} {
				s.mustLoad(t, file, Options{Replace: true})
				s.checkRows(t, "sample")
			}
		})
	}
}

func (s servers) testRefusals(t *testing.T) {
	const start = "CREATE DATABASE refused; USE refused; CREATE TABLE t (id INT PRIMARY KEY);\n"
	for text, want := range map[string]string{
		"CREATE TABLE u (a TEXT COLLATE utf8mb4_ja_0900_as_cs_ks_x);":                  "collations that the cluster lacks",
		"CREATE TABLE u (a TEXT) CHARSET=gb18030;":                                     "line 2: the statement would fail with error 1115",
		"CREATE TABLE u (a TEXT, KEY ((LOWER(a))));":                                   "line 2: the statement would fail with error 1064",
		"CREATE TABLE u (a VARCHAR(2000) PRIMARY KEY);":                                "error 1071",
		"CREATE TABLE u (a NUMBERS);":                                                  "error 4161",
		"INSERT INTO t VALUES (1) (2);":                                                "error 1064",
		"CREATE VIEW v AS SELECT * FROM seq_1_to_2;":                                   "the cluster refuses a view",
		"INSERT INTO u VALUES (1);":                                                    "refused.u is neither",
		"SET time_zone = 'Mars/Olympus';":                                              "load the time zones",
		"CREATE FUNCTION f() RETURNS INT RETURN 1;":                                    "log_bin_trust_function_creators",
		"CREATE DEFINER=a@b TRIGGER x BEFORE INSERT ON t FOR EACH ROW SET @a = 1;":     "the trigger refused.x (a@b)",
		"CREATE USER e@'%' IDENTIFIED VIA ed25519 USING 'x'; GRANT USAGE ON *.* TO e;": "e@% (ed25519)",
	} {
		s.refuse(t, start+text, want)
	}
}

func (s servers) testAcceptedLosses(t *testing.T) {
	result := s.mustLoad(t, `CREATE DATABASE lossy; USE lossy;
		CREATE TABLE t (id VARCHAR(9) COLLATE latin1_martian_ci PRIMARY KEY); CREATE TABLE sink (id INT) ENGINE=BLACKHOLE;
		INSERT INTO sink VALUES (1); ALTER TABLE sink ADD KEY (id); CREATE TRIGGER x BEFORE INSERT ON sink FOR EACH ROW SET @a = 1;
		CREATE VIEW v AS SELECT * FROM sink; GRANT SELECT ON lossy.v TO PUBLIC;
		CREATE USER e@'%' IDENTIFIED VIA ed25519 USING 'x'; GRANT SELECT ON lossy.* TO e@'%';
		CREATE DEFINER=nobody@localhost FUNCTION f() RETURNS INT NO SQL RETURN 1; CREATE VIEW w AS SELECT `+"`f`"+`();
		INSERT INTO t VALUES ('a'); INSERT INTO t VALUES ('b')`, Options{AcceptLoss: true})
	if got := s.cluster.Query(t, "SHOW TABLES FROM lossy; SELECT * FROM lossy.t; SELECT user FROM mysql.user WHERE user = 'nobody'"); got != "t\nw\na" ||
		len(result.Losses) != 6 {
		t.Errorf("the cluster has %q, with the losses %q", got, result.Losses)
	}
}

func (s servers) testChangedValues(t *testing.T) {
	text := strings.Replace(exactSample(t, "mysql8.sql"), "`word` varchar(40)", "`word` varchar(40) CHARACTER SET utf8mb3", 1)
	text = strings.NewReplacer("'😢'", "'b😢'", "'a '", "'c'", " collate utf8mb4_0900_ai_ci", "").Replace(text)
	result, err := s.load(t, text, Options{Replace: true})
	if !errors.Is(err, ErrChangedValues) || !strings.Contains(strings.Join(result.Losses, ""), "Incorrect string value") {
		t.Errorf("got %v with the losses %q", err, result.Losses)
	}
}

func (s servers) testFloatDefault(t *testing.T) {
	s.old.Query(t, "CREATE DATABASE floats; CREATE TABLE floats.t (id INT PRIMARY KEY, f FLOAT NOT NULL DEFAULT 16777215) ENGINE=MyISAM")
	var text bytes.Buffer
	if err := (export.Server{Login: s.old.Directory + "/my.cnf"}).Dump(t.Context(), []string{"floats"}, &text); err != nil {
		t.Fatal(err)
	}
	s.mustLoad(t, text.String(), Options{Replace: true, AcceptLoss: true}) // the accounts have grants on other databases
	s.checkSame(t, "INSERT INTO floats.t (id) VALUES (1); SELECT f + 0e0 FROM floats.t")
}
