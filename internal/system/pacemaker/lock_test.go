package pacemaker

import (
	"testing"
	"time"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
)

// The elements are those of the last release, whose programs take the same locks during an upgrade.
func TestLocks(t *testing.T) {
	const (
		backup = `<cluster_property_set id="holdfast-backup"><nvpair id="holdfast-backup-node" name="holdfast-backup" value="db1"/></cluster_property_set>`
		turn   = `<cluster_property_set id="holdfast-turn"><nvpair id="holdfast-turn-node" name="holdfast-turn" value="db2"/>` +
			`<nvpair id="holdfast-turn-change" name="holdfast-change" value="add &lt;&#34;&amp;"/><nvpair id="holdfast-turn-since" name="holdfast-since" value="7"/></cluster_property_set>`
	)
	want := nodestate.Turn{Node: "db2", Change: `add <"&`, Since: time.Unix(7, 0)}
	for element, command := range map[string][]string{backup: BackupLock.Claim("db1"), turn: Turn.Claim(want.Node, nodestate.TurnPairs(want.Change, want.Since)...)} {
		if got := command[len(command)-1]; got != element {
			t.Errorf("got  %s\nwant %s", got, element)
		}
	}
	s, err := cib.ParseState([]byte("<cib><configuration><crm_config>" + backup + turn + "</crm_config></configuration></cib>"))
	if err != nil || BackupLock.Holder(s) != "db1" || Turn.Holder(s) != "db2" || nodestate.ReadTurn(s) != want {
		t.Errorf("the properties %v, %v", s.Properties, err)
	}
}

func TestBrokenAnswerIsNoFreeLock(t *testing.T) {
	for _, answer := range []string{"", "Timer expired", "<pacemaker-result/>", "<cib><configuration><crm_config>"} {
		if _, err := cib.ParseState([]byte(answer)); err == nil {
			t.Errorf("%q counts as a CIB without locks", answer)
		}
	}
}
