package pcs_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// rollingNode is a shell script that runs rolling_change on the node $1 of a cluster of three nodes. Files in the
// directory $2 simulate the cluster: a file for each property and node attribute, and a log of each standby and
// installation. The script is killed before command number $3; with 0 it runs to its end.
const rollingNode = `set -euo pipefail
dry_run=no changes=0
say() { echo "$*"; }
die() { printf "$1\n" "${@:2}" >&2; exit 1; }
quoted() { echo "$*"; }
change() { "${@:2}"; say "$1"; }
. lib/settings.bash; . lib/setup.bash; . lib/wait.bash; . lib/rolling.bash
node=$1 cluster=$2 kill_at=$3 lock_file=$cluster/$node.lock nodes=(db1 db2 db3) setting[PROMOTE_TIMEOUT]=20

step() {
  local steps
  [ "$kill_at" != 0 ] || return 0
  echo >>"$cluster/steps"
  mapfile steps <"$cluster/steps"
  [ ${#steps[@]} -ne "$kill_at" ] || kill -9 $$ $BASHPID
}
# show FILE prints the first line of the file. Unlike cat, it starts no process.
show() {
  local line
  { read -r line <"$cluster/$1"; } 2>/dev/null && echo "$line"
}
log() { echo "$node $*" >>"$cluster/log"; }
sleep() { command sleep 0.3; }
systemctl() { if [ -e "$cluster/$node.standby" ]; then echo inactive; else echo active; fi; }
crm_attribute() {
  local subject=''
  step "$@"
  [ "$1" != --node ] || subject=$2.
  while [ "$1" != --name ]; do shift; done
  case $3 in
  --query) show "$subject$2" || { [ "${5:-}" = --default ] && echo "$6"; } || return 105 ;;
  --update) echo "$4" >"$cluster/$subject$2" ;;
  --delete) rm -f "$cluster/$subject$2" ;;
  esac
}
cibadmin() {
  step "$@"
  case $1 in
  --query) printf '<node uname="%s"/>\n' "${nodes[@]}" ;;
  --create)
    echo "$task" >"$cluster/$node.change"
    (set -o noclobber; echo "$node" >"$cluster/holdfast-turn") 2>/dev/null || return 108
    mv "$cluster/$node.change" "$cluster/holdfast-change"
    ;;
  --delete) # deletes the turn only if it belongs to the node in the XPath
    [[ $3 != *"'$(show holdfast-turn)'"* ]] || rm -f "$cluster"/holdfast-{stopped,change,turn}
    ;;
  esac
}
pcs() {
  step "$@"
  if [ "$2" = standby ]; then
    echo on >"$cluster/$3.standby"
    [ "$(show address)" != "$3" ] || for other in "${nodes[@]}"; do [ "$other" = "$3" ] || echo "$other" >"$cluster/address"; done
  else
    rm "$cluster/$3.standby"
  fi
  log "$2"
}
crm_resource() { echo "resource vip is running on: $(show address) "; }
all_resources_run() {
  local file
  for file in "$cluster"/*.standby "$cluster/broken"; do [ ! -e "$file" ] || { reason="$file exists"; return 1; }; done
}
cluster_is_ready() { all_resources_run; }
read_server_state() { show "$node.state" || echo 1 0; }
require_same_release() { :; }
needed() { [ ! -e "$cluster/$node.new" ]; }
install() {
  step
  [ ! -e "$cluster/$node.fails" ] || { log fails; die 'no space left on %s' "$node"; }
  needed || return 0
  log install
  touch "$cluster/$node.new"
}
rolling_change "${4:-upgrade}" needed install
`

// rollingCluster returns the directory of a cluster whose floating IP is on db1.
func rollingCluster(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	touch(t, dir, "address", "db1")
	return dir
}

// touch writes a file that has only this line.
func touch(t *testing.T, dir, file, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, file), []byte(text+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// runRollingChange runs the script rollingNode, see run.
func runRollingChange(t *testing.T, node, cluster string, killAt int, change ...string) (string, error) {
	t.Helper()
	return run(t, rollingNode, node, cluster, killAt, change...)
}

// run runs a script that has the arguments of rollingNode. With killAt above 0, the script is killed before that
// command. change has the arguments from $4 on.
func run(t *testing.T, script, node, cluster string, killAt int, change ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	args := append([]string{"-c", script, "test", node, cluster, fmt.Sprint(killAt)}, change...)
	out, err := exec.CommandContext(ctx, "bash", args...).CombinedOutput()
	return string(out), err
}

// checkLog compares the log of the cluster. If finished is true, the change has ended on all nodes or was
// rejected, so none of its properties and attributes may exist.
func checkLog(t *testing.T, cluster, want string, finished bool) {
	t.Helper()
	log, err := os.ReadFile(filepath.Join(cluster, "log"))
	if err != nil && want != "" {
		t.Fatal(err)
	}
	if got := strings.ReplaceAll(strings.TrimSpace(string(log)), "\n", ", "); got != want {
		t.Errorf("the log has: %s\nwant         %s", got, want)
	}
	remaining, err := filepath.Glob(filepath.Join(cluster, "*holdfast-*"))
	if err != nil || finished && len(remaining) > 0 {
		t.Errorf("these properties and attributes still exist: %v, %v", remaining, err)
	}
}

func TestRollingChangeOfAllNodesAtOnce(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	// db9 has removed itself from the cluster, so it could not delete its turn.
	touch(t, cluster, "holdfast-turn", "db9")
	touch(t, cluster, "holdfast-change", "remove db9")
	var runs sync.WaitGroup
	for _, node := range []string{"db1", "db2", "db3"} {
		runs.Go(func() {
			if out, err := runRollingChange(t, node, cluster, 0); err != nil {
				t.Errorf("%s: %v\n%s", node, err, out)
			}
		})
	}
	runs.Wait()
	first, second := "db2 standby, db2 install, db2 unstandby", "db3 standby, db3 install, db3 unstandby"
	if log, _ := os.ReadFile(filepath.Join(cluster, "log")); strings.HasPrefix(string(log), "db3") {
		first, second = second, first
	}
	checkLog(t, cluster, first+", "+second+", db1 standby, db1 install, db1 unstandby", true)
}

func TestRollingChangeStopsAtAProblem(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	touch(t, cluster, "db2.fails", "")
	if out, err := runRollingChange(t, "db2", cluster, 0); err == nil || !strings.Contains(out, "no space left on db2") {
		t.Errorf("%v\n%s", err, out)
	}
	const refusal = "db2 has not finished holdfast-cluster upgrade; run that command on db2 again, and then repeat this one\n"
	if out, err := runRollingChange(t, "db3", cluster, 0); err == nil || out != refusal {
		t.Errorf("%v\n%s", err, out)
	}
	if out, err := runRollingChange(t, "db2", cluster, 0, "restart"); err == nil || out != refusal {
		t.Errorf("%v\n%s", err, out)
	}
	if err := os.Remove(filepath.Join(cluster, "db2.fails")); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ node, want string }{
		{"db2", "not finished yet: db1 db3; run holdfast-cluster upgrade there\n"},
		{"db3", "not finished yet: db1; run holdfast-cluster upgrade there\n"},
		{"db1", "every node has finished\n"},
	} {
		if out, err := runRollingChange(t, test.node, cluster, 0); err != nil || !strings.HasSuffix(out, test.want) {
			t.Errorf("%s: %v\n%s", test.node, err, out)
		}
	}
	checkLog(t, cluster, "db2 standby, db2 fails, db2 install, db2 unstandby, db3 standby, db3 install, db3 unstandby, "+
		"db1 standby, db1 install, db1 unstandby", true)
}

func TestRollingChangeRequiresAllServers(t *testing.T) {
	t.Parallel()
	newChange, interruptedChange := rollingCluster(t), rollingCluster(t)
	touch(t, interruptedChange, "holdfast-turn", "db2")
	touch(t, interruptedChange, "holdfast-change", "upgrade")
	for _, cluster := range []string{newChange, interruptedChange} {
		touch(t, cluster, "broken", "")
		out, err := runRollingChange(t, "db2", cluster, 0)
		if err == nil || !strings.HasPrefix(out, "db2 cannot go into standby now, because ") {
			t.Errorf("%v\n%s", err, out)
		}
		checkLog(t, cluster, "", true)
	}
}

// TestLockFileIsPrivate: a user who can open the lock file could prevent every change.
func TestLockFileIsPrivate(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	touch(t, cluster, "db2.new", "")
	if out, err := runRollingChange(t, "db2", cluster, 0); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	if lock, err := os.Stat(filepath.Join(cluster, "db2.lock")); err != nil || lock.Mode() != 0o600 {
		t.Errorf("%v, %v; want the mode 0600", lock, err)
	}
}

// TestAbandonedChangeDoesNotCount: db3 finished an upgrade two days ago that was never run on every node. So db3
// must run the upgrade of today, too.
func TestAbandonedChangeDoesNotCount(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	now := time.Now().Unix()
	for node, finished := range map[string]int64{"db2": now - 60, "db3": now - 2*24*3600} {
		touch(t, cluster, node+".holdfast-upgrade", "finished")
		touch(t, cluster, node+".holdfast-upgrade-time", fmt.Sprint(finished))
	}
	// The run ends instead of waiting.
	script := strings.Replace(rollingNode, "sleep() {", "sleep() { exit 0;", 1)
	out, err := run(t, script, "db1", cluster, 0)
	if want := "waiting: db1 has the floating IP, so it must be the last node; run holdfast-cluster upgrade on db3\n"; err != nil || out != want {
		t.Errorf("%v\n%s\nwant\n%s", err, out, want)
	}
}

func TestRollingChangeThatIsNotNeeded(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	touch(t, cluster, "db2.new", "")
	if out, err := runRollingChange(t, "db2", cluster, 0); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	checkLog(t, cluster, "", false)
}

// TestSecondChangeOnTheSameDay: db2 has finished a change, and now needs another one. The node with the floating IP
// must wait for db2 again.
func TestSecondChangeOnTheSameDay(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	touch(t, cluster, "db2.holdfast-upgrade", "finished")
	touch(t, cluster, "db2.holdfast-upgrade-time", fmt.Sprint(time.Now().Unix()))
	touch(t, cluster, "broken", "") // the change of db2 does not finish
	if out, err := runRollingChange(t, "db2", cluster, 0); err == nil {
		t.Errorf("db2 has finished the change:\n%s", out)
	}
	checkLog(t, cluster, "", true)
}

// rollingNodeWith returns rollingNode with commands that run before the change.
func rollingNodeWith(commands string) string {
	return strings.Replace(rollingNode, `rolling_change "${4`, commands+"\n"+`rolling_change "${4`, 1)
}

func TestRollingChangeStopsAtAReadOnlyServer(t *testing.T) {
	t.Parallel()
	cluster := rollingCluster(t)
	touch(t, cluster, "db2.state", "1 1")
	if out, err := runRollingChange(t, "db2", cluster, 0); err == nil || !strings.HasSuffix(out, "run: holdfast-cluster upgrade --allow-read-only\n") {
		t.Errorf("db2: %v\n%s", err, out)
	}
	if out, err := runRollingChange(t, "db3", cluster, 0); err == nil || !strings.HasPrefix(out, "db2 has not finished") {
		t.Errorf("db3: %v\n%s", err, out)
	}
	if out, err := run(t, rollingNodeWith("allows_read_only=yes"), "db2", cluster, 0); err != nil {
		t.Errorf("db2 with --allow-read-only: %v\n%s", err, out)
	}
	checkLog(t, cluster, "db2 standby, db2 install, db2 unstandby", false)
}

// In each case, a file describes a problem of a promoted server. The problem ends when db2 has waited once.
func TestRollingChangeWaitsUntilServersCanServe(t *testing.T) {
	t.Parallel()
	const (
		change = "db2 standby, db2 install, db2 unstandby"
		after  = change + ", db2 waits with turn=db2"
		before = "db2 waits with turn=, " + change
	)
	for _, test := range []struct{ name, file, text, commands, reason, log string }{
		{"donor", "db2.state", "0 0", "", "the server of db2 is not synced", after},
		{"read-only donor", "db2.state", "0 1", "allows_read_only=yes", "the server of db2 is not synced", after},
		{"no login", "refused", "", "read_server_state() { ! show refused && echo 1 0; }", "root cannot read the status", after},
		{"full disk", "db2.galera-unfit-for-reading", "true", "", "the server of db2 cannot serve clients", after},
		{"full disk of a peer", "db3.galera-unfit-for-reading", "true", "is_promoted() { :; }", "the server of db3 cannot serve clients", before},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			cluster := rollingCluster(t)
			touch(t, cluster, test.file, test.text)
			script := rollingNodeWith(`sleep() { log "waits with turn=$(show holdfast-turn)"; rm "$cluster/` + test.file + `"; }; ` + test.commands)
			if out, err := run(t, script, "db2", cluster, 0); err != nil || !strings.Contains(out, "waiting: "+test.reason) {
				t.Errorf("%v\n%s\nwant a wait, because %s", err, out, test.reason)
			}
			checkLog(t, cluster, test.log, false)
		})
	}
}
