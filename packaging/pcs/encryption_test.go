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

// encryptingNode is a shell script that runs holdfast-cluster encrypt on one of three nodes. It has the arguments
// and the simulated cluster of rollingNode. A server reads its option file when the standby of its node ends. If
// it cannot connect to another server then, the log gets a line with "cannot". If $3 is 1, the script is killed
// before a command that changes something, but only once for each command.
var encryptingNode = strings.Split(rollingNode, `rolling_change "${4`)[0] + `
. lib/server.bash; . lib/restart.bash; . lib/encryption.bash
node_address=([db1]=1 [db2]=2 [db3]=3) setting[ENCRYPTION]=yes option_file=$cluster/$node.cnf corosync_config=$cluster/address certificate=$cluster/$node.pem
step() {
  local command="${FUNCNAME[1]} $*"
  [ "$kill_at" = 1 ] && [[ $command != *--query* ]] && ! grep -qsxF -- "$command" "$cluster/killed" || return 0
  echo "$command" >>"$cluster/killed"
  kill -9 $$ $BASHPID
}
is_default_cluster() { false; }
active() { :; }
require_packages() { :; }
authority() { echo ours; }
all_resources_run() { :; }
options_read() { :; }
other_certificates() { :; }
galera_duration() { echo "$1"; }
run_sql() { step "$@"; echo "$1" >>"$cluster/$node.sql"; }
install_option_file() {
  step "$next_step"
  echo "# encryption: $next_step" >"$option_file.new"
  mv "$option_file.new" "$option_file"
}
eval "rolling_systemctl() $(declare -f systemctl | tail -n +2)"
systemctl() { if [ "$1" = start ]; then step "$@"; echo key >"$certificate"; else rolling_systemctl; fi; }
options_changed() { [ "$(show "$node.server")" != "$(encryption_step)" ]; }
eval "rolling_pcs() $(declare -f pcs | tail -n +2)"
pcs() {
  local other mine theirs
  rolling_pcs "$@"
  [ "$2" = unstandby ] || return 0
  mine=$(encryption_step)
  echo "$mine" >"$cluster/$node.server"
  for other in "${nodes[@]}"; do
    theirs=$(show "$other.server")
    case $mine,$theirs in yes,no | no,yes | yes,transfers | transfers,yes | required,no | no,required | required,transfers | transfers,required) log "cannot reach $other: $mine, $theirs" ;; esac
    [ "$(sed 's/.* //' "$cluster/$other.cnf")" != no ] || log "cannot get data from $other, which does not encrypt them"
  done
}
encrypt
`

// unencryptedCluster returns the directory of a cluster without encryption.
func unencryptedCluster(t *testing.T) string {
	t.Helper()
	cluster := rollingCluster(t)
	for _, node := range []string{"db1", "db2", "db3"} {
		touch(t, cluster, node+".cnf", "# encryption: no")
		touch(t, cluster, node+".server", "no")
	}
	return cluster
}

// checkEncrypted checks that each server was restarted twice, and could always connect to the others.
func checkEncrypted(t *testing.T, cluster string) {
	t.Helper()
	read := func(file string) string {
		text, err := os.ReadFile(filepath.Join(cluster, file))
		if err != nil {
			t.Error(err)
		}
		return strings.TrimSpace(string(text))
	}
	log := read("log")
	if strings.Contains(log, "cannot") {
		t.Errorf("a server could not connect to another one:\n%s", log)
	}
	for _, node := range []string{"db1", "db2", "db3"} {
		if n := strings.Count(log, node+" unstandby"); n != 2 || read(node+".server") != "required" || read(node+".cnf") != "# encryption: yes" {
			t.Errorf("%s was in standby %d times, want 2; its server has encryption: %s", node, n, read(node+".server"))
		}
		if sql := read(node + ".sql"); !strings.HasSuffix(sql, "evs.suspect_timeout=500'\nSET GLOBAL wsrep_provider_options='evs.install_timeout=1000'\n"+
			"SET GLOBAL wsrep_provider_options='evs.inactive_timeout=1500'") {
			t.Errorf("the server of %s does not use SUSPECT_TIMEOUT again:\n%s", node, sql)
		}
	}
}

func TestEncryptARunningCluster(t *testing.T) {
	t.Parallel()
	cluster := unencryptedCluster(t)
	var runs sync.WaitGroup
	for _, node := range []string{"db1", "db2", "db3"} {
		runs.Go(func() {
			if out, err := run(t, encryptingNode, node, cluster, 0); err != nil || !strings.HasSuffix(out, "the replication is encrypted\n") {
				t.Errorf("%s: %v\n%s", node, err, out)
			}
		})
	}
	runs.Wait()
	checkEncrypted(t, cluster)
}

func TestEncryptionOptionsOfOtherFiles(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, galera, transfers, want, lacks string }{
		{"none", "gcache.size=1G", "sst-syslog=-1", "yes", ""},
		{"set by holdfast-cluster", "socket.ssl_key=/etc/mysql/holdfast-galera.pem", "encrypt=4\ntkey=/etc/mysql/holdfast-galera.pem", "yes", ""},
		{"only replication", "gcache.size=1G; socket.ssl_key=/etc/ssl/db.key", "", "other", "encrypt=4"},
		{"only state transfers", "", "encrypt=3\ntkey=/etc/ssl/db.key", "other", "socket.ssl_key"},
		{"both", "socket.ssl_key=/etc/ssl/db.key", "encrypt=3\ntkey=/etc/ssl/db.key", "other", ""},
		{"state transfers disabled by a later file", "socket.ssl_key=/etc/ssl/db.key", "encrypt=3\ntkey=/etc/ssl/db.key\nencrypt=0", "other", "encrypt=4"},
		{"disabled", "", "encrypt=0", "other", "socket.ssl_key"},
	} {
		got := withOptions(t, optionFiles{"60-galera.cnf": "wsrep_provider_options=" + test.galera}, `. lib/encryption.bash
setting[ENCRYPTION]=yes corosync_config=/nonexistent
transfer_options() { printf '%s\n' "$transfers"; }
report_ok() { echo "found $2"; }
report_problem() { echo "lacking ${2#* lacks }"; }
transfers=$1 step=$(encryption_step)
echo "$step"
[ "$step" != other ] || check_encryption`, test.transfers)
		step, found, _ := strings.Cut(got, "\n")
		if step != test.want || strings.HasPrefix(found, "lacking "+test.lacks) != (test.lacks != "") {
			t.Errorf("%s: encryption %s, want %s; check reports %q", test.name, step, test.want, found)
		}
	}
}

// In a cluster, only holdfast-cluster encrypt changes the encryption, not the setting ENCRYPTION: a node that
// changes its encryption alone could not join the others. The setting counts only if the member has no option file.
func TestEncryptionOfAMemberStaysTheSame(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, file, cluster, setting, want string }{
		{"an earlier version wrote the file", "wsrep_on=ON", "/dev/null", "yes", "no"},
		{"member", "# encryption: optional", "/dev/null", "yes", "optional"},
		{"no cluster yet", "# encryption: no", "/nonexistent", "yes", "yes"},
		{"no cluster yet, default", "# encryption: no", "/nonexistent", "", "yes"},
		{"member, default", "# encryption: no", "/dev/null", "", "no"},
		{"member without our file, default", "", "/dev/null", "", "no"},
		{"member without our file", "", "/dev/null", "yes", "yes"},
	} {
		files := optionFiles{ourFile: test.file}
		if test.file == "" {
			files = nil
		}
		got := withOptions(t, files, `. lib/encryption.bash
setting[ENCRYPTION]=$2 corosync_config=$1
is_default_cluster() { false; }
options_read() { :; }
encryption_step`, test.cluster, test.setting)
		if got != test.want {
			t.Errorf("%s: encryption %s, want %s", test.name, got, test.want)
		}
	}
}
