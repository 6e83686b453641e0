package main

import (
	"testing"

	"holdfast/internal/system/pacemaker"
)

func TestGaleraState(t *testing.T) {
	server := func(node string) pacemaker.Instance {
		return pacemaker.Instance{Resource: "galera", Agent: galeraAgent, Node: node, Promoted: true, Managed: true}
	}
	waiting, failed, unmanaged := server("db2"), server("db2"), server("db2")
	waiting.Promoted, failed.Failed, unmanaged.Managed = false, true, false
	tests := []struct {
		name      string
		instances []pacemaker.Instance
		want      clusterState
	}{
		{"two servers", []pacemaker.Instance{server("db2"), server("db3")}, clusterState{servers: 2}},
		{"the instance of this node does not count", []pacemaker.Instance{server("db1"), server("db3")}, clusterState{servers: 1}},
		{"an unpromoted instance has no server", []pacemaker.Instance{waiting, server("db3")}, clusterState{servers: 1}},
		{"a failed server may still run", []pacemaker.Instance{failed, server("db3")}, clusterState{servers: 2}},
		{"servers of another agent", []pacemaker.Instance{{Resource: "galera", Agent: "ocf:heartbeat:galera", Node: "db2", Promoted: true, Managed: true}}, clusterState{}},
		{"another resource", []pacemaker.Instance{{Resource: "vip", Node: "db2", Managed: true}}, clusterState{}},
		{"maintenance mode", []pacemaker.Instance{unmanaged, server("db3")}, clusterState{servers: 2, unmanaged: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := galeraState(&pacemaker.Status{Instances: tt.instances}, "galera", "db1"); got != tt.want {
				t.Errorf("galeraState: %+v, want %+v", got, tt.want)
			}
		})
	}
}
