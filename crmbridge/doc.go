// Command crmbridge records every failover of a Pacemaker cluster: cause, detection, duration of
// each phase, evidence.
//
//	Pacemaker, Corosync, systemd, kernel, journal
//	     |
//	  observe    connects to them, and returns changes as events
//	     |
//	  incident   decides which events belong to one incident, and makes its record
//	     |
//	  journal    writes events and records to the journal, and reads them again
//	     |
//	  archive    keeps the records of all nodes for 13 months, and copies them between the nodes
//	     |
//	  report     prints them: crmbridge history, show, sla, report and verify
//
// Beside them, check finds problems of the node and the cluster (crmbridge doctor), sla compares
// the availability with an objective, metrics exports incidents to Prometheus, and health decides
// whether load balancers should use this node. The packages pacemaker, corosync, qb, unit, kernel
// and journalctl are clients that observe and check use.
//
// This package is the command line (commands.go, options.go) and the daemon, crmbridge run (run.go):
// one loop (daemon.go) passes events to the recorder (recorder.go), which writes them and the records
// that follow.
//
// crmbridge never changes the cluster. It only reads from Pacemaker.
package main
