package pacemaker

import (
	"slices"
	"testing"

	"holdfast/agents/galera/bootstrap"
	"holdfast/internal/backup/catalog"
	"holdfast/internal/crm"
)

func TestNodes(t *testing.T) {
	t.Parallel()
	got := onlineNodes(&crm.Status{
		Nodes: []crm.Node{{Name: "db1", Online: true}, {Name: "db2", Online: true, Standby: true}, {Name: "db3"}},
		Instances: []crm.Instance{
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
	permanent := crm.Attributes{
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
