package statetest

import (
	"cmp"
	"fmt"
	"html"
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/state"
)

// Pacemaker is what cibadmin and crm_mon print while pacemaker.service is active.
type Pacemaker struct {
	CIB                      string
	Nodes                    map[string]*Node
	Holders                  map[string]string // the node of each resource except for the servers
	Roles                    map[string]string // of these resources; the default is Started
	LacksQuorum, IsUnmanaged bool
	More                     string // further elements of the status, such as <bans>
}

// Node is a node in the status.
type Node struct {
	State      string // attributes of its element; the default is online="true"
	Role       string // of its server; "" if that is stopped
	Attributes map[string]string
}

func (p *Pacemaker) printStatus() string {
	const resource = `<resource id="%s" resource_agent="%s" role="%s" active="true" managed="%t"><node name="%s"/></resource>`
	var nodes, servers, others, attributes strings.Builder
	for _, name := range slices.Sorted(maps.Keys(p.Nodes)) {
		n := p.Nodes[name]
		fmt.Fprintf(&nodes, `<node name="%s" %s/>`, name, cmp.Or(n.State, `online="true"`))
		if n.Role != "" {
			fmt.Fprintf(&servers, resource, "galera", "ocf:holdfast:galera", n.Role, !p.IsUnmanaged, name)
		}
		fmt.Fprintf(&attributes, `<node name="%s">`, name)
		for key, value := range n.Attributes {
			fmt.Fprintf(&attributes, `<attribute name="%s" value="%s"/>`, key, html.EscapeString(value))
		}
		attributes.WriteString("</node>")
	}
	for id, node := range p.Holders {
		fmt.Fprintf(&others, resource, id, "", cmp.Or(p.Roles[id], "Started"), !p.IsUnmanaged, node)
	}
	return fmt.Sprintf(`<pacemaker-result><summary><current_dc present="true" with_quorum="%t"/></summary><nodes>%s</nodes>
<resources><clone id="galera-clone">%s</clone>%s</resources><node_attributes>%s</node_attributes>%s<status code="0"/></pacemaker-result>`,
		!p.LacksQuorum, &nodes, &servers, &others, &attributes, p.More)
}

// Pairs returns an <nvpair> for each NAME=VALUE.
func Pairs(words ...string) string {
	var text strings.Builder
	for _, word := range words {
		name, value, _ := strings.Cut(word, "=")
		fmt.Fprintf(&text, `<nvpair name="%s" value="%s"/>`, name, value)
	}
	return text.String()
}

func pairs(words string) string { return Pairs(strings.Fields(words)...) }

// SetProperties adds cluster properties, each as NAME=VALUE.
func (m *Machine) SetProperties(words ...string) {
	m.Replace(&m.CIB, "</crm_config>", "<cluster_property_set>"+Pairs(words...)+"</cluster_property_set></crm_config>")
}

// SetPermanent adds a permanent attribute of a node, as NAME=VALUE.
func (m *Machine) SetPermanent(node, word string) {
	element := `<node uname="` + node + `">`
	m.Replace(&m.CIB, element, element+"<instance_attributes>"+Pairs(word)+"</instance_attributes>")
}

// SetParameter adds a parameter of a resource, as NAME=VALUE.
func (m *Machine) SetParameter(id, word string) {
	element := `<instance_attributes id="` + id + `-instance_attributes">`
	m.Replace(&m.CIB, element, element+Pairs(word))
}

func (m *Machine) add(resource, constraints string) {
	m.Replace(&m.CIB, "</resources>", resource+"</resources>")
	m.Replace(&m.CIB, "</constraints>", constraints+"</constraints>")
}

func primitive(id, kind, parameters, meta, operations string) string {
	return fmt.Sprintf(`<primitive id="%s" type="%s"><instance_attributes id="%[1]s-instance_attributes">%[3]s</instance_attributes>
<meta_attributes>%s</meta_attributes><operations>%s</operations></primitive>`, id, kind, pairs(parameters), pairs(meta), operations)
}

func (m *Machine) addFloatingIP(id, address, node, meta, constraint string) {
	m.add(primitive(id, "IPaddr2", "ip="+address+" cidr_netmask=24 end_connections=true drain_timeout=500 catch_up_timeout=500 early_takeover=true",
		"requires=quorum critical=false migration-threshold=3 "+meta,
		`<op name="start" interval="0s" timeout="20s"/><op name="stop" interval="0s" timeout="20s"/><op name="monitor" interval="1s" timeout="90s"/>`),
		fmt.Sprintf(`<rsc_colocation id="%s-with-database"/><rsc_order id="%[1]s-after-database" kind="Optional"/>
<rsc_location id="%[1]s-on-fit"/><rsc_location id="%[1]s-on-successor"/>`, id)+constraint)
	m.Holders[id], m.Greetings[address+" 3306"] = node, Greeting
	successor := "db3"
	if node == successor {
		successor = "db1"
	}
	for name, n := range m.Nodes {
		if name == node || name == successor {
			n.Attributes[id+"-takeover"] = "1"
		}
	}
}

// SetSimulation sets the node on which crm_simulate starts a resource after the failure of its holder; "" for none.
func (m *Machine) SetSimulation(resource, node string) {
	m.Print("crm_simulate --live-check", m.CIB)
	m.Print("crm_simulate --xml-pipe", fmt.Sprintf(`<pacemaker-result><revised_cluster_status><resources>
<resource id="%s" active="%t" managed="true"><node name="%s"/></resource></resources></revised_cluster_status></pacemaker-result>`, resource, node != "", node))
}

// AddReader adds a floating IP for reading, which runs at its home.
func (m *Machine) AddReader(address, home string) {
	if !strings.Contains(m.CIB, "single_writer") {
		m.Replace(&m.CIB, `<nvpair name="fresh_reads"`, `<nvpair name="single_writer" value="true"/><nvpair name="fresh_reads"`)
	}
	m.addFloatingIP("reader-"+address, address, home, "resource-stickiness=1 failure-timeout=600s", `<rsc_location id="reader-`+address+`-home" node="`+home+`"/>`)
}

// AddFenceDevice adds the fence device of a node, with the options of the example.
func (m *Machine) AddFenceDevice(node, holder string) {
	m.add(primitive("fence-"+node, "fence_redfish",
		"ip=192.168.205.1 ipport=8443 username=power password_script=SCRIPT systems_uri=/redfish/v1/Systems/"+node+" pcmk_host_list="+node,
		"failure-timeout=120s", `<op name="monitor" interval="120s"/>`), `<rsc_location id="location-fence-`+node+`-`+node+`--INFINITY" node="`+node+`"/>`)
	file := state.FenceSecretDirectory + "/fence-" + node + "/password"
	m.Replace(&m.CIB, `"SCRIPT"`, `"/bin/cat `+file+`"`)
	m.Files[file], m.Holders["fence-"+node] = File{Text: "switch\n", Mode: 0o600}, holder
}

// configure sets the CIB that the commands in cluster/testdata/example.golden create. It does not use the
// planner, because the tests compare the planner with it.
func (m *Machine) configure() {
	server := primitive("galera", "galera",
		"wsrep_cluster_address=gcomm://192.168.205.71,192.168.205.72,192.168.205.73 cluster_host_map=db1:192.168.205.71;db2:192.168.205.72;db3:192.168.205.73 "+
			"restart_after=300 release_slow_node=true max_backlog=1024 overwrite_inconsistent=false fresh_reads=true tolerated_pause=5",
		"migration-threshold=3 failure-timeout=120s",
		`<op name="start" interval="0s" timeout="120s"/><op name="stop" interval="0s" timeout="120s"/><op name="demote" interval="0s" timeout="120s"/>
<op name="promote" interval="0s" timeout="3600s"/><op name="monitor" interval="1s" timeout="90s" role="Promoted"/><op name="monitor" interval="3s" timeout="30s" role="Unpromoted"/>`)
	m.CIB = `<cib><configuration><crm_config></crm_config>
<nodes><node uname="db1"></node><node uname="db2"></node><node uname="db3"></node></nodes>
<resources><clone id="galera-clone">` + server + `<meta_attributes>` + pairs("promotable=true promoted-max=3 clone-max=3 interleave=true") + `</meta_attributes></clone></resources>
<constraints></constraints><rsc_defaults><meta_attributes>` + pairs("resource-stickiness=100") + `</meta_attributes></rsc_defaults></configuration></cib>`
	m.SetProperties("stonith-enabled=true", "no-quorum-policy=stop", "load-threshold=100000%", "transition-delay=250ms")
	m.Holders, m.Roles = map[string]string{}, map[string]string{}
	m.AddFenceDevice("db1", "db2")
	m.AddFenceDevice("db2", "db1")
	m.AddFenceDevice("db3", "db1")
	m.addFloatingIP("vip", "192.168.205.70", "db2", "failure-timeout=60s", `<rsc_location id="vip-on-good"/><rsc_location id="vip-on-equal"/>`)
}
