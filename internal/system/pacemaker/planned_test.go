package pacemaker

import (
	"os"
	"strings"
	"testing"

	"github.com/beevik/etree"

	"holdfast/cib"
)

// healthyCIB returns the CIB of a healthy cluster, in which db1 has the floating IP.
func healthyCIB(t *testing.T) string {
	t.Helper()
	recorded, err := os.ReadFile("../../../cib/testdata/standby.patches")
	if err != nil {
		t.Fatal(err)
	}
	healthy, _, _ := strings.Cut(string(recorded), "</cib>")
	return healthy + "</cib>"
}

// TestCheckPlannedMove changes the CIB of a healthy cluster, and checks whether Pacemaker then only moves the floating IP.
func TestCheckPlannedMove(t *testing.T) {
	healthy := healthyCIB(t)
	addAttribute := func(node, pair string) func(*etree.Element) {
		return func(root *etree.Element) {
			root.FindElement("./status/node_state[@uname='" + node + "']/transient_attributes/instance_attributes").AddChild(parse(t, pair))
		}
	}
	standby := func(root *etree.Element, node string) {
		root.FindElement("./configuration/nodes/node[@uname='" + node + "']").AddChild(
			parse(t, `<instance_attributes id="s"><nvpair id="s-1" name="standby" value="on"/></instance_attributes>`))
	}
	disable := func(path string) func(*etree.Element) {
		return func(root *etree.Element) {
			root.FindElement(path).AddChild(parse(t, `<meta_attributes id="m"><nvpair id="m-1" name="target-role" value="Stopped"/></meta_attributes>`))
		}
	}
	monitorFails := func(root *etree.Element, node string) {
		for _, op := range root.FindElements("./status/node_state[@uname='" + node + "']//lrm_resource[@id='galera']/lrm_rsc_op[@rc-code='8']") {
			op.CreateAttr("rc-code", "1")
		}
	}
	// Since Pacemaker 2.1.7, crmd and in_ccm have the time at which the node joined; 0 if it left.
	setJoined := func(root *etree.Element, times ...string) {
		for i, state := range root.FindElements("./status/node_state") {
			state.CreateAttr("crmd", times[i])
			state.CreateAttr("in_ccm", times[i])
		}
	}
	for _, test := range []struct {
		name   string
		change func(*etree.Element)
		want   string // in the error; "" for none
	}{
		{"healthy", func(*etree.Element) {}, ""},
		{"healthy with Pacemaker 3", func(r *etree.Element) { setJoined(r, "1795438143", "1795438143", "1795438150") }, ""},
		{"others lost with Pacemaker 3", func(r *etree.Element) { setJoined(r, "1795438143", "0", "0") }, "no other node"},
		{"own node in standby", func(r *etree.Element) { standby(r, "db1") }, ""},
		{"one other in standby", func(r *etree.Element) { standby(r, "db2") }, ""},
		{"all others in standby", func(r *etree.Element) { standby(r, "db2"); standby(r, "db3") }, "no other node"},
		{"no quorum", func(r *etree.Element) { r.CreateAttr("have-quorum", "0") }, "no quorum"},
		{"failed server", func(r *etree.Element) { monitorFails(r, "db1") }, "db1 has no healthy server"},
		{"other servers failed", func(r *etree.Element) { monitorFails(r, "db2"); monitorFails(r, "db3") }, "no other node"},
		{"unfit server", addAttribute("db1", `<nvpair id="u" name="galera-unfit" value="true"/>`),
			"db1 has no healthy server"},
		{"disabled address", disable("//primitive[@id='vip']"), "disabled"},
		{"disabled servers", disable("//clone"), "disabled"},
		{"all nodes stop", func(r *etree.Element) {
			for _, node := range []string{"db1", "db2", "db3"} {
				addAttribute(node, `<nvpair id="x" name="shutdown" value="1795438143"/>`)(r)
			}
		}, "no other node"},
	} {
		root := parse(t, healthy)
		test.change(root)
		err := checkPlannedMove(cib.Read(root), "db1", "vip")
		if test.want == "" && err != nil || test.want != "" && (err == nil || !strings.Contains(err.Error(), test.want)) {
			t.Errorf("%s: %v, want %q", test.name, err, test.want)
		}
	}
}

// TestIsWanted: an operator stops the floating IP on db1, or the whole node. Pacemaker has not stopped the floating IP yet.
func TestIsWanted(t *testing.T) {
	for name, change := range map[string]struct{ path, added string }{
		"disabled": {"//primitive[@id='vip']",
			`<meta_attributes id="m"><nvpair id="m-1" name="target-role" value="Stopped"/></meta_attributes>`},
		"standby": {"./configuration/nodes/node[@uname='db1']",
			`<instance_attributes id="s"><nvpair id="s-1" name="standby" value="on"/></instance_attributes>`},
		"node stops": {"./status/node_state[@uname='db1']/transient_attributes/instance_attributes",
			`<nvpair id="x" name="shutdown" value="1795438143"/>`},
	} {
		root := parse(t, healthyCIB(t))
		if !isWanted(cib.Read(root), "db1", "vip") {
			t.Errorf("%s: the floating IP is not wanted before", name)
		}
		root.FindElement(change.path).AddChild(parse(t, change.added))
		if isWanted(cib.Read(root), "db1", "vip") {
			t.Errorf("%s: the floating IP is still wanted", name)
		}
	}
}

func parse(t *testing.T, text string) *etree.Element {
	t.Helper()
	doc := etree.NewDocument()
	if err := doc.ReadFromString(text); err != nil {
		t.Fatal(err)
	}
	return doc.Root()
}
