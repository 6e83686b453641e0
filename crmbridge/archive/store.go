package archive

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/atomicfile"
)

const (
	// keptDays is enough for the running month and the 13 before it, in each time zone. Only days with a part count, so a
	// clock that jumps ahead deletes no history.
	keptDays = 435
	// keptBytes protects the disk from a cluster that fails over every minute for months.
	keptBytes = 1 << 30
	// markFile has the time before which the store has all that this node's journal has.
	markFile = "journal-read-until"
)

// Store is the directory with the parts of all nodes.
type Store string

// In returns the store in the state directory of the daemon.
func In(state string) Store { return Store(filepath.Join(state, "records")) }

func (s Store) path(n Name) string { return filepath.Join(string(s), string(n)) }

// entries returns the files of the directory; none if it is missing.
func (s Store) entries() ([]os.DirEntry, error) {
	entries, err := os.ReadDir(string(s))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

// List returns the highest version of each part, the oldest part first.
func (s Store) List() ([]Name, error) {
	entries, err := s.entries()
	var names []Name
	for _, e := range entries {
		if n := Name(e.Name()); n.isValid() {
			names = append(names, n)
		}
	}
	return slices.Sorted(maps.Values(newIndex(names))), err
}

// Get reads a part, in a higher version if the file has just been replaced.
func (s Store) Get(n Name) (File, error) {
	content, err := os.ReadFile(s.path(n))
	if errors.Is(err, fs.ErrNotExist) {
		names, _ := s.List()
		if newer := newIndex(names)[n.key()]; newer != "" && newer.version() > n.version() {
			return s.Get(newer)
		}
	}
	return File{n, content}, err
}

// Put writes files to the disk in this order, and then removes their lower versions.
func (s Store) Put(files ...File) error {
	var names []Name
	for _, f := range files {
		if err := s.write(f.Name, f.Content); err != nil {
			return err
		}
		names = append(names, f.Name)
	}
	written := newIndex(names)
	entries, err := s.entries()
	for _, e := range entries {
		if n := Name(e.Name()); n.isValid() && !written.lacks(n) && written[n.key()] != n {
			err = errors.Join(err, remove(s.path(n)))
		}
	}
	return err
}

// write replaces a file. The group may read it, like the state directory.
func (s Store) write(n Name, content []byte) error {
	if err := os.Mkdir(string(s), 0o750); err == nil {
		err = errors.Join(os.Chmod(string(s), 0o750), atomicfile.SyncDirectory(filepath.Dir(string(s)))) //nolint:gosec // despite the umask
		if err != nil {
			return err
		}
	} else if !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := atomicfile.Replace(s.path(n), content, 0o640, nil); err != nil {
		return err
	}
	return atomicfile.SyncDirectory(string(s))
}

func remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Prune removes the oldest days beyond the limits, and what a power cut has left of a write. It returns the date before
// which there is no room for parts; "" if the store is not full.
func (s Store) Prune(now time.Time) (since string, err error) {
	return s.prune(now, keptDays, keptBytes)
}

func (s Store) prune(now time.Time, maxDays int, maxBytes int64) (since string, _ error) {
	entries, err := s.entries()
	names, _ := s.List()
	highest, days, size := newIndex(names), 0, int64(0)
	isFull := func() bool { return days >= maxDays || size >= maxBytes }
	for _, e := range slices.Backward(entries) {
		n := Name(e.Name())
		info, infoErr := e.Info()
		switch {
		case infoErr != nil: // it has just been replaced
		case strings.HasPrefix(e.Name(), ".") && now.Sub(info.ModTime()) > time.Hour:
			err = errors.Join(err, remove(s.path(n)))
		case !n.isValid():
		case n.day() != since && isFull(), !highest.lacks(n) && highest[n.key()] != n:
			err = errors.Join(err, remove(s.path(n)))
		default:
			if size += info.Size(); n.day() != since {
				since, days = n.day(), days+1
			}
		}
	}
	if !isFull() {
		since = ""
	}
	return since, err
}

// JournalReadUntil returns the time before which the store has all that this node's journal has; zero if there is none.
func (s Store) JournalReadUntil() time.Time {
	text, _ := os.ReadFile(s.path(markFile)) // then the whole journal is read again
	until, _ := time.Parse(time.RFC3339Nano, strings.TrimSpace(string(text)))
	return until
}

// SetJournalReadUntil sets the result of [Store.JournalReadUntil].
func (s Store) SetJournalReadUntil(until time.Time) error {
	return s.write(markFile, []byte(until.UTC().Format(time.RFC3339Nano)+"\n"))
}

// Summary describes a store.
type Summary struct {
	FirstDay string    // "" if there is no part
	Saved    time.Time // when a file was last written
	Damaged  []string  // paths
}

// Summarize reads all files, and tests their checksums.
func (s Store) Summarize() (Summary, error) {
	names, err := s.List()
	if err != nil || len(names) == 0 {
		return Summary{}, err
	}
	sum := Summary{FirstDay: names[0].day()}
	for _, n := range names {
		f, err := s.Get(n)
		if err != nil {
			return sum, fmt.Errorf("read the kept records: %w", err)
		}
		if _, err := f.unpack(); err != nil {
			sum.Damaged = append(sum.Damaged, s.path(f.Name))
		}
		if info, err := os.Stat(s.path(f.Name)); err == nil && info.ModTime().After(sum.Saved) {
			sum.Saved = info.ModTime()
		}
	}
	return sum, nil
}
