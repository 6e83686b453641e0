// Package restore restores tables, databases, files, a node or the cluster from the store.
package restore
