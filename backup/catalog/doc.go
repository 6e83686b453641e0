// Package catalog decides about backups: which ones the store has, whether the next one is due and
// of which kind, which node makes it, which ones may be deleted, and how a point in time is
// reached.
//
// Everything that is known of a backup is in the tags of its snapshot in the restic repository. So
// a list of snapshots is the whole input, and there is no other record that could differ from it.
//
// The package does no I/O and reads no clock.
package catalog
