// Package ipc is a client of Pacemaker's daemons. It uses libqb's IPC.
//
//   - [CIB] reads the CIB and receives every change of it as a patchset: see [FollowCIB].
//   - [Fencer] receives the start and the end of fencing, and reads the fencing history.
//   - [Attributes] sets and reads transient node attributes.
//   - [Controller] deletes the last failure and the failcount of a resource.
//
// Each type needs a connection to its service ([ServiceCIB] and so on), which the dialer of
// [NewDialer] creates. After a lost connection, connect again and read the current state.
//
// Pacemaker accepts root, hacluster, and members of haclient; the controller only accepts root and
// hacluster. Every accepted client can read and change the whole CIB, including passwords in
// resource parameters, even on the service "cib_ro". Only [ModifyNodes] changes the configuration.
//
// This is the internal protocol of Pacemaker 2.1 and 3.0.0, which is not documented and may change.
// Messages of other versions are rejected with [ErrMalformed].
//
// Sources: Pacemaker 2.1.5, lib/common/ipc_server.c and crmcommon_private.h (framing),
// lib/cib/cib_native.c, daemons/based/based_notify.c (CIB), daemons/fenced/fenced_commands.c
// (fencer), daemons/attrd/attrd_ipc.c (attributes), lib/common/ipc_controld.c (controller).
package ipc
