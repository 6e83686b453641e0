package store

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/backup/catalog"
	"holdfast/internal/base/program"
)

// Read returns the catalog of the backups and binary logs in the store. Each snapshot of the store is either in the
// catalog, or among its unreadable ones. Snapshots never change, so a command reads them from the store itself only until
// they were all readable once, and afterwards from restic's cache.
func (s Store) Read(ctx context.Context) (catalog.Catalog, error) {
	return s.read(ctx, s.TrustsCache || s.currentSession().isVerified)
}

// ReadUncached is Read without restic's cache, which would hide that a snapshot has been damaged meanwhile.
func (s Store) ReadUncached(ctx context.Context) (catalog.Catalog, error) { return s.read(ctx, false) }

func (s Store) read(ctx context.Context, usesCache bool) (catalog.Catalog, error) {
	snapshots, unreadable, err := s.readSnapshots(ctx, usesCache)
	if err != nil {
		return catalog.Catalog{}, err
	}
	known := s.currentSession()
	known.snapshots, known.isVerified = len(snapshots), len(unreadable) == 0 && (known.isVerified || !usesCache)
	c := catalog.Read(snapshots, time.Now())
	for _, id := range unreadable {
		c.Unreadable = append(c.Unreadable, "restic cannot read the file snapshots/"+id)
	}
	return c, nil
}

// readSnapshots returns the snapshots, and the IDs of those that restic cannot read.
//
// If a snapshot is damaged, or the connection breaks, "restic snapshots" leaves snapshots out, writes a line to
// standard error, and exits with 0. Such a line can also be the banner of ssh, so the answer is then compared with the
// files in the store. Other nodes add and delete snapshots meanwhile, so only one that is missing twice is unreadable.
func (s Store) readSnapshots(ctx context.Context, usesCache bool) (snapshots []catalog.Snapshot, unreadable []string, err error) {
	args := []string{"snapshots", "--json", "--no-lock", "--no-cache=" + strconv.FormatBool(!usesCache)}
	for previous := []string(nil); ; previous = unreadable {
		a, err := s.restic(ctx, args...)
		if err != nil {
			return nil, nil, s.explain(newAccessError(a, err))
		}
		snapshots = nil
		if err := json.Unmarshal([]byte(a.output), &snapshots); err != nil {
			return nil, nil, fmt.Errorf("read the snapshot list from restic: %w", err)
		}
		if len(a.messages) == 0 {
			return snapshots, nil, nil
		}
		files, err := s.restic(ctx, "list", "snapshots", "--no-lock")
		if err != nil {
			return nil, nil, s.explain(newAccessError(files, err))
		}
		isListed := map[string]bool{}
		for _, snapshot := range snapshots {
			isListed[snapshot.ID] = true
		}
		unreadable = slices.DeleteFunc(strings.Fields(files.output), func(id string) bool { return isListed[id] })
		switch {
		case slices.ContainsFunc(unreadable, func(id string) bool { return !slices.Contains(previous, id) }):
		case len(unreadable) > 0 && a.mentions("could not load snapshots"): // the listing has failed, and not a file
			return nil, nil, s.explain(accessError{error: fmt.Errorf("restic: %s", a.messages[len(a.messages)-1])})
		default:
			return snapshots, unreadable, nil
		}
	}
}

// manySnapshots is more than three nodes archive in the time for which all archives are kept.
const manySnapshots = 2000

// The commands of restic that load all files of a kind.
const (
	loadSnapshots = "snapshots --json"
	loadIndexes   = "list blobs"
)

// fillCache runs each of these commands once, to load the files of a store with many snapshots into restic's cache. The
// commands that move data need them, but have few connections.
func (s Store) fillCache(ctx context.Context, commands ...string) {
	for _, command := range commands {
		if known := s.currentSession(); known.snapshots > manySnapshots && !slices.Contains(known.cached, command) {
			known.cached = append(known.cached, command)
			// The next command reports an error.
			_, _ = s.run(ctx, program.Program{Command: strings.Fields(command + " --no-lock"), Stdout: io.Discard})
		}
	}
}

// File is a file in a snapshot.
type File struct {
	Type     string    `json:"type"`
	Name     string    `json:"name"`
	Path     string    `json:"path"`
	Modified time.Time `json:"mtime"`
}

// ListFiles lists the files of a snapshot, without those in its directories.
func (s Store) ListFiles(ctx context.Context, snapshot string) (files []File, err error) {
	err = s.repeat(ctx, func(ctx context.Context) error {
		a, err := s.restic(ctx, "ls", "--json", "--no-lock", snapshot)
		if err != nil {
			return err
		}
		// restic 0.14 exits with 0 if it cannot read the snapshot. No snapshot of this program is empty.
		if files, err = parseFiles(a.output); err == nil && len(files) == 0 {
			err = fmt.Errorf("restic lists no file in the snapshot %.8s: %s", snapshot, strings.Join(a.messages, "; "))
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read from the backup store %s: %w", s.Location(), err)
	}
	return files, nil
}

// parseFiles returns the files of the top directory in the output of "restic ls --json".
func parseFiles(output string) ([]File, error) {
	var files []File
	for line := range strings.Lines(output) {
		var f File
		if err := json.Unmarshal([]byte(line), &f); err != nil {
			return nil, fmt.Errorf("read the file list from restic: %w", err)
		}
		if f.Type == "file" && strings.Count(f.Path, "/") <= 1 {
			files = append(files, f)
		}
	}
	return files, nil
}
