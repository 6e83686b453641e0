// Package history joins the archived binary logs of all nodes into the transactions of the cluster.
//
// No single log has them reliably. A state transfer ends the logs of a node. A statement under sql_log_bin=0 is missing
// in the log of its own node, and leaves the same hole in the numbers as a failed statement, which is in no log. The
// numbers of the nodes can differ, see [catalog.Position].
//
// So Join reads one archive at a time, as package catalog has planned from the tags, goes from one to the next by
// Galera's seqno, and searches the archives of the other nodes for each number that is missing.
package history
