// Holdfast-cluster sets up and changes a MariaDB Galera cluster under Pacemaker, from one settings file. See
// holdfast-cluster(8).
//
// This package is only the command line. The parts are below it:
//
//	config   the settings of cluster.conf
//	state    what is read of a node and the cluster, as typed values
//	plan     what the settings require, and how the state differs from it
//	step     an action as a function from an observation to its next step
//	change   the actions
//	check    the findings of check
//	status   the result of status
//	movein   the import of a dump
//	convert  the conversion of tables to InnoDB
//	alter    changes of large tables while clients write
//	peers    questions to the other nodes, over Corosync
//	host     the I/O: it observes the machine, and carries out steps
package main
