//go:build lab

package cluster

import (
	"cmp"
	"os"
	"slices"
	"testing"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab/image"
)

// testOtherRelease cuts the power of the holder on the release of Debian that the other tests do not use. The successor
// must take a lease, and a client of the proxy must get no error. To keep make test short, it does not wait until the node
// has rejoined. Its lab is routed, because the other tests of make test have a floating IP.
func testOtherRelease(t *testing.T) {
	usual := cmp.Or(os.Getenv("SUITE"), image.DefaultSuite)
	f := startRoutedLab(t, slices.DeleteFunc(image.Suites(), func(suite string) bool { return suite == usual })[0], 0)
	f.waitClusterStatus(t, "db1", verdict.OK, "Clients can commit")
	f.throughProxy(t, func() []string {
		var witness string
		f.checkTakeover(t, vip, func(holder string) {
			witness = otherNode(holder)
			f.powerOff(t, holder)
		}, func(string) {})
		return []string{witness}
	})
}

// testRecordsOnTrixie needs nodes with Debian 13. While a client writes, the floating IP is
// moved, its server is killed, and its node loses the power. No acknowledged write may be lost, and
// crmbridge must record each failover.
func testRecordsOnTrixie(t *testing.T, f *fixture) {
	f.installCrmbridge(t)
	client := f.startClient(t)
	checkFailoverRecords(t, f)
	client.stopAndVerify(t, !t.Failed())
}
