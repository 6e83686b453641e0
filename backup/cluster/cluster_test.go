package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/backup/catalog"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/system/pacemaker"
	"holdfast/tests/executable"
)

func TestNodes(t *testing.T) {
	t.Parallel()
	got := onlineNodes(&pacemaker.Status{
		Nodes: []pacemaker.Node{{Name: "db1", Online: true}, {Name: "db2", Online: true, Standby: true}, {Name: "db3"}},
		Instances: []pacemaker.Instance{
			{Resource: "database", Agent: "ocf:holdfast:galera", Node: "db1", Promoted: true},
			{Resource: "address", Agent: "ocf:heartbeat:IPaddr2", Node: "db1"},
			{Resource: "database", Agent: "ocf:holdfast:galera", Node: "db2"},
			{Resource: "reader-192.168.205.81", Agent: "ocf:holdfast:IPaddr2", Node: "db2"},
		},
	})
	if want := []catalog.Node{{Name: "db1", Promoted: true, HasAddress: true}, {Name: "db2", Standby: true}}; !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// TestRecordedUUID: db1 was off while the cluster was restored, so its record has the UUID of the former cluster.
func TestRecordedUUID(t *testing.T) {
	t.Parallel()
	const former, restored = "11111111-fc38-11f1-9c51-ef55fef3b67a", "22222222-fc38-11f1-9c51-ef55fef3b67a"
	permanent := pacemaker.Attributes{
		"db1": {"galera-history": bootstrap.History{UUID: former}.String()}, "db2": {"galera-history": bootstrap.History{UUID: restored}.String()},
	}
	nodes := []catalog.Node{{Name: "db1"}, {Name: "db2", Promoted: true}}
	if uuid, err := recordedUUID(nodes, permanent, "galera-history"); err != nil || uuid != restored {
		t.Errorf("%q, %v; want the UUID of the promoted node", uuid, err)
	}
	if uuid, err := recordedUUID(nodes[:1], permanent, "galera-history"); err == nil {
		t.Errorf("%q without a promoted node", uuid)
	}
}

// A query that fails must not count as "no node has the turn".
func TestLockNeedsAnAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		query, want string
		isBusy      bool
	}{
		"no answer": {"echo timer expired >&2; exit 124", "timer expired", false},
		"a turn": {`echo '<cib><configuration><crm_config><cluster_property_set><nvpair name="holdfast-turn" value="db2"/>
			<nvpair name="holdfast-change" value="upgrade"/></cluster_property_set></crm_config></configuration></cib>'`,
			"holdfast-cluster upgrade has not finished on db2", true},
	} {
		created := filepath.Join(t.TempDir(), "created")
		executable.Replace(t, "cibadmin", "[ $1 = --query ] || exec touch "+created+"\n"+c.query)
		err := Cluster{Node: "db1"}.AcquireLock(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.As(err, new(BusyError)) != c.isBusy {
			t.Errorf("%s: %v; want %q", name, err, c.want)
		}
		if _, err := os.Stat(created); err == nil {
			t.Errorf("%s: the lock was taken", name)
		}
	}
}
