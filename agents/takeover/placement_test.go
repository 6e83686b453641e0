package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"holdfast/agents/internal/floating"
	"holdfast/agents/takeover/decide"
	"holdfast/cib"
)

// parseCIB returns a CIB with these resources and states of nodes.
func parseCIB(t *testing.T, resources string, nodes ...string) *cib.Document {
	t.Helper()
	d, err := cib.Parse([]byte(`<cib admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="db1"><configuration><resources>` +
		resources + `</resources></configuration><status>` + strings.Join(nodes, "") + `</status></cib>`))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

var earlyVIP = floating.Resource{ID: "vip", IsEarly: true}

func placementOf(state cib.State, node string, resources ...floating.Resource) placement {
	return placement{State: state, Own: node, Resources: resources}
}

// pairs returns the elements for words of the form NAME=VALUE.
func pairs(owner, words string) (xml string) {
	for word := range strings.FieldsSeq(words) {
		name, value, _ := strings.Cut(word, "=")
		xml += fmt.Sprintf(`<nvpair id="%s-%s" name=%q value=%q/>`, owner, name, name, value)
	}
	return xml
}

// nodeState returns a node with transient attributes, and with the last action of vip, such as "start 0", or none.
func nodeState(name, crmd, attributes, lastAction string) string {
	history := ""
	if action, rc, hasAction := strings.Cut(lastAction, " "); hasAction {
		history = fmt.Sprintf(`<lrm_rsc_op id="vip_last_0" operation=%q interval="0" call-id="5" op-status="0" rc-code=%q
			transition-key="1:2:0:7ab04d0e-5a52-4b8c-9c52-1f0f3c6a9d11"/>`, action, rc)
	}
	return fmt.Sprintf(`<node_state id=%[1]q uname=%[1]q in_ccm="true" crmd=%[2]q join="member" expected="member">
		<transient_attributes id=%[1]q><instance_attributes id="status-%[1]s">%[3]s</instance_attributes></transient_attributes>
		<lrm id=%[1]q><lrm_resources><lrm_resource id="vip">%[4]s</lrm_resource></lrm_resources></lrm></node_state>`,
		name, crmd, pairs(name, attributes), history)
}

func TestHolder(t *testing.T) {
	const member = "holdfast-member=server2"
	for _, test := range []struct {
		name  string
		nodes []string
		want  decide.Holder
	}{
		{"started", []string{nodeState("db2", "online", member, "start 0")}, decide.Holder{Node: "db2", Server: "server2"}},
		{"found by a probe", []string{nodeState("db2", "online", member, "monitor 0")}, decide.Holder{Node: "db2", Server: "server2"}},
		{"without the service", []string{nodeState("db2", "online", "", "start 0")}, decide.Holder{Node: "db2"}},
		{"not found by a probe", []string{nodeState("db2", "online", member, "monitor 7")}, decide.Holder{}},
		{"stopped", []string{nodeState("db2", "online", member, "stop 0")}, decide.Holder{}},
		{"being stopped", []string{strings.Replace(nodeState("db2", "online", member, "stop 193"), `op-status="0"`, `op-status="-1"`, 1)}, decide.Holder{Node: "db2", Server: "server2"}},
		{"lost node", []string{nodeState("db2", "offline", member, "start 0")}, decide.Holder{}},
		{"here and elsewhere", []string{nodeState("db1", "online", "", "start 0"), nodeState("db2", "online", "", "start 0")}, decide.Holder{Node: "db2"}},
	} {
		got := placementOf(parseCIB(t, "", test.nodes...).State(), "db1").holder("vip")
		if (got.Start == "") != (got.Node == "") || got.Node != test.want.Node || got.Server != test.want.Server {
			t.Errorf("%s: the holder is %+v, want %+v", test.name, got, test.want)
		}
	}
}

func TestScoresOfOnlineNodes(t *testing.T) {
	d := parseCIB(t, "", nodeState("db1", "online", "vip-takeover=1 other-takeover=500", ""),
		nodeState("db2", "offline", "vip-takeover=500", ""), nodeState("db3", "online", "vip-takeover=yes", ""))
	if got, want := placementOf(d.State(), "").Scores("vip"), map[string]int{"db1": 1, "db3": 0}; !maps.Equal(got, want) {
		t.Errorf("the scores are %v, want %v", got, want)
	}
}

func TestFindResources(t *testing.T) {
	primitive := func(id, parameters string) string {
		return fmt.Sprintf(`<primitive id=%q class="ocf" provider="holdfast" type="IPaddr2"><instance_attributes id="%s-set">%s</instance_attributes></primitive>`,
			id, id, pairs(id, parameters))
	}
	const on = "early_takeover=true "
	d := parseCIB(t, primitive("plain", on+"ip=192.0.2.1")+
		`<group id="group">`+primitive("grouped", "early_takeover=yes ip=2001:db8::1")+`</group>`+
		`<clone id="clone">`+primitive("cloned", on+"ip=192.0.2.2")+`</clone>`+
		primitive("off", "ip=192.0.2.3")+primitive("namespace", on+"ip=192.0.2.4 network_namespace=blue")+primitive("name", on+"ip=db.example"))
	var got []string
	for _, r := range (placement{Configuration: readConfiguration(d.State())}).early() {
		got = append(got, r.ID+" "+r.IP.String())
	}
	if slices.Sort(got); !slices.Equal(got, []string{"grouped 2001:db8::1", "plain 192.0.2.1"}) {
		t.Errorf("the resources with an early takeover are %q, want only grouped and plain", got)
	}
}

func TestAllowsKeepOut(t *testing.T) {
	const member = "holdfast-member=server"
	for _, test := range []struct {
		name, own, peer string
		resources       []floating.Resource
		want            bool
	}{
		{"fit peer", member, member, []floating.Resource{earlyVIP}, true},
		{"early takeover is off", member, member, []floating.Resource{{ID: "vip"}}, false},
		{"maintenance mode", member + " maintenance=true", member, []floating.Resource{earlyVIP}, false},
		{"peer without the service", member, "", []floating.Resource{earlyVIP}, false},
	} {
		d := parseCIB(t, "", nodeState("db1", "online", test.own, ""), nodeState("db2", "online", test.peer, ""))
		if got := placementOf(d.State(), "db1", test.resources...).allowsKeepOut(); got != test.want {
			t.Errorf("%s: got %v", test.name, got)
		}
	}
}
