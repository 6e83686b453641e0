package pacemaker

import (
	"slices"
	"strings"
	"testing"

	"github.com/beevik/etree"

	"holdfast/cib"
)

func TestTriggers(t *testing.T) {
	const before = `<cib epoch="1"><configuration><nodes><node uname="db2"><instance_attributes>PERMANENT</instance_attributes></node></nodes>
		<constraints>CONSTRAINT</constraints></configuration><status>
		<node_state uname="db1" crmd="online" in_ccm="true"><transient_attributes><instance_attributes>OWN</instance_attributes></transient_attributes></node_state>
		<node_state uname="db2" crmd="online" in_ccm="1700000000"><transient_attributes><instance_attributes>PEER
		<nvpair name="fail-count-vip#monitor_1000" value="1"/></instance_attributes></transient_attributes></node_state></status></cib>`
	read := func(text string) []string {
		document := etree.NewDocument()
		if err := document.ReadFromString(text); err != nil {
			t.Fatal(err)
		}
		return findTriggers(cib.Read(document.Root()), "db1", "galera")
	}
	for _, test := range []struct {
		old, now string
		want     bool
	}{
		{"CONSTRAINT", `<rsc_location id="cli-prefer-vip" node="db2"/>`, true},
		{"PERMANENT", `<nvpair name="standby" value="on"/>`, true},
		{`in_ccm="1700000000"`, `in_ccm="0"`, true},
		{"PEER", `<nvpair name="galera-unfit" value="true"/>`, true},
		{"PEER", `<nvpair name="master-galera" value="100"/>`, true},
		{`value="1"`, `value="2"`, true},
		{"OWN", `<nvpair name="fail-count-vip#monitor_1000" value="1"/>`, true},
		{"OWN", `<nvpair name="fail-count-galera#monitor_1000" value="1"/><nvpair name="master-galera" value="100"/>`, false},
		{"PERMANENT", `<nvpair name="galera-history" value="x"/>`, false},
		{"PEER", `<nvpair name="galera-state" value="Donor/Desynced"/>`, false},
		{`name="fail-count-vip#monitor_1000"`, `name="cleared"`, false},
	} {
		old := read(before)
		got := slices.ContainsFunc(read(strings.Replace(before, test.old, test.now, 1)), func(s string) bool { return !slices.Contains(old, s) })
		if got != test.want {
			t.Errorf("%s: a new trigger is %v, want %v", test.now, got, test.want)
		}
	}
}
