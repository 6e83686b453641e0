package change

import (
	"regexp"
	"strings"
	"testing"

	"holdfast/cluster/state"
)

// expectIDs compares the running servers of nodes, which are in the order of their offsets.
func (w *world) expectIDs(nodes string) {
	w.t.Helper()
	names := strings.Fields(nodes)
	for i, node := range names {
		if got, want := w.node(node).server.ids, (state.IDs{Step: len(names), Offset: i + 1}); got != want || w.pending(node) != "" {
			w.t.Errorf("%s has %#v, want %v; pending: %s\n%s", node, got, want, w.pending(node), w.transcript())
		}
	}
}

func TestMigrateFixesTheIDsBeforeARestart(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withFences)
	w.expectIDs(threeNodes)
	w.onAll(func(m *machine) {
		m.write(state.OptionFile, regexp.MustCompile(`(?m)^(wsrep_)?auto_increment.*\n`).ReplaceAllString(m.Read(state.OptionFile), ""))
		m.startServer()
	})
	w.run()
	w.log = nil
	hasRestarted := false
	w.after("pcs node standby", func(*process) {
		hasRestarted = true
		for _, m := range w.machines {
			if m.name != "db2" && m.server.ids.IsAutomatic {
				t.Errorf("the first restart changes the step of %s", m.name)
			}
		}
	})
	w.do("db2", "migrate").succeeds().expect(hasRestarted, "a restart")
	w.expectIDs(threeNodes)

	w.log = nil
	w.node("db3").server.ids.Offset = 1
	if got := w.pending("db3"); !strings.Contains(got, "the generated IDs of db3") {
		t.Errorf("pending: %s", got)
	}
	w.do("db1", "migrate").succeeds()
	w.expectIDs(threeNodes)
	w.expectEvents("start", "")
}

func TestIDsFollowTheNodesWithoutARestart(t *testing.T) {
	t.Parallel()
	w := changedCluster(t, threeNodes, fourNodes)
	for node := range strings.FieldsSeq("db4 db1 db2 db3") {
		w.do(node, "add db4").succeeds()
	}
	w.expectIDs(fourNodes)
	w.expectEvents("start", "db4")

	const remaining = "db1 db3 db4"
	w = changedCluster(t, fourNodes, remaining)
	for node := range strings.FieldsSeq("db2 " + remaining) {
		w.do(node, "remove db2").succeeds()
	}
	w.expectIDs(remaining)
	w.expectEvents("start", "")
}
