package fault

import (
	"fmt"
	"slices"
	"time"
)

// Catalogue returns all faults.
func Catalogue() []Fault { return slices.Concat(SingleFaults(), multiNode(), combined()) }

// SingleFaults returns the faults that affect one node at a time, and the planned moves. The cluster
// must keep serving clients.
func SingleFaults() []Fault {
	return slices.Concat(database(), untilFenced(node()), pause(), untilFenced(partitions()), network(), daemons(), disk(), stalls(), planned())
}

// Scripts for several faults.
const (
	// PrintTime prints the time of the next command (see [EffectTime]).
	PrintTime      = "date -u +'at %FT%T.%NZ'; "
	continueServer = "kill -CONT $(pidof mariadbd) 2>/dev/null || true"
	removeFirewall = "nft delete table inet holdfast_chaos 2>/dev/null || true"
	// findFloatingIP sets $ip. Behind a proxy, {address} is a loopback address, which the node has too.
	findFloatingIP = `ip={address}; case $ip in 127.*|::1|localhost) ip=$(crm_resource --resource {resource} --get-parameter ip);; esac; `
	// findLinks sets $links to the addresses of the peers in all networks of Corosync. It must run before
	// packets are dropped, because corosync-cfgtool lists only reachable nodes.
	findLinks = `links=$(corosync-cfgtool -n | sed -n 's/.*->\([^)]*\)).*/\1/p'); `
)

// dropInput returns a script that drops all packets from the peers. findLinks must run before.
func dropInput() string { return dropPackets("input", "saddr") }

// dropOutput returns a script that drops all packets to the peers. findLinks must run before.
func dropOutput() string { return dropPackets("output", "daddr") }

// dropPackets returns a script that drops the packets of a hook of nftables whose address is that of a
// peer. address is saddr or daddr. The addresses are {peers}, which may be in a network that the
// cluster does not use, and $links.
func dropPackets(hook, address string) string {
	rule := "add rule inet holdfast_chaos " + hook + " "
	return "nft add table inet holdfast_chaos; " +
		"nft 'add chain inet holdfast_chaos " + hook + " { type filter hook " + hook + " priority -10; }'; " +
		"rules='" + rule + "{family} " + address + " { {peers} } drop'; " +
		"for link in $links; do case $link in *:*) family=ip6;; *) family=ip;; esac; " +
		`rules="$rules; ` + rule + "$family " + address + ` $link drop"; done; ` +
		PrintTime + `nft "$rules"`
}

// signalScript returns a script that sends a signal, like KILL, to the main process of a unit. The
// script uses kill, because systemctl kill would take some time after PrintTime.
func signalScript(unit, name string) string {
	return findMainPID(unit) + "[ \"$pid\" -gt 1 ]; " + PrintTime + "kill -" + name + " \"$pid\""
}

// signalServer returns a script that sends a signal to the server. The heartbeat agents start the
// server outside of mariadb.service.
func signalServer(name string) string {
	return findMainPID("mariadb.service") + "[ \"$pid\" -gt 1 ] || pid=$(pidof -s mariadbd); " + PrintTime + "kill -" + name + " \"$pid\""
}

// findMainPID returns a command that sets $pid to the main process of a unit, or to 0 if the unit
// does not run.
func findMainPID(unit string) string {
	return "pid=$(systemctl show --property=MainPID --value " + unit + "); "
}

// killServer returns a script that kills the server.
func killServer() string { return signalServer("KILL") }

// stopServer returns a script that stops the server as an administrator does.
func stopServer() string {
	return "if systemctl is-active --quiet mariadb.service; then " + PrintTime + "systemctl stop --no-block mariadb.service; else " + signalServer("TERM") + "; fi"
}

// noLoss is expected for every fault.
const noLoss = " No acknowledged write is lost."

func verbStep(role Role, verb Verb) Step       { return Step{Verb: verb, On: role} }
func scriptStep(role Role, script string) Step { return Step{Verb: Script, On: role, Script: script} }

// withPause returns the step with a pause before it.
func (s Step) withPause(pause time.Duration) Step { s.Pause = pause; return s }

// pair returns a fault on the node with the floating IP, and the same fault on another node, with
// -other added to its name. what is the first part of both descriptions. expected and
// expectedOther are the expected effects of the first and the second fault. For the other
// parameters, see [Fault].
func pair(name, what, expected, expectedOther string, inject, undo []Step, hold time.Duration) []Fault {
	return []Fault{
		{Name: name, Description: what + " on the node with the floating IP.", Expected: expected + noLoss,
			Inject: inject, Undo: undo, Hold: hold},
		{Name: name + "-other", Description: what + " on a node without the floating IP.", Expected: expectedOther + noLoss,
			Inject: onOtherNode(inject), Undo: onOtherNode(undo), Hold: hold},
	}
}

// onOtherNode returns a copy of the steps in which Other replaces Holder.
func onOtherNode(steps []Step) []Step {
	moved := slices.Clone(steps)
	for i := range moved {
		if moved[i].On == Holder {
			moved[i].On = Other
		}
	}
	return moved
}

// untilFenced lets the faults last until a node is fenced.
func untilFenced(faults []Fault) []Fault {
	for i := range faults {
		faults[i].UntilFenced = true
	}
	return faults
}

const (
	addressMoves = "The floating IP moves to another node. The server is restarted and rejoins."
	commitsWait  = "Commits wait until Galera excludes the node. The floating IP stays."
)

// database returns the faults of the server: killed, suspended and stopped.
func database() []Fault {
	return slices.Concat(
		pair("database-kill", "mariadbd is killed (SIGKILL)", addressMoves, commitsWait, []Step{scriptStep(Holder, killServer())}, nil, 0),
		pair("database-hang", "mariadbd is suspended (SIGSTOP)", addressMoves, commitsWait,
			[]Step{scriptStep(Holder, signalServer("STOP"))}, []Step{scriptStep(Holder, continueServer)}, 0),
		pair("database-stop", "The server is stopped by hand (systemctl stop mariadb)", addressMoves,
			"The floating IP stays. The server is restarted. Commits wait briefly while Galera admits the server again.", []Step{scriptStep(Holder, stopServer())}, nil, 0),
	)
}

// node returns the faults of a whole node: power failure, kernel panic and pause.
func node() []Fault {
	return slices.Concat(
		pair("power-cut", "The power fails", "The floating IP moves. The node is fenced and rejoins.", commitsWait+" The node is fenced and rejoins.",
			[]Step{verbStep(Holder, PowerOff)}, []Step{verbStep(Holder, PowerOn)}, 0),
		pair("kernel-crash", "The kernel panics", "The floating IP moves. The node is fenced and rejoins.", commitsWait+" The node is fenced and rejoins.",
			[]Step{verbStep(Holder, Crash)}, nil, 0),
		pair("machine-freeze", "All processes and the kernel are paused, as in a suspended virtual machine,", "The floating IP moves. The node is fenced and rejoins.",
			commitsWait+" The node is fenced and rejoins.", []Step{verbStep(Holder, Freeze)}, []Step{verbStep(Holder, Thaw)}, 0),
	)
}

// tolerated is expected for a fault that is shorter than the tolerated pause.
const tolerated = " If the cluster tolerates such a pause (TOLERATED_PAUSE), no node is fenced and no server is restarted."

// pause returns a short pause of a node. The undo ends the pause, because a cluster with short timeouts has fenced the node by then.
func pause() []Fault {
	return []Fault{{
		Name: "machine-pause", Description: "The node with the floating IP is paused for 2 s, as in the migration of a virtual machine.",
		Expected: "The floating IP moves." + tolerated + noLoss,
		Inject:   []Step{verbStep(Holder, Freeze)}, Undo: []Step{verbStep(Holder, Thaw)}, Hold: 2 * time.Second, UndoFirst: true,
	}}
}

// partitions returns the faults that separate a node from its peers.
func partitions() []Fault {
	isolated := "The floating IP moves. The node loses quorum and is fenced. There are never two primary components."
	return slices.Concat(
		pair("cable-out", "The network cable is unplugged", isolated, commitsWait+" The node is fenced.",
			[]Step{verbStep(Holder, CableOut)}, []Step{verbStep(Holder, CableIn)}, 0),
		pair("cut-off-from-peers", "All traffic to and from the peers is dropped, but not the traffic of clients,", isolated, commitsWait+" The node is fenced.",
			[]Step{scriptStep(Holder, findLinks+dropInput()+"; "+dropOutput())}, []Step{scriptStep(Holder, removeFirewall)}, 0),
		pair("one-way-deaf", "Packets from the peers are dropped, but packets to the peers are not,", isolated, commitsWait+" One node is fenced.",
			[]Step{scriptStep(Holder, findLinks+dropInput())}, []Step{scriptStep(Holder, removeFirewall)}, 0),
		pair("one-way-mute", "Packets to the peers are dropped, but packets from the peers are not,", isolated, commitsWait+" One node is fenced.",
			[]Step{scriptStep(Holder, findLinks+dropOutput())}, []Step{scriptStep(Holder, removeFirewall)}, 0),
	)
}

// network returns a flapping cable, and the deletion of the floating IP.
func network() []Fault {
	return []Fault{
		{Name: "cable-flapping", Description: "The cable of the node with the floating IP is unplugged for 0.4 s and plugged in for 0.6 s, five times.",
			Expected: "The floating IP stays or moves. If Galera excludes the server again and again, it may be kept out for a while." + noLoss,
			Inject:   cableFlaps(5, 400*time.Millisecond, 600*time.Millisecond), Undo: []Step{verbStep(Holder, CableIn)}},
		{Name: "address-deleted", Description: "An administrator deletes the floating IP from its interface by mistake.",
			Expected: "The agent adds the floating IP again at once." + noLoss,
			Inject: []Step{scriptStep(Holder, findFloatingIP+`dev=$(ip -o address show to "$ip" | awk '{print $2; exit}'); `+
				`prefix=$(ip -o address show to "$ip" | awk '{print $4; exit}'); `+PrintTime+`ip address delete "$prefix" dev "$dev"`)}},
	}
}

// cableFlaps returns steps that unplug the cable for the time out and then plug it in for the time
// in, several times.
func cableFlaps(times int, out, in time.Duration) []Step {
	var steps []Step
	for range times {
		steps = append(steps, verbStep(Holder, CableOut).withPause(in), verbStep(Holder, CableIn).withPause(out))
	}
	steps[0].Pause = 0
	return steps
}

// daemons returns the faults of Corosync and Pacemaker.
func daemons() []Fault {
	fenced := "The node serves clients until it is fenced. Then the floating IP moves, and the node rejoins."
	return slices.Concat(
		untilFenced(pair("corosync-kill", "corosync is killed (SIGKILL)", fenced, "The node is fenced and rejoins. The floating IP stays.",
			[]Step{scriptStep(Holder, signalScript("corosync.service", "KILL"))}, nil, 0)),
		pair("pacemakerd-kill", "pacemakerd is killed (SIGKILL)", "pacemakerd is restarted and finds all resources running. Clients are not affected.",
			"pacemakerd is restarted and finds all resources running. Clients are not affected.",
			[]Step{scriptStep(Holder, signalScript("pacemaker.service", "KILL"))}, nil, 0),
	)
}

// disk returns the faults of the file system with the data directory.
func disk() []Fault {
	return slices.Concat(
		pair("disk-full", "The file system of the data directory is full",
			"The floating IP moves to another node. If the server fails, it is restarted and rejoins.",
			"The floating IP stays. If the server fails, commits wait until Galera excludes the node.",
			[]Step{verbStep(Holder, DiskFull)}, []Step{verbStep(Holder, DiskFree)}, 10*time.Second),
		pair("disk-stalled", "All writes to the file system of the data directory hang",
			"The floating IP moves to another node. If Galera excludes the server, it rejoins.",
			"The floating IP stays. Commits wait until the other nodes exclude this node, or stop waiting for it.",
			[]Step{verbStep(Holder, DiskHold)}, []Step{verbStep(Holder, DiskFree)}, stallHold),
	)
}

// SettleLimit is the timeout for a transition of Pacemaker. It includes the state transfer of a joining node, which
// takes minutes on busy machines.
const SettleLimit = 300 * time.Second

// waitSettled returns a command that waits until Pacemaker has no pending actions. After SettleLimit, it
// prints an error and fails.
func waitSettled() string {
	return fmt.Sprintf("crm_resource --wait --timeout=%.0fs || { rc=$?; [ $rc -ne 124 ] || "+
		"echo 'Pacemaker still had pending actions after %.0f s (crm_resource --wait)' >&2; exit $rc; }", SettleLimit.Seconds(), SettleLimit.Seconds())
}

// The commands of an administrator. A change is in the CIB when its command returns.
const (
	thenPrintTime = "; " + PrintTime
	enterStandby  = "crm_attribute --node {node} --name standby --update on" + thenPrintTime
	leaveStandby  = "crm_attribute --node {node} --name standby --delete"
	moveAddress   = "crm_resource --move --resource {resource} --node {other}" + thenPrintTime
	clearMove     = "crm_resource --clear --resource {resource}"
)

// planned returns the interruptions that an administrator causes.
func planned() []Fault {
	settled := waitSettled()
	return []Fault{
		{Name: "planned-move", Description: "An administrator moves the floating IP to another node.",
			Expected: "The floating IP moves at once. Writes fail only briefly." + noLoss,
			Inject:   []Step{scriptStep(Holder, moveAddress)},
			Undo:     []Step{scriptStep(Holder, clearMove)}},
		{Name: "standby", Description: "An administrator puts the node with the floating IP into standby.",
			Expected: "The floating IP moves and the server is stopped. The server rejoins when the standby ends." + noLoss,
			Inject:   []Step{scriptStep(Holder, enterStandby)}, Undo: []Step{scriptStep(Holder, leaveStandby)}, Hold: 8 * time.Second},
		{Name: "rolling-restart", Description: "An administrator restarts the server on one node after another, last on the node with the floating IP.",
			Expected: "The floating IP moves once. Writes fail only briefly." + noLoss,
			Inject:   []Step{{Verb: Script, On: InTurn, Script: enterStandby + settled + "; " + leaveStandby + "; " + awaitSynced + settled}},
			Undo:     []Step{{Verb: Script, On: Each, Script: leaveStandby}}},
	}
}

// multiNode returns the faults that affect several nodes.
func multiNode() []Fault {
	return []Fault{
		{Name: "network-outage", Description: "The network cables of all nodes are unplugged for 1 s, as in the restart of a switch.",
			Expected: "The service is back soon after the network." + tolerated + noLoss,
			Inject:   []Step{verbStep(Each, CableOut)}, Undo: []Step{verbStep(Each, CableIn)}, Hold: time.Second, UndoFirst: true},
		{Name: "second-fault", Description: "mariadbd is killed on the node with the floating IP, and half a second later on another node.",
			Expected: "The remaining node serves clients, or the service is interrupted until one of the killed servers has rejoined." + noLoss,
			Inject:   []Step{scriptStep(Holder, killServer()), scriptStep(Other, killServer()).withPause(500 * time.Millisecond)}},
		{Name: "two-nodes-power-cut", Description: "The power of the node with the floating IP and of another node is cut at the same time.",
			Expected: "If the remaining nodes have no quorum, they reject writes until the power is back. Otherwise, the floating IP moves." + noLoss,
			Inject:   []Step{verbStep(Holder, PowerOff), {Verb: PowerOff, On: Other, Parallel: true}}, Undo: []Step{verbStep(Holder, PowerOn), verbStep(Other, PowerOn)}, Hold: 5 * time.Second, UndoFirst: true},
		{Name: "all-databases-kill", Description: "mariadbd is killed on all nodes at the same time.",
			Expected: "The cluster bootstraps from the node with the newest data." + noLoss,
			Inject:   []Step{scriptStep(Each, killServer())}},
		{Name: "all-power-cut", Description: "The power of all nodes is cut at the same time.",
			Expected: "When the power is back, the cluster bootstraps from the node with the newest data." + noLoss,
			Inject:   []Step{verbStep(Each, PowerOff)}, Undo: []Step{verbStep(Each, PowerOn)}, Hold: 3 * time.Second, UndoFirst: true},
	}
}
