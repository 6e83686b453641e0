package check

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cib"
	"holdfast/crmbridge/archive"
	"holdfast/crmbridge/journal"
	"holdfast/crmbridge/journal/journaltest"
	"holdfast/crmbridge/kernel"
	"holdfast/crmbridge/unit"
	"holdfast/internal/rules/findings"
	"holdfast/internal/system/pacemaker"
)

// healthyCluster returns the state of a cluster without problems.
func healthyCluster() cib.State {
	return cib.State{
		Cluster:    cib.Cluster{Quorate: true, DC: "1"},
		Nodes:      []cib.Node{{ID: "1", Name: "db1"}, {ID: "2", Name: "db2"}},
		Properties: []cib.Property{{Name: "transition-delay", Value: "250ms"}},
		Resources:  []cib.Resource{{ID: "fence", Class: "stonith"}, {ID: "vip", Type: "IPaddr2"}, {ID: "galera", Type: "galera"}},
		Schedules: []cib.Schedule{
			{Resource: "fence", Action: "monitor", Interval: 2 * time.Minute},
			{Resource: "vip", Action: "monitor", Interval: 2 * time.Second, Timeout: 20 * time.Second},
			{Resource: "galera", Action: "start", Timeout: 2 * time.Minute}, {Resource: "galera", Action: "stop", Timeout: 2 * time.Minute},
			{Resource: "galera", Action: "promote", Timeout: time.Hour},
			{Resource: "galera", Action: "monitor", Role: "Unpromoted", Interval: 10 * time.Second},
			{Resource: "galera", Action: "monitor", Role: "Promoted", Interval: 2 * time.Second},
		},
	}
}

// changeOperation returns a function that changes the configuration of an operation.
func changeOperation(resource, action, role string, change func(*cib.Schedule)) func(*cib.State) {
	return func(s *cib.State) {
		for i := range s.Schedules {
			if x := &s.Schedules[i]; x.Resource == resource && x.Action == action && x.Role == role {
				change(x)
			}
		}
	}
}

func TestClusterChecks(t *testing.T) {
	property := func(name, value string) func(*cib.State) {
		return func(s *cib.State) { s.Properties = append(s.Properties, cib.Property{Name: name, Value: value}) }
	}
	for _, c := range []struct {
		name   string
		change func(*cib.State)
		want   findings.Grade
		output string
	}{
		{"no problem", func(*cib.State) {}, findings.OK, ""},
		{"no fencing", property("stonith-enabled", "false"), findings.Error, "may continue to write"},
		{"no fence device", func(s *cib.State) { s.Resources = s.Resources[1:] }, findings.Error, "no fence device"},
		{"quorum ignored", property("no-quorum-policy", "ignore"), findings.Error, "two parts of the cluster"},
		{"resources frozen without quorum", property("no-quorum-policy", "freeze"), findings.Error, "two parts of the cluster"},
		{"fencing without quorum", property("no-quorum-policy", "fence"), findings.OK, "no-quorum-policy is fence"},
		{"its old name, in capitals", property("no-quorum-policy", "SUICIDE"), findings.OK, ""},
		{"maintenance", property("maintenance-mode", "true"), findings.Error, "neither monitored nor recovered"},
		{"no transition-delay", func(s *cib.State) { s.Properties = nil }, findings.Warning, "pcs property set transition-delay=250ms"},
		{"a transition-delay of 0", func(s *cib.State) { s.Properties[0].Value = "0s" }, findings.Warning, "one second longer"},
		{"a short transition-delay", func(s *cib.State) { s.Properties[0].Value = "200ms" }, findings.Warning, "transition-delay is only 200ms"},
		{"a transition-delay without a unit", func(s *cib.State) { s.Properties[0].Value = "1" }, findings.OK, ""},
		{"a transition-delay in ISO 8601", func(s *cib.State) { s.Properties[0].Value = "PT1S" }, findings.OK, ""},
		{"the old name of transition-delay", func(s *cib.State) { s.Properties[0].Name = "crmd-transition-delay" }, findings.OK, ""},
		{"no DC", func(s *cib.State) { s.Cluster.DC = "" }, findings.Error, "has no DC"},
		{"an old constraint", func(s *cib.State) {
			s.Constraints = append(s.Constraints, cib.Constraint{ID: "cli-prefer-vip", Resource: "vip"})
		}, findings.Warning, "pcs resource clear vip"},
		{"a disabled resource", func(s *cib.State) {
			s.Settings = append(s.Settings, cib.Setting{Resource: "vip", Name: "target-role", Value: "stopped"})
		}, findings.Warning, "pcs resource enable vip"},
		{"no floating IP", func(s *cib.State) { s.Resources = append(s.Resources[:1:1], s.Resources[2]) }, findings.Warning, "cannot record interruptions"},
		{"an unmonitored fence device", changeOperation("fence", "monitor", "", func(x *cib.Schedule) { x.Disabled = true }), findings.Warning, "pcs stonith update fence op monitor"},
		{"an unmonitored floating IP", changeOperation("vip", "monitor", "", func(x *cib.Schedule) { x.Interval = 0 }), findings.Error, "vip is not monitored"},
		{"a monitor for the role Started", changeOperation("vip", "monitor", "", func(x *cib.Schedule) { x.Role = "Started" }), findings.OK, ""},
		{"only a monitor for the role Stopped", changeOperation("vip", "monitor", "", func(x *cib.Schedule) { x.Role = "Stopped" }), findings.Error, "vip is not monitored"},
		{"a second monitor with a long interval", func(s *cib.State) {
			s.Schedules = slices.Insert(s.Schedules, 0, cib.Schedule{Resource: "vip", Action: "monitor", Interval: time.Minute})
		}, findings.OK, ""},
		{"a monitor with a long interval", changeOperation("vip", "monitor", "", func(x *cib.Schedule) { x.Interval = time.Minute }), findings.Warning, "every 1m0s"},
		{"an unmonitored promoted server", changeOperation("galera", "monitor", "Promoted", func(x *cib.Schedule) { x.Role = "Unpromoted" }), findings.Error, "role=Promoted"},
		{"a monitor with a long timeout", changeOperation("galera", "monitor", "Promoted", func(x *cib.Schedule) { x.Timeout = 10 * time.Minute }), findings.Warning, "has a timeout of 10m0s"},
		{"a monitor that waits for events", func(s *cib.State) {
			s.Resources[2].Provider = "holdfast"
			changeOperation("galera", "monitor", "Promoted", func(x *cib.Schedule) { x.Timeout = 90 * time.Second })(s)
		}, findings.OK, ""},
		{"the remedy lets a monitor wait for events", func(s *cib.State) {
			s.Resources[1].Provider = "holdfast"
			changeOperation("vip", "monitor", "", func(x *cib.Schedule) { x.Interval = time.Minute })(s)
		}, findings.Warning, "pcs resource update vip op monitor interval=1s timeout=90s"},
		{"a stop with a short timeout", changeOperation("galera", "stop", "", func(x *cib.Schedule) { x.Timeout = 0 }), findings.Warning, "the operation stop of galera has a timeout of only 20s"},
		{"a promote with a short timeout", changeOperation("galera", "promote", "", func(x *cib.Schedule) { x.Timeout = time.Minute }), findings.Warning, "pcs resource update galera op promote timeout=3600s"},
		{"a stop with the timeout of op_defaults", func(s *cib.State) {
			s.DefaultTimeout = time.Minute
			changeOperation("galera", "stop", "", func(x *cib.Schedule) { x.Timeout = 0 })(s)
		}, findings.OK, ""},
		{"a stop that only op_defaults configures", func(s *cib.State) {
			s.DefaultTimeout = time.Minute
			s.Schedules = slices.DeleteFunc(s.Schedules, func(x cib.Schedule) bool { return x.Action == "stop" })
		}, findings.OK, ""},
		{"monitors with a long timeout in op_defaults", func(s *cib.State) { s.DefaultTimeout = 10 * time.Minute }, findings.Warning, "the monitor of galera has a timeout of 10m0s"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := healthyCluster()
			c.change(&s)
			expectFindings(t, checkCluster(s, parseStatus(t, `online="true"`, "")), c.want, c.output)
		})
	}
}

// parseStatus returns the status of a cluster whose node db2 has a state, with further elements.
func parseStatus(t *testing.T, db2, more string) *pacemaker.Status {
	t.Helper()
	nodes := `<nodes><node name="db1" online="true"/><node name="db2" ` + db2 + `/></nodes>`
	status, err := pacemaker.ParseStatus([]byte("<pacemaker-result>" + nodes + more + "</pacemaker-result>"))
	if err != nil {
		t.Fatal(err)
	}
	return status
}

// expectFindings checks the worst grade, and a part of the output.
func expectFindings(t *testing.T, found []findings.Finding, want findings.Grade, output string) {
	t.Helper()
	worst := findings.OK
	for _, f := range found {
		if f.Grade == findings.Error || f.Grade == findings.Warning && worst == findings.OK {
			worst = f.Grade
		}
		if f.Grade != findings.OK && f.Remedy == "" {
			t.Errorf("%s has no remedy", f.What)
		}
	}
	var out bytes.Buffer
	if Print(&out, found); worst != want || !strings.Contains(out.String(), output) {
		t.Errorf("%s, want %s with %q:\n%s", worst, want, output, out.String())
	}
}

func TestStatusChecks(t *testing.T) {
	const online = `online="true"`
	const unmanaged = `<resources><resource id="galera:0" managed="false"/><resource id="galera:1" managed="false"/></resources>`
	failcount := func(count string) string {
		return `<node_history><node name="db1"><resource_history id="galera:0" migration-threshold="3" fail-count="` + count +
			`"/></node></node_history>`
	}
	for _, c := range []struct {
		name, db2, more string
		want            findings.Grade
		output          string
		problems        int
	}{
		{"no problem", online, failcount("0"), findings.OK, "Nodes: all 2 nodes are online, and db1 is the DC", 0},
		{"an offline node", `online="false"`, "", findings.Error, "Nodes: db2 is offline", 1},
		{"a lost node", `online="false" unclean="true"`, "", findings.Error, "Fencing: Pacemaker has not fenced db2 yet", 2},
		{"standby", online + ` standby="true"`, "", findings.Warning, "Nodes: db2 is in standby", 1},
		{"a node in maintenance", online + ` maintenance="true"`, unmanaged, findings.Error, "pcs node unmaintenance db2", 1},
		{"an unmanaged resource", online, unmanaged, findings.Error, "pcs resource manage galera;", 1},
		{"a failcount", online, failcount("1"), findings.Warning, "Resources: galera has failed on db1; its failcount is 1\n", 1},
		{"a failcount at its limit", online, failcount("INFINITY"), findings.Warning, "is INFINITY, which keeps it off that node", 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := checkCluster(healthyCluster(), parseStatus(t, c.db2, c.more))
			expectFindings(t, found, c.want, c.output)
			if found = slices.DeleteFunc(found, func(f findings.Finding) bool { return f.Grade == findings.OK }); len(found) != c.problems {
				t.Errorf("%+v, want %d problems", found, c.problems)
			}
		})
	}
}

func TestPrintCountsProblems(t *testing.T) {
	var out bytes.Buffer
	Print(&out, []findings.Finding{
		findings.Fail("Nodes", "db1 is offline", "remedy"),
		findings.Warn("Nodes", "db2 is in standby", "remedy"),
		findings.Good("Clock", "synchronised"),
	})
	if want := "\nProblems found: 2\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("want %q at the end of\n%s", want, out.String())
	}
}

func TestNodeChecks(t *testing.T) {
	for _, c := range []struct {
		got  findings.Finding
		want findings.Grade
	}{
		{checkClock(kernel.Clock{Synchronized: true, MaxError: time.Millisecond}, nil), findings.OK},
		{checkClock(kernel.Clock{}, nil), findings.Warning},
		{checkClock(kernel.Clock{}, errors.New("failed")), findings.Warning},
		{checkPersistentJournal(t.TempDir()), findings.OK},
		{checkPersistentJournal("/does/not/exist"), findings.Warning},
		{checkQuorum(true, nil), findings.OK},
		{checkQuorum(false, nil), findings.Error},
		{checkQuorum(false, errors.New("failed")), findings.Error},
		{checkDaemon(unit.State{Active: "active", Sub: "running"}, nil), findings.OK},
		{checkDaemon(unit.State{Active: "activating", Sub: "auto-restart"}, nil), findings.Error}, // the daemon crashes at each start
		{checkDaemon(unit.State{}, errors.New("failed")), findings.Error},
	} {
		if c.got.Grade != c.want {
			t.Errorf("%+v, want %s", c.got, c.want)
		}
	}
}

func TestJournalChecks(t *testing.T) {
	file := journaltest.Write(t, "../incident/testdata")
	l, err := journal.Read(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range checkJournal(l, nil) {
		if f.Grade != findings.OK {
			t.Errorf("%+v", f)
		}
	}
	for name, f := range map[string]findings.Finding{"an empty journal": checkJournal(&journal.Log{}, nil)[0], "no journal": checkJournal(nil, errors.New("failed"))[0]} {
		if f.Grade != findings.Error || name == "an empty journal" && f.Remedy == "" {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestKeptRecords(t *testing.T) {
	now := journaltest.End()
	for _, c := range []struct {
		summary archive.Summary
		err     error
		grade   findings.Grade
		text    string
	}{
		{archive.Summary{FirstDay: "2026-01-05", Saved: now.Add(-time.Minute)}, nil, findings.OK, "2026-01-05"},
		{archive.Summary{FirstDay: "2026-01-05", Saved: now.Add(-time.Hour)}, nil, findings.Warning, "nothing was saved"},
		{archive.Summary{FirstDay: "2026-01-05", Saved: now, Damaged: []string{"/a/b"}}, nil, findings.Warning, "/a/b"},
		{archive.Summary{}, nil, findings.Warning, "none"},
		{archive.Summary{}, errors.New("permission denied"), findings.Warning, "permission denied"},
	} {
		if got := checkKept(c.summary, c.err, now); got.Grade != c.grade || !strings.Contains(got.What, c.text) {
			t.Errorf("%+v, %v: %+v", c.summary, c.err, got)
		}
	}
}

// TestRunWithoutCluster: without a cluster, Run completes all checks, and reports each service that it
// cannot reach as a finding.
func TestRunWithoutCluster(t *testing.T) {
	found := Run(t.Context(), archive.In(t.TempDir()))
	isPacemakerError := func(f findings.Finding) bool { return f.Check == "Pacemaker" && f.Grade == findings.Error }
	if len(found) < 5 || !slices.ContainsFunc(found, isPacemakerError) {
		t.Errorf("%+v", found)
	}
}
