package files

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"holdfast/agents/internal/disk"
	"holdfast/internal/base/stall"
	"holdfast/internal/rules/wsrep"
)

// DataState shows whether a state transfer makes progress. Files that the joining server itself writes
// do not count: those with the write-sets that it buffers.
type DataState struct {
	Size    int64     // of the files in datadir, in bytes
	Changed time.Time // the last change of one of them
	// HasSST: the data are being replaced. Otherwise they are those from before the join.
	HasSST bool
}

// DataState returns the total size of the files in datadir, and the time of their last change. Files
// that vanish meanwhile do not count. The only error is the end of ctx.
func (f *Files) DataState(ctx context.Context) (DataState, error) {
	return stall.Get(ctx, f.Datadir, func() (DataState, error) { return f.readDataState(), nil })
}

// readDataState returns the size and the last change of the files in datadir, also of databases that
// are symbolic links. Unlike the method DataState, it has no timeout.
func (f *Files) readDataState() DataState {
	var state DataState
	add := func(_ string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil //nolint:nilerr // a file of a transfer under way may vanish
		}
		if entry.IsDir() && isKeptBySST(entry.Name()) && entry.Name() != sstDirectory {
			return fs.SkipDir
		}
		buffer := entry.Name() == "galera.cache" || strings.HasPrefix(entry.Name(), disk.CachePagePrefix)
		if info, err := entry.Info(); err == nil && info.Mode().IsRegular() && !buffer {
			state.Size += info.Size()
			if info.ModTime().After(state.Changed) {
				state.Changed = info.ModTime()
			}
		}
		return nil
	}
	directories := []string{f.Datadir}
	entries, _ := os.ReadDir(f.Datadir)
	for _, entry := range entries {
		if entry.Type() == fs.ModeSymlink {
			directories = append(directories, f.path(entry.Name()))
		}
	}
	// Galera marks the data as incomplete before an SST.
	text, _ := os.ReadFile(f.path("grastate.dat"))
	grastate, err := wsrep.ParseGrastate(text)
	state.HasSST = err != nil || grastate.Position.IsNone()
	for _, directory := range directories {
		_ = filepath.WalkDir(directory+"/", add) // without the slash, WalkDir does not follow a link
	}
	return state
}
