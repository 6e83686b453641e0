// Command holdfast-backup makes backups of a Galera cluster, proves each of them by a restore and a replay,
// and restores tables, databases, a node or the whole cluster to any point in time. See holdfast-backup(8).
//
// This package has the command line. The parts are below it:
//   - catalog decides, from the tags in the store: what is due, kept, restorable, or a problem
//   - maker makes and proves a backup; compare finds the differences after a replay
//   - archive stores the binary logs; history joins those of all nodes; replay applies them
//   - restore restores; transfer writes tables into the cluster; datadir replaces the directories of a server
//   - shortfall turns what a restore lacks into a refusal or an exit status
//   - status reports
//   - store (restic), server (the live one), scratch (one with restored data) and pacemaker run other programs
//   - node is what all commands work with
package main
