//go:build slow

// These tests start thousands of processes.

package pcs_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// releaseNode is a shell script that runs upgrade --release on one of three nodes. It has the arguments and the
// simulated cluster of rollingNode. Each node has package sources, an os-release file, and these files:
//
//	db1.down           Pacemaker does not run
//	db1.masked         pacemaker.service is masked
//	db1.half           packages are half-installed
//	db1.old-boot       the machine must be rebooted
//	db1.old-libraries  Pacemaker uses libraries that were replaced
//	db1.broken         with Debian 12, the server cannot rejoin the cluster
//	db1.old-tables     the server has the tables of a server with Debian 12
//
// The commands in $4 run before the upgrade.
var releaseNode = strings.Split(rollingNode, `rolling_change "${4`)[0] + `
. lib/prepare.bash; . lib/server.bash; . lib/readiness.bash; . lib/nodes.bash; . lib/upgrade.bash; . lib/release.bash; . lib/release_checks.bash
release=trixie confirmed=yes setting[ADDRESS]=192.0.2.70 node_address=([db1]=1 [db2]=2 [db3]=3)
os_release=$cluster/$node.release package_sources=$cluster/$node.apt staging=$cluster/$node.staging
has() { [ -e "$cluster/$node.$1" ]; }
active() { case $1 in pacemaker* | corosync*) ! has down ;; *) false ;; esac; }
for tool in crm_attribute cibadmin pcs; do eval "rolling_$tool() $(declare -f $tool | tail -n +2)"; done
crm_attribute() { { ! has down || [ -n "${CIB_file:-}" ]; } && rolling_crm_attribute "$@"; }
cibadmin() { ! has down && rolling_cibadmin "$@"; }
pcs() {
  case $2 in
  stop) step; touch "$cluster/$node.down"; rm -f "$cluster/$node.old-libraries" ;;
  start)
    step
    ! has masked || return 1
    rm -f "$cluster/$node.down"
    ;;
  *) ! has down && rolling_pcs "$@" ;;
  esac
}
systemctl() {
  case $1 in
  is-enabled) [ "$2" = --quiet ] || if has masked; then echo masked; else echo enabled; fi; return 1 ;;
  is-active) return 3 ;;
  mask) step; touch "$cluster/$node.masked" ;;
  unmask) step; rm -f "$cluster/$node.masked" ;;
  show) if has standby || has down; then echo inactive; else echo active; fi ;;
  esac
}
joined() { ! has down; }
is_promoted() { local node=$1 os_release=$cluster/$1.release; ! has standby && ! has down && { ! has broken || ! has_old_release; }; }
resolve_variables() { :; }
server_version() { if grep -q trixie "$cluster/$1.release"; then echo 11.8; else echo 10.11; fi; }
server_answers() { [ ! -e "$cluster/no-service" ]; }
run_sql() { echo name; if has old-tables; then echo 0; else echo 1; fi; }
half_installed() { has half; }
reboot_needed() { false; }
is_older_than_release() { has old-boot; }
env() { while [[ $1 == *=* ]]; do shift; done; "$@"; }
mariadbd() { step; has down || log recovers while Pacemaker runs; [ -e "$cluster/$node.recovered" ] || log recover; touch "$cluster/$node.recovered"; }
systemd-run() { step; ! has half || log server with half of its packages; }
mariadb-upgrade() { step; has tables || log tables; touch "$cluster/$node.tables"; }
dpkg() { step; [[ $* == *--unpack* ]] && touch "$cluster/$node.unpacked"; }
dpkg-query() { echo ok galera-4; ! has half || has unpacked || echo reinstreq mariadb-server; }
apt-get() {
  step
  case "$*" in
  *--fix-broken*)
    has unpacked || log apt cannot repair mariadb-server
    rm "$cluster/$node.half" "$cluster/$node.unpacked"
    ;;
  *full-upgrade)
    has masked || log apt while Pacemaker can start
    grep -q trixie "$package_sources/sources.list" || log apt with old sources
    touch "$cluster/$node.half" "$cluster/$node.old-boot"
    step
    echo VERSION_CODENAME=trixie >"$os_release"
    step
    rm "$cluster/$node.half"
    ;;
  esac
}
require_packages() { :; }
require_service() { :; }
download_release() { :; }
holdfast-backup() { :; }
eval "${4:-}"
upgrade_release
`

// bookwormCluster returns the directory of a cluster of nodes with Debian 12.
func bookwormCluster(t *testing.T) string {
	t.Helper()
	cluster := rollingCluster(t)
	for _, node := range []string{"db1", "db2", "db3"} {
		touch(t, cluster, node+".release", "VERSION_CODENAME=bookworm")
		if err := os.Mkdir(filepath.Join(cluster, node+".apt"), 0o755); err != nil {
			t.Fatal(err)
		}
		touch(t, cluster, node+".apt/sources.list", "deb http://mirror.example/debian bookworm main\ndeb http://mirror.example/security bookworm-security main")
	}
	return cluster
}

// reboot simulates a reboot of a node. It starts Pacemaker, unless pacemaker.service is masked.
func reboot(t *testing.T, cluster, node string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(cluster, node+".old-boot")); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(cluster, node+".masked")); err == nil {
		touch(t, cluster, node+".down", "")
		return
	}
	if _, err := os.Stat(filepath.Join(cluster, node+".half")); err == nil {
		t.Errorf("Pacemaker starts on %s with half of its packages", node)
	}
	if err := os.RemoveAll(filepath.Join(cluster, node+".down")); err != nil {
		t.Fatal(err)
	}
}

// upgradeRelease runs the upgrade on a node until it succeeds, and reboots the node when the
// upgrade requires it.
func upgradeRelease(t *testing.T, cluster, node string, commands ...string) string {
	t.Helper()
	for reboots := 0; reboots < 3; {
		out, err := run(t, releaseNode, node, cluster, 0, commands...)
		switch {
		case err == nil:
			return out
		case strings.Contains(out, node+" must be rebooted to use Debian 13"):
			reboot(t, cluster, node)
			reboots++
		case strings.Contains(out, "still runs on "+node): // a child process of a run that was killed
			time.Sleep(100 * time.Millisecond)
		default:
			t.Fatalf("%s: %v\n%s", node, err, out)
		}
	}
	t.Fatalf("%s must be rebooted again after three reboots", node)
	return ""
}

func TestReleaseUpgrade(t *testing.T) {
	t.Parallel()
	cluster := bookwormCluster(t)
	for _, test := range []struct{ node, want string }{
		{"db2", "db2 can return to Debian 12 only as a newly installed machine"},
		{"db3", "you can return to Debian 12 only by restoring a backup. Upgrade db1 next"},
		{"db1", "db1 is the last node with Debian 12"},
	} {
		out, err := run(t, releaseNode, test.node, cluster, 0, "confirmed=no")
		if err == nil || !strings.Contains(out, test.want) || !strings.HasSuffix(out, "nothing is changed yet; to upgrade "+test.node+", add --yes\n") {
			t.Errorf("%s without --yes: %v\n%s\nwant\n%s", test.node, err, out, test.want)
		}
		next := "upgrade the other nodes soon"
		if test.node == "db1" {
			next = "every node has finished\nall nodes have Debian 13; now make a full backup, because the earlier ones were made with MariaDB 10.11; " +
				"holdfast-backup makes one with: holdfast-backup run --now --here\n"
		}
		if out := upgradeRelease(t, cluster, test.node); !strings.Contains(out, next) {
			t.Errorf("the upgrade of %s does not print %q:\n%s", test.node, next, out)
		}
		out, err = run(t, releaseNode, "db1", cluster, 0, `report_problem() { echo "$2"; }; check_release; exit`)
		if found := strings.Contains(out, "so db1 may not be able to rejoin"); err != nil || found != (test.node != "db1") {
			t.Errorf("after the upgrade of %s, check finds on db1: %v %s", test.node, err, out)
		}
	}
	var want []string
	for _, node := range []string{"db2", "db3", "db1"} {
		for _, step := range []string{"standby", "recover", "tables", "unstandby"} {
			want = append(want, node+" "+step)
		}
	}
	checkLog(t, cluster, strings.Join(want, ", "), true)
	if out := upgradeRelease(t, cluster, "db2"); out != "every node has Debian 13\n" {
		t.Errorf("after the upgrade of all nodes: %s", out)
	}
}

// A machine with Debian 13 has joined the cluster before the upgrade.
func TestReleaseUpgradeWithANewMachine(t *testing.T) {
	t.Parallel()
	cluster := bookwormCluster(t)
	touch(t, cluster, "db3.release", "VERSION_CODENAME=trixie")
	if out := upgradeRelease(t, cluster, "db3"); !strings.Contains(out, "db3 has Debian 13; upgrade the other nodes soon") {
		t.Errorf("on the new machine: %s", out)
	}
	upgradeRelease(t, cluster, "db2")
	upgradeRelease(t, cluster, "db1")
	checkLog(t, cluster, "db2 standby, db2 recover, db2 tables, db2 unstandby, db1 standby, db1 recover, db1 tables, db1 unstandby", true)
}

// A node with Debian 12 cannot always rejoin nodes with Debian 13. Then it is upgraded outside of
// the cluster.
func TestReleaseUpgradeOfANodeThatCannotRejoin(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, state string }{
		{"Pacemaker was rejected", "db3.down"},
		{"the server cannot join", "db3.broken"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			cluster := bookwormCluster(t)
			upgradeRelease(t, cluster, "db2")
			touch(t, cluster, test.state, "")
			advice := "run on db3: holdfast-cluster upgrade --release trixie\n"
			if out, err := run(t, releaseNode, "db3", cluster, 0, `report_problem() { echo "$2"; }; check_release; exit`); err != nil || !strings.HasSuffix(out, advice) {
				t.Errorf("check on db3: %v %s, want %q", err, out, advice)
			}
			if out, err := run(t, releaseNode, "db3", cluster, 0, "confirmed=no"); err == nil || !strings.HasSuffix(out, "add --yes\n") {
				t.Errorf("without --yes: %v\n%s", err, out)
			}
			upgradeRelease(t, cluster, "db3", oldBackup)
			upgradeRelease(t, cluster, "db1")
			checkLog(t, cluster, "db2 standby, db2 recover, db2 tables, db2 unstandby, db3 recover, db3 tables, "+
				"db1 standby, db1 recover, db1 tables, db1 unstandby", true)
		})
	}
}

// When the standby of db2 ends, the other nodes no longer have its missing writes. So db2 receives all data, with the
// old tables. The next run must upgrade the tables again.
func TestReleaseUpgradeOfANodeThatWasAwayTooLong(t *testing.T) {
	t.Parallel()
	cluster := bookwormCluster(t)
	const transfer = `eval "release_pcs() $(declare -f pcs | tail -n +2)"
pcs() {
  release_pcs "$@"
  if [ "$2" = unstandby ] && [ ! -e "$cluster/copied" ]; then touch "$cluster/copied" "$cluster/$node.old-tables"; fi
}
mariadb-upgrade() { log tables; [[ $* != *--force* ]] || rm -f "$cluster/$node.old-tables"; }`
	if out, err := run(t, releaseNode, "db2", cluster, 0, transfer); err == nil || !strings.Contains(out, "db2 must be rebooted") {
		t.Fatalf("%v\n%s", err, out)
	}
	reboot(t, cluster, "db2")
	want := "run holdfast-cluster upgrade --release trixie on db2 again, which upgrades the tables\n"
	if out, err := run(t, releaseNode, "db2", cluster, 0, transfer); err == nil || !strings.HasSuffix(out, want) {
		t.Fatalf("%v\n%s", err, out)
	}
	upgradeRelease(t, cluster, "db2", transfer)
	checkLog(t, cluster, "db2 standby, db2 recover, db2 tables, db2 unstandby, db2 standby, db2 tables, db2 unstandby", false)
}

// A node fails during the upgrade of another one, and cannot rejoin. Each of them would wait for the
// other one, if the failed node could not be upgraded now.
func TestReleaseUpgradeWhileAnotherNodeFails(t *testing.T) {
	t.Parallel()
	cluster := bookwormCluster(t)
	if out, err := run(t, releaseNode, "db2", cluster, 0); err == nil || !strings.Contains(out, "db2 must be rebooted") {
		t.Fatalf("%v\n%s", err, out)
	}
	reboot(t, cluster, "db2")
	touch(t, cluster, "db3.broken", "")
	if out, err := run(t, releaseNode, "db2", cluster, 0, "wait_until_ready() { die 'db3 is not promoted'; }"); err == nil || !strings.HasSuffix(out, "db3 is not promoted\n") {
		t.Fatalf("%v\n%s", err, out)
	}
	for _, node := range []string{"db3", "db2", "db1"} {
		upgradeRelease(t, cluster, node)
	}
	checkLog(t, cluster, "db2 standby, db2 recover, db2 tables, db2 unstandby, db3 recover, db3 tables, "+
		"db1 standby, db1 recover, db1 tables, db1 unstandby", true)
}

// TestReleaseChecks: each problem ends the upgrade before it changes anything.
func TestReleaseChecks(t *testing.T) {
	t.Parallel()
	const node = `set -euo pipefail
dry_run=no
say() { echo "$*"; }
die() { printf "$1\n" "${@:2}"; exit 1; }
. lib/settings.bash; . lib/server.bash; . lib/setup.bash; . lib/wait.bash; . lib/readiness.bash; . lib/rolling.bash; . lib/nodes.bash; . lib/upgrade.bash; . lib/release.bash; . lib/release_checks.bash
node=db2 nodes=(db1 db2 db3) remaining=(db1 db3) task='upgrade --release trixie' confirmed=yes directory=$1
package_sources=$directory/apt staging=$directory/staging
mkdir -p $package_sources/sources.list.d
echo 'deb http://mirror.example/debian bookworm main' >$package_sources/sources.list
echo 'Suites: bookworm-pgdg' >$package_sources/sources.list.d/vendor.sources
sleep() { :; }
turn_holder() { false; }
has_address() { false; }
all_resources_run() { :; }
resolve_variables() { :; }
server_version() { echo 10.11; }
cluster_packages() { echo 0.2/10.11.19/; }
node_attribute() { echo 0.2/10.11.19/; }
pending_updates() { :; }
written=1000000
run_sql() { if [[ $1 == *provider* ]]; then echo; echo 'evs.keepalive_period = PT1S; gcache.size = 256M; gmcast.segment = 0'; else echo; printf '%s\t100\n' $written; fi; }
df() { printf 'Avail\n 9000\n'; }
simulated=$'Inst base-files [12] (13)\nInst mariadb-server [10.11] (11.8)\nInst pacemaker [2] (3)\nInst corosync [3]\nRemv libssl3 [3.0]'
apt-get() {
  grep -rq bookworm "$staging" && echo 'E: the staged sources have the old release' && return 100
  case "$*" in
  *--simulate*) echo "$simulated" ;;
  *--download-only*) echo 'After this operation, 2698 MB of additional disk space will be used.' ;;
  esac
}
`
	const vendor = `apt-get() { echo 'Hit:1 http://mirror.example'; echo "E: The repository 'https://vendor trixie Release' does not have a Release file."; return 100; }`
	for _, test := range []struct{ name, state, want string }{
		{"no problem", "", "downloading the packages of Debian 13"},
		{"upgrade of another node", "turn_holder() { echo db3; }; turn_property() { echo upgrade; }",
			"db3 has not finished holdfast-cluster upgrade; run that command on db3 again, and then repeat this one"},
		{"floating IP", "has_address() { :; }",
			"db2 has the floating IP, so it must be the last node; first run holdfast-cluster upgrade --release trixie on db1 db3"},
		{"failed server", "all_resources_run() { reason='the server is not promoted on db1'; false; }",
			"db2 cannot be upgraded now, because the server is not promoted on db1; see pcs status"},
		{"machine with Debian 13", `server_version() { if [ "$1" = db3 ]; then echo 11.8; else echo 10.11; fi; }`,
			"Debian 13 was installed on db3, but not by holdfast-cluster; first run there: holdfast-cluster upgrade --release trixie"},
		{"older Holdfast", `node_attribute() { [ "$1" = db3 ] || echo 0.2/10.11.19/; }`,
			"db3 may have older packages than db2; first run on every node: holdfast-cluster upgrade"},
		{"missing updates", "pending_updates() { echo Inst openssl; }",
			"updates of Debian 12 are not installed on db2; first run on every node: holdfast-cluster upgrade"},
		{"small cache", "written=100000000",
			"the cluster writes 976 KB/s, so GCACHE_SIZE=256M is too small for the writes during the upgrade of a node; " +
				"on every node, set GCACHE_SIZE=1717M, and run holdfast-cluster prepare and holdfast-cluster restart"},
		{"small cache for a later node", "written=100000000 upgraded=(db1)",
			"the cluster writes 976 KB/s, so GCACHE_SIZE=256M is too small for the writes during the upgrade of a node; " +
				"upgrade db2 when the cluster writes at most 145 KB/s"},
		{"no access to the server", "run_sql() { false; }",
			`the server of db2 does not let root read its status; to see the reason, run: mariadb --execute="SHOW STATUS"`},
		{"full disk", "df() { printf 'Avail\\n 3000\\n'; }",
			"/usr has only 3000 MB of free space, but the upgrade needs 3698 MB; delete files there, for example with: apt-get autoremove"},
		{"full /boot", `df() { if [[ $* == */boot ]]; then printf 'Avail\n 90\n'; else printf 'Avail\n 9000\n'; fi; }`,
			"/boot has only 90 MB of free space, but the upgrade needs 300 MB; delete files there, for example with: apt-get autoremove"},
		{"package source without the release", vendor,
			"apt cannot read Debian 13 (trixie) from all package sources; correct or disable those that do not have it in DIR/apt: E: The repository 'https://vendor trixie Release' does not have a Release file."},
		{"package on hold", `simulated=${simulated/Inst corosync/Keep corosync}`,
			"apt would not upgrade corosync to Debian 13; check apt-mark showhold, and the preferences in DIR/apt"},
		{"package sources without the name of the release", "sed -i s/bookworm/stable/ $package_sources/sources.list $package_sources/sources.list.d/*",
			"no package source in DIR/apt has the release bookworm; if they have stable, write bookworm instead"},
		{"package that Debian 13 does not have", `simulated+=$'\nRemv monitoring [1]'; confirmed=no`,
			"the upgrade will remove packages that Debian 13 does not have, or that conflict with it: monitoring"},
		{"package that apt removes", `simulated+=$'\nRemv holdfast-agents [0.2]'`,
			"apt would remove holdfast-agents; another package conflicts with them in Debian 13, so remove that package first"},
		{"without --yes", "confirmed=no", "nothing is changed yet; to upgrade db2, add --yes"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			out, err := exec.CommandContext(t.Context(), "bash", "-c", node+test.state+"\nrequire_service\nprepare_release", "test", dir).CombinedOutput()
			text := strings.ReplaceAll(string(out), dir, "DIR")
			if !strings.Contains(text, test.want+"\n") || (err == nil) != (test.name == "no problem") {
				t.Errorf("%v\n%s\nwant\n%s", err, text, test.want)
			}
			for _, file := range []string{"sources.list", "sources.list.d/vendor.sources"} {
				if sources, err := os.ReadFile(filepath.Join(dir, "apt", file)); err != nil || strings.Contains(string(sources), "trixie") {
					t.Errorf("%v: the check has changed %s: %s", err, file, sources)
				}
			}
		})
	}
}

// A node with Debian 12 must not restart its server any more when another node has Debian 13.
func TestNoOtherChangeDuringReleaseUpgrade(t *testing.T) {
	t.Parallel()
	cluster := bookwormCluster(t)
	upgradeRelease(t, cluster, "db2")
	const restart = "release=''; rolling_change restart needed install; exit"
	want := "db3 has Debian 12, but the upgrade to Debian 13 has begun on db2, so db3 may not be able to rejoin if its server or Pacemaker stops; " +
		"run on db3: holdfast-cluster upgrade --release trixie\n"
	if out, err := run(t, releaseNode, "db3", cluster, 0, restart); err == nil || out != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
	if out, err := run(t, releaseNode, "db2", cluster, 0, restart); err != nil {
		t.Errorf("a node with Debian 13: %v\n%s", err, out)
	}
}
