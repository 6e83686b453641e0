package floating

import (
	"fmt"
	"slices"
	"testing"

	"github.com/beevik/etree"

	"holdfast/cib"
)

func TestRead(t *testing.T) {
	address := func(id string) string {
		return fmt.Sprintf(`<primitive id=%q provider="holdfast" type="IPaddr2"><instance_attributes><nvpair name="ip" value="192.0.2.1"/></instance_attributes></primitive>`, id)
	}
	d := etree.NewDocument()
	err := d.ReadFromString(`<cib><configuration><resources>
		<clone id="db-clone"><primitive id="db" provider="holdfast" type="galera">
			<instance_attributes><nvpair name="fresh_reads" value="No"/></instance_attributes></primitive></clone>` +
		address("ipv6") + address("vip") + address("reader-1") + address("web") + address("apart") + `<group id="group">` + address("grouped") + `</group>
		</resources><constraints>
		<rsc_colocation rsc="vip" with-rsc="db-clone" score="INFINITY"/><rsc_colocation rsc="ipv6" with-rsc="vip" score="100"/>
		<rsc_colocation rsc="apart" with-rsc="db-clone" score="-INFINITY"/><rsc_colocation rsc="web" with-rsc="apache" score="INFINITY"/>
		<rsc_colocation score="INFINITY"><resource_set><resource_ref id="group"/><resource_ref id="reader-1"/></resource_set>
			<resource_set><resource_ref id="db-clone"/></resource_set></rsc_colocation>
		</constraints></configuration></cib>`)
	if err != nil {
		t.Fatal(err)
	}
	c := Read(cib.Read(d.Root()))
	var writers []string
	for _, r := range c.Writers() {
		writers = append(writers, r.ID)
	}
	if slices.Sort(writers); !slices.Equal(writers, []string{"grouped", "ipv6", "vip"}) || len(c.Resources) != 4 || c.FreshReads {
		t.Errorf("the configuration is %+v", c)
	}
}

func TestIsEarly(t *testing.T) {
	const colocation = `<rsc_colocation rsc="vip" with-rsc="db" score="INFINITY"/>`
	const rule = `<rsc_location rsc="vip"><rule score-attribute="vip-takeover"/></rsc_location>`
	const otherRule = `<rsc_location rsc="vip2"><rule score-attribute="vip2-takeover"/></rsc_location>`
	for _, test := range []struct {
		parameter, constraints string
		want                   bool
	}{
		{"", colocation + rule, true}, {"", colocation + otherRule, false}, {"", rule, false},
		{"false", colocation + rule, false}, {"true", "", true}, {"perhaps", colocation + rule, true},
	} {
		d := etree.NewDocument()
		err := d.ReadFromString(`<cib><configuration><resources><primitive id="db" provider="holdfast" type="galera"/>
			<primitive id="vip" provider="holdfast" type="IPaddr2"><instance_attributes><nvpair name="ip" value="192.0.2.1"/>
			<nvpair name="early_takeover" value="` + test.parameter + `"/></instance_attributes></primitive>
			</resources><constraints>` + test.constraints + `</constraints></configuration></cib>`)
		if r, _ := Read(cib.Read(d.Root())).Find("vip"); err != nil || r.IsEarly != test.want {
			t.Errorf("%+v: got %v, %v", test, r.IsEarly, err)
		}
	}
}

func TestRival(t *testing.T) {
	last := func(action string, rc int) []cib.Operation {
		o := cib.Operation{Node: "db1", Entry: "vip_last_0", Action: action, RC: rc}
		if rc == 193 {
			o.CallID, o.Status = -1, cib.StatusPending
		}
		return []cib.Operation{o}
	}
	named := map[string]string{"db1": "one"}
	for _, test := range []struct {
		name       string
		operations []cib.Operation
		score      string // of db3
		remembered map[string]string
		peers      []string
		want       string
	}{
		{"in the view", last("start", 0), "1", named, []string{"one", "db3"}, "db1"},
		{"outside of the view", last("start", 0), "1", named, []string{"db3"}, ""},
		{"member that the lagging server has not stored", last("start", 0), "1", named, []string{"", "db3"}, "db1"},
		{"name of the node", last("start", 0), "1", nil, []string{"db1", "db3"}, "db1"},
		{"name that fits no node", last("start", 0), "1", nil, []string{"one", "db3"}, "db1"},
		{"without a name, outside of the view", last("start", 0), "1", nil, []string{"db3"}, ""},
		{"found by a probe", last("monitor", 0), "1", named, []string{"one"}, "db1"},
		{"not found by a probe", last("monitor", 7), "1", named, []string{"one"}, ""},
		{"stopped", last("stop", 0), "1", named, []string{"one"}, ""},
		{"being stopped", last("stop", 193), "1", named, []string{"one"}, "db1"},
		{"failed stop", last("stop", 1), "1", named, []string{"one"}, "db1"},
		{"lease", nil, "500", named, []string{"db3"}, "db3"},
	} {
		n := Nodes{Own: "db2", Remembered: test.remembered,
			NodeStates: []cib.NodeState{{Name: "db1"}, {Name: "db2", Online: true}, {Name: "db3", Online: true}},
			Attributes: []cib.Attribute{{Node: "db3", Name: "vip-takeover", Value: test.score, Transient: true}},
			Operations: test.operations}
		if rival, _ := n.Rival(n.Claims("vip"), test.peers); rival.Node != test.want || rival.IsLost != (test.want == "db1") {
			t.Errorf("%s: the rival is %+v, want %q", test.name, rival, test.want)
		}
	}
}

// Pacemaker starts again on a holder that it had lost. The node still has the address, but no history.
func TestClaimOfAwaitedHolder(t *testing.T) {
	probe := cib.Operation{Node: "db1", Entry: "vip_last_0", Action: "monitor", RC: 7}
	pending := probe
	pending.Status = cib.StatusPending
	for name, test := range map[string]struct {
		isOnline   bool
		operations []cib.Operation
		want       int
	}{
		"fenced": {false, nil, 0}, "no probe yet": {true, nil, 1}, "probe runs": {true, []cib.Operation{pending}, 1}, "not found": {true, []cib.Operation{probe}, 0},
	} {
		n := Nodes{Own: "db2", Awaited: "db1", NodeStates: []cib.NodeState{{Name: "db1", Online: test.isOnline}}, Operations: test.operations}
		if got := n.Claims("vip"); len(got) != test.want {
			t.Errorf("%s: the claims are %v", name, got)
		}
	}
}
