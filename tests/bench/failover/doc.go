// Command failover compares how long a fault interrupts clients with our agents, with Debian's
// heartbeat agents, and with keepalived. Nodes, data, load, fencing, and the settings of Corosync and
// Galera are the same. Package lab and keepalived.go describe the variants.
//
//	failover [--repeat N] [--faults "NAME ..."] [--variants "NAME ..."] [--continue] [--publish]
//
// Each repetition is one run of chaos, which injects a fault. The main figure is the interruption of a
// client that opens a new connection every 10 ms. A client with a persistent connection is measured at
// the same time.
//
// The fault hits a random moment in the cycle of the monitors. All variants are measured in each round,
// and every second round has the reverse order, so that a slow change of the machine's load affects all
// alike.
//
// All nodes share the processors of one machine. So in each variant, the client and the servers that run
// before a fault have a higher priority than a node that boots (tests/lab/prioritize-node).
//
// If the service does not recover within 60 s, this is a result, which is not repeated. If the cluster does not recover by
// itself, its resources are created again, outside of the measured time. Then the rows are verified.
//
// The results are in build/bench/failover.json after each repetition. At the end there are also a
// table and a picture. The output of chaos for each repetition is in build/bench/failover. An
// interrupted run can be continued.
package main
