package dump

import (
	"bytes"
	"io"
	"reflect"
	"strings"
	"testing"
)

// convertText returns the input for the client.
func convertText(text string, target Target) (string, Report, error) {
	var out bytes.Buffer
	report, err := Convert(strings.NewReader(text), &out, target)
	return out.String(), report, err
}

// start selects a database and writes, so that a dump is not empty.
const start = "USE shop; DROP TABLE IF EXISTS t;\n"

func TestStatements(t *testing.T) {
	const same = "same"
	for name, c := range map[string]struct{ in, want string }{
		"rows":              {`INSERT INTO t VALUES ('); ENGINE=MyISAM \' -- ',"\\"),` + "\n('\x00\xff\r\n/*');", same},
		"delayed rows":      {"INSERT DELAYED IGNORE INTO t VALUES (1);", "INSERT IGNORE INTO t VALUES (1);"},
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
			"CREATE VIEW y AS select `t` from `other`.`t`;GRANT SELECT ON `shop`.* TO a;", "CREATE VIEW y AS select `t` from `other`.`t`;GRANT SELECT ON `shop`.* TO a;"},
		"for MySQL":     {"/*!80001 CREATE ROLE 'r' */; /*!50701 DROP USER IF EXISTS 'root'@'localhost' */;", ""},
		"local objects": {"INSTALL PLUGIN p SONAME 'p.so'; CREATE FUNCTION f RETURNS STRING SONAME 'f.so'; CREATE SERVER s FOREIGN DATA WRAPPER mysql;", ""},
	} {
		t.Run(name, func(t *testing.T) {
			if c.want == same {
				c.want = c.in
			}
			got, _, err := convertText(start+c.in, Target{})
			got = strings.TrimPrefix(strings.TrimPrefix(got, "USE shop;DROP TABLE IF EXISTS t;"), "\n")
			if err != nil || got != c.want {
				t.Errorf("got %q, %v\nwant %q", got, err, c.want)
			}
		})
	}
}

func TestRefusals(t *testing.T) {
	used := Target{UsedDatabases: map[string]bool{"shop": true}, Accounts: map[string]bool{"app@%": true}}
	for name, c := range map[string]struct {
		in     string
		target Target
		want   string
	}{
		"cut after a row":    {start + "INSERT INTO t VALUES\n(666),\n(2)", Target{}, "line 2: the dump ends within a statement"},
		"no last comment":    {"-- MariaDB dump 10.19\n" + start, Target{}, "line 2: the dump ends before"},
		"no last statements": {"/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='' */;\n" + start, Target{}, "line 2: the dump ends before"},
		"empty":              {"", Target{}, "no database and no account"},
		"only account rows":  {"USE mysql; INSERT INTO global_priv VALUES (666);", Target{}, "mariadb-dump --system=users"},
		"no database":        {"DROP TABLE t666;", Target{}, "line 1: the dump names no database"},
		"two databases":      {start, Target{Database: "other"}, "leave out --database"},
		"used database":      {"USE shop;\nDROP TABLE t666;", used, "line 2: the database shop already has tables"},
		"dropped database":   {"DROP DATABASE shop -- 666\n;", used, "the database shop already has tables"},
		"used account":       {"CREATE USER `app`@`%` IDENTIFIED BY '666';", used, "the account app@% already exists"},
		"large row":          {start + "INSERT INTO t VALUES (666, 'more than the packet');", Target{MaxPacket: 30}, "raise max_allowed_packet"},
		"update":             {start + "UPDATE mysql.user SET a=666;", Target{}, `line 2: mariadb-dump writes no statement that begins with "UPDATE mysql"`},
		"two tables":         {start + "DROP TABLE t666, mysql.db;", Target{}, "writes no statement"},
		"password":           {start + "SET PASSWORD = '666';", Target{}, "writes no statement"},
		"character set":      {"SET NAMES sjis;", Target{}, "--default-character-set=utf8mb4"},
		"second key column": {start + "CREATE TABLE t666 (a INT, b INT AUTO_INCREMENT, PRIMARY KEY (a, b)) ENGINE=MyISAM;", Target{},
			"ALTER TABLE shop.t666 ADD KEY (b)"},
	} {
		t.Run(name, func(t *testing.T) {
			got, _, err := convertText(c.in, c.target)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got the error %v, want %q", err, c.want)
			}
			if strings.Contains(got, "666") {
				t.Errorf("the refused statement was sent: %q", got)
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
		"replace": {start + "CREATE USER app@'%';", Target{Replace: true, UsedDatabases: map[string]bool{"shop": true}, Accounts: map[string]bool{"app@%": true}},
			"USE shop;DROP TABLE IF EXISTS t;\nCREATE OR REPLACE USER app@'%';"},
		"database": {"DROP TABLE t;\nALTER DATABASE `old` COLLATE c;", Target{Database: "a`b"},
			"CREATE DATABASE IF NOT EXISTS `a``b`; USE `a``b`; DROP TABLE t;\nALTER DATABASE `a``b` COLLATE c;"},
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
/*!50001 CREATE TABLE v (i tinyint NOT NULL) ENGINE=MyISAM */;
/*!50106 CREATE*/ /*!50106 EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1 */;
CREATE USER a@'10.0.%'; COMMIT;`, Target{})
	got.Warnings, got.Writes = nil, 0
	want := Report{
		Databases: []string{"shop"}, Tables: 2, Accounts: []string{"a@10.0.%"}, Converted: []Conversion{{"shop.a", "MyISAM"}},
		Skipped: map[string]int{skippedLock: 1}, WithoutPrimaryKey: []string{"shop.b"}, Events: []string{"shop.e"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v\nwant %+v", got, err, want)
	}
}

func TestWarnings(t *testing.T) {
	for in, want := range map[string]string{
		"INSERT INTO mysql.global_priv VALUES (1);":                                 "--system=users",
		"INSERT INTO mysql.global_priv VALUES (1); CREATE USER root@localhost;":     "",
		"INSERT INTO mysql.proc VALUES ('sys','a'),('b','c'),('sys','d'),('e','');": "--routines",
		"INSERT INTO mysql.proc VALUES ('sys','a'),('mysql','(''b''');":             "",
		"INSERT INTO mysql.event VALUES ('shop','a');":                              "--events",
		"INSERT INTO mysql.time_zone_name VALUES ('UTC',1);":                        "mariadb-tzinfo-to-sql",
		"CREATE USER a@'web.example.org';":                                          "RENAME USER",
		"CREATE USER a@'fd00::%'; CREATE USER a@localhost; CREATE ROLE r;":          "",
		"CREATE TABLE t (a INT);":                                                   "without a primary key: shop.t",
		"CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1;":                           "this node only: shop.e",
		"CREATE TABLE t (a INT) ENGINE=FEDERATED;":                                  "shop.t is not imported",
	} {
		_, report, err := convertText(start+in, Target{})
		if got := strings.Join(report.Warnings, "\n"); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, %v; want %q", in, got, err, want)
		}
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
		if _, err := Convert(strings.NewReader(text), io.Discard, Target{}); err != nil {
			b.Fatal(err)
		}
	}
}
