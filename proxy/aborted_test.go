package main

import "testing"

// Before the proxy reports an aborted transaction, it tests its connection. A second failover then must not lose the report.
func TestAnAbortedTransactionIsReportedAfterAnotherFailover(t *testing.T) {
	f := startProxy(t)
	for _, next := range []string{"COMMIT", "INSERT INTO t (v) VALUES (2)", "SELECT 1"} {
		c := f.connect(classic)
		f.doAll(c, "BEGIN", "INSERT INTO t (v) VALUES (1)", "SELECT n FROM counter WHERE id = 1")
		f.runAsRoot("UPDATE DB.counter SET n = n + 1")
		hasHappened := f.onCommand("wsrep_sync_wait=1 FOR SELECT 1 LIMIT 0", false, func(*link, []byte) []byte {
			f.failOver()
			return nil
		})
		f.failOver()
		f.expect(next, c.do(next), "1213")
		if !hasHappened.Load() {
			t.Errorf("%s: there was no second failover", next)
		}
		f.expect("the next statement", c.do("SELECT COUNT(*) FROM t"), "0")
		f.clear()
	}
}
