// Command contract checks the agents with the tools for resource agents: Debian's ocf-tester,
// Debian's ocft with its unmodified cases for IPaddr2, and our own ocft configuration for galera.
// It starts the lab, installs the packages of build/deb, runs the tools on nodes where Pacemaker
// does not call the agents, and ends the lab, also after SIGINT.
//
//	contract [--provider holdfast|heartbeat] [--logs DIR]
//
// With --provider heartbeat, it checks Debian's original agents instead; the original galera agent
// fails the cases that expect our exit statuses. It prints every difference with its reason, and then
// the count of Debian's ocft cases. The exit status is 0 if every case passes or is a known difference
// (differences.go), 1 if not, and 2 for wrong usage.
//
// The test of this package checks the agents' meta-data with the validators of resource-agents and
// pcs. It needs no lab.
//
// See tests/cluster for the agents under Pacemaker, and tests/bench for their speed.
package main
