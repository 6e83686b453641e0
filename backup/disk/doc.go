// Package disk watches the free space of file systems, and writes the files that outlive a run.
package disk
