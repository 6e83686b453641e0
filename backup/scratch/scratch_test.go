package scratch

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/disk/disktest"
	"holdfast/backup/server"
	"holdfast/backup/store"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb/keyfile"
	"holdfast/tests/executable"
	"holdfast/tests/mariadbtest"
)

func TestDeleteBackupFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	disktest.Fill(t, dir, "ibdata1", "aria_log.00000001", "aria_log_control", "holdfast.000003", "backup-my.cnf", "pid", "xtrabackup_info", "xtrabackup_galera_info")
	if err := os.WriteFile(filepath.Join(dir, "xtrabackup_binlog_info"), []byte("holdfast.000004\t383\t1-1-8\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := DeleteBackupFiles(dir); err != nil {
		t.Fatal(err)
	}
	if got := disktest.Content(t, dir); got != "aria_log.00000001 aria_log_control ibdata1" {
		t.Errorf("the directory has %s", got)
	}
}

func TestOnlyKeyServicesGetTheNetwork(t *testing.T) {
	t.Parallel()
	const providers = "provider_lz4=provider_lz4;provider_lzma=provider_lzma"
	for plugins, want := range map[string]bool{
		"": false, providers: false, providers + ";file_key_management=file_key_management": false,
		providers + ";hashicorp_key_management=hashicorp_key_management": true,
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, server.OptionFile), []byte("plugin_load="+plugins+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if seal, err := readSeal(dir); err != nil || seal.HasNetwork != want {
			t.Errorf("%q: %+v, %v; want the network: %v", plugins, seal, err, want)
		}
	}
}

func TestStopTwice(t *testing.T) {
	s := Server{process: exec.Command("sleep", "600"), datadir: t.TempDir()}
	if err := s.launch(program.Program{}); err != nil {
		t.Fatal(err)
	}
	if err := s.Stop(); err == nil {
		t.Error("the first stop returned no error, but a signal ended the process")
	}
	again := make(chan error, 1)
	go func() { again <- s.Stop() }()
	select {
	case err := <-again:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Fatal("the second stop does not return")
	}
}

// TestIncrementalRestore: mariadb-backup renames files of an incremental copy into the restored data. This fails across
// file systems, so the copy is below the restored data. Beside them, it could replace a directory of the operator.
func TestIncrementalRestore(t *testing.T) {
	executable.Replace(t, "restic", `echo "{\"tables\": [\"$2\"], \"options\": [\"old_mode=\", \"server_id=$2\"]}" > "$4/`+server.ManifestFile+`"`)
	const checkDirectory = `[ $3 = --use-memory=256M ] ||
		{ [ "${3#--incremental-dir=}" = "${2#--target-dir=}/.incremental/copy" ] && [ -d "${3#*=}" ]; }`
	executable.Replace(t, "mariadb-backup", checkDirectory)
	now := time.Now()
	chain := catalog.Read([]catalog.Snapshot{
		{ID: "1", Time: now, Tags: catalog.Backup{ID: "a"}.Tags()}, {ID: "2", Time: now, Tags: catalog.Backup{ID: "b", Base: "a"}.Tags()},
	}, now).Backups
	datadir := filepath.Join(t.TempDir(), "restored")
	disktest.Fill(t, datadir+".incremental", "other")
	if m, err := RestoreChain(t.Context(), store.Store{}, chain, datadir, keyfile.Set{}); err != nil || len(m.Tables) != 1 || m.Tables[0] != "2" {
		t.Errorf("%+v, %v; want the table of the second backup", m, err)
	}
	// Without the settings of the server, the scratch server refuses statements of the binary logs.
	if options, err := os.ReadFile(filepath.Join(datadir, "backup-my.cnf")); err != nil || !strings.HasSuffix(string(options), "\n[mariadbd]\nold_mode=\nserver_id=2\n") {
		t.Errorf("the scratch server has the options %q, %v; want those of the second backup", options, err)
	}
	if other, rest := disktest.Content(t, datadir+".incremental"), disktest.Content(t, filepath.Join(datadir, incrementalDirectory)); other != "other" || rest != "missing" {
		t.Errorf("a directory beside the restored data has %q, and the incremental copy %q", other, rest)
	}
}

// TestCheck: at the end of the backup b, the table app.t had five rows. If the restored data differ from the manifest, or
// have the marker of another backup, the backup must not count as proven.
func TestCheck(t *testing.T) {
	const table = "`app`.`t`"
	m := server.Manifest{Tables: []string{server.MarkerTable, table}, Rows: map[string]int64{table: 5}}
	for _, test := range []struct {
		name              string
		statement, answer string // what the server answers differently; "": the data are right
		want              string // part of the problem
	}{
		{"right data", "", "", ""},
		{"missing table", "information_schema", server.MarkerTable + "\n", "the table " + table + " is missing"},
		{"data of an older backup", "SELECT backup", "a\n", "contains the backup ID a, not b"},
		{"empty marker", "SELECT backup", "", "contains the backup ID none, not b"},
		{"damaged table", "CHECK TABLE", "app.t\tcheck\terror\tCorrupt\n", "the table app.t is damaged: Corrupt"},
		{"lost row", "COUNT", table + "\t4\n", "has 4 rows, but the cluster had 5"},
		{"additional row", "COUNT", table + "\t6\n", "has 6 rows, but the cluster had 5"},
		{"table without a count", "COUNT", "", "has 0 rows, but the cluster had 5"},
	} {
		answers := map[string]string{
			"information_schema": server.MarkerTable + "\n" + table + "\n", "SELECT backup": "b\n",
			"CHECK TABLE": "app.t\tcheck\tstatus\tOK\n", "COUNT": table + "\t5\n",
		}
		if test.statement != "" {
			answers[test.statement] = test.answer
		}
		s := Server{Client: server.Client{Client: mariadbtest.Fake(t, func(statement string) [][]string {
			for part, answer := range answers {
				if strings.Contains(statement, part) {
					return mariadbtest.Rows(answer)
				}
			}
			return nil
		})}}
		proof, err := s.Check(t.Context(), m, "b")
		if err != nil || !strings.Contains(proof.Problem, test.want) || (proof.Problem == "") != (test.want == "") {
			t.Errorf("%s: %+v, %v; want the problem %q", test.name, proof, err, test.want)
		}
		if test.want == "" && (proof.Counted != 1 || proof.Tables != 2) {
			t.Errorf("%s: counted %d of %d tables, want 1 of 2", test.name, proof.Counted, proof.Tables)
		}
	}
}

func TestCheckProblem(t *testing.T) {
	t.Parallel()
	healthy := [][]string{{"app.t", "check", "status", "OK"}, {"app.m", "check", "note", "The storage engine for the table doesn't support check"}}
	if got := checkProblem(healthy); got != "" {
		t.Errorf("healthy tables: %s", got)
	}
	damaged := append(healthy, []string{"app.u", "check", "Warning", "InnoDB: Index 'v' contains 99 entries, should be 100."}, []string{"app.u", "check", "error", "Corrupt"})
	if got, want := checkProblem(damaged), "the table app.u is damaged: InnoDB: Index 'v' contains 99 entries, should be 100."; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
