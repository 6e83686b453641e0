package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/cib"
	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/settings"
)

// Edit is one command of pcs that changes Pacemaker's configuration.
type Edit struct {
	Subject string   // what it changes, for a message
	Args    []string // after pcs
}

// planner collects the edits that make a CIB match the settings.
type planner struct {
	config.Settings
	cib   state.CIB
	edits []Edit
}

// Pacemaker returns the edits that the settings require. A CIB that matches them gives none.
func Pacemaker(s config.Settings, c state.CIB) []Edit {
	p := planner{Settings: s, cib: c}
	p.planProperties()
	for _, name := range s.Names() {
		p.planFenceDevice(name)
	}
	p.planServer()
	p.deleteOldReaders() // first, because pcs rejects an ADDRESS that another resource has
	p.planAddress()
	p.planReaders()
	return p.edits
}

// NodeChange returns the edits for a node that joins or leaves. The rest stays as it is, because the settings file of
// this node can be older than the configuration of the cluster.
func NodeChange(s config.Settings, c state.Cluster, node string) []Edit {
	p := planner{Settings: s, cib: c.CIB}
	if device := state.FenceDevice(node); !s.HasNode(node) && c.Has(device) {
		p.edit(device, "stonith", "delete", device)
	} else if ConfiguresFenceDevice(s, c, node) {
		p.planFenceDevice(node)
	}
	p.update("resource", primitive{id: state.Galera, parameters: p.serverAddresses()})
	p.updateClone(p.cloneSize())
	return p.edits
}

func (p *planner) edit(subject string, args ...string) {
	p.edits = append(p.edits, Edit{subject, args})
}

// differs reports whether a NAME=VALUE is not among the values. An empty value stands for a name that is not set.
func differs(values map[string]string, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		name, value, _ := strings.Cut(word, "=")
		return values[name] != value
	})
}

// primitive is a resource in the words of pcs.
type primitive struct {
	id         string
	parameters []string // an empty value deletes the parameter
	operations []cib.Schedule
	meta       []string
}

func (r primitive) words() []string {
	words := slices.Clone(r.parameters)
	for _, op := range r.operations {
		words = append(words, "op", op.Action)
		words = append(words, withValues([]string{"interval=" + formatDuration(op.Interval), "timeout=" + formatDuration(op.Timeout), "role=" + op.Role})...)
	}
	if len(r.meta) > 0 {
		words = append(append(words, "meta"), r.meta...)
	}
	return words
}

func withValues(words []string) []string {
	return slices.DeleteFunc(slices.Clone(words), func(word string) bool { return strings.Index(word, "=") == len(word)-1 })
}

// create creates a resource. kind is the subcommand of pcs.
func (p *planner) create(kind, agent string, r primitive, more ...string) {
	r.parameters = withValues(r.parameters)
	p.edit(r.id, slices.Concat([]string{kind, "create", r.id, agent}, r.words(), more)...)
}

// update changes a resource if it differs. What r does not name stays, because an operator may have set it.
func (p *planner) update(kind string, r primitive) {
	isMissing := func(want cib.Schedule) bool {
		return !slices.ContainsFunc(p.cib.SchedulesOf(r.id), func(op cib.Schedule) bool {
			return op.Action == want.Action && op.Role == want.Role &&
				(want.Interval == 0 || op.Interval == want.Interval) && (want.Timeout == 0 || op.Timeout == want.Timeout)
		})
	}
	if differs(p.cib.ParametersOf(r.id), r.parameters) || differs(p.cib.SettingsOf(r.id), r.meta) || slices.ContainsFunc(r.operations, isMissing) {
		p.edit(r.id, append([]string{kind, "update", r.id}, r.words()...)...)
	}
}

// constrain adds a constraint unless its ID exists.
func (p *planner) constrain(id string, args ...string) {
	if !p.cib.Has(id) {
		p.edit(id, append([]string{"constraint"}, args...)...)
	}
}

func (p *planner) deleteConstraint(id string) {
	if p.cib.Has(id) {
		p.edit(id, "constraint", "delete", id)
	}
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// formatDuration returns a duration in seconds, or "" for one that is not set.
func formatDuration(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return strconv.FormatFloat(d.Seconds(), 'f', -1, 64) + "s"
}

func (p *planner) planProperties() {
	// no-quorum-policy=stop: a node without quorum stops the floating IP and its server. With freeze, it would keep the
	// floating IP.
	// load-threshold: if the load per core exceeds twice this value, Pacemaker runs only one action at a time in the
	// whole cluster (controld_throttle.c of 2.1.5). The floating IP would then wait for fencing, and for servers that
	// join. The threshold must be out of reach, because each thread that waits for a stalled disk counts as load.
	properties := []string{"stonith-enabled=" + strconv.FormatBool(p.HasFencing()), "no-quorum-policy=stop", "load-threshold=100000%"}
	if differs(p.cib.PropertyValues(), properties) {
		p.edit("the properties", append([]string{"property", "set"}, properties...)...)
	}
	// If updates of the CIB are pending when a transition is calculated, Pacemaker 2.1.5 first sleeps for one second
	// (do_pe_invoke_callback in controld_schedulerd.c). This happens whenever a node is lost. With the delay, the updates
	// are complete. It must be well above 210 ms: Corosync refuses messages until the new membership is synchronized, and
	// Pacemaker then waits this long before it sends them again (crm_cs_flush in lib/cluster/cpg.c).
	// --force: pcs 0.11.5 rejects milliseconds, but Pacemaker accepts them.
	if delay := "transition-delay=250ms"; differs(p.cib.PropertyValues(), []string{delay}) {
		p.edit("transition-delay", "property", "set", delay, "--force")
	}
	// The floating IP does not move when a node returns, because each move interrupts the clients.
	if stickiness := "resource-stickiness=100"; differs(p.cib.SettingsOf(""), []string{stickiness}) {
		p.edit("resource-stickiness", "resource", "defaults", "update", stickiness)
	}
}

// The parameters of the agents that have a setting of the same name.
const (
	serverParameters     = "restart_after release_slow_node max_backlog overwrite_inconsistent fresh_reads tolerated_pause"
	floatingIPParameters = "drain_timeout catch_up_timeout early_takeover"
)

// agentParameters returns NAME=VALUE for each name, so that no default of an agent matters.
func agentParameters(s config.Settings, names string) []string {
	var words []string
	for name := range strings.FieldsSeq(names) {
		value := s.Value(strings.ToUpper(name))
		if megabytes, isSize := settings.Megabytes(value); isSize {
			value = strconv.Itoa(megabytes)
		} else if value == "yes" || value == "no" {
			value = strconv.FormatBool(value == "yes")
		}
		words = append(words, name+"="+value)
	}
	return words
}

func (p *planner) serverAddresses() []string {
	var hosts []string
	for _, n := range p.Nodes {
		hosts = append(hosts, n.Name+":"+n.GaleraHost())
	}
	return []string{"wsrep_cluster_address=" + p.GaleraAddress(), "cluster_host_map=" + strings.Join(hosts, ";")}
}

func (p *planner) cloneSize() []string {
	return []string{fmt.Sprint("promoted-max=", len(p.Nodes)), fmt.Sprint("clone-max=", len(p.Nodes))}
}

func (p *planner) updateClone(meta []string) {
	if differs(p.cib.SettingsOf(state.GaleraClone), meta) {
		p.edit(state.GaleraClone, append([]string{"resource", "meta", state.GaleraClone}, meta...)...)
	}
}

func (p *planner) planServer() {
	operations := []cib.Schedule{
		{Action: "start", Timeout: seconds(120)}, {Action: "stop", Timeout: seconds(p.StopTimeout)}, {Action: "demote", Timeout: seconds(p.StopTimeout)},
		{Action: "promote", Timeout: seconds(p.PromoteTimeout)},
	}
	// Pacemaker identifies a monitor by its interval, so the two need different ones. The monitor of the promoted role
	// waits for events until 30 s before its timeout.
	monitors := []cib.Schedule{
		{Action: "monitor", Interval: seconds(p.DatabaseMonitor), Timeout: seconds(90), Role: "Promoted"},
		{Action: "monitor", Interval: seconds(p.DatabaseMonitor + 2), Timeout: seconds(30), Role: "Unpromoted"},
	}
	// pcs changes one monitor after the other, and also rejects equal intervals in between.
	if slices.ContainsFunc(p.cib.SchedulesOf(state.Galera), func(op cib.Schedule) bool { return op.Role == "Unpromoted" && op.Interval == monitors[0].Interval }) {
		slices.Reverse(monitors)
	}
	server := primitive{
		id:         state.Galera,
		parameters: slices.Concat(p.serverAddresses(), agentParameters(p.Settings, serverParameters), p.singleWriter()),
		operations: append(operations, monitors...),
		// After three failures, Pacemaker waits for two minutes before it starts the server again. requires has its default,
		// fencing: Pacemaker starts a server only when every lost node is fenced. Otherwise a bootstrap could start from
		// older data while a lost node still writes. Pending fencing does not affect servers that run.
		meta: []string{"migration-threshold=3", "failure-timeout=120s"},
	}
	clone := append(p.cloneSize(), "interleave=true")
	if p.cib.Resource(state.Galera).ID == "" {
		p.create("resource", "ocf:holdfast:galera", server, append([]string{"promotable"}, clone...)...)
		return
	}
	p.update("resource", server)
	p.updateClone(clone)
}

// singleWriter returns the parameter, unless both the settings and the cluster do without it. Releases before 0.4 lack it.
func (p *planner) singleWriter() []string {
	if !p.SingleWriter && p.cib.ParametersOf(state.Galera)["single_writer"] == "" {
		return nil
	}
	return []string{"single_writer=" + strconv.FormatBool(p.SingleWriter)}
}
