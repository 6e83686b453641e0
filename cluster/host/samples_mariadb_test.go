//go:build mariadb

package host

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"holdfast/cluster/state"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

func TestSampleTables(t *testing.T) {
	s := mariadbtest.Start(t)
	s.Query(t, "CREATE DATABASE shöp; USE shöp; CREATE TABLE `a``b` (id INT PRIMARY KEY, v INT INVISIBLE, KEY (v)); INSERT INTO `a``b` (id, v) SELECT seq, -CAST(seq AS INT) FROM seq_1_to_50;"+
		"CREATE TABLE empty (id INT PRIMARY KEY); CREATE TABLE keyless (id INT); CREATE TABLE locked (id INT PRIMARY KEY); CREATE TABLE myisam (id INT PRIMARY KEY) ENGINE=MyISAM;"+
		"CREATE SEQUENCE numbers NOCACHE; CREATE VIEW view AS SELECT * FROM empty; CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2;"+
		"INSERT INTO parts SELECT seq FROM seq_1_to_50; CREATE TABLE z (id INT NOT NULL UNIQUE); INSERT INTO z SELECT seq FROM seq_2_to_50_step_2")
	executable.Replace(t, "my_print_defaults", "echo --socket="+s.Directory+"/socket")
	locker, err := logIn(t.Context(), "")
	if err != nil {
		t.Fatal(err)
	}
	defer locker.Close()
	if err := locker.Exec(t.Context(), "LOCK TABLES shöp.locked WRITE"); err != nil {
		t.Fatal(err)
	}
	read := func() map[string]string {
		all := map[string]string{}
		for skip, hasMore := 0, true; hasMore; skip += 3 {
			var sums map[string]string
			if sums, hasMore, err = (Machine{}).SampleTables(skip, 3); err != nil {
				t.Fatal(err)
			}
			maps.Copy(all, sums)
		}
		return all
	}
	before := read()
	const table = "`shöp`.`a``b`"
	if want := []string{table, "`shöp`.`empty`", "`shöp`.`parts`", "`shöp`.`z`"}; !slices.Equal(slices.Sorted(maps.Keys(before)), want) {
		t.Fatalf("got %q, want the tables of InnoDB that have a key and no lock: %q", before, want)
	}
	if before["`shöp`.`parts`"] != before["`shöp`.`z`"] { // nodes with different releases must agree
		t.Error("the sample is not from the first partition")
	}
	columns, err := Machine{}.SampleColumns(table)
	if err != nil {
		t.Fatal(err)
	}
	if s.Query(t, "UPDATE shöp.`a``b` SET v = v - 1 WHERE id > 10"); !maps.Equal(read(), before) {
		t.Error("the sample has more than the first rows of the primary key")
	}
	if s.Query(t, "UPDATE shöp.`a``b` SET v = NULL WHERE id = 10"); maps.Equal(read(), before) {
		t.Error("the sample misses a change of its last row")
	}
	if later, err := (Machine{}).SampleColumns(table); err != nil || later["id"] != columns["id"] || later["v"] == columns["v"] {
		t.Errorf("the columns have gone from %q to %q, want a change of only v: %v", columns, later, err)
	}
	if sums, err := (Machine{}).SampleColumns("`shöp`.`locked`"); len(sums) > 0 || err != nil {
		t.Errorf("a locked table gives %q, %v", sums, err)
	}

	s.Query(t, "SET GLOBAL innodb_log_checkpoint_now = ON") // a recovery would need the file
	s.Stop()
	if files, _ := filepath.Glob(s.Directory + "/data/*/z.ibd"); len(files) != 1 || os.Remove(files[0]) != nil {
		t.Fatalf("cannot delete the file of the table z: %q", files)
	}
	if s.Restart(t); read()["`shöp`.`z`"] != state.Damaged {
		t.Errorf("without the file of the table z, the samples are %q", read())
	}
}
