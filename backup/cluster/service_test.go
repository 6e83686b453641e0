package cluster

import (
	"strings"
	"testing"
	"time"

	"holdfast/backup/datadir"
	"holdfast/internal/system/pacemaker"
	"holdfast/tests/executable"
)

func TestStopObstacle(t *testing.T) {
	running := []pacemaker.Instance{{Resource: "galera", Node: "db1"}}
	for _, test := range []struct {
		name           string
		kind           datadir.Kind
		instances      []pacemaker.Instance
		stopping, unit string
		want           obstacle
	}{
		{"ended", datadir.WholeCluster, nil, "", "inactive", obstacle{}},
		{"killed", datadir.ThisNode, nil, "", "failed", obstacle{}},
		{"not stopped yet", datadir.ThisNode, running, "", "active", obstacle{"the server of db1 still runs", false}},
		{"started by hand", datadir.ThisNode, nil, "", "active", obstacle{"mariadb.service is active", false}},
		{"unit stops", datadir.ThisNode, nil, "", "deactivating", obstacle{"mariadb.service is deactivating", true}},
		{"process outlasts the unit", datadir.ThisNode, nil, "db1", "failed", obstacle{"the server of db1 is shutting down", true}},
		{"peer of a cluster", datadir.WholeCluster, nil, "db2", "inactive", obstacle{"the server of db2 is shutting down", true}},
		{"peer of a node", datadir.ThisNode, nil, "db2", "inactive", obstacle{}},
	} {
		t.Run(test.name, func(t *testing.T) {
			executable.Replace(t, "systemctl", "echo "+test.unit)
			s := &pacemaker.Status{
				Nodes: []pacemaker.Node{{Name: "db1"}, {Name: "db2"}}, Instances: test.instances,
				Attributes: pacemaker.Attributes{test.stopping: {"galera-stopping": "true"}},
			}
			if got := (Cluster{Node: "db1"}).stopObstacle(t.Context(), s, "galera", test.kind); got != test.want {
				t.Errorf("got %+v, want %+v", got, test.want)
			}
		})
	}
}

func TestStartObstacle(t *testing.T) {
	const waits = "the server of db1 is not promoted"
	for _, test := range []struct {
		isPromoted       bool
		attribute, value string
		want             obstacle
	}{
		{true, "", "", obstacle{}},
		{false, "galera-state", "waiting for db2", obstacle{waits + ": waiting for db2", false}},
		{false, "galera-state", "joining: 5 MB received", obstacle{waits + ": joining: 5 MB received", true}},
		{false, "galera-fitness", "unfit joining 2027-01-04T17:00:00.000Z", obstacle{waits, true}},
	} {
		s := &pacemaker.Status{
			Instances:  []pacemaker.Instance{{Resource: "galera", Node: "db1", Promoted: test.isPromoted}},
			Attributes: pacemaker.Attributes{"db1": {test.attribute: test.value}},
		}
		if got := startObstacle(s, "galera", "db1"); got != test.want {
			t.Errorf("%s=%s: got %+v, want %+v", test.attribute, test.value, got, test.want)
		}
	}
}

// TestLimitOfAWait has an obstacle that outlasts the limit, and is over at the second reading.
func TestLimitOfAWait(t *testing.T) {
	executable.Replace(t, "crm_mon", `echo '<pacemaker-result><status code="0"/></pacemaker-result>'`)
	c := Cluster{pacemaker: pacemaker.New(), Printf: t.Logf}
	for _, isUnlimited := range []bool{true, false} {
		next := obstacle{"the server is busy", isUnlimited}
		err := c.wait(t.Context(), time.Nanosecond, func(*pacemaker.Status) (o obstacle) {
			o, next = next, obstacle{}
			return o
		})
		if (err == nil) != isUnlimited || err != nil && !strings.Contains(err.Error(), "the server is busy") {
			t.Errorf("unlimited %v: %v", isUnlimited, err)
		}
	}
}
