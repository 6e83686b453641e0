//go:build lab

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab"
)

const (
	// undoFile is a file on each node with a command for each change of [fixture.changeNode], which
	// undoes it. The commands must run in reverse order.
	undoFile = "/root/routine-undo"
	// savedCIBFile is a file on db1 with a section of the CIB, saved when the cluster was set up.
	savedCIBFile = "/root/routine-%s.xml"
	// optionFile is the option file that addServerOption writes.
	optionFile = "/etc/mysql/mariadb.conf.d/99-routine.cnf"
)

// savedSections are the sections of the CIB that restoreHealth restores.
var savedSections = []string{"resources", "constraints", "crm_config"}

// changeNode runs a shell script that changes a node, and stores the command that undoes the
// change, for undoChanges and restoreHealth. undo must be one line, and must also succeed if it
// runs twice.
func (f *fixture) changeNode(t *testing.T, node, do, undo string) {
	t.Helper()
	f.run(t, node, "sh", "-ec", `printf '%s\n' "$1" >> `+undoFile+`; sync `+undoFile, "sh", undo)
	f.run(t, node, "sh", "-ec", do)
}

// undoChanges undoes all changes of changeNode on a node while the cluster runs.
func (f *fixture) undoChanges(t *testing.T, node string) {
	t.Helper()
	f.run(t, node, "sh", "-c", undoScript)
}

// undoAllChanges undoes all changes of changeNode on all nodes while the cluster runs.
func (f *fixture) undoAllChanges(t *testing.T) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		f.undoChanges(t, node)
	}
}

// undoScript is the shell script that runs the commands in undoFile.
const undoScript = `[ ! -e ` + undoFile + ` ] || { tac ` + undoFile + ` | sh -x; rm ` + undoFile + `; systemctl daemon-reload; } 2>&1`

// clusterSettings returns the settings of holdfast-cluster in the environment. For example, a busy
// machine needs longer timeouts than the default.
func clusterSettings() map[string]string {
	settings := map[string]string{}
	for _, name := range []string{"TOLERATED_PAUSE", "EARLY_TAKEOVER", "TOKEN", "CONSENSUS", "LINK_TIMEOUT", "SUSPECT_TIMEOUT", "GCACHE_SIZE"} {
		if value := os.Getenv(name); value != "" {
			settings[name] = value
		}
	}
	return settings
}

// restoreHealth repairs everything that a case can change or break, and returns when the cluster is
// healthy. It undoes the changes of changeNode, and restores power, cables, the CIB and accounts.
func (f *fixture) restoreHealth(ctx context.Context, t *testing.T) error {
	ctx, cancel := context.WithTimeout(ctx, 3*defaultTimeout)
	defer cancel()
	defer func(timeout time.Duration) { f.timeout = timeout }(f.timeout)
	f.timeout = defaultTimeout
	f.suspendPacemaker(ctx)
	for range 4 { // a node that is being fenced cannot undo its changes
		if err := f.restorePower(ctx); err != nil {
			return err
		}
		if !f.restoreNodes(ctx, t) {
			break
		}
	}
	if err := f.restoreCluster(ctx, t); err != nil {
		return err
	}
	s, err := f.pollStatus(ctx, "db1", healthyState, clusterStatus.healthy)
	if err != nil {
		return fmt.Errorf("%w\n%v", err, s.Failures)
	}
	if err := f.pollSynced(ctx); err != nil {
		return err
	}
	_, err = f.Exec(ctx, "db1", "crm_resource", "--cleanup")
	return err
}

// suspendPacemaker sets maintenance mode and disables fencing if a node has changes to undo.
// Otherwise, a node whose server cannot be stopped would be fenced after each boot.
// restoreCIBScript restores both properties.
func (f *fixture) suspendPacemaker(ctx context.Context) {
	const command = "test -e " + undoFile + ` && crm_attribute --type crm_config --name maintenance-mode --update true &&
		crm_attribute --type crm_config --name stonith-enabled --update false`
	for _, node := range lab.NodeNames() {
		if _, err := f.Exec(ctx, node, "timeout", "20", "sh", "-c", command); err == nil {
			return
		}
	}
}

// restorePower thaws frozen nodes, plugs all cables in and switches all nodes on. It returns when
// all nodes have booted.
func (f *fixture) restorePower(ctx context.Context) error {
	nodes, err := f.Status(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		var errs []error
		if n.Frozen {
			errs = append(errs, f.Thaw(ctx, n.Name))
		}
		if n.Crashed {
			errs = append(errs, f.PowerOff(ctx, n.Name))
		}
		errs = append(errs, f.PlugInCable(ctx, n.Name))
		if n.Crashed || n.Init == 0 {
			errs = append(errs, f.PowerOn(ctx, n.Name))
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	for _, node := range lab.NodeNames() {
		if _, err := f.WaitBooted(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// restoreNodes undoes the changes of changeNode on all nodes, and reports whether there were any.
// It kills all servers before, because a running server has already read its configuration.
func (f *fixture) restoreNodes(ctx context.Context, t *testing.T) bool {
	changed := false
	for _, node := range lab.NodeNames() {
		if _, err := f.Exec(ctx, node, "test", "-e", undoFile); err == nil {
			changed = true
		}
	}
	if !changed {
		return false
	}
	t.Log("repair: killing all servers to undo the changes of the nodes")
	const command = "systemctl thaw mariadb; systemctl kill --signal=KILL mariadb; pkill -KILL -x mariadbd; while pgrep -x mariadbd; do sleep 0.1; done; " + undoScript
	if err := f.runOnAllNodes(ctx, "timeout", "60", "sh", "-c", command); err != nil {
		t.Logf("repair: %v", err)
	}
	return true
}

// runOnAllNodes runs a command on all three nodes at the same time, and returns all errors, with
// the output of the failed commands.
func (f *fixture) runOnAllNodes(ctx context.Context, args ...string) error {
	done := make(chan error)
	for _, node := range lab.NodeNames() {
		go func() {
			out, err := f.Exec(ctx, node, args...)
			if err != nil {
				err = fmt.Errorf("%w\n%s", err, out)
			}
			done <- err
		}()
	}
	var errs []error
	for range lab.NodeNames() {
		errs = append(errs, <-done)
	}
	return errors.Join(errs...)
}

// restoreCIBScript is a shell script that restores the saved sections of the CIB if they differ,
// and deletes the node attributes that an operator may have set. It keeps a transient
// galera-bootstrap with another value than true, because the agents set that.
var restoreCIBScript = `[ "$(crm_attribute --type crm_config --name maintenance-mode --query --quiet)" != true ] || crm_resource --refresh
for section in ` + strings.Join(savedSections, " ") + `; do
	saved=$(printf '` + savedCIBFile + `' "$section")
	cibadmin --query --scope "$section" | cmp -s - "$saved" || cibadmin --replace --scope "$section" --xml-file "$saved"
done
nodes=$(cibadmin --query --scope nodes)
for node in db1 db2 db3; do
	for name in standby maintenance galera-ignore galera-bootstrap master-galera holdfast-upgrade holdfast-restart; do
		case $nodes in *"name=\"$name\""*) crm_attribute -N $node -l forever -n $name -D ;; esac
	done
	crm_attribute -N $node -l reboot -n galera-ignore -D
	crm_attribute -N $node -l reboot -n holdfast-drain -D
	[ "$(crm_attribute -N $node -l reboot -n galera-bootstrap -G -q)" != true ] ||
		crm_attribute -N $node -l reboot -n galera-bootstrap -D
done 2>/dev/null
crm_resource --cleanup`

// restoreCluster starts Pacemaker on all nodes, and restores the configuration of the cluster and
// the accounts of root.
func (f *fixture) restoreCluster(ctx context.Context, t *testing.T) error {
	err := lab.WaitFor(ctx, f.timeout, "a quorate cluster", func(ctx context.Context) (string, bool) {
		_ = f.runOnAllNodes(ctx, "sh", "-c", "systemctl kill --signal=CONT mariadb; systemctl is-active --quiet pacemaker || pcs cluster start")
		s, err := f.readStatus(ctx, "db1")
		return fmt.Sprint(s, err), err == nil && s.Summary.Quorum.WithQuorum && len(s.Online()) == len(lab.NodeNames())
	})
	if err != nil {
		return err
	}
	if out, err := f.Exec(ctx, "db1", "sh", "-c", restoreCIBScript); err != nil {
		t.Logf("repair: %v\n%s", err, out)
	}
	return f.restoreAccounts(ctx)
}

// restoreAccounts restores the login of root through the socket. It logs in with the account mysql,
// which no case changes, on any server that accepts it. Galera replicates the change.
func (f *fixture) restoreAccounts(ctx context.Context) error {
	const statements = `CREATE OR REPLACE USER root@localhost IDENTIFIED VIA mysql_native_password USING 'invalid' OR unix_socket;
		GRANT ALL ON *.* TO root@localhost WITH GRANT OPTION; DROP USER IF EXISTS admin@localhost`
	return lab.WaitFor(ctx, f.timeout, "a server that accepts the login of root", func(ctx context.Context) (string, bool) {
		var failures []string
		for _, node := range lab.NodeNames() {
			ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
			defer cancel()
			if _, err := f.Exec(ctx, node, "mariadb", noCausalReads, "-e", "SELECT 1"); err == nil {
				return "", true
			}
			out, err := f.Exec(ctx, node, "runuser", "-u", "mysql", "--", "mariadb", "-u", "mysql", "-e", statements)
			failures = append(failures, fmt.Sprintf("%s: %v %s", node, err, out))
		}
		return strings.Join(failures, "; "), false
	})
}

// addServerOption writes an option to a new option file of a node's server, like
// "innodb_page_size=8k". It takes effect at the next start of the server. Each call replaces the
// option of the call before. undoChanges deletes the file.
func (f *fixture) addServerOption(t *testing.T, node, option string) {
	t.Helper()
	f.changeNode(t, node, `printf '[mariadbd]\n%s\n' '`+option+"' > "+optionFile, "rm -f "+optionFile)
}
