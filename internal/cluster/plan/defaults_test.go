package plan_test

import (
	"os"
	"strings"
	"testing"

	"holdfast/internal/cluster/plan"
	"holdfast/internal/cluster/state"
	"holdfast/internal/cluster/state/statetest"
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
	text, err := os.ReadFile("../../../packaging/backup/80-binary-logs.cnf")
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
