// Package lab runs a three-node Debian cluster on one machine. Each node is a systemd-nspawn
// container with real systemd, Pacemaker, Corosync, pcs, MariaDB and Galera. The nodes have their
// own network, and a power switch for a real fence agent. This package starts and ends a lab, runs
// commands on the nodes, and waits for states.
//
// A second process of the same program, the lab daemon, runs the nodes: see package labd. So a
// program that starts labs must call [BecomeDaemon] first. Package image builds the nodes' disks.
//
// With [Options.Routed], each node has a subnet of its own, and the clients have another one.
//
// A fourth node, [Spare], has no machine until a test calls [Lab.CreateMachine]. The same call
// replaces the machine of any node by a new one with empty disks.
//
// This package can also install packages on the nodes and run the cluster script, as an operator
// does, and replace the agents of the cluster by the heartbeat agents.
package lab
