package lab

import (
	"context"
	"fmt"
	"strings"
)

// Variant names the resource agents of a cluster and their configuration.
type Variant string

const (
	// HeartbeatDefault has Debian's heartbeat agents, configured with the commands of their
	// documentation. Monitors run every 10 s.
	HeartbeatDefault Variant = "heartbeat-default"
	// HeartbeatTuned has the heartbeat agents with all settings of holdfast-cluster. Monitors run
	// every second.
	HeartbeatTuned Variant = "heartbeat-tuned"
	// Holdfast has the agents of this project as holdfast-cluster configures them. crmbridge runs
	// if it is installed.
	Holdfast Variant = "holdfast"
)

// deleteResources is a shell script that deletes the resources of the floating IP and of the
// servers, if they exist. Pacemaker then stops them.
const deleteResources = `for id in vip galera-clone; do
	if cibadmin --query --xpath "//resources/*[@id='$id']" >/dev/null 2>&1; then pcs resource delete "$id"; fi
done`

// prepareNode is a shell script that prepares a node for new resources. $1 is enable or disable,
// for crmbridge. Debian's galera agent needs /var/log/mysql to start a server. The agent of this
// project has started the arbitrator when it stopped its server, so the script stops the
// arbitrator. The process of that server can outlast its resource.
const prepareNode = `install -d -o mysql -g adm /var/log/mysql
while [ "$(systemctl show --property=MainPID --value mariadb.service)" != 0 ]; do sleep 0.2; done
systemctl stop holdfast-arbitrator.service
if [ -e /usr/sbin/crmbridge ]; then systemctl "$1" --now holdfast-crmbridge.service; fi`

// createHeartbeatDefault is a shell script that creates the resources of HeartbeatDefault. $1 has
// the addresses of the nodes, $2 the host map and $3 the floating IP. Two properties stay as
// holdfast-cluster has set them: resource-stickiness, because Pacemaker's guides recommend it, and
// load-threshold, because all nodes share the load of this machine.
const createHeartbeatDefault = `pcs property set transition-delay=0s # the default of Pacemaker
pcs resource create galera ocf:heartbeat:galera "wsrep_cluster_address=gcomm://$1" "cluster_host_map=$2" \
	op promote timeout=300s promotable promoted-max=3 interleave=true
pcs resource create vip ocf:heartbeat:IPaddr2 "ip=$3" cidr_netmask=24
pcs constraint colocation add vip with Promoted galera-clone INFINITY
pcs constraint order promote galera-clone then start vip`

// createHeartbeatTuned is a shell script that creates the resources of HeartbeatTuned. It runs the
// commands that holdfast-cluster prints, but with the heartbeat agents.
const createHeartbeatTuned = `umask 077
cd "$(mktemp -d)"
sed -E 's/^(DATABASE|ADDRESS)_MONITOR=.*/\1_MONITOR=1/' ` + settingsFile + ` >settings
holdfast-cluster --settings "$PWD/settings" --dry-run setup >printed
sed -n '` + heartbeatCommands + `' printed >commands
bash -ex commands </dev/null`

// heartbeatCommands is a program for sed. It selects the commands that configure Pacemaker, but not
// those for fencing, which is configured already and whose passwords are not printed. It removes
// the parameters that the heartbeat agents do not have, and the rules of the early takeover and of equal nodes.
//
// Of the timeout of a monitor, our agents use 60 s to wait for events. The heartbeat agents get only
// the other 30 s, because they detect a hung server by this timeout.
const heartbeatCommands = `/^pcs cluster cib /,$ {
	/ stonith /d; /[ /]fence-/d; s/ocf:holdfast:/ocf:heartbeat:/; s/ end_connections=true//
	s/ \(drain_timeout\|catch_up_timeout\|restart_after\|release_slow_node\|max_backlog\|overwrite_inconsistent\|fresh_reads\)=[0-9a-z]*//g
	s/ tolerated_pause=[0-9]*//; s/ early_takeover=true//; /-on-successor /d; /-on-equal /d
	s/ timeout=90s/ timeout=30s/; p
}`

// SetAgents replaces the resource agents of a running cluster. It deletes the resources, which
// stops the MariaDB servers on all nodes, and creates them again. The data and the configuration of
// Corosync, Galera and fencing stay. Only with [Holdfast] does it wait until the new resources run.
func (l *Lab) SetAgents(ctx context.Context, variant Variant) error {
	if _, err := l.Exec(ctx, setupNode, "bash", "-euc", deleteResources); err != nil {
		return fmt.Errorf("delete the Pacemaker resources: %w", err)
	}
	crmbridge := "disable"
	if variant == Holdfast {
		crmbridge = "enable"
	}
	err := l.onAllNodes(ctx, func(ctx context.Context, node string) error {
		_, err := l.Exec(ctx, node, "bash", "-euc", prepareNode, "bash", crmbridge)
		return err
	})
	if err != nil {
		return fmt.Errorf("prepare the nodes for %s: %w", variant, err)
	}
	switch variant {
	case HeartbeatDefault:
		var addresses, hosts []string
		for _, n := range Nodes() {
			addresses = append(addresses, n.Address)
			hosts = append(hosts, n.Name+":"+n.Address)
		}
		_, err = l.Exec(ctx, setupNode, "bash", "-euc", createHeartbeatDefault, "bash", strings.Join(addresses, ","), strings.Join(hosts, ";"), FloatingIP)
	case HeartbeatTuned:
		_, err = l.Exec(ctx, setupNode, "bash", "-euc", createHeartbeatTuned)
	case Holdfast:
		err = l.runClusterScript(ctx, setupTimeout, setupNode, l.progress, "setup")
	}
	if err != nil {
		return fmt.Errorf("create the resources of %s: %w", variant, err)
	}
	return nil
}
