// Package compare finds the differences between a backup and the result of a replay. The two
// servers run one after the other, so [Read] keeps digests of the first, and [Summary.Check] reads the
// same things from the second. Neither writes.
//
// It compares databases, tables (with their indexes, constraints and partitions), sequences, views,
// triggers, routines, events, users, roles and privileges, and the rows of InnoDB tables.
//
// The servers may come from different nodes. These things are left out, because correct copies
// differ in them:
//
//   - The rows of tables of other engines than InnoDB: Galera does not replicate them.
//   - AUTO_INCREMENT counters and the next values of sequences: each node reserves values of its own,
//     also for transactions that are rolled back.
//   - Virtual columns: they are not stored, and may depend on the time. Their definitions are compared.
//   - The history of tables with system versioning, the times of their rows, and the number of their
//     automatic partitions: a server takes these from its own clock or transaction IDs when it
//     cascades a foreign key or applies a change.
//   - DATA DIRECTORY and INDEX DIRECTORY: a scratch server has all files in its own directory.
//   - The status, originator, definer and character sets of events: an event is enabled on each node
//     by a local ALTER EVENT, which sets all of these.
//   - Events that drop themselves after their last run: a server drops them when it starts.
//   - The comment, SQL SECURITY and data access of routines: Galera does not replicate ALTER PROCEDURE
//     and ALTER FUNCTION.
//   - The privileges of a user for a routine of which the user is the definer: CREATE PROCEDURE grants
//     them only on the node that has received it.
//   - Roles that an account has with the ADMIN OPTION: CREATE ROLE grants that to its user, who is only in
//     the binary log of the node that has received the statement.
//   - The privilege PROXY: GRANT PROXY fails on the other nodes.
//   - The times at which objects were created, changed or run, the time of the last change of a
//     password, the grantor of a privilege, and statistics.
//   - Password hashes with a random salt, which each server chooses itself.
//   - The accounts mariadb.sys and debian-sys-maint, and the databases mysql and sys apart from the
//     accounts: the packages change them on each node, without a binary log.
//   - Directories in the data directory that no statement has created, such as lost+found.
package compare
