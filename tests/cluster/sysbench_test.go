//go:build lab

package cluster

import (
	"fmt"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// testSysbench saturates the cores with sysbench for 3 minutes, or for DURATION. The floating IP must not move, and no
// server may restart.
func testSysbench(t *testing.T) {
	duration := testDuration(t, 3*time.Minute)
	f := startLab(t)
	sysbench := func(args ...string) {
		args = append([]string{
			"sysbench", "oltp_read_write", "--mysql-host=" + lab.FloatingIP, "--mysql-user=chaos", "--mysql-password=" + chaosPassword,
			"--mysql-db=chaos", "--tables=4", "--table-size=20000",
		}, args...)
		out, err := f.Client(t.Context(), args...).CombinedOutput()
		t.Logf("%s", out)
		if err != nil {
			t.Fatalf("sysbench: %v", err)
		}
	}
	servers, starts := f.serverStartIDs(t), f.lastStarts(t)
	sysbench("prepare")
	sysbench("--threads=16", "--report-interval=60", fmt.Sprintf("--time=%.0f", duration.Seconds()), "run")
	for _, node := range lab.NodeNames() {
		t.Logf("%s:\n%s", node, f.run(t, node, "sh", "-c", `grep -o 'node degraded: [^]]*' /var/log/pacemaker/pacemaker.log | sed 's/since [^ ]* //' | sort | uniq -c`))
	}
	f.checkLastStarts(t, "under full load", starts)
	f.checkServersNotRestarted(t, "under full load", servers)
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}
