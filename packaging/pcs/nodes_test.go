package pcs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// nodesChange is a command that adds, replaces or removes db4.
type nodesChange struct {
	before, settings string // the nodes of the cluster, and the setting NODES
	command          string
	lost             bool // whether db4 is lost, and db5 if it exists
}

// begin returns the directory of a cluster in which the command has not run yet.
func (c nodesChange) begin(t *testing.T) string {
	t.Helper()
	cluster := clusterOf(t, strings.Fields(c.before)...)
	touch(t, cluster, "holdfast-turn", "db9 upgrade") // db9 was removed during its upgrade
	if c.lost {
		for _, file := range []string{"db4.online", "db4.conf", "db5.online", "db5.up"} {
			_ = os.Remove(filepath.Join(cluster, file))
		}
		touch(t, cluster, "holdfast-turn", "db4 upgrade")
	}
	return cluster
}

// run runs the command on a node.
func (c nodesChange) run(t *testing.T, cluster, on string, killAt int) (string, error) {
	t.Helper()
	action, subject, _ := strings.Cut(c.command, " ")
	return changeNodes(t, cluster, on, c.settings, action, subject, killAt)
}

// finish runs the command on some nodes, one after another, and checks the cluster.
func (c nodesChange) finish(t *testing.T, cluster, nodes string) {
	t.Helper()
	for on := range strings.FieldsSeq(nodes) {
		if out, err := c.run(t, cluster, on, 0); err != nil {
			t.Fatalf("%s on %s: %v\n%s", c.command, on, err, out)
		}
	}
	checkNodes(t, cluster, c.settings)
	if strings.HasPrefix(c.command, "remove ") {
		checkDataMoved(t, cluster)
	}
}

// checkDataMoved checks that the data of db4 were moved but not deleted, and that its server has no option file.
// Otherwise the server could join the cluster again with old data.
func checkDataMoved(t *testing.T, cluster string) {
	t.Helper()
	directories, err := filepath.Glob(filepath.Join(cluster, "db4.data", "*"))
	if err != nil || len(directories) != 2 {
		t.Errorf("datadir has %v, %v; want only the old and the new directory of removed data", directories, err)
		return
	}
	for _, data := range []string{"mysql", "shop"} {
		if _, err := os.Stat(filepath.Join(directories[1], data)); err != nil {
			t.Errorf("the data are lost: %v", err)
		}
	}
	if _, err := os.Stat(filepath.Join(cluster, "db4.cnf")); err == nil {
		t.Error("the option file still exists, so the server could join the cluster again")
	}
}

func TestNodesChangeIsRejected(t *testing.T) {
	for _, test := range []struct {
		name, before, settings string
		command, on            string
		created, deleted       string // files of the simulated cluster, see nodesNode
		want                   string
	}{
		{"not in NODES", threeNodes, threeNodes, "add db4", "db1", "", "", "db4 is not in NODES=db1 db2 db3; on every node, add it to NODES, and set its fence options"},
		{"still in NODES", fourNodes, fourNodes, "remove db4", "db1", "", "", "db4 is still in NODES; on every node, remove it from NODES, and delete FENCE_OPTIONS_db4"},
		{"remove while another server is not promoted", fourNodes, threeNodes, "remove db4", "db1", "db2.standby", "", "holdfast-cluster cannot add or remove nodes now, because the server is not promoted on db2; see pcs status"},
		{"add while a server is not promoted", threeNodes, fourNodes, "add db4", "db1", "db2.standby", "", "holdfast-cluster cannot add or remove nodes now, because the server is not promoted on db2; see pcs status"},
		{"add while another machine is lost", "db1 db2 db3 db5", fiveNodes, "add db4", "db1", "", "db5.online",
			"holdfast-cluster cannot add or remove nodes now, because the server is not promoted on db5; see pcs status"},
		{"replace without a majority", fiveNodes, fiveNodes, "replace db4", "db1", "db3.standby", "db5.online",
			"holdfast-cluster cannot add or remove nodes now, because the server is not promoted on db3; see pcs status"},
		{"replace while another machine is not fenced", fiveNodes, fiveNodes, "replace db4", "db1", "db5.unclean", "db5.online",
			"Pacemaker could not fence db5, so that machine may still run; switch the machine off, and then run: pcs stonith confirm db5"},
		{"add during an upgrade", threeNodes, fourNodes, "add db4", "db1", "holdfast-turn=db2 upgrade", "",
			"db2 has not finished holdfast-cluster upgrade; run that command on db2 again, and then repeat this one"},
		{"replace in a cluster with two links", fourNodes, fourNodes, "replace db4", "db1", "links=2", "db4.online",
			"Corosync has 2 links, but NODES gives db4 only 1 address(es); on every node, write one address for each link into NODES, " +
				"for example db4=192.0.2.1,198.51.100.1"},
		{"replace before the new machine runs", fourNodes, fourNodes, "replace db4", "db1", "", "db4.up", "pcsd does not answer on db4 (192.0.2.4 port 2224); first run on that node: holdfast-cluster replace db4"},
		{"replace on a node that was stopped", fourNodes, fourNodes, "replace db4", "db4", "db4.data/galera.cache", "db4.online",
			"db4 is still a node of the cluster, and has old data. To start it again, run: pcs cluster start. " +
				"To replace it, run: pcs cluster destroy, and repeat this command, which renames the old data"},
		{"replace a node that was stopped, first on another node", fourNodes, fourNodes, "replace db4", "db1", "", "db4.online",
			"db4 is not a new machine, but still a node of the cluster. To start it again, run there: pcs cluster start. " +
				"To replace it, run there: pcs cluster destroy, and then: holdfast-cluster replace db4"},
		{"replace a node that is not fenced", fourNodes, fourNodes, "replace db4", "db1", "db4.unclean", "db4.online",
			"Pacemaker could not fence db4, so that machine may still run; switch the machine off, and then run: pcs stonith confirm db4"},
		{"remove a node that is not fenced", fourNodes, threeNodes, "remove db4", "db1", "db4.unclean", "db4.online",
			"Pacemaker could not fence db4, so that machine may still run; switch the machine off, and then run: pcs stonith confirm db4"},
		{"add a machine with another release", threeNodes, fourNodes, "add db4", "db4", "db4.version=11.8", "",
			"db4 has another version of MariaDB than the servers of the cluster, so it cannot receive their data; " +
				"install the same Debian release as on the other nodes, and repeat this command"},
		{"add a node that was removed while it was offline", threeNodes, fourNodes, "add db4", "db4", "db4.online", "",
			"db4 has no connection to the other nodes. If db4 was removed from the cluster, run on this node: pcs cluster destroy, and repeat this command"},
		{"removed while it was offline", fourNodes, threeNodes, "remove db4", "db4", "", "db4.member",
			"db4 has no connection to the other nodes. First run on one of them: holdfast-cluster remove db4. Then run on this node: pcs cluster destroy, and repeat this command"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			cluster := clusterOf(t, strings.Fields(test.before)...)
			if test.created != "" {
				file, text, _ := strings.Cut(test.created, "=")
				touch(t, cluster, file, text)
			}
			if test.deleted != "" {
				if err := os.Remove(filepath.Join(cluster, test.deleted)); err != nil {
					t.Fatal(err)
				}
			}
			action, subject, _ := strings.Cut(test.command, " ")
			out, err := changeNodes(t, cluster, test.on, test.settings, action, subject, 0)
			if err == nil || strings.TrimSpace(out) != test.want {
				t.Errorf("%v\n%swant\n%s", err, out, test.want)
			}
			if log := read(t, cluster, "log"); log != "" {
				t.Errorf("the cluster was changed:\n%s", log)
			}
		})
	}
}

// TestNodeThatCannotJoinIsRemoved: an offline node still counts for the quorum, so the loss of another node could
// stop the service.
func TestNodeThatCannotJoinIsRemoved(t *testing.T) {
	t.Parallel()
	cluster := clusterOf(t, "db1", "db2", "db3")
	touch(t, cluster, "db4.isolated", "")
	out, err := changeNodes(t, cluster, "db1", fourNodes, "add", "db4", 0)
	if want := "db4 did not join the cluster, and was removed again; check that UDP port 5405 is open between the nodes\n"; err == nil || !strings.HasSuffix(out, want) {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
	touch(t, cluster, "lists", threeNodes) // the resource may list a node that does not exist
	checkNodes(t, cluster, threeNodes)
}

func TestAddPrintsTheNextCommand(t *testing.T) {
	t.Parallel()
	out, err := changeNodes(t, clusterOf(t, "db1", "db2", "db3"), "db4", fourNodes, "add", "db4", 0)
	if want := "next, run on the other nodes, one after another: holdfast-cluster add db4\n"; err != nil || out != want {
		t.Errorf("%v: %s\nwant %s", err, out, want)
	}
}

// TestAddDuringReleaseUpgrade: a machine with the new release can receive the data of a node that has it, too.
func TestAddDuringReleaseUpgrade(t *testing.T) {
	t.Parallel()
	cluster := clusterOf(t, "db1", "db2", "db3")
	touch(t, cluster, "db2.version", "11.8")
	touch(t, cluster, "db4.version", "11.8")
	if out, err := changeNodes(t, cluster, "db4", fourNodes, "add", "db4", 0); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

const (
	clusterUUID = "# GALERA saved state\nversion: 2.1\nuuid:    6f1c02d8-0000-11f0-8000-000000000000\nseqno:   -1\n"
	zeroUUID    = "# GALERA saved state\nversion: 2.1\nuuid:    00000000-0000-0000-0000-000000000000\nseqno:   -1\n"
)

// TestOldDataOfAClusterAreRenamed: a machine that joins must not use the data that it has from a cluster.
func TestOldDataOfAClusterAreRenamed(t *testing.T) {
	for _, test := range []struct {
		name    string
		files   map[string]string // Galera's files in datadir
		renamed bool
	}{
		{"the server was a member", map[string]string{"grastate.dat": clusterUUID, "galera.cache": ""}, true},
		{"the server crashed during a DDL statement", map[string]string{"grastate.dat": zeroUUID, "galera.cache": "", "gvwstate.dat": ""}, true},
		{"truncated grastate.dat", map[string]string{"grastate.dat": "", "galera.cache": ""}, true},
		{"missing grastate.dat", map[string]string{"galera.cache": ""}, true},
		{"the server has never joined", map[string]string{"grastate.dat": zeroUUID, "galera.cache": ""}, false},
		{"the server had no cluster", nil, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			cluster := clusterOf(t, "db1", "db2", "db3")
			for file, text := range test.files {
				touch(t, cluster, "db4.data/"+file, text)
			}
			checkOldData(t, cluster, test.renamed)
		})
	}
}

// checkOldData runs "add db4" on db4, and checks that the old data of db4 still exist. If renamed is true, they must be
// in a renamed directory, and datadir must be empty.
func checkOldData(t *testing.T, cluster string, renamed bool) {
	t.Helper()
	if out, err := changeNodes(t, cluster, "db4", fourNodes, "add", "db4", 0); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	data := "db4.data"
	if renamed {
		data = "db4.data.20260101T000000Z"
		if entries, err := os.ReadDir(filepath.Join(cluster, "db4.data")); err != nil || len(entries) > 0 {
			t.Errorf("datadir has %v, %v; want an empty directory", entries, err)
		}
	}
	if _, err := os.Stat(filepath.Join(cluster, data, "shop")); err != nil {
		t.Errorf("the data are lost: %v", err)
	}
}

func TestOldDataOnAMountPoint(t *testing.T) {
	t.Parallel()
	cluster := clusterOf(t, "db1", "db2", "db3")
	touch(t, cluster, "db4.data/grastate.dat", clusterUUID)
	touch(t, cluster, "db4.mounted", "")
	out, err := changeNodes(t, cluster, "db4", fourNodes, "replace", "db4", 0)
	if want := cluster + "/db4.data has old data of a cluster, but cannot be renamed, because it is a mount point; " +
		"move its files to a directory outside of it, and repeat this command\n"; err == nil || out != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
}

func TestDryRunOfNodesChange(t *testing.T) {
	for _, test := range []struct{ name, before, settings, on, action, deleted, want string }{
		{"add on a machine with old data", threeNodes, fourNodes, "db4", "add", "", `install --directory --owner=OWNER DATA.new
mv DATA DATA.20260101T000000Z
mv --no-target-directory DATA.new DATA
next, run on the other nodes, one after another: holdfast-cluster add db4
`},
		{"add", threeNodes, fourNodes, "db1", "add", "db4.online", `create the turn
pcs cluster node add db4 addr=192.0.2.4
pcs cluster enable db4
pcs cluster start db4 --wait=120
delete the turn`},
		{"replace", fourNodes, fourNodes, "db1", "replace", "db4.online", `create the turn
pcs cluster node remove db4 --skip-offline --force
pcs cluster node add db4 addr=192.0.2.4
pcs cluster enable db4
pcs cluster start db4 --wait=120
delete the turn`},
		{"remove", fourNodes, threeNodes, "db4", "remove", "", `create the turn
pcs node standby db4
pcs cluster node remove db4 --skip-offline --force
install --directory --mode=0700 DATA/removed.part
chown --reference=DATA DATA/removed.part
find DATA -mindepth 1 -maxdepth 1 ! -name removed[.-]* ! -name lost+found -exec mv --target-directory=DATA/removed.part {} +
mv DATA/removed.part DATA/removed-20260101T000000Z
rm -f PEM CRT CA
mv CNF CNF.old`},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			cluster := clusterOf(t, strings.Fields(test.before)...)
			touch(t, cluster, "db4.data/grastate.dat", clusterUUID)
			if test.deleted != "" {
				_ = os.Remove(filepath.Join(cluster, test.deleted))
			}
			out, err := changeNodes(t, cluster, test.on, test.settings, test.action, "db4", "dry")
			out = strings.NewReplacer(cluster+"/db4.data", "DATA", cluster+"/db4.cnf", "CNF",
				cluster+"/db4.pem", "PEM", cluster+"/db4.crt", "CRT", cluster+"/db4.ca", "CA").Replace(out)
			out = regexp.MustCompile(`--owner=\d+ --group=\d+ --mode=\d+`).ReplaceAllString(out, "--owner=OWNER")
			out = regexp.MustCompile("cibadmin --(create|delete) .*").ReplaceAllString(out, "$1 the turn")
			if commands, _, _ := strings.Cut(out, "\ndb4 is "); err != nil || commands != test.want {
				t.Errorf("%v\n%s\nwant\n%s", err, commands, test.want)
			}
			if log := read(t, cluster, "log"); log != "" {
				t.Errorf("a dry run has changed the cluster:\n%s", log)
			}
		})
	}
}

// TestNodesChangeOnTwoNodesAtOnce: the second command must wait for the first one. Otherwise one could remove the machine
// that the other has just added.
func TestNodesChangeOnTwoNodesAtOnce(t *testing.T) {
	for _, test := range []struct {
		change nodesChange
		want   string
	}{
		{nodesChange{threeNodes, fourNodes, "add db4", false}, "the resource lists db1 db2 db3 db4\ndb4 added\ndb4 started"},
		{nodesChange{fourNodes, fourNodes, "replace db4", true}, "db4 removed\ndb4 added\ndb4 started"},
	} {
		t.Run(test.change.command, func(t *testing.T) {
			t.Parallel()
			cluster := test.change.begin(t)
			var runs sync.WaitGroup
			for _, on := range []string{"db1", "db2", "db3"} {
				runs.Go(func() {
					if out, err := test.change.run(t, cluster, on, 0); err != nil {
						t.Errorf("%s: %v\n%s", on, err, out)
					}
				})
			}
			runs.Wait()
			checkNodes(t, cluster, test.change.settings)
			if got := read(t, cluster, "log"); got != test.want {
				t.Errorf("the log has\n%s\nwant\n%s", got, test.want)
			}
		})
	}
}
