package pcs_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestNodesChangeKeepsOtherSettings: add, replace and remove run on several nodes. An old settings file on one of them
// must not change the floating IPs, or the fence devices of the other nodes.
func TestNodesChangeKeepsOtherSettings(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. lib/settings.bash; . lib/setup.bash; . lib/readers.bash; . lib/wait.bash; . lib/rolling.bash; . lib/nodes.bash
dry_run=no setting[FENCE_AGENT]=fence_ipmilan setting[FENCE_OPTIONS]=password=old setting[ADDRESS]=192.0.2.70 readers=(192.0.2.81)
for name in $1; do nodes+=("$name") node_address[$name]=192.0.2.${name#db}; done
existing=$2 online=$3 started=$4
pcs() { touch "${3:-}"; }
has() { [[ " $existing " == *" $1 "* ]]; }
node_is() { [ "$1 $2" = "$online online" ]; }
is_started() { [ "$1" = "$started" ]; }
fence_type() { echo fence_ipmilan; }
query() { :; }
edit() { echo "$*"; }
push() { :; }
configure db4`
	const (
		options = "password=old pcmk_host_list=db4 op monitor interval=120s meta failure-timeout=120s\n"
		created = "stonith create fence-db4 fence_ipmilan " + options + "constraint location fence-db4 avoids db4\n"
		updated = "stonith update fence-db4 " + options + "constraint location fence-db4 avoids db4\n"
		three   = "resource update galera wsrep_cluster_address=gcomm://192.0.2.1,192.0.2.2,192.0.2.3 " +
			"cluster_host_map=db1:192.0.2.1;db2:192.0.2.2;db3:192.0.2.3\nresource meta galera-clone promoted-max=3 clone-max=3\n"
		four = "resource update galera wsrep_cluster_address=gcomm://192.0.2.1,192.0.2.2,192.0.2.3,192.0.2.4 " +
			"cluster_host_map=db1:192.0.2.1;db2:192.0.2.2;db3:192.0.2.3;db4:192.0.2.4\nresource meta galera-clone promoted-max=4 clone-max=4\n"
	)
	for _, test := range []struct{ name, nodes, existing, online, started, want string }{
		{"new node", fourNodes, "", "", "", created + four},
		{"lost machine", fourNodes, "fence-db4", "", "fence-db4", updated + four},
		{"repeated after a wrong fence password", fourNodes, "fence-db4", "db4", "", updated + four},
		{"already added from another node", fourNodes, "fence-db4", "db4", "fence-db4", four},
		{"removed node", threeNodes, "fence-db4", "db4", "fence-db4", "stonith delete fence-db4\n" + three},
		{"already removed from another node", threeNodes, "", "", "", three},
	} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", test.nodes, test.existing, test.online, test.started).CombinedOutput()
		if err != nil || string(out) != test.want {
			t.Errorf("%s: %v\n%s\nwant\n%s", test.name, err, out, test.want)
		}
	}
}

// TestStartingResourceIsNotStarted: Pacemaker starts a fence device with a wrong password again and again. If such a
// device counted as started, a repeated holdfast-cluster add would not correct it.
func TestStartingResourceIsNotStarted(t *testing.T) {
	t.Parallel()
	const script = `. lib/wait.bash
crm_mon() {
  echo '<resource id="fence-db1" resource_agent="stonith:fence_redfish" role="Started" active="true">'
  echo '<resource id="fence-db2" resource_agent="stonith:fence_redfish" role="Starting" target_role="Started" active="true">'
}
crm_resource() { echo "resource $2 is running on: db3"; }
for name in db1 db2 db3; do ! is_started "fence-$name" || echo "$name"; done`
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	if err != nil || string(out) != "db1\n" {
		t.Errorf("%v: the started devices are %q, want only that of db1", err, out)
	}
}

// TestMonitorsNeverHaveEqualIntervals changes DATABASE_MONITOR. pcs changes the two monitors of the server one after
// the other, and rejects equal intervals.
func TestMonitorsNeverHaveEqualIntervals(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. lib/settings.bash; . lib/setup.bash
declare -A current=([Promoted]=$1s [Unpromoted]=$(($1 + 2))s)
setting[DATABASE_MONITOR]=$2
has() { :; }
query() { [[ $1 != *"@role='Unpromoted' and @interval='${current[Unpromoted]}'"* ]] || echo '<op/>'; }
edit() {
  local word last=''
  for word; do
    case $word in
    interval=*) last=${word#*=} ;;
    role=*)
      current[${word#*=}]=$last
      [ "${current[Promoted]}" != "${current[Unpromoted]}" ] || echo "both monitors have the interval $last"
      ;;
    esac
  done
}
configure_server
echo "${current[Promoted]} ${current[Unpromoted]}"`
	for _, test := range []struct{ before, after, want string }{
		{"1", "3", "3s 5s"},
		{"3", "1", "1s 3s"},
		{"1", "4", "4s 6s"},
		{"2", "2", "2s 4s"},
	} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", test.before, test.after).CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != test.want {
			t.Errorf("from %s to %s: %v\n%s\nwant\n%s", test.before, test.after, err, got, test.want)
		}
	}
}

// TestHandOverOfExistingFloatingIP: if setup changes a parameter, Pacemaker restarts the floating IP. So the default of
// HAND_OVER is not written.
func TestHandOverOfExistingFloatingIP(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. lib/settings.bash; . lib/setup.bash
setting[ADDRESS_PREFIX]=24
[ "$1" = missing ] || setting[HAND_OVER]=$1
has() { :; }
edit() { printf '%s\n' "$@" | grep ^hand_over; }
configure_floating_ip vip 192.0.2.70`
	for value, want := range map[string]string{"missing": "hand_over=", "30": "hand_over=", "0": "hand_over=0", "300": "hand_over=300"} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", value).CombinedOutput()
		if got := strings.TrimSpace(string(out)); err != nil || got != want {
			t.Errorf("HAND_OVER=%s: %v\n%s\nwant\n%s", value, err, got, want)
		}
	}
}

// TestNodesMustMatchTheCluster compares NODES with a running cluster of db1, db2 and db3.
func TestNodesMustMatchTheCluster(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ nodes, want string }{
		{"db1=fd00::1 db2=fd00::2 db3=FD00:0::3", ""},
		{"db1=fd00::1 DB2=fd00::2 db3=fd00::3", "NODES has DB2, but the node is called db2 in the running cluster; write db2 in NODES on every node"},
		{"db1=fd00::1 db2=fd00::2", "db3 is in the running cluster, but not in NODES; add it to NODES on every node, or remove it from the cluster: holdfast-cluster remove db3"},
		{"db1=fd00::1 db2=fd00::2 db3=fd00::3 db4=fd00::4",
			"db4 is in NODES, but not in the running cluster; to add it, run on every node, first on db4: holdfast-cluster add db4"},
		{"db1=fd00::1 db2=fd00::2 db3=fd00::9",
			"NODES gives db3 the address fd00::9, but the cluster uses fd00::3; correct NODES, or stop the cluster and run: pcs cluster link update 0 db3=fd00::9"},
	} {
		const script = `. lib/settings.bash; . lib/setup.bash
die() { printf "$1" "${@:2}"; exit 1; }
for pair in $1; do nodes+=("${pair%%=*}") node_address[${pair%%=*}]=${pair#*=}; done
require_cluster_name() { :; }
members() { printf '%s\n' 'db1 fd00::1' 'db2 fd00::2' 'db3 fd00::3'; }
require_same_nodes`
		if out, _ := exec.CommandContext(t.Context(), "bash", "-c", script, "test", test.nodes).CombinedOutput(); string(out) != test.want {
			t.Errorf("%s:\n%s\nwant\n%s", test.nodes, out, test.want)
		}
	}
}

// TestPasswordsAreNoArguments: other users can read the arguments of pcs.
func TestPasswordsAreNoArguments(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. lib/settings.bash; . lib/setup.bash
dry_run=no cib=$1/cib
pcs() {
  local word
  echo "$*" >"$cib.arguments"
  for word in "${@:6}"; do echo "<nvpair name=\"${word%%=*}\" value=\"${word#*=}\"/>"; done >"$cib"
}
touch "$cib"
edit stonith create fence-db1 ip=192.0.2.1 'password=a&b"<c>\1' snmp_priv_passwd=placeholder-1- hexadecimal_kg=a\&b
cat "$cib.arguments" "$cib"`
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", t.TempDir()).CombinedOutput()
	arguments, cib, _ := strings.Cut(string(out), "\n")
	if err != nil || strings.Contains(arguments, "a&b") {
		t.Errorf("%v: the arguments of pcs are %s", err, arguments)
	}
	for _, want := range []string{`value="a&amp;b&quot;&lt;c>\1"`, `name="snmp_priv_passwd" value="placeholder-1-"`} {
		if !strings.Contains(cib, want) {
			t.Errorf("no %s in the configuration:\n%s", want, cib)
		}
	}
}

func TestPasswordOfHaclusterIsNoArgument(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. lib/settings.bash; . lib/setup.bash
say() { :; }
dry_run=no changes=0 nodes=(db1) node_address=([db1]=192.0.2.1) setting[HACLUSTER_PASSWORD]=xyzzy
nodes_authenticated() { false; }
pcs() { echo "arguments: $*" >&3; echo "input: $(cat)" >&3; }
authenticate_nodes 3>&1`
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	if want := "arguments: host auth db1 addr=192.0.2.1 -u hacluster\ninput: xyzzy\n"; err != nil || string(out) != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
}

// TestStartCluster: setup finishes what an interrupted pcs cluster setup has left, and does not replace
// corosync.conf of a cluster that has run.
func TestStartCluster(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. lib/corosync.bash
state=$2 saved_cib=$1/cib.xml
[[ $state != *saved* ]] || touch "$saved_cib"
change() { echo -n "$4 "; }
systemctl() { [[ $state == *running* ]]; }
resource_exists() { [[ $state == *configured* ]]; }
start_cluster`
	for state, want := range map[string]string{
		"new":                      "sync enable start ",
		"saved":                    "enable start ",
		"saved running":            "enable start ",
		"saved running configured": "",
	} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", t.TempDir(), state).CombinedOutput()
		if err != nil || string(out) != want {
			t.Errorf("%s: %v, pcs cluster %q, want %q", state, err, out, want)
		}
	}
}

// TestServersThatWouldRestart reads the summary of Pacemaker's scheduler.
func TestServersThatWouldRestart(t *testing.T) {
	t.Parallel()
	const script = `. lib/setup.bash
crm_simulate() { printf 'Transition Summary:\n  * %s     galera:0     ( Promoted db1 )  due to resource definition change\n' "$action"; }
for action in Reload Restart; do restarts_servers && echo "$action"; done; true`
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	if err != nil || string(out) != "Restart\n" {
		t.Errorf("%v: restarts_servers reports a restart for %q, want only Restart", err, out)
	}
}

// TestNewAddressesNeedNoRestart: prepare changes the option file of a running server. The server needs a restart
// only if other lines than comments and the addresses of the nodes have changed.
func TestNewAddressesNeedNoRestart(t *testing.T) {
	t.Parallel()
	const script = `set -euo pipefail
. <(sed '/^readonly option_file=/d' lib/prepare.bash); . lib/restart.bash
option_directory=$1 option_file=$1/70-holdfast-galera.cnf
systemctl() { LC_ALL=C date --date='1 minute ago' '+%a %F %T %Z'; }
printf 'wsrep_cluster_address  = gcomm://db1\nwsrep_on = ON\n' >"$option_file"
touch --date=yesterday "$option_file"
write_option_file $'# a new comment\nwsrep_cluster_address  = gcomm://db1,db2\nwsrep_on = ON'
grep -q db2 "$option_file" || echo 'the addresses are not written'
! options_changed || echo 'new addresses and comments need a restart'
write_option_file 'evs.suspect_timeout=PT1S' applied
! options_changed || echo 'the last step of encrypt needs a restart'
write_option_file $'wsrep_cluster_address  = gcomm://db1,db2\nwsrep_on = OFF'
options_changed || echo 'another option needs no restart'`
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", t.TempDir()).CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestOptionFileIsNotReplacedByAnEmptyOne: without its options, the server would start outside of the cluster.
func TestOptionFileIsNotReplacedByAnEmptyOne(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, fault, want string }{
		{"full disk", "trap '' XFSZ; ulimit -f 0", "File too large\ncould not write FILE, and did not change it; solve the problem, and repeat this command\n"},
		{"no template", "share=/nonexistent",
			"/nonexistent/mariadb/70-holdfast-galera.cnf is missing or empty, so FILE cannot be written; run: apt-get install --reinstall holdfast-cluster\n"},
		{"empty template", "sed() { :; }", "is missing or empty, so FILE cannot be written; run: apt-get install --reinstall holdfast-cluster\n"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			const script = `set -euo pipefail
. lib/settings.bash; . lib/server.bash; . lib/encryption.bash; . <(sed '/^readonly option_file=/d' lib/prepare.bash)
say() { echo "$*"; }
die() { printf "$1\n" "${@:2}"; exit 1; }
change() { :; }
share=.. dry_run=no changes=0 option_file=$1/70-holdfast-galera.cnf
nodes=(db1) node_address=([db1]=192.0.2.1) setting[CLUSTER_NAME]=holdfast
echo 'wsrep_on = ON' >"$option_file"
`
			file := filepath.Join(t.TempDir(), ourFile)
			out, err := exec.CommandContext(t.Context(), "bash", "-c", script+test.fault+"\ninstall_option_file db1", "test", filepath.Dir(file)).CombinedOutput()
			if got := strings.ReplaceAll(string(out), file, "FILE"); err == nil || !strings.HasSuffix(got, test.want) {
				t.Errorf("%v\n%s\nwant\n%s", err, got, test.want)
			}
			if text := read(t, filepath.Dir(file), ourFile); text != "wsrep_on = ON" {
				t.Errorf("the option file now has %q", text)
			}
		})
	}
}

// TestOptionsOfLinks: setup edits corosync.conf if one of two links differs from the settings. It reloads
// the file after an edit, and if the running Corosync differs.
func TestOptionsOfLinks(t *testing.T) {
	t.Parallel()
	const script = checkedNode + `running=$3
say() { echo "$1"; }
change() { if [ "$2" = sed ]; then "${@:2}"; else echo "$1"; fi; }
count_links() { echo 2; }
corosync-cmapctl() { printf 'totem.interface.%s (u32) = %s\n' 0.knet_pong_count 10 1.knet_pong_count "$running" 1.knet_link_priority 10; }
update_links pong_count=10
cat "$corosync_config"`
	const (
		oneLink = "\tknet_pong_count: 10"
		before  = oneLink + "\n\tknet_pong_count: 1"
		after   = oneLink + "\n" + oneLink
		reload  = "Corosync's links changed: pong_count=10\n"
	)
	for _, test := range []struct{ name, config, running, want string }{
		{"nothing to do", after, "10", after},
		{"the second link differs", before, "1", reload + after},
		{"interrupted before the reload", after, "1", reload + after},
		{"an interrupted change is taken back", before, "10", reload + after},
		{"a link that setup has not created", oneLink, "2",
			"a link in FILE has no knet_pong_count; stop the cluster and run for each link, such as 0: pcs cluster link update 0 options pong_count=10\n" + oneLink},
	} {
		dir := t.TempDir()
		out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", dir, test.config, test.running).CombinedOutput()
		if got := strings.ReplaceAll(string(out), filepath.Join(dir, "corosync.conf"), "FILE"); err != nil || got != test.want+"\n" {
			t.Errorf("%s: %v\n%s\nwant\n%s", test.name, err, got, test.want)
		}
	}
}

// TestPongCount: only a single link stays down after it has answered again.
func TestPongCount(t *testing.T) {
	t.Parallel()
	const (
		script   = checkedNode + `link_addresses[db1]=$3; pong_count`
		oneLink  = "ring0_addr: 192.0.2.1"
		twoLinks = oneLink + "\nring1_addr: 198.51.100.1"
	)
	for _, test := range []struct{ name, config, addresses, want string }{
		{"a new cluster with one link", "", "192.0.2.1", "10"},
		{"a new cluster with two links", "", "192.0.2.1 198.51.100.1", "1"},
		{"one link", oneLink, "192.0.2.1", "10"},
		{"setup will add a link", oneLink, "192.0.2.1 198.51.100.1", "1"},
		{"a link that NODES does not have", twoLinks, "192.0.2.1", "1"},
	} {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", t.TempDir(), test.config, test.addresses).CombinedOutput()
		if err != nil || string(out) != test.want+"\n" {
			t.Errorf("%s: got %q, %v; want %s", test.name, out, err, test.want)
		}
	}
}

// TestLinksOfCorosync: setup adds the links that only NODES has. pcs adds a node only with one address for each link.
func TestLinksOfCorosync(t *testing.T) {
	t.Parallel()
	const script = checkedNode + `. lib/nodes.bash
change() { echo "${@:2}"; }
link_addresses=([db1]='192.0.2.1 198.51.100.1 fd00::1' [db2]='192.0.2.2 198.51.100.2 fd00::2')
add_links pong_count=1
require_links db2
echo "${addresses[@]}"`
	const config = "node {\n\tring0_addr: 192.0.2.1\n\tring1_addr: 198.51.100.1\n}\nnode {\n\tring0_addr: 192.0.2.2\n\tring1_addr: 198.51.100.2\n}"
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script, "test", t.TempDir(), config).CombinedOutput()
	if want := "pcs cluster link add db1=fd00::1 db2=fd00::2 options pong_count=1\n192.0.2.2 198.51.100.2\n"; err != nil || string(out) != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
}
