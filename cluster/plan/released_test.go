package plan_test

import (
	"os"
	"path"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

const equalRule = "constraint location vip rule id=vip-on-equal-rule constraint-id=vip-on-equal score=75 not_defined holdfast-differs"

func readReleased(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The sample is the configuration that the released commit created from its example. Never change it. It lacks only
// the parameters that had the default of their agent. So check finds differences, which only the migrate of 0.3 may end.
func TestReleasedClusterGetsAllParameters(t *testing.T) {
	cib, err := state.ParseCIB(readReleased(t, "testdata/released/6fc590d1/cib.xml"))
	if err != nil {
		t.Fatal(err)
	}
	m := statetest.New(t)
	m.Write(state.SavedCIBFile, readReleased(t, "testdata/released/6fc590d1/cib.xml"))
	for _, file := range []string{"cluster.conf", "without-lines.conf"} {
		s, err := config.Parse(file, readReleased(t, "../config/testdata/released/6fc590d1/"+file), "db1")
		if err != nil {
			t.Fatal(err)
		}
		compare(t, plan.Pacemaker(s, cib), append(forEachNode("stonith update fence-NODE ... password_script=... ssl_insecure=1 ... password= op ..."),
			"resource update galera ... restart_after=300 release_slow_node=true max_backlog=1024 overwrite_inconsistent=false fresh_reads=true tolerated_pause=5 op ...",
			"resource update vip ... drain_timeout=500 catch_up_timeout=500 early_takeover=true nic= op ...",
			equalRule,
		))
		if got := plan.Conflict(s, m.Observe()); !strings.Contains(got, "first install Holdfast 0.3") {
			t.Errorf("with %s, the conflict is %q, want the way through 0.3", file, got)
		}
	}
}

// The samples are what the released commit made of lab.conf on db2. Never change them. The node keeps its configuration,
// its step of the encryption and its options, and gets its generated IDs.
func TestReleasedNodeKeepsItsConfiguration(t *testing.T) {
	const dir = "testdata/released/1cb452ee/"
	s, err := config.Parse("lab.conf", readReleased(t, "../config/"+dir+"lab.conf"), "db2")
	if err != nil {
		t.Fatal(err)
	}
	cib, err := state.ParseCIB(readReleased(t, dir+"cib.xml"))
	if err != nil {
		t.Fatal(err)
	}
	compare(t, plan.Pacemaker(s, cib), []string{"resource update galera ... single_writer=true op ...", equalRule}) // it has READERS
	m := statetest.New(t)
	m.Node = "db2"
	for _, file := range []string{state.OptionFile, state.CorosyncFile, state.BackupSettingsFile} {
		m.Write(file, readReleased(t, dir+path.Base(file)))
	}
	m.Files[config.BackupPasswordFile] = statetest.File{Text: "lab-only\n", Mode: 0o600}
	o := m.Observe()
	if files, conflict := plan.BackupFiles(s, o); len(files) > 0 || conflict != "" {
		t.Errorf("the backups need the files %v: %s", files, conflict)
	}
	if changed := plan.ChangedTotem(s, o.Corosync()); len(changed) > 0 || plan.DifferentNodes(s, o.Corosync()) != "" {
		t.Errorf("Corosync needs %v: %s", changed, plan.DifferentNodes(s, o.Corosync()))
	}
	old, text := m.Read(state.OptionFile), plan.OptionFile(s, o, plan.EncryptionStep(s, o))
	for _, line := range []string{"# encryption: yes", "log_bin                    = /var/lib/mysql-binlog/holdfast-db2"} {
		if !strings.Contains(old, line) || !strings.Contains(text, line) {
			t.Errorf("%q is not in both option files", line)
		}
	}
	// Open sessions may have read a step that Galera has changed since.
	if !plan.NeedsRestart(old, text) || !strings.Contains(text, "auto_increment_offset        = 2\n") {
		t.Errorf("the server is not restarted with its offset:\n%s", text)
	}
}
