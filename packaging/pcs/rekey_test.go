//go:build slow

// These tests start thousands of processes.

package pcs_test

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// rekeyingNode is a shell script that runs holdfast-cluster rekey on one of three nodes, with the real
// galera-certificate. It has the arguments and the simulated cluster of rollingNode. The directory
// $cluster/NODE is that of a certifiedNode. If a node rejects the certificate of another one, the log
// gets a line with "rejects". If $3 is 1, the script is killed before a command that changes something,
// but only once for each command. $4 are commands that run first.
var rekeyingNode = strings.Split(rollingNode, `rolling_change "${4`)[0] + `
. lib/restart.bash; . lib/encryption.bash; . lib/rekey.bash
dir=$cluster/$node
secret=$dir/secret new_secret=$dir/secret.new certificate=$dir/certificate.pem authorities=$dir/certificate.ca issuer=issue
step() {
  local command="${FUNCNAME[1]} ${*/#[0-9]*/TIME}"
  [ "$kill_at" = 1 ] && [[ $command != *--query* ]] && ! grep -qsxF -- "$command" "$cluster/killed" || return 0
  echo "$command" >>"$cluster/killed"
  kill -9 $$ $BASHPID
}
change() { step "$@"; "${@:2}"; say "$1"; }
require_member() { :; }
require_own_certificates() { :; }
issue() {
  local a b
  {
    flock 8
    PATH=$dir:$PATH SECRET=$secret CERTIFICATE=$certificate OPTION_FILE=$dir/options ./galera-certificate "$@"
    for a in "${nodes[@]}"; do for b in "${nodes[@]}"; do
      openssl verify -CAfile "$cluster/$a/certificate.pem" "$cluster/$b/certificate.pem" >/dev/null || log "$a rejects $b"
    done; done
  } 8>"$cluster/certificates.lock"
}
eval "rolling_systemctl() $(declare -f systemctl | tail -n +2)"
systemctl() {
  case $* in
  restart*) issue ;;
  *ExecMainStartTimestamp*) show "$node.started" || echo yesterday ;;
  *) rolling_systemctl ;;
  esac
}
eval "rolling_pcs() $(declare -f pcs | tail -n +2)"
pcs() {
  rolling_pcs "$@"
  [ "$2" != unstandby ] || { date --iso-8601=ns >"$cluster/$node.started"; cp "$certificate" "$dir/read-by-server.pem"; }
}
eval "${4:-}"
rekey
`

// endAtWait makes rekeyingNode end with an error when it has to wait.
const endAtWait = "sleep() { exit 1; }"

// clusterWithNewSecret returns the directory of a cluster in which each node has a certificate and a
// new secret, and a stolen node with the old secret.
func clusterWithNewSecret(t *testing.T) (cluster string, stolen certifiedNode) {
	t.Helper()
	cluster = rollingCluster(t)
	for _, node := range []string{"db1", "db2", "db3", "stolen"} {
		n := certifiedNode{dir: filepath.Join(cluster, node)}
		if err := os.Mkdir(n.dir, 0o700); err != nil {
			t.Fatal(err)
		}
		n.issue(t, "old secret")
		touch(t, n.dir, "secret.new", strings.Repeat("new secret", 64))
	}
	return cluster, certifiedNode{dir: filepath.Join(cluster, "stolen")}
}

// rekeyAllNodes runs rekey on all nodes, and kills it on db2 before each command. Each server must restart
// once, the nodes must always accept each other, and the servers must at last reject the stolen node.
func rekeyAllNodes(t *testing.T, cluster string, stolen certifiedNode) (killed int) {
	t.Helper()
	var runs sync.WaitGroup
	for node, kills := range map[string]int{"db1": 0, "db2": 1, "db3": 0} {
		runs.Go(func() {
			out, err := run(t, rekeyingNode, node, cluster, kills)
			for ; kills == 1 && err != nil && strings.Contains(err.Error(), "killed") && killed < 100; killed++ {
				out, err = run(t, rekeyingNode, node, cluster, kills)
			}
			if err != nil {
				t.Errorf("%s: %v\n%s", node, err, out)
			}
		})
	}
	runs.Wait()
	log := read(t, cluster, "log")
	if strings.Contains(log, "rejects") {
		t.Errorf("a node has rejected another one:\n%s", log)
	}
	for _, node := range []string{"db1", "db2", "db3"} {
		n := certifiedNode{dir: filepath.Join(cluster, node)}
		if count := strings.Count(log, node+" unstandby"); count != 1 || read(t, n.dir, "read-by-server.pem") != read(t, n.dir, "certificate.pem") {
			t.Errorf("the server of %s was restarted %d times, want once with the last certificate file", node, count)
		}
		if n.accepts(t, stolen) {
			t.Errorf("%s accepts a certificate of the old secret", node)
		}
		if out, err := run(t, rekeyingNode, node, cluster, 0); err != nil || !strings.HasSuffix(out, "nothing to do\n") {
			t.Errorf("rekey has not finished on %s: %v\n%s", node, err, out)
		}
	}
	return killed
}

func TestRekeyIsKilledBeforeEachCommand(t *testing.T) {
	t.Parallel()
	cluster, stolen := clusterWithNewSecret(t)
	if killed := rekeyAllNodes(t, cluster, stolen); killed < 15 {
		t.Errorf("the command was killed only %d times", killed)
	}
}

// TestRekeyNeedsTheSameSecretEverywhere: with different secrets, the servers would reject each other.
func TestRekeyNeedsTheSameSecretEverywhere(t *testing.T) {
	t.Parallel()
	cluster, stolen := clusterWithNewSecret(t)
	db1 := filepath.Join(cluster, "db1")
	old := read(t, db1, "secret")
	for _, test := range []struct{ node, secret, want string }{
		{"db1", "", "secret.new has less than 32 bytes"},
		{"db1", old, "secret.new is the same as"},
		{"db1", strings.Repeat("wrong secret", 64), "holdfast-cluster rekey must also run on db2"},
		{"db2", strings.Repeat("new secret", 64), "secret.new is not the same on db2 and db1"},
	} {
		dir := filepath.Join(cluster, test.node)
		touch(t, dir, "secret.new", test.secret)
		if out, err := run(t, rekeyingNode, test.node, cluster, 0, endAtWait); err == nil || !strings.Contains(out, test.want) {
			t.Errorf("%s: %v, want an error with %q\n%s", test.node, err, test.want, out)
		}
		if read(t, dir, "secret") != old {
			t.Fatalf("%s has replaced its secret", test.node)
		}
	}
	touch(t, db1, "secret.new", strings.Repeat("new secret", 64))
	rekeyAllNodes(t, cluster, stolen)
}

// TestRekeyKeepsTheOldSecret: in each of these situations, the next step would make servers reject each other.
func TestRekeyKeepsTheOldSecret(t *testing.T) {
	t.Parallel()
	const peersAgree = "all_have_authority() { :; }\n"
	for _, test := range []struct{ name, before, want string }{
		{"the new secret is deleted", `issue trust "$new_secret"; rm "$new_secret"`, "secret.new was deleted before"},
		{"the new secret is changed", `all_have_authority() { echo more >>"$new_secret"; }`, "secret.new was changed while"},
		{"the server is starting", "rolling_systemctl() { echo activating; }", "the server of db1 is starting"},
	} {
		cluster, stolen := clusterWithNewSecret(t)
		if out, err := run(t, rekeyingNode, "db1", cluster, 0, peersAgree+test.before+"\n"+endAtWait); err == nil || !strings.Contains(out, test.want) {
			t.Errorf("%s: %v, want an error with %q\n%s", test.name, err, test.want, out)
		}
		if read(t, filepath.Join(cluster, "db1"), "secret") != read(t, stolen.dir, "secret") {
			t.Errorf("%s: db1 has replaced its secret", test.name)
		}
	}
}

// TestRekeyContinuesDaysLater: the node with the floating IP has not restarted its server, and the
// attributes with which the other nodes have finished no longer count.
func TestRekeyContinuesDaysLater(t *testing.T) {
	t.Parallel()
	cluster, _ := clusterWithNewSecret(t)
	for _, node := range []string{"db1", "db2", "db3"} {
		if err := os.Remove(filepath.Join(cluster, node, "secret.new")); err != nil {
			t.Fatal(err)
		}
	}
	touch(t, cluster, "db1.holdfast-new-authority", "used-ID")
	const check = `report_problem() { echo "$2"; }; check_rekey; exit`
	if out, err := run(t, rekeyingNode, "db2", cluster, 0, check); err != nil || !strings.Contains(out, "has not finished on db1,") {
		t.Errorf("check on db2: %v\n%s", err, out)
	}
	for _, node := range []string{"db2", "db3", "db1"} {
		if out, err := run(t, rekeyingNode, node, cluster, 0, endAtWait); err != nil {
			t.Fatalf("%s: %v\n%s", node, err, out)
		}
	}
	checkLog(t, cluster, "db1 standby, db1 unstandby", true)
}

// TestCertificateFileGetsOtherAuthorities: a second rekey begins while the file has the authorities of the first.
func TestCertificateFileGetsOtherAuthorities(t *testing.T) {
	t.Parallel()
	cluster, _ := clusterWithNewSecret(t)
	third := certifiedNode{dir: t.TempDir()}
	third.issue(t, "third secret")
	script := `issue trust "$new_secret"; issue; rm "$authorities"; issue trust ` + third.dir + "/secret; issue; exit"
	if out, err := run(t, rekeyingNode, "db1", cluster, 0, script); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if db1 := (certifiedNode{dir: filepath.Join(cluster, "db1")}); !db1.accepts(t, third) {
		t.Error("db1 does not trust the authority of the second rekey")
	}
}
