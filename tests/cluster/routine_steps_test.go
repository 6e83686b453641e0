//go:build lab

package cluster

import "testing"

// inTurn returns a case that runs steps as subtests, until one fails. Between two steps it deletes failures and the
// constraint of a move, and waits for a healthy cluster. All other changes of a step stay for the later ones.
func inTurn(steps ...step) func(*testing.T, *fixture) {
	return func(t *testing.T, f *fixture) {
		for i, s := range steps {
			if i > 0 {
				f.settle(t)
			}
			if !t.Run(s.name, func(t *testing.T) { s.run(t, f) }) {
				return
			}
		}
	}
}

func (f *fixture) settle(t *testing.T) {
	t.Helper()
	f.run(t, "db1", "sh", "-ec", "crm_resource --clear --resource vip; crm_resource --cleanup")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
	f.run(t, "db1", "sh", "-ec", "crm_resource --cleanup; crm_resource --wait --timeout 200")
	f.waitHealthy(t, "db1")
}

// undoInStandby undoes the changes of a node while its server is stopped. restoreHealth then only has to end the standby.
// With a change left, it would restart all servers.
func (f *fixture) undoInStandby(t *testing.T, node string) {
	t.Helper()
	f.putInStandby(t, node)
	f.undoChanges(t, node)
}

// startBareNodes boots nodes without a cluster, which end with the test.
func startBareNodes(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(t)
	f.options.State = labDirectory(t)
	must(t, f.startNodes(t.Context()))
	f.endWithTest(t)
	return f
}
