// Command galera is the resource agent ocf:holdfast:galera. It runs a MariaDB Galera cluster as a
// promotable clone in which every node is promoted.
//
// Each action (start, stop, promote, ...) is in the file of its name. The interfaces in deps.go
// describe what the actions need: the server, Pacemaker, files and the journal. The package mariadb
// implements them, except for Pacemaker (internal/crm) and the clock.
//
// Where to look:
//   - what state the node is in between two actions: state.go
//   - how a failed server is detected: monitor.go
//   - whether clients can commit on a running server: the packages monitor and internal/fitness
//   - when an action ends although the server goes on: yield.go, stop.go
//   - the names and formats of the node attributes: the package attribute
//   - what the agent reads from Pacemaker and writes there: cib.go, cib_status.go, records.go, operator.go
//   - what it reads from the data of a stopped server: position.go, last_view.go
//   - how a monitor waits for the failure: watch.go
//   - how a server joins a running cluster: join.go, server_start.go
//   - who bootstraps a stopped cluster: election.go, and the package bootstrap
//   - how mariadb.service is configured for a start: mariadb/unit.go
//
// The agent does not manage the floating IP, fencing or the server's configuration. On other nodes
// it changes nothing but their node attributes.
package main
