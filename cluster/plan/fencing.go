package plan

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"holdfast/cib"
	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
	"holdfast/internal/system/mariadb/options"
)

// planFenceDevice also deletes a device that is not in the settings any more.
func (p *planner) planFenceDevice(node string) {
	id := state.FenceDevice(node)
	present, parameters := p.cib.Resource(id), p.cib.ParametersOf(id)
	isReplaced := present.ID != "" && present.Type != p.FenceAgent
	if isReplaced {
		p.edit(id, "stonith", "delete", id) // with its constraint
		present, parameters = cib.Resource{}, nil
	}
	if !p.HasFencing() {
		return
	}
	device := primitive{
		id: id, parameters: fenceParameters(parameters, state.NewDevice(p.Settings, node).Parameters),
		operations: []cib.Schedule{{Action: "monitor", Interval: seconds(p.FenceMonitor)}},
		meta:       []string{"failure-timeout=120s"}, // Pacemaker then tries a failed device again without an operator
	}
	if present.ID == "" {
		p.create("stonith", p.FenceAgent, device)
	} else {
		p.update("stonith", device)
	}
	if isReplaced || !p.cib.Has("location-"+id+"-"+node+"--INFINITY") { // a node must not run its own fence device
		p.edit(id, "constraint", "location", id, "avoids", node)
	}
}

// fenceParameters returns the wanted parameters, and deletes the others. Pacemaker's own options stay, because an
// operator may have set them.
func fenceParameters(present map[string]string, wanted options.List) []string {
	words := wanted.Strings()
	for _, name := range slices.Sorted(maps.Keys(present)) {
		if !wanted.Has(name) && !strings.HasPrefix(name, "pcmk_") {
			words = append(words, name+"=")
		}
	}
	return words
}

// HasFenceDevice reports whether the fence device of a node has the agent of the settings, and the wanted parameters.
func HasFenceDevice(s config.Settings, c state.CIB, node string, wanted options.List) bool {
	present := c.ParametersOf(state.FenceDevice(node))
	return c.Resource(state.FenceDevice(node)).Type == s.FenceAgent && !differs(present, fenceParameters(present, wanted))
}

// ConfiguresFenceDevice reports whether the node that joins gets its fence device from the settings. A node in service
// keeps a device that works.
func ConfiguresFenceDevice(s config.Settings, c state.Cluster, node string) bool {
	return s.HasNode(node) && (!c.Node(node).Online || c.Holder(state.FenceDevice(node)) == "")
}

// WrongFenceOptions returns a message for each mistake in the settings with which Pacemaker would fence a wrong node, or
// none, although the devices answer.
func WrongFenceOptions(s config.Settings, o *state.Observation) []string {
	if !s.HasFencing() {
		return nil
	}
	var messages []string
	for i, node := range s.Names() {
		for _, other := range s.Names()[:i] {
			if haveSameTarget(s, o, other, node) {
				messages = append(messages, fmt.Sprintf("the fence devices of %s and %s switch the same machine, so Pacemaker would fence a wrong node; name each machine in FENCE_OPTIONS_%[1]s and FENCE_OPTIONS_%[2]s, for example with ip, plug or systems_uri", other, node))
				break
			}
		}
		all, passed := s.FenceOptions(node), state.AgentOptions(s, node)
		if hosts := all.Get("pcmk_host_list"); !slices.ContainsFunc(settings.List(strings.ReplaceAll(hosts, ";", " ")), func(host string) bool { return strings.EqualFold(host, node) }) {
			messages = append(messages, fmt.Sprintf("the fence device of %s has pcmk_host_list=%s, so Pacemaker does not use it for that node; remove the option", node, hosts))
		}
		if passed.Has("plug") && passed.Has("port") && passed.Get("plug") != passed.Get("port") {
			messages = append(messages, fmt.Sprintf("the fence agent for %s gets both plug=%s and port=%s, and can use either; set only plug, and remove pcmk_host_argument", node, passed.Get("plug"), passed.Get("port")))
		}
		for _, option := range state.NewDevice(s, node).Parameters {
			const longest = 255 // cib_secrets.c of Pacemaker 2.1.5
			if option.Value == config.StoredSecret && len(all.Get(option.Name)) > longest {
				messages = append(messages, fmt.Sprintf("the fence option %s of %s has more than the %d bytes that Pacemaker reads of a secret; let the agent read it from a file, see pcs stonith describe %s", option.Name, node, longest, s.FenceAgent))
			}
		}
	}
	return messages
}

// accessOption matches the options that say how an agent reaches a machine, and not which one.
var accessOption = regexp.MustCompile(`^(username|login|identity_file|lanplus|cipher|privlvl|auth|method|retry_on|quiet|debug.*|verbose.*|ssl.*|ssh.*|.*(delay|timeout|_wait|_script|_path))$`)

func haveSameTarget(s config.Settings, o *state.Observation, a, b string) bool {
	// The agents have two names for some options.
	read := func(node string) (address []string, plug string) {
		for _, option := range state.AgentOptions(s, node) {
			name, value := strings.ReplaceAll(option.Name, "-", "_"), strings.TrimRight(option.Value, "/")
			if name = cmp.Or(map[string]string{"ipaddr": "ip", "port": "plug"}[name], name); name == "plug" {
				plug = value
			} else if !accessOption.MatchString(name) && !config.IsFenceSecret(option) {
				address = append(address, name+"="+value)
			}
		}
		slices.Sort(address)
		return address, plug
	}
	addressA, plugA := read(a)
	addressB, plugB := read(b)
	if !slices.Equal(addressA, addressB) || plugA == plugB {
		return slices.Equal(addressA, addressB) && (plugA != "" || len(addressA) > 0) // without both, an agent reads the name of the node
	}
	// An agent for a management board has no plugs. It ignores the option, unless port_as_ip makes it the address.
	return !cib.IsTrue(s.FenceOptions(a).Get("port_as_ip")) && strings.Contains(o.Output(s.FenceAgent, "-o", "metadata").Stdout, `name="port_as_ip"`)
}
