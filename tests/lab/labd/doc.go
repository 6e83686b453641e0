// Package labd is the lab daemon: one process that runs the nodes of a lab. It creates their file
// systems and network, boots them with systemd-nspawn, and is their power switch.
//
// The process has its own mount, network and PID namespaces, and is the init of the PID namespace.
// When it ends, even by SIGKILL, the kernel kills every node and removes the mounts and the
// network. Only a data disk that was frozen at that moment remains; ThawDisks releases it.
//
// A node's root is an overlay over the image. Its database has its own disk, which is a file with a
// file system. So this disk can be full or stalled without an effect on the rest of the node or on
// other nodes. A power cut or a crash discards the unflushed writes of this disk, but not those of the
// root. A shutdown, a reboot and the end of the lab discard nothing.
//
// A node can also be a virtual machine of QEMU, with its own kernel. Its only disk is a file on that data disk.
//
// Package image builds the image, and package lab installs packages.
package labd
