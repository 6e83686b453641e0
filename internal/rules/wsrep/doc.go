// Package wsrep reads the files and messages in which Galera stores the state of a node:
//   - grastate.dat: the position of the data after an orderly stop
//   - the log of mariadbd --wsrep-recover: the position after a crash
//   - gvwstate.dat, and the tables mysql.wsrep_cluster and mysql.wsrep_cluster_members: the last
//     primary view
//   - wsrep_status_file: the state of a running server
//   - the arguments of wsrep_notify_cmd: a new view
//
// The formats are those of galera/src/saved_state.cpp and gcomm/src/view.cpp in Galera 26.4, and of
// sql/wsrep_mysqld.cc (wsrep_recover) in MariaDB 10.11.
//
// The package parses text only. It opens no files and runs no server.
package wsrep
