package files

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"

	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/stall"
	"holdfast/internal/rules/bootstrap"
)

// stateDir has what must outlast a reboot, and must not go back in time with the volume of datadir.
const stateDir = "/var/lib/holdfast-agents"

func (f *Files) reachedFile() string {
	return filepath.Join(cmp.Or(f.stateDir, stateDir), "galera-position")
}

// Reached returns the position of the last SetReached; the zero value if there is none, or if it cannot be read.
func (f *Files) Reached(ctx context.Context) bootstrap.Position {
	text, _ := stall.ReadFile(ctx, f.reachedFile())
	p, _ := bootstrap.ParsePosition(strings.TrimSpace(string(text)))
	return p
}

// SetReached stores a position that the data have reached. If it is not known, SetReached deletes the stored one.
func (f *Files) SetReached(ctx context.Context, p bootstrap.Position) error {
	path := f.reachedFile()
	return stall.Do(ctx, path, func() error {
		if !p.IsKnown() {
			return RemoveIfExists(path)
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		return atomicfile.Replace(path, []byte(p.String()+"\n"), 0o644, nil)
	})
}
