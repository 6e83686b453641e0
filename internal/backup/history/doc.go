// Package history joins the archived binary logs of all nodes into the transactions of the cluster.
//
// No single log has them reliably. Each node counts GTIDs by itself, so an outvoted node has a rejected
// transaction under a number that the others give to a later one. A failed statement uses a number and is in
// no log, while a statement under sql_log_bin=0 is only missing in the log of its own node.
//
// So Join follows one archive at a time, as package catalog has planned from the tags, and
//   - compares the seqno of each transaction with the positions that all archives and backups have recorded;
//     of two that disagree, the older one has left the history of the cluster;
//   - looks for each missing number in the archives of the other nodes.
package history
