// Package node has what all commands of holdfast-backup work with on a node: the settings, the
// store, the server, Pacemaker, and the work directory.
package node
