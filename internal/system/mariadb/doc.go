// Package mariadb is the client of MariaDB.
//
//   - [Login.Connect] opens a [Conn], which is one session. There is no pool, and no statement is ever repeated.
//   - [Client] has the login of root for the commands of an operator, and passes it to programs such as mariadb-backup.
//   - [Local] reads the state of this node's server in the Galera cluster, over SQL or from its status file.
//     account.go has with which account it logs in.
//   - [Config] is the configuration of that server. The package options parses options.
package mariadb
