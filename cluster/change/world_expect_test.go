package change

import (
	"maps"
	"slices"
	"strings"

	"holdfast/cluster/plan"
)

// checkSafety runs after each command.
func (w *world) checkSafety() {
	var standby []string
	for _, a := range w.machines {
		if a.isInStandby() {
			standby = append(standby, a.name)
		}
		for _, b := range w.machines {
			if !a.isPromoted() || !b.isPromoted() {
				continue
			}
			needsTLS := a.server.encryption == plan.Required || a.server.encryption == plan.Encrypted
			if needsTLS && (b.server.encryption == plan.Plain || b.server.encryption == plan.Transfers || !strings.Contains(a.server.trusted, b.server.certificate)) {
				w.t.Fatalf("the server of %s rejects that of %s\n%s", a.name, b.name, w.transcript())
			}
		}
	}
	if len(standby) > 1 {
		w.t.Fatalf("%v are in standby at the same time\n%s", standby, w.transcript())
	}
}

// events returns the nodes that have had an event, in the order of time.
func (w *world) events(event string) string {
	var nodes []string
	for _, line := range w.log {
		if node, found := strings.CutSuffix(line, " "+event); found {
			nodes = append(nodes, node)
		}
	}
	return list(nodes)
}

func (w *world) expectEvents(event, want string) {
	w.t.Helper()
	if got := w.events(event); got != want {
		w.t.Fatalf("%s on %q, want on %q\n%s", event, got, want, w.transcript())
	}
}

// expectClean fails unless all nodes serve, and the CIB has nothing of a change but the marks in exceptions.
func (w *world) expectClean(exceptions ...string) {
	w.t.Helper()
	var left []string
	for _, id := range slices.Sorted(maps.Keys(w.sets)) {
		if strings.HasPrefix(id, "holdfast-") {
			left = append(left, id)
		}
	}
	for node, attributes := range w.attributes {
		for name := range attributes {
			if name != "holdfast-packages" && !slices.Contains(exceptions, strings.TrimSuffix(name, "-time")) {
				left = append(left, node+" "+name)
			}
		}
		if m := w.node(node); !m.isOff && !m.isPromoted() {
			left = append(left, node+" does not serve")
		}
	}
	if len(left) > 0 {
		w.t.Fatalf("left in the cluster: %v\n%s", left, w.transcript())
	}
}
