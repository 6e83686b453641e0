package pacemaker

import (
	"fmt"
	"testing"

	"github.com/beevik/etree"

	"holdfast/cib"
	"holdfast/internal/system/pacemaker/ipc"
)

func TestDamage(t *testing.T) {
	const (
		node       = `/cib/status/node_state[@id='1']`
		attributes = node + `/transient_attributes[@id='1']`
		history    = node + `/lrm[@id='1']/lrm_resources/lrm_resource[@id='galera']`
		probe      = `<lrm_rsc_op id="galera_last_failure_0" operation="monitor" interval="0" rc-code="8"/>`
		failure    = `<lrm_rsc_op id="galera_last_failure_0" operation="monitor" interval="1000" rc-code="1"/>`
		before     = `<cib epoch="1" num_updates="1"><status><node_state id="1" uname="db1"><transient_attributes id="1"><instance_attributes id="a">
<nvpair id="score" name="master-galera" value="100"/><nvpair id="state" name="galera-state" value="donor"/></instance_attributes></transient_attributes>
<lrm id="1"><lrm_resources><lrm_resource id="galera">%s</lrm_resource></lrm_resources></lrm></node_state></status></cib>`
	)
	for _, test := range []struct {
		history, operation, path, content string
		isChecked, isRepaired             bool
	}{
		{"", "delete", attributes, "", true, true},
		{"", "delete", node, "", true, true},
		{failure, "delete", node + `/lrm[@id='1']`, "", false, false},
		{"", "create", "/cib/status", `<node_state id="2" uname="db2"><transient_attributes id="2"/></node_state>`, false, false},
		{"", "delete", attributes + `/instance_attributes[@id='a']/nvpair[@id='state']`, "", false, false},
		{"", "create", history, probe, true, true},
		{"", "create", history, failure, true, false},
		{failure, "modify", history + `/lrm_rsc_op[@id='galera_last_failure_0']`, "<change-list/><change-result>" + probe + "</change-result>", true, true},
	} {
		document, err := cib.Parse(fmt.Appendf(nil, before, test.history))
		if err != nil {
			t.Fatal(err)
		}
		if u := (ipc.Update{Document: document}); !mayBeDamage(u, "galera") || needsRepair(document.State(), "db1", "galera") {
			t.Errorf("%+v: the first CIB is not checked, or counts as damaged", test)
		}
		diff := etree.NewDocument()
		if err := diff.ReadFromString(fmt.Sprintf(`<diff format="2"><version><source epoch="1" num_updates="1"/><target epoch="1" num_updates="2"/></version>`+
			`<change operation="%s" path="%s" position="0">%s</change>`+
			`<change operation="modify" path="/cib"><change-result><cib epoch="1" num_updates="2"/></change-result></change></diff>`, test.operation, test.path, test.content)); err != nil {
			t.Fatal(err)
		}
		u := ipc.Update{Document: document, Patch: &ipc.Patch{}}
		if u.Changes, err = document.Apply(diff.Root()); err != nil {
			t.Fatal(err)
		}
		if mayBeDamage(u, "galera") != test.isChecked || needsRepair(document.State(), "db1", "galera") != test.isRepaired || mayBeDamage(u, "vip") {
			t.Errorf("%+v: wrong result for the changes %v", test, u.Changes)
		}
	}
}

func TestFailedProbe(t *testing.T) {
	const record = `<lrm_rsc_op id="galera_last_failure_0" operation="monitor" interval="0" rc-code="8"/>`
	read := func(record string) cib.State {
		doc := etree.NewDocument()
		if err := doc.ReadFromString(`<cib><status><node_state uname="db1"><lrm><lrm_resources><lrm_resource id="galera">` +
			record + `</lrm_resource></lrm_resources></lrm></node_state></status></cib>`); err != nil {
			t.Fatal(err)
		}
		return cib.Read(doc.Root())
	}
	for record, want := range map[string]bool{
		record: true,
		`<lrm_rsc_op id="galera_last_0" operation="monitor" interval="0" rc-code="8"/>`:            false,
		`<lrm_rsc_op id="galera_last_failure_0" operation="monitor" interval="0" rc-code="1"/>`:    false,
		`<lrm_rsc_op id="galera_last_failure_0" operation="monitor" interval="1000" rc-code="8"/>`: false,
	} {
		if got := hasFailedProbe(read(record).History("db1", "galera")); got != want {
			t.Errorf("%s: got %v", record, got)
		}
	}
	if hasFailedProbe(read(record).History("db2", "galera")) {
		t.Error("found the probe of another node")
	}
}
