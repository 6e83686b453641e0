//go:build lab

package cluster

import (
	"fmt"
	"testing"
	"time"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

func optionCases() []routineCase {
	return []routineCase{
		{name: "server-options", expected: "an edit on one node reaches all nodes, or is refused or rolled back", run: testServerOptions},
	}
}

// testServerOptions edits the files only on the node with the floating IP.
func testServerOptions(t *testing.T, f *fixture) {
	const migrate, settings = "holdfast-cluster migrate", "/etc/holdfast/cluster.conf"
	holder, others := f.holder(t)
	writeOptions := func(lines ...string) {
		f.run(t, holder, append([]string{"sh", "-c", `printf '%s\n' '[mariadbd]' "$@" >/etc/holdfast/server.cnf`, "sh"}, lines...)...)
	}
	set := func(key, value string) string {
		return fmt.Sprintf("sed -i '/^%s=/d' %s; echo %[1]s=%[3]s >>%[2]s; ", key, settings, value)
	}
	checkValues := func(query, want string) {
		t.Helper()
		for _, node := range lab.NodeNames() {
			if got := f.runSQL(t, node, query); got != want {
				t.Errorf("%s on %s: %q, want %q", query, node, got, want)
			}
		}
	}
	readFiles := func() string {
		const serverFiles = "md5sum /etc/mysql/mariadb.conf.d/*.cnf"
		sums := f.run(t, holder, "sh", "-c", serverFiles)
		for _, node := range others {
			sums += "\n" + f.run(t, node, "sh", "-c", serverFiles+" /etc/holdfast/server.cnf; grep '^[A-Z]' "+settings+" | md5sum")
		}
		return sums
	}
	f.checkExit(t, holder, 0, "cp -p "+settings+" /root/cluster.conf && "+migrate) // an earlier case may have left an edit
	servers := f.serverStartIDs(t)

	dynamic := []string{"slow_query_log = ON", "long_query_time = 2.5"}
	writeOptions(dynamic...)
	begin := time.Now()
	f.checkExit(t, holder, 0, migrate, "without a restart")
	t.Logf("figure: a dynamic option on all nodes in %.1f s", time.Since(begin).Seconds())
	checkValues("SELECT @@GLOBAL.slow_query_log, @@GLOBAL.long_query_time", "1\t2.500000")
	f.waitClusterStatus(t, others[0], verdict.OK, "Clients can commit")

	before := readFiles()
	checkFiles := func(when string) {
		t.Helper()
		if after := readFiles(); after != before {
			t.Errorf("%s, the files of the nodes are\n%s\nand were\n%s", when, after, before)
		}
	}
	for option, reason := range map[string]string{
		"slow_qeury_log = ON": "unknown variable", "innodb_buffer_pool_size = 900G": "MB of memory",
		"slow_query_log_file = /missing/slow.log": "can't be set",
	} {
		writeOptions(append([]string{option}, dynamic...)...)
		f.checkExit(t, holder, 1, migrate, reason)
	}
	writeOptions(dynamic...)
	f.checkExit(t, holder, 1, set("GCACHE_SIZE", "9000G")+migrate, "GCACHE_SIZE=.* MB are free")
	checkFiles("after the refusals")
	f.checkServersNotRestarted(t, "before the first static option", servers)

	f.run(t, holder, "cp", "-p", "/root/cluster.conf", settings)
	writeOptions(append([]string{"default_time_zone = Nowhere/Town"}, dynamic...)...)
	begin = time.Now()
	f.checkExit(t, holder, 1, migrate, "runs with its old ones again: .*time zone")
	f.checkInterruption(t, "during the rollback", begin, 0)
	checkFiles("after the rollback")
	f.waitNoChange(t, holder)
	f.checkNoFailedActions(t)

	writeOptions("back_log = 77")
	f.checkExit(t, holder, 0, set("RESTART_AFTER", "301")+migrate)
	checkValues("SELECT @@GLOBAL.back_log, @@GLOBAL.slow_query_log", "77\t0")
	for _, node := range others {
		f.run(t, node, "grep", "-x", "RESTART_AFTER=301", settings)
	}

	// The option stays in the running servers, because removing it with migrate would restart them again.
	f.runOnEachNode(t, "rm -f /etc/holdfast/server.cnf; cd /etc/mysql/mariadb.conf.d; "+
		": >75-holdfast-server.cnf; touch -d 2001-01-01 75-holdfast-server.cnf")
	f.checkExit(t, holder, 0, "mv /root/cluster.conf "+settings+" && "+migrate)
	f.waitClusterStatus(t, others[0], verdict.OK, "Clients can commit")
}
