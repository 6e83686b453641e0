package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"holdfast/agents/galera/files"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
)

// fakeFiles are the files of the node n.
type fakeFiles struct {
	s          *simulation
	n          *fakeNode
	redoLogDir string // in which the agent reads the redo log
}

// stall blocks until the end of ctx if the file system is stalled.
func (f *fakeFiles) stall(ctx context.Context) error {
	if !f.n.fileSystemStalled {
		return nil
	}
	<-ctx.Done()
	return fmt.Errorf("the file system of /var/lib/mysql does not answer: %w", ctx.Err())
}

func (f *fakeFiles) Grastate(ctx context.Context) ([]byte, error) {
	f.s.countCall()
	if err := f.stall(ctx); err != nil {
		return nil, err
	}
	if f.n.grastate == "" {
		return nil, fs.ErrNotExist
	}
	return []byte(f.n.grastate), nil
}

func (f *fakeFiles) SetSafeToBootstrap(ctx context.Context, state wsrep.Grastate) error {
	f.s.countCall()
	if err := f.stall(ctx); err != nil {
		return err
	}
	state.SafeToBootstrap = true
	f.n.writeGrastate(state)
	return nil
}

// DeleteTruncated counts its calls: only a start may call it, because it writes.
func (f *fakeFiles) DeleteTruncated(ctx context.Context) ([]string, error) {
	f.s.countCall()
	f.n.truncatedChecks++
	return nil, f.stall(ctx)
}

func (f *fakeFiles) Gvwstate(ctx context.Context) (wsrep.Gvwstate, error) {
	f.s.countCall()
	return wsrep.Gvwstate{OwnUUID: f.n.name, Members: f.n.gvwstate}, f.stall(ctx)
}

func (f *fakeFiles) HideGvwstate(ctx context.Context) error {
	f.s.countCall()
	f.n.gvwstate, f.n.hiddenGvwstate = nil, f.n.gvwstate
	return f.stall(ctx)
}

func (f *fakeFiles) RestoreGvwstate(ctx context.Context) error {
	f.s.countCall()
	f.n.gvwstate, f.n.hiddenGvwstate = f.n.hiddenGvwstate, nil
	return f.stall(ctx)
}

func (f *fakeFiles) DeleteGrastate(ctx context.Context) error {
	f.s.countCall()
	f.n.grastate = ""
	return f.stall(ctx)
}

// MoveDatadir leaves the node without data. It returns an error if datadir is a mount point, or if a part of the data is in
// another directory.
func (f *fakeFiles) MoveDatadir(ctx context.Context, binaryLog string, otherData []string) (string, error) {
	f.s.countCall()
	if len(otherData) > 0 {
		return "", errors.New("a part of the data is in " + otherData[0])
	}
	if f.n.mounted {
		return "", errors.New("rename: device or resource busy")
	}
	f.n.movedData, f.n.movedLogs, f.n.grastate, f.n.innodb = f.n.innodb, binaryLog, "", bootstrap.NoPosition()
	f.n.empty, f.n.diverged, f.n.databases, f.n.prepared = true, false, false, map[string]bool{}
	return "/var/lib/mysql.20261217T120000Z", f.stall(ctx)
}

func (f *fakeFiles) HasSystemTables() bool { return !f.n.empty }
func (f *fakeFiles) HasDatabases(ctx context.Context) (bool, error) {
	return f.n.databases, f.stall(ctx)
}
func (f *fakeFiles) DataState(ctx context.Context) (files.DataState, error) {
	return files.DataState{Size: 123_000_000 + f.n.received, Changed: f.n.dataChanged, HasSST: f.n.innodb.IsNone()}, f.stall(ctx)
}
func (f *fakeFiles) Free(directory string) (uint64, error) {
	if directory == "/var/lib/mysql-binlog" {
		return f.n.binaryLogSpace, nil
	}
	return f.n.freeSpace, nil
}

// Lock returns true if the test has set that another call of the agent has the lock.
func (f *fakeFiles) Lock() (bool, error) { f.s.countCall(); return f.n.locked, nil }

// LoadState returns what the agent saved with SaveState.
func (f *fakeFiles) LoadState() (string, error) { f.s.countCall(); return f.n.stateFile, nil }

// LastWrite returns when the server last wrote to its redo log. It returns an error if the agent reads the redo log in
// a wrong directory.
func (f *fakeFiles) LastWrite(context.Context) (time.Time, error) {
	if f.redoLogDir != f.n.redoLogDir {
		return time.Time{}, fs.ErrNotExist
	}
	return f.n.lastWrite, nil
}

// SaveState stores the text for LoadState. The simulation can kill the agent before and after the
// write: see countCall.
func (f *fakeFiles) SaveState(text string) error {
	f.s.countCall()
	if f.n.stateNotWritable {
		return errors.New("no space left on device")
	}
	f.n.stateFile = text
	f.s.countCall()
	return nil
}

func (f *fakeFiles) CacheOverflow(context.Context) (int64, error) { return f.n.cacheOverflow, nil }

// SetAside leaves the node without data, unless the test has set asideError.
func (f *fakeFiles) SetAside(_ context.Context, a files.Aside) (string, error) {
	f.s.countCall()
	f.n.checkDataAreFree("the move of the data")
	if f.n.asideError != "" {
		return "", errors.New(f.n.asideError)
	}
	if !f.n.empty {
		f.n.asideData = f.n.innodb
	}
	f.n.grastate, f.n.innodb, f.n.gvwstate = "", bootstrap.NoPosition(), nil
	f.n.empty, f.n.diverged, f.n.databases = true, false, false
	f.s.countCall()
	return "/var/lib/mysql/.holdfast-inconsistent.sst/holdfast-" + a.ID, nil
}

func (f *fakeFiles) ProtectCopies(context.Context, files.Aside) error { return nil }

func (f *fakeFiles) Reached(context.Context) bootstrap.Position { return f.n.reached }

func (f *fakeFiles) SetReached(_ context.Context, p bootstrap.Position) error {
	f.s.countCall()
	f.n.reached = p
	return nil
}

func (f *fakeFiles) IsFlushed(context.Context) bool { return !f.n.hasUnflushedSST }

func (f *fakeFiles) HasLostSST(context.Context) bool {
	return f.n.hasUnflushedSST && f.n.recoverAs != ""
}

func (f *fakeFiles) Flush([]string) error {
	f.n.hasUnflushedSST = false
	return nil
}
