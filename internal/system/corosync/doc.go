// Package corosync reads Corosync's membership, quorum and settings over libqb's IPC.
//
// A [Quorum] receives the current state, and then every change: first the members, then whether
// this partition has quorum. A [Map] reads the configuration map; [Map.Settings] returns the node
// list and the timers.
//
// A Group exchanges messages with the processes of all nodes that have joined it.
//
// Corosync accepts clients that run as root, or whose effective group is haclient, which Pacemaker
// registers (pcmkd_corosync.c). A supplementary group is not enough.
//
// Sources: corosync 3.1.7, include/corosync/ipc_quorum.h and ipc_cmap.h (messages), corotypes.h
// (errors), cmap_keys(7) (keys).
//
// Link states are not read here: Corosync only updates them every 1.5 s (exec/main.c).
package corosync
