// Package badlink is the file with which holdfast-takeover.service tells the galera agent and the arbitrator that this
// node must stay out of Galera. internal/rules/link/DESIGN.md has the rules.
package badlink

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/internal/base/atomicfile"
)

const (
	file = lease.Directory + "/bad-link"
	// Lifetime is how long the file counts, so that a service that hangs or has ended keeps no node out.
	Lifetime = 5 * time.Second
)

// Write renews the reason for which the node stays out; "" ends this.
func Write(reason string) error {
	if reason != "" {
		return errors.Join(os.MkdirAll(lease.Directory, 0o755), atomicfile.ReplaceWithoutSync(file, []byte(reason), 0o644))
	}
	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Read returns the reason for which the node stays out; "" if it may join.
func Read() string {
	if info, err := os.Stat(file); err != nil || time.Since(info.ModTime()).Abs() > Lifetime {
		return ""
	}
	reason, _ := os.ReadFile(file) // it may just have been deleted
	return string(reason)
}
