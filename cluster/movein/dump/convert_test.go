package dump

import (
	"bytes"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"
)

// convertText returns the input for the client, without what the import puts before it and before rows.
func convertText(text string, target Target) (string, Report, error) {
	plan, err := Check(strings.NewReader(text), io.Discard, target)
	if err != nil {
		return "", plan.Report, err
	}
	var out bytes.Buffer
	plan.prelude = ""
	err = Convert(strings.NewReader(text), &out, target, plan)
	return strings.ReplaceAll(out.String(), countByOne, ""), plan.Report, err
}

// withShop is a cluster with the empty database shop and some accounts.
var withShop = Target{Databases: map[string]string{"shop": "latin1_bin"}, Accounts: map[string]bool{"a@%": true, "r": true}}

// start selects a database and writes, so that a dump is not empty.
const start = "USE shop; DROP TABLE IF EXISTS t;\n"

func TestStatements(t *testing.T) {
	const same = "same"
	for name, c := range map[string]struct{ in, want string }{
		"rows":              {`SET NAMES utf8;INSERT INTO t VALUES ('); ENGINE=MyISAM \' -- ',"\\"),` + "\n('\x00\xff\r\n/*');", same},
		"delayed rows":      {"INSERT DELAYED IGNORE INTO t VALUES (1);", "INSERT         IGNORE INTO t VALUES (1);"},
		"backslash in name": {"INSERT INTO `t\\` VALUES (1);", same},
		"sandbox":           {"/*M!999999\\- enable the sandbox mode */ \nSET NAMES utf8mb4;", "\nSET NAMES utf8mb4;"},
		"lines stay":        {"LOCK TABLES t WRITE;\n-- it's\n/* a;\nb */\nINSERT INTO t VALUES (1);\nUNLOCK TABLES;", "\n\n\n\nINSERT INTO t VALUES (1);"},
		"routine":           {"DELIMITER ;;\nCREATE DEFINER=`a`@`%` PROCEDURE p() BEGIN -- it's;;\nCREATE TABLE m (i INT) ENGINE=MyISAM; COMMIT; END\n;;", same},
		"trigger":           {"DELIMITER ;;\n/*!50003 CREATE*/ /*!50017 DEFINER=`a`@`%`*/ /*!50003 TRIGGER x BEFORE INSERT ON t FOR EACH ROW SET @a=1 */;;", same},
		"no escapes":        {"SET sql_mode='NO_BACKSLASH_ESCAPES';\nCREATE FUNCTION f() RETURNS TEXT RETURN '\\';", same},
		"MyISAM": {
			"CREATE TABLE t (`engine` INT COMMENT 'ENGINE=MyISAM', KEY (a) KEY_BLOCK_SIZE=8) ENGINE=MyISAM PACK_KEYS=1 ROW_FORMAT=FIXED COMMENT='ENGINE=Aria' DATA DIRECTORY='/a';",
			"CREATE TABLE t (`engine` INT COMMENT 'ENGINE=MyISAM', KEY (a)) ENGINE=InnoDB COMMENT='ENGINE=Aria';",
		},
		"Aria":   {"CREATE TABLE t (a INT) ENGINE=Aria PAGE_CHECKSUM=1 ROW_FORMAT=PAGE TRANSACTIONAL=1;", "CREATE TABLE t (a INT) ENGINE=InnoDB;"},
		"MEMORY": {"CREATE TABLE t (a INT, UNIQUE KEY (a) USING HASH) ENGINE=MEMORY;", "CREATE TABLE t (a INT, UNIQUE KEY (a)) ENGINE=InnoDB;"},
		"InnoDB": {"CREATE TABLE t (a TEXT, UNIQUE (a) USING HASH) ENGINE=InnoDB ROW_FORMAT=COMPRESSED KEY_BLOCK_SIZE=8;", same},
		"partitions": {
			"CREATE TABLE t (a INT) ENGINE=MyISAM\n/*!50100 PARTITION BY HASH (a) (PARTITION p ENGINE = MyISAM) */;",
			"CREATE TABLE t (a INT) ENGINE=InnoDB\n/*!50100 PARTITION BY HASH (a) (PARTITION p ENGINE = InnoDB) */;",
		},
		"MERGE":           {"CREATE TABLE t (a INT) ENGINE=MRG_MyISAM UNION=(u);", ""},
		"sequence":        {"CREATE SEQUENCE s increment by 1 cache 1000 nocycle ENGINE=Aria;", "CREATE SEQUENCE s increment by 1 nocache nocycle ENGINE=InnoDB;"},
		"Galera sequence": {"CREATE SEQUENCE s increment by 0 cache 1000 ENGINE=InnoDB; DO SETVAL(s, 5, 0);", "CREATE SEQUENCE s increment by 0 cache 1000 ENGINE=InnoDB;DO SETVAL(s, 5, 0);"},
		"settings for the other nodes": {
			"SET time_zone='+00:00';CREATE TABLE t (a TIMESTAMP DEFAULT '2020-01-01');",
			"SET time_zone='+00:00';SET STATEMENT time_zone = '+00:00' FOR CREATE TABLE t (a TIMESTAMP DEFAULT '2020-01-01');",
		},
		"keys":            {"/*!40000 ALTER TABLE `t` DISABLE KEYS */;", ""},
		"transactions":    {"SET @OLD=@@AUTOCOMMIT, @@AUTOCOMMIT=0; set autocommit=0; START TRANSACTION; commit;", "SET @OLD=@@AUTOCOMMIT;"},
		"binary log":      {"/*!40101 SET @@SESSION.SQL_LOG_BIN= 0, wsrep_on=0, time_zone='+00:00', unique_checks=0 */;", "/*!40101 SET time_zone='+00:00' */;"},
		"replication":     {"STOP SLAVE; CHANGE MASTER TO MASTER_USE_GTID=slave_pos; SET GLOBAL gtid_slave_pos='0-1-2'; SET @@GLOBAL.GTID_PURGED='';", ""},
		"log tables":      {`/*M!100203 EXECUTE IMMEDIATE IF(@@LOG_OUTPUT='TABLE',"SET GLOBAL LOG_OUTPUT='NONE'", "DO 0") */;`, ""},
		"system database": {"CREATE DATABASE /*!32312 IF NOT EXISTS*/ `mysql`; USE `mysql`; DROP TABLE IF EXISTS `db`; INSERT INTO db VALUES (1);", ""},
		"system by name":  {"/*!40000 DROP DATABASE IF EXISTS `sys`*/; REPLACE INTO `mysql`.`db` VALUES (1); TRUNCATE TABLE mysql.slow_log;", ""},
		"account":         {"USE mysql;CREATE USER `root`@`%`;GRANT SELECT ON `mysql`.`proc` TO `root`@`%`;", "CREATE USER `root`@`%`;GRANT SELECT ON `mysql`.`proc` TO `root`@`%`;"},
		"own accounts": {"CREATE /*M!100103 OR REPLACE */ USER `root`@`localhost`; GRANT ALL ON *.* TO 'mysql'@'LOCALHOST' IDENTIFIED BY 'a';" +
			"/*M!100005 SET DEFAULT ROLE NONE FOR 'mariadb.sys'@'localhost' */; CREATE USER `debian-sys-maint`@`localhost`; GRANT r TO root@localhost;", ""},
		"administrator of a role": {"GRANT `r` TO `root`@`localhost` WITH ADMIN OPTION;", same},
		"current user": {
			"CREATE ROLE IF NOT EXISTS mariadb_dump_import_role;\nGRANT mariadb_dump_import_role TO CURRENT_USER();",
			"CREATE ROLE IF NOT EXISTS mariadb_dump_import_role WITH ADMIN `root`@`localhost`;\nGRANT mariadb_dump_import_role TO `root`@`localhost`;",
		},
		"dependents of a skipped table": {"CREATE TABLE t (a INT) ENGINE=BLACKHOLE; CREATE TRIGGER x AFTER INSERT ON `t` FOR EACH ROW SET @a=1;" +
			"/*!50001 CREATE VIEW v AS select 1 from ((`shop`.`t` join `u`)) */; CREATE VIEW w AS select 1 from (`u` join `v`); GRANT SELECT ON `shop`.`w` TO a;" +
			"CREATE VIEW y AS select `t` from `mysql`.`innodb_table_stats`;GRANT SELECT ON `shop`.* TO a;", "CREATE VIEW y AS select `t` from `mysql`.`innodb_table_stats`;GRANT SELECT ON `shop`.* TO a;"},
		"collations of MySQL": {
			"CREATE TABLE t (a TEXT COLLATE utf8mb4_0900_bin COMMENT 'utf8mb4_0900_bin') COLLATE=utf8mb4_sv_0900_as_cs;",
			"CREATE TABLE t (a TEXT COLLATE utf8mb4_nopad_bin COMMENT 'utf8mb4_0900_bin') COLLATE=utf8mb4_uca1400_swedish_nopad_as_cs;",
		},
		"no default role":    {"CREATE USER `o'h`@`%`; SET DEFAULT ROLE NONE FOR 'o\\'h'@'%';", "CREATE USER `o'h`@`%`;"},
		"marks of the proxy": {"CREATE USER holdfast_proxy@localhost; GRANT EXECUTE ON PROCEDURE `holdfast_proxy`.`p` TO PUBLIC; DROP TABLE holdfast_proxy.marks;", ""},
		"missing trigger":    {"DROP TRIGGER IF EXISTS x;", ""},
		"for MySQL":          {"/*!80001 CREATE ROLE 'r' */; /*!50701 DROP USER IF EXISTS 'root'@'localhost' */;", ""},
		"local objects":      {"INSTALL PLUGIN p SONAME 'p.so'; CREATE FUNCTION f RETURNS STRING SONAME 'f.so'; CREATE SERVER s FOREIGN DATA WRAPPER mysql;", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == same {
				c.want = c.in
			}
			got, _, err := convertText(start+c.in, withShop)
			got = strings.TrimPrefix(strings.TrimPrefix(got, "USE shop;DROP TABLE IF EXISTS t;"), "\n")
			if err != nil || got != c.want {
				t.Errorf("got %q, %v\nwant %q", got, err, c.want)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	used := Target{Databases: withShop.Databases, Objects: map[Object]string{{Table, "shop", "t"}: Table}, Accounts: map[string]bool{"app@%": true}}
	for name, c := range map[string]struct {
		in     string
		target Target
		want   string
	}{
		"empty":              {"", Target{}, "no database and no account"},
		"no database":        {"DROP TABLE t1;", Target{}, "line 1: the dump names no database"},
		"two databases":      {start, Target{Database: "other"}, "leave out --database"},
		"used database":      {"USE shop;\nDROP TABLE t1;", used, "line 2: the database shop already has tables"},
		"dropped database":   {"DROP DATABASE shop -- 1\n;", used, "the database shop already has tables"},
		"used account":       {"CREATE USER `app`@`%` IDENTIFIED BY '1';", used, "the account app@% already exists"},
		"large row":          {start + "INSERT INTO t VALUES (1, 'more than the packet');", Target{MaxPacket: 30 + len(countByOne)}, "raise max_allowed_packet"},
		"update":             {start + "UPDATE mysql.user SET a=1;", Target{}, "line 2: the statement changes mysql.user"},
		"carriage returns":   {"USE shop;\rDROP TABLE t; -- a\rDROP TABLE u;\r", Target{}, "carriage return alone"},
		"rollback":           {start + "ROLLBACK;", Target{}, `does not run a statement that begins with "ROLLBACK"`},
		"other file":         {start + "source 1.sql\n", Target{}, "join the files"},
		"latin1":             {start + "INSERT INTO t VALUES ('1\xfc');", Target{}, "SET NAMES latin1"},
		"new counter":        {start + "CREATE TABLE t (a INT); INSERT INTO t VALUES (1); ALTER TABLE t ADD id SERIAL;", Target{}, "each node would compute"},
		"behind a semicolon": {start + "DELIMITER //\nDROP TABLE t; UPDATE mysql.db SET a=1//", Target{}, "changes mysql.db"},
		"two tables":         {start + "DROP TABLE t1, mysql.db;", Target{}, "does not run"},
		"password":           {start + "SET PASSWORD = '1';", Target{}, "does not run"},
		"character set":      {"SET NAMES sjis;", Target{}, "--default-character-set=utf8mb4"},
		"second key column": {start + "CREATE TABLE t1 (a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b)) ENGINE=MyISAM;", Target{},
			"ALTER TABLE shop.t1 ADD KEY (b)"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := convertText(c.in, c.target)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got the error %v, want %q", err, c.want)
			}
		})
	}
}

func TestTargets(t *testing.T) {
	for name, c := range map[string]struct {
		in     string
		target Target
		want   string
	}{
		"replace": {start + "CREATE USER app@'%';", Target{Replace: true, Databases: withShop.Databases, Objects: map[Object]string{{Table, "shop", "t"}: Table}, Accounts: map[string]bool{"app@%": true}},
			"USE shop;DROP TABLE IF EXISTS t;\nCREATE OR REPLACE USER app@'%';"},
		"database": {"DROP TABLE t;\nALTER DATABASE `old` COLLATE c;", Target{Database: "a`b"},
			"CREATE DATABASE IF NOT EXISTS `a``b`;USE `a``b`;DROP TABLE t;\nALTER DATABASE `a``b` COLLATE c;"},
		"importer": {"GRANT mariadb_dump_import_role TO CURRENT_USER();", Target{Importer: "a@b@localhost"}, "GRANT mariadb_dump_import_role TO `a@b`@`localhost`;"},
	} {
		if got, _, err := convertText(c.in, c.target); err != nil || got != c.want {
			t.Errorf("%s: got %q, %v\nwant %q", name, got, err, c.want)
		}
	}
}

func TestReport(t *testing.T) {
	_, got, err := convertText(start+`CREATE TABLE a (i INT AUTO_INCREMENT, PRIMARY KEY (i)) ENGINE=MyISAM;
CREATE TABLE b (i INT COMMENT 'PRIMARY KEY') ENGINE=InnoDB;
/*!50001 CREATE TABLE v (i tinyint NOT NULL) ENGINE=MyISAM */; DROP TABLE v;
/*!50106 CREATE*/ /*!50106 EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1 */;
CREATE USER a@'10.0.%'; COMMIT;`, Target{})
	got.Warnings, got.Losses = nil, nil
	want := Report{
		Databases: []string{"shop"}, Tables: 2, Accounts: []string{"a@10.0.%"}, Converted: []Conversion{{"shop.a", "MyISAM"}},
		Skipped: map[string]int{skippedLock: 1}, WithoutPrimaryKey: []string{"shop.b"}, Events: []string{"shop.e"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}

// dumped returns statements as a dump of mariadb-dump.
func dumped(statements string) string {
	return "-- MariaDB dump 10.19\nSET time_zone='+00:00';" + statements + "\n-- Dump completed\n"
}

func ofMySQL(statements string) string {
	return strings.Replace(dumped(statements), "MariaDB", "MySQL", 1)
}

func TestLosses(t *testing.T) {
	const floats, versioned = "CREATE TABLE t (a TEXT, f FLOAT);", "CREATE TABLE t (a INT) WITH SYSTEM VERSIONING;"
	for in, want := range map[string]string{
		"INSERT INTO t VALUES\n(1),\n(2)": "within a statement, which begins in line 2",
		"-- MariaDB dump 10.19\n":         "ends in line 2",
		"-- MySQL dump 10\n" + dumped(""): "ends in line 5",
		"SET @OLD_SQL_MODE=@@SQL_MODE;":   "ends in line 2",
		"START TRANSACTION;":              "ends in line 2",
		"SET @OLD_SQL_MODE=@@SQL_MODE; SET SQL_MODE=IFNULL(@OLD_SQL_MODE, '');": "",
		"SET @saved_cs_client = @@character_set_client;":                        "--compact",
		"/*M!999999\\- enable the sandbox mode */\n":                            "--compact",
		dumped("\n-- failed on view `v`: x"):                                    "failed on view `v`",

		"INSERT INTO mysql.global_priv VALUES ('localhost','root','{}'),('%','b','{}');":         "replicate: b@%; dump with --system=users",
		"INSERT INTO mysql.user (Host,User,x) VALUES ('localhost','mysql.sys',''),('%','a','');": "",
		"INSERT INTO mysql.global_priv VALUES ('','PUBLIC','{}');":                               "PUBLIC",
		"INSERT INTO mysql.proc VALUES ('sys','a','FUNCTION'),('shop','p','PROCEDURE');":         "mysql: shop.p; dump with --routines",
		"INSERT INTO mysql.proc VALUES ('shop','P','PROCEDURE'); CREATE PROCEDURE p() DO 1;":     "",
		"INSERT INTO mysql.event VALUES ('shop','e','');":                                        "shop.e",
		"INSTALL PLUGIN p SONAME 'p.so';":                                                        "the plugin p",
		"CREATE USER b@'web.example.org';":                                                       "RENAME USER",
		"CREATE USER b@'fd00::%', b@localhost, c@127.0.0.1; CREATE ROLE s;":                      "",
		"CREATE USER b IDENTIFIED WITH 'caching_sha2_password' AS 'x';":                          "b@% (caching_sha2_password)",
		"GRANT SELECT ON other.t TO a;":                                                          "a grant to a (needs other.t)",
		"GRANT s TO a;":                                                                          "needs the role s",
		"GRANT SELECT ON *.* TO b;":                                                              "cluster: b@%; create it",
		"GRANT ALL ON other.t TO a; GRANT SELECT ON mysql.proc TO r;":                            "",

		"CREATE TABLE t (a INT) ENGINE=FEDERATED;":                                                             "shop.t (FEDERATED)",
		"CREATE TABLE t (a TEXT COLLATE latin1_martian_ci);":                                                   "latin1_martian_ci",
		"CREATE DEFINER=user@localhost VIEW v AS SELECT 1;":                                                    "the view shop.v (user@localhost)",
		"CREATE DEFINER=b@localhost VIEW v AS SELECT 1; CREATE USER b@localhost;":                              "",
		"CREATE DEFINER=b@localhost SQL SECURITY INVOKER VIEW v AS SELECT 1;":                                  "",
		"CREATE VIEW v AS SELECT `f`(1);":                                                                      "the view shop.v (needs shop.f)",
		"CREATE VIEW v AS SELECT 1 FROM information_schema.tables;":                                            "or a sequence: shop.v",
		"CREATE VIEW v AS SELECT 1 FROM other.t;":                                                              "needs other.t",
		"CREATE VIEW v (a) AS WITH c AS (SELECT EXTRACT(DAY FROM d) FROM DUAL) SELECT * FROM c, (SELECT 1) x;": "",
		"CREATE VIEW w AS SELECT 1; CREATE VIEW v AS SELECT * FROM w; DROP VIEW w;":                            "the view shop.v (needs shop.w)",
		"CREATE TRIGGER x AFTER INSERT ON t FOR EACH ROW CALL p();":                                            "the trigger shop.x (needs shop.p)",
		"CREATE PROCEDURE p() CREATE TABLE m (a INT) ENGINE=MyISAM;":                                           "shop.p; change them",
		"CREATE PROCEDURE p() CREATE TEMPORARY TABLE m (a INT) ENGINE=MEMORY;":                                 "",

		dumped(floats + "INSERT INTO t VALUES ('\\',(',1.5),('',-0.00123457);"):            "shop.t.f",
		dumped(floats + "INSERT INTO t (`f`, `a`) VALUES (16777200,'');"):                  "shop.t.f",
		dumped(floats + "INSERT INTO t VALUES (123456,19.99),('',NULL),('',1.2345e20);"):   "",
		floats + "INSERT INTO t VALUES ('',1.23457);":                                      "",
		ofMySQL(floats + "INSERT INTO t VALUES ('',1.23457);"):                             "shop.t.f; change them to DOUBLE",
		ofMySQL(floats + "INSERT INTO t VALUES ('',19.99);"):                               "",
		dumped(versioned + "LOCK TABLES t WRITE;"):                                         "history is not in the dump: shop.t",
		dumped(versioned + "SET system_versioning_insert_history=1; LOCK TABLES t WRITE;"): "",
		versioned + "INSERT INTO t VALUES (1);":                                            "",
	} {
		_, report, err := convertText(start+in, withShop)
		if got := strings.Join(report.Losses, "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, %v; want %q", in, got, err, want)
		}
	}
}

// TestCurrentVersions checks that current rows do not become history in a release with a later last TIMESTAMP.
func TestCurrentVersions(t *testing.T) {
	row := "(" + LastTimestamp2038 + ",'2020-01-01'," + LastTimestamp2038 + ")"
	got, _, err := convertText(start+dumped("CREATE TABLE t (a DATETIME(6)) WITH SYSTEM VERSIONING; SET system_versioning_insert_history=1;"+
		"INSERT INTO t (a,row_start,row_end) VALUES "+strings.Repeat(row+",", 2999)+row+";"), Target{LastTimestamp: LastTimestamp2106})
	if n := strings.Count(got, "("+LastTimestamp2038+",'2020-01-01',"+LastTimestamp2106+")"); n != 3000 || err != nil {
		t.Errorf("%d of 3000 rows are right: %v", n, err)
	}
}

// TestLongLines moves the border between two parts of a line through each kind of text.
func TestLongLines(t *testing.T) {
	const rest = `','\';',"\\",/* ';* */1) -- ';` + "\n;;"
	for length := partSize - 3*lookahead; length < partSize+lookahead; length++ {
		in := "DELIMITER ;;\nINSERT INTO t VALUES ('" + strings.Repeat("a", length) + rest
		if got, _, err := convertText(start+in, withShop); err != nil || !strings.HasSuffix(got, in) {
			t.Fatalf("with %d bytes, the output ends with %q: %v", length, got[max(0, len(got)-60):], err)
		}
	}
}

// endless repeats a text, and counts the bytes.
type endless struct {
	text string
	read int
}

func (e *endless) Read(data []byte) (int, error) {
	for i := range data {
		data[i] = e.text[(e.read+i)%len(e.text)]
	}
	e.read += len(data)
	return len(data), nil
}

func TestEndlessInput(t *testing.T) {
	const limit = 1 << 20
	for text, want := range map[string]string{
		"id,name\n": "not the start of", "update,by\n": "not the start of", `{"a":1}`: "not the start of", "\x00": "not the start of",
		"a": "not the start of", `"id","name"`: "not the start of", "INSERT INTO t VALUES (1),": "max_allowed_packet",
	} {
		in := &endless{text: text}
		_, err := Check(in, io.Discard, Target{MaxPacket: limit})
		if err == nil || !strings.Contains(err.Error(), want) || in.read > limit+2*partSize || want != "max_allowed_packet" && in.read > partSize {
			t.Errorf("%q: got %v after %d bytes, want %q", text, err, in.read, want)
		}
	}
}

func TestMemory(t *testing.T) {
	in := start + strings.Repeat("INSERT INTO t VALUES "+strings.Repeat("(1),", 1<<20)+"(1);", 3)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := Check(strings.NewReader(in), io.Discard, Target{})
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; err != nil || got > 6<<20 {
		t.Errorf("three statements of 4 MiB allocate %d bytes: %v", got, err)
	}
}

// FuzzConvert checks that no statement moves to a later line, and that no input causes a panic.
func FuzzConvert(f *testing.F) {
	for _, seed := range []string{
		"CREATE TABLE t (a INT AUTO_INCREMENT, KEY (a)) ENGINE=Aria;", "SET @@a=1, autocommit=0;", "CREATE SEQUENCE s CACHE 1;",
		"GRANT mariadb_dump_import_role TO CURRENT_USER();", "DELIMITER //\nALTER DATABASE a//", "/*!1 CREATE USER a@b*/;",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in string) {
		got, _, _ := convertText(start+in, Target{})
		if strings.Count(got, "\n") > strings.Count(start+in, "\n")+1 {
			t.Errorf("%q has more lines than %q", got, in)
		}
	})
}

func BenchmarkConvert(b *testing.B) {
	text := start + strings.Repeat("INSERT INTO t VALUES\n"+strings.Repeat("(123456,'a text of some length','2020-01-01',1.5),\n", 20000)+"(1);\n", 8)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if err := Convert(strings.NewReader(text), io.Discard, Target{}, Plan{}); err != nil {
			b.Fatal(err)
		}
	}
}
