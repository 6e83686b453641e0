package pacemaker

import (
	"reflect"
	"slices"
	"testing"

	"github.com/beevik/etree"

	"holdfast/cib"
)

func TestPermanentAttributes(t *testing.T) {
	doc := etree.NewDocument()
	err := doc.ReadFromString(`<cib><configuration><nodes>
		<node id="1" uname="db1"><instance_attributes id="nodes-1">
			<nvpair id="a" name="galera-history" value="aaaa"/><nvpair id="b" name="standby" value="on"/></instance_attributes></node>
		<node id="2" uname="db2"/></nodes></configuration>
		<status><node_state uname="db2"><transient_attributes><instance_attributes>
			<nvpair name="galera-history" value="transient"/></instance_attributes></transient_attributes></node_state></status></cib>`)
	if err != nil {
		t.Fatal(err)
	}
	state := cib.Read(doc.Root())
	want := Attributes{"db1": {"galera-history": "aaaa", "standby": "on"}, "db2": {}}
	if got := state.Permanent(); !reflect.DeepEqual(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	update, err := permanentUpdate(state, []Change{{Node: "db1", Name: "galera-history", Value: "bbbb"}, {Node: "db2", Name: "galera-history", Value: "cccc"}})
	const wantUpdate = `<nodes><node id="1" uname="db1"><instance_attributes id="nodes-1"><nvpair id="nodes-1-galera-history" name="galera-history" value="bbbb"/></instance_attributes></node>` +
		`<node id="2" uname="db2"><instance_attributes id="nodes-2"><nvpair id="nodes-2-galera-history" name="galera-history" value="cccc"/></instance_attributes></node></nodes>`
	if err != nil {
		t.Fatal(err)
	}
	doc.SetRoot(update)
	if got, err := doc.WriteToString(); err != nil || got != wantUpdate {
		t.Errorf("%s, %v; want\n%s", got, err, wantUpdate)
	}
	if _, err := permanentUpdate(state, []Change{{Node: "db9", Name: "galera-history", Value: "bbbb"}}); err == nil {
		t.Error("an attribute of an unknown node is accepted")
	}
}

func TestStoppedNodes(t *testing.T) {
	operations := map[string]string{
		"stopped":          `id="galera_last_0" operation="stop" rc-code="0" op-status="0"`,
		"probed":           `id="galera_last_0" operation="monitor" rc-code="7" op-status="0"`,
		"probe running":    `id="galera_last_0" operation="monitor" rc-code="193" op-status="-1"`,
		"probe timed out":  `id="galera_last_0" operation="monitor" rc-code="1" op-status="2"`,
		"found running":    `id="galera_last_0" operation="monitor" rc-code="8" op-status="0"`,
		"start running":    `id="galera_last_0" operation="start" rc-code="193" op-status="-1"`,
		"stop failed":      `id="galera_last_0" operation="stop" rc-code="1" op-status="0"`,
		"another resource": `id="vip_last_0" operation="stop" rc-code="0" op-status="0"`,
	}
	root := etree.NewElement("cib")
	status := root.CreateElement("status")
	status.CreateElement("node_state").CreateAttr("uname", "without history")
	for node, operation := range operations {
		doc := etree.NewDocument()
		err := doc.ReadFromString(`<node_state uname="` + node + `"><lrm><lrm_resources><lrm_resource id="galera">` +
			`<lrm_rsc_op ` + operation + `/></lrm_resource></lrm_resources></lrm></node_state>`)
		if err != nil {
			t.Fatal(err)
		}
		status.AddChild(doc.Root())
	}
	got := stoppedNodes(cib.Read(root), "galera")
	slices.Sort(got)
	if want := []string{"probed", "stopped"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
