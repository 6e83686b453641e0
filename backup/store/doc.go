// Package store reads and writes the backup store, which is a repository of restic.
package store
