// Package convert turns the tables that Galera does not replicate into InnoDB tables with the same rows on all nodes.
//
// Each node has a copy of such a table, with the rows that were written there. [Cluster.Run] converts one table after another:
//
//  1. Each node freezes its copy, with triggers that refuse writes. Clients can still read it.
//  2. The nodes compare checksums, and one copy becomes the source (decide.go).
//  3. The node of the source fills a new InnoDB table in small transactions, which Galera replicates. All nodes verify it.
//  4. Each node changes the engine of its copy, because under STRICT_REPLICATION only InnoDB tables can be renamed or
//     dropped. So no server ever needs another wsrep_mode.
//  5. A replicated note records the triggers of the table. The new table replaces the copies, and gets these triggers.
//
// The steps 1 and 4 stay on their node. The binary logs have the others, which lead to the same table in a replay.
//
// Only the servers keep state. The next run completes a conversion that has a note, and undoes one before the step 4.
// In between, the table stays frozen and is converted again.
//
// The command sends jobs (job.go) to a [Worker] on each node, which runs them on its [Server].
package convert
