// Package archive keeps the records of all nodes on each node for 13 months, independently of the journal.
//
// The unit is the [Part]: what one run of one daemon has recorded in at most one day, and the times in which it would
// have recorded an interruption. Both are in one file, which is replaced atomically and has a checksum. So time counts
// as measured only together with its incidents: a lost, damaged or unwritten file makes a report unknown, not better.
//
// Only one daemon ever writes a part, and numbers its versions. So the nodes need no agreement: each copies the parts
// that it lacks, and keeps the highest version.
//
//	Keeper   in the daemon: makes parts from events and records, saves them, and answers the questions of all nodes
//	Store    the files on one node
//	Fetch    asks the daemons over Corosync for the parts that this node lacks
//	Gather   returns the parts that a report needs, from the store and from the daemons
package archive
