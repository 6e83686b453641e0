//go:build lab

package cluster

import (
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// dataCases are cases in which the cluster could look healthy although data are lost or wrong.
func dataCases() []routineCase {
	return []routineCase{
		{name: "unmounted-volume", expected: "a cluster whose volumes are not mounted does not start empty, and starts when they are mounted", run: testUnmountedVolumes},
		{name: "unmounted-volume-on-one", expected: "a node without its volume does not start or gets an SST, and the others keep running", run: testUnmountedVolume},
		{name: "no-grastate", expected: "the cluster starts with all data although grastate.dat is missing on all nodes", run: testMissingGrastateOnAllNodes},
		{name: "wrong-options", expected: "the status names a wrong setting of one server, which keeps out or gets no floating IP",
			run: inTurn(
				step{"hidden TLS options", testHiddenTLSOptions},
				step{"ExecStart", testExecStartWithoutVariables},
				step{"page size", testWrongPageSize},
				step{"bind_address", testBindAddress},
				step{"port", testAnotherPort},
				step{"datadir", testDatadirInOptionFile},
			)},
	}
}

// unmountData is a shell command that unmounts a directory of a test from the data directory. If the node has rebooted
// since, nothing is mounted there except the data volume, which must stay.
const unmountData = "! grep -q '/srv/routine-[a-z]* /var/lib/mysql ' /proc/self/mountinfo || umount /var/lib/mysql"

// hideDataDirectory mounts a new, empty data directory over that of a node. So the node looks as if
// its data volume was not mounted. The server must be stopped.
func (f *fixture) hideDataDirectory(t *testing.T, node string) {
	t.Helper()
	const empty = "/srv/routine-empty"
	f.changeNode(t, node, "rm -rf "+empty+"; install -d -o mysql -g mysql "+empty+`
		mariadb-install-db --no-defaults --user=mysql --datadir=`+empty+` --skip-test-db >/dev/null
		mount --bind `+empty+" /var/lib/mysql", unmountData)
}

// testUnmountedVolumes starts a cluster whose data volumes are not mounted. No server may start
// until they are.
func testUnmountedVolumes(t *testing.T, f *fixture) {
	f.run(t, "db1", "pcs", "cluster", "stop", "--all")
	f.waitUnitsDown(t)
	for _, node := range lab.NodeNames() {
		f.hideDataDirectory(t, node)
	}
	f.run(t, "db1", "pcs", "cluster", "start", "--all")
	s := f.waitStatus(t, "db1", "a promoted server, or an exit reason for the empty data directories", func(s clusterStatus) bool {
		return len(s.Promoted()) > 0 || strings.Contains(s.failureReasons(), "no node has data")
	})
	if len(s.Promoted()) > 0 {
		t.Fatalf("a cluster without data was bootstrapped: %v", s)
	}
	f.waitFailureReason(t, "db1", "db1", `no node has data \(is a volume not mounted\?\); to bootstrap here: crm_attribute .* galera-bootstrap`)
	f.undoAllChanges(t)
	f.waitHealthy(t, "db1")
	f.waitNoFailedActions(t, "db1", beforeFailureTimeout)
}

// testUnmountedVolume starts the server of db3 while its data volume is not mounted. The server may
// get an SST or fail with a reason, but the other nodes must keep running.
func testUnmountedVolume(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.hideDataDirectory(t, "db3")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitStatus(t, "db1", "db3 to join or to fail with a reason", func(s clusterStatus) bool {
		return slices.Contains(s.Promoted(), "db3") || len(s.Reasons("db3")) > 0
	})
	f.waitService(t, "db1", "with an unmounted volume on db3")
	f.undoInStandby(t, "db3")
}

// testDatadirInOptionFile changes the data directory in an option file of a server. The server must
// use it, and the agent must read the position there: the old directory gets a position of another
// cluster, with which the node would not join.
func testDatadirInOptionFile(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.changeNode(t, "db3", `rm -rf /srv/routine-data; cp -a /var/lib/mysql /srv/routine-data
		sed -i.saved 's/^uuid: .*/uuid: 11111111-1111-1111-1111-111111111111/' `+grastateFile+`
		printf '[mariadbd]\ndatadir=/srv/routine-data\n' > `+optionFile,
		"rm -f "+optionFile+"; [ ! -e "+grastateFile+".saved ] || mv "+grastateFile+".saved "+grastateFile)
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
	if dir := f.runSQL(t, "db3", "SELECT @@datadir"); strings.TrimRight(dir, "/") != "/srv/routine-data" {
		t.Errorf("the server on db3 uses %s, want /srv/routine-data as in its option file", dir)
	}
	f.undoInStandby(t, "db3")
}

// testBindAddress configures the server of db3 to listen only on the address of the node. It must
// not start, because clients could not reach it through the floating IP. holdfast-cluster check
// must find the option.
func testBindAddress(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.addServerOption(t, "db3", "bind_address=192.168.205.73")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitFailureReason(t, "db1", "db3", `bind_address=192\.168\.205\.73 can block clients; set bind_address=\*`)
	if out, err := f.Exec(t.Context(), "db3", "holdfast-cluster", "check"); err == nil || !strings.Contains(out+err.Error(), "bind") {
		t.Errorf("holdfast-cluster check on db3 does not name bind_address: %v\n%s", err, out)
	}
	f.checkFailoverAvoids(t, "db3")
	f.undoChanges(t, "db3")
}

// checkFailoverAvoids puts the node with the floating IP into standby. The floating IP must move to
// the third node, and not to the given one, which clients cannot reach through it.
func (f *fixture) checkFailoverAvoids(t *testing.T, node string) {
	t.Helper()
	holder, _ := f.holder(t)
	f.putInStandby(t, holder)
	f.waitService(t, node, "after "+holder+" went into standby")
	f.run(t, "db1", "pcs", "node", "unstandby", holder)
}

// testAnotherPort gives the server of db3 another port. The server must join, but clients could not
// reach it through the floating IP. So the floating IP must not move to db3. The server keeps the port until the next
// step replaces the option file.
func testAnotherPort(t *testing.T, f *fixture) {
	f.putInStandby(t, "db3")
	f.addServerOption(t, "db3", "port=3307")
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
	f.waitFailureReason(t, "db1", "db3", "port=3307, but the other servers have port=3306; set port=3306 in the option files")
	f.checkFailoverAvoids(t, "db3")
}

// testHiddenTLSOptions adds wsrep_provider_options with TLS files to another option file. MariaDB
// uses only the last wsrep_provider_options. So holdfast-cluster prepare must include these options
// in its own, or fail and name the file.
func testHiddenTLSOptions(t *testing.T, f *fixture) {
	const other, own = "/etc/mysql/mariadb.conf.d/60-galera.cnf", "/etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf"
	f.changeNode(t, "db3", "cp -a "+other+" "+own+` /root/
		printf '[galera]\nwsrep_provider_options="socket.ssl_key=/etc/mysql/key.pem;socket.ssl_cert=/etc/mysql/cert.pem"\n' >> `+other,
		"cp -a /root/60-galera.cnf /root/70-holdfast-galera.cnf /etc/mysql/mariadb.conf.d/")
	defer f.undoChanges(t, "db3")
	out, err := f.Exec(t.Context(), "db3", "holdfast-cluster", "prepare")
	if err != nil {
		out += err.Error()
		if !strings.Contains(out, "60-galera.cnf") || !strings.Contains(out, "ssl") {
			t.Errorf("prepare fails, but does not name the hidden options:\n%s", out)
		}
		return
	}
	options := f.run(t, "db3", "sh", "-c", "my_print_defaults --mysqld | grep -E 'wsrep.provider.options' | tail -n 1")
	if !strings.Contains(options, "socket.ssl_key=/etc/mysql/key.pem") || !strings.Contains(options, "evs.suspect_timeout") {
		t.Errorf("prepare succeeds, but the server has only %s", options)
	}
}
