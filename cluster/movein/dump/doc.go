// Package dump turns a file of SQL statements into statements that a Galera cluster replicates. It only
// decides: it opens no file and no connection.
//
// An import reads the file twice. Check finds what would be lost, and writes a trial: statements that
// change nothing, but fail where the real ones would. Convert then writes the real statements.
//
// reader.go splits the file into statements, as the client mariadb does. filter.go passes, changes, skips
// or refuses each statement. It refuses those that it does not know, because they could change one node only.
// logged.go does the same for a statement of the binary log that the cluster follows.
package dump
