package waiting

import (
	"errors"
	"testing"

	"holdfast/agents/galera/local/datadir"
	"holdfast/agents/galera/local/resource"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/pacemaker"
)

func TestDecide(t *testing.T) {
	const uuid, other = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa", "bbbbbbbb-bbbb-bbbb-bbbb-bbbbbbbbbbbb"
	record := func(name, value string) func(*observation) {
		return func(o *observation) { o.records.Permanent["db1"][name] = value }
	}
	for name, test := range map[string]struct {
		change          func(*observation)
		alone, withPeer action
	}{
		"usable data":       {func(*observation) {}, elect, join},
		"a server may run":  {func(o *observation) { o.mayRun = true }, withdraw, withdraw},
		"damaged data":      {func(o *observation) { o.problem = errors.New("damaged") }, unreadable, unreadable},
		"an incomplete SST": {func(o *observation) { o.problem, o.hasIncompleteSST = errors.New("damaged"), true }, elect, join},
		"older data":        {func(o *observation) { o.own.Lost = 1 }, unreadable, join},
		"the last member":   {func(o *observation) { o.own.State = &wsrep.Grastate{SafeToBootstrap: true} }, readView, join},
		"another cluster":   {func(o *observation) { o.own.Position.UUID = other }, elect, stay},
		"bypassed":          {record("galera-history", uuid+":5"), elect, moveDatadir},
		"outvoted":          {record("galera-inconsistent", "20270105T120000Z"), elect, setAside},
	} {
		for hasPeer, want := range map[bool]action{false: test.alone, true: test.withPeer} {
			own := nodestate.Of{Resource: "galera", Node: "db1"}
			o := observation{
				isPrepared: true, mayReadView: true,
				own: datadir.Report{Report: nodestate.Report{Position: bootstrap.Position{UUID: uuid, Seqno: 10}}},
				status: &resource.Status{Own: own, Listed: []string{"db1", "db2"}, Status: &pacemaker.Status{
					Nodes: []pacemaker.Node{{Name: "db2", Online: true}}, Instances: []pacemaker.Instance{{Resource: "galera", Node: "db2", Promoted: hasPeer}},
				}},
				records: resource.Records{Own: own, Permanent: pacemaker.Attributes{"db1": {"galera-history": uuid}}},
			}
			if test.change(&o); decide(o).action != want {
				t.Errorf("%s, with a peer %v: got %+v, want the action %d", name, hasPeer, decide(o), want)
			}
		}
	}
}
