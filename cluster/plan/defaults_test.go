package plan_test

import (
	"os"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

// prepare writes the option file twice, because the second one must not take the options of the first for an operator's.
func prepare(t *testing.T, m *statetest.Machine, settings ...string) *state.Observation {
	t.Helper()
	s := statetest.Settings(t, settings...)
	first := plan.NewOptionFile(s, m.Observe(), plan.Encrypted)
	m.Write(state.OptionFile, first)
	if second := plan.NewOptionFile(s, m.Observe(), plan.Encrypted); second != first {
		t.Errorf("the second option file differs:\n%s\nfrom the first:\n%s", second, first)
	}
	return m.Observe()
}

func TestDefaultsGiveWayToTheOperator(t *testing.T) {
	for _, test := range []struct{ line, name, want string }{
		{"", "log_bin", "/var/lib/mysql-binlog/holdfast-db1"},
		{"log-bin=/srv/logs/db", "log_bin", "/srv/logs/db"},
		{"log_bin_index=/srv/index", "log_bin", "/var/lib/mysql-binlog/holdfast-db1"},
		{"log-bin=/srv/logs/db", "binlog_expire_logs_seconds", ""},
		{"server_id=7", "server_id", "7"},
		{"server_id=1", "server_id", "1"},
		{"log_bin_trust_function_creators=0", "log_bin_trust_function_creators", "0"},
		{"expire_logs_days=10", "binlog_expire_logs_seconds", "604800"}, // Debian's line
	} {
		for _, file := range []string{statetest.EarlierFile, statetest.LaterFile} {
			m := statetest.New(t)
			m.WriteOptions(file, test.line)
			o := prepare(t, m)
			if got := o.Options().Get(test.name); got != test.want || len(plan.HiddenOptions(o)) > 0 {
				t.Errorf("%s in %s: %s=%s, want %s; hidden: %q", test.line, file, test.name, got, test.want, plan.HiddenOptions(o))
			}
		}
	}
}

func TestDefaultsGiveWayToOtherSpellings(t *testing.T) {
	for line, name := range map[string]string{"skip-log-bin": "log_bin", "disable_log_bin": "log_bin", "expire_logs_days=3": "binlog_expire_logs_seconds"} {
		m := statetest.New(t)
		m.WriteOptions(statetest.EarlierFile, line)
		if prepare(t, m).OwnOptions().Has(name) {
			t.Errorf("%s hides %s", name, line)
		}
	}
}

// TestReleasedBinaryLogsStay: a cluster with 80-binary-logs.cnf can keep or delete that file.
func TestReleasedBinaryLogsStay(t *testing.T) {
	text, err := os.ReadFile("../../packaging/backup/80-binary-logs.cnf")
	if err != nil {
		t.Fatal(err)
	}
	m := statetest.New(t)
	m.Write(strings.Replace(statetest.LaterFile, "local", "binary-logs", 1), string(text))
	m.Write("/var/lib/mysql-binlog/holdfast.index", "/var/lib/mysql-binlog/holdfast.000001\n")
	o := prepare(t, m)
	if len(o.OperatorOptions()) == 0 {
		t.Fatal("the file has no options")
	}
	for _, option := range o.OperatorOptions() {
		if own := o.OwnOptions().Get(option.Name); own != option.Value {
			t.Errorf("%s, but the own file has %q", option, own)
		}
	}
}

func TestRoomForLogs(t *testing.T) {
	for _, test := range []struct{ logs, option, want string }{
		{" 20480 /", "", "can fill the file system /, which has 20 GB beside 500 GB for the data"},
		{" 20480 /var", "", "can fill the file system /var,"},
		{"102400 /", "", ""},
		{"512000 /", "", ""},
		{" 20480 /var/lib/mysql-binlog", "", ""},
		{" 20480 /", "log_bin=/srv/logs/db", ""},
		{" 20480 /", "skip-log-bin", ""},
	} {
		m := statetest.New(t)
		m.Print("--output=size --", "1M-blocks\n512000\n")
		m.Print("--output=size,target", "1M-blocks Mounted on\n"+test.logs+"\n")
		m.WriteOptions(statetest.LaterFile, test.option)
		if got := plan.LacksRoomForLogs(m.Observe()); !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("%s, %s: %q, want %q", test.logs, test.option, got, test.want)
		}
	}
}

func TestOtherCommandsAddNoDefaults(t *testing.T) {
	m, s := statetest.New(t), statetest.Settings(t)
	setMemory(m, 65536)
	m.Write(state.CorosyncFile, "cluster_name: holdfast")
	m.WriteOptions(state.OptionFile, `wsrep_provider_options = "gcache.size=256M; gcache.recover=yes"`)
	for range 2 {
		m.Write(state.OptionFile, plan.WithoutNewDefaults(plan.NewOptionFile(s, m.Observe(), plan.Encrypted), s, m.Observe()))
		o := m.Observe()
		if own := o.OwnOptions(); own.Has("log_bin") || own.Has(state.BufferPool) || !own.Has("sst.tkey") || o.OwnProvider().Get(state.GCache) != "256M" {
			t.Fatalf("the file has %q", own)
		}
	}
	if text := prepare(t, m).Read(state.OptionFile); plan.WithoutNewDefaults(text, s, m.Observe()) != text {
		t.Error("a prepared node loses its defaults")
	}
}
