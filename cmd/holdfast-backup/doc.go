// Command holdfast-backup makes backups of a Galera cluster, proves each of them by a restore, and
// restores a table, a node or the whole cluster to any point in time. See holdfast-backup(8).
//
// The decisions are in package catalog. Everything else here runs other programs: restic for the
// storage, mariadb-backup for copies, mariadb-binlog for the transactions since, and a scratch
// server for the proofs.
//
// Where to look:
//   - how a backup is made and proven: run.go, copy.go, scratch.go
//   - how binary logs are archived, read and replayed: logs.go, binlog.go, replay.go
//   - how the data of a node or the cluster are replaced: replace.go, datadir.go, service.go
//   - how a table comes back: table.go
package main
