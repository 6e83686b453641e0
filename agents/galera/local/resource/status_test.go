package resource

import (
	"testing"

	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

func TestIsFailoverPending(t *testing.T) {
	own := nodestate.Of{Resource: "galera", Node: "db1"}
	for name, test := range map[string]struct {
		instance pacemaker.Instance
		want     bool
	}{
		"a peer has failed":          {pacemaker.Instance{Node: "db2", Failed: true, Managed: true}, true},
		"a failed peer starts again": {pacemaker.Instance{Node: "db2", Failed: true, Managed: true, Starting: true}, false},
		"a failed peer is unmanaged": {pacemaker.Instance{Node: "db2", Failed: true}, false},
		"this node has failed":       {pacemaker.Instance{Node: "db1", Failed: true, Managed: true}, false},
	} {
		s := Status{Status: &pacemaker.Status{Instances: []pacemaker.Instance{test.instance}}, Own: own}
		if got := s.IsFailoverPending(); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
