package mariadb

import (
	"slices"
	"testing"
	"time"

	"holdfast/internal/rules/fitness"
)

// The rows are from the process lists of MariaDB 10.11.
func TestSummarizeWork(t *testing.T) {
	idle := []string{"1|8318|0|wsrep applier committed|", "1|90|0|After apply log event|", "1|5|0|wsrep aborter idle|", "1|7|0||", "0|1542|0|User sleep|do sleep(3)"}
	const alter, commit = "0|2071|0|copy to tmp table|/* tool */ alter table t add h int", "0|970|1|Waiting for certification|insert into w values ('a|b')"
	for name, test := range map[string]struct {
		rows []string
		want Work
	}{
		"idle":                     {nil, Work{}},
		"a read":                   {[]string{"0|2|0|Query end|select 1", "0|1|0|starting|COMMIT"}, Work{}},
		"an asynchronous replica":  {[]string{"0|9000|0|Waiting for master to send event|", "0|9000|0|Slave has read all relay log|"}, Work{}},
		"a commit":                 {[]string{commit}, Work{Kind: fitness.Committing, Age: 970 * time.Millisecond}},
		"a global lock":            {[]string{"0|989|0|Waiting for backup lock|insert into w values (1)"}, Work{Kind: fitness.WaitingForLock, Age: 989 * time.Millisecond}},
		"a lock on one table":      {[]string{"0|938|0|Waiting for table metadata lock|insert into t values (1)"}, Work{}},
		"an ALTER delays no write": {[]string{alter}, Work{}},
		"an ALTER on its origin":   {[]string{alter, commit}, Work{Kind: fitness.DDL, Age: 970 * time.Millisecond}},
		"writes to its table":      {[]string{alter, "0|938|0|Waiting for table metadata lock|insert into t values (1)"}, Work{Kind: fitness.DDL}},
		"an ALTER on another node": {[]string{"1|2142|0|copy to tmp table|alter table t add h int", "1|1032|1|Waiting for certification|"}, Work{Kind: fitness.DDL, IsApplier: true}},
		"no primary key":           {[]string{"1|445|70|Delete_rows_log_event::find_row()|delete from nopk"}, Work{Kind: fitness.Applying, IsApplier: true}},
		"a large commit":           {[]string{"0|5000|300000|Commit|insert into big select 1"}, Work{Kind: fitness.LargeTransaction, Age: 5 * time.Second}},
		"a large open transaction": {[]string{"0|5000|300000|Sending data|insert into big select 1"}, Work{}},
		"a stalled applier":        {[]string{"1|5975|0|Opening tables|insert into w values (1)"}, Work{Kind: fitness.Finishing, IsApplier: true}},
	} {
		var sessions []session
		for _, row := range slices.Concat(idle, test.rows) {
			sessions = append(sessions, parseSession(row))
		}
		if got := summarizeWork(sessions); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

// A repeated release must not lose the operator's limit.
func TestFlowControlStatements(t *testing.T) {
	release := []string{"SET GLOBAL wsrep_provider_options = 'gcs.fc_limit=1000000256'", "SET GLOBAL wsrep_slave_threads = 5", "SET GLOBAL wsrep_slave_threads = 4"}
	for _, limit := range []string{"256", "1000000256"} {
		options := "gcs.fc_factor = 1.0; gcs.fc_limit = " + limit + "; gcs.fc_master_slave = no"
		for isOn, want := range map[bool][]string{false: release, true: {"SET GLOBAL wsrep_provider_options = 'gcs.fc_limit=256'"}} {
			if got, err := flowControlStatements(options, "4", isOn); err != nil || !slices.Equal(got, want) {
				t.Errorf("limit %s, on %v: got %q, %v; want %q", limit, isOn, got, err, want)
			}
		}
	}
	if got, err := flowControlStatements("", "4", false); err == nil {
		t.Errorf("without a limit: got %q", got)
	}
}

func TestRefusingSettings(t *testing.T) {
	for _, test := range []struct{ name, value, readOnly, refusal string }{
		{"read_only", "OFF", "", ""}, {"read_only", "NO_LOCK", "read_only=0", ""}, {"tx_read_only", "ON", "tx_read_only=0", ""},
		{"wsrep_reject_queries", "NONE", "", ""}, {"wsrep_reject_queries", "ALL_KILL", "", "wsrep_reject_queries=NONE"},
		{"wsrep_on", "OFF", "", "wsrep_on=ON"}, {"max_user_connections", "0", "", ""}, {"max_user_connections", "-1", "", "max_user_connections=0"},
	} {
		if st := parseStatus(map[string]string{test.name: test.value}); st.ReadOnly != test.readOnly || st.Refusal != test.refusal {
			t.Errorf("%+v: got %q and %q", test, st.ReadOnly, st.Refusal)
		}
	}
}
