package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/stall"
)

// A state transfer deletes everything in the directories of the server, except some names: the suffix .sst with
// mariabackup (cpat in wsrep_sst_mariabackup), and .snapshot with rsync (FILTER in wsrep_sst_rsync).
const (
	sstDirectory     = ".sst" // into which mariabackup receives the data
	asideDirectory   = ".holdfast-inconsistent.sst"
	rsyncSpared      = ".snapshot"
	lostAndFoundName = "lost+found"
)

// AsideDirectory returns the name of the directory in datadir that has the data of [Files.SetAside]. The server must
// ignore it. method is wsrep_sst_method.
func AsideDirectory(method string) string {
	if strings.HasPrefix(method, "rsync") {
		return rsyncSpared
	}
	return asideDirectory
}

// isKeptBySST reports whether a name in datadir is none of the server's data.
func isKeptBySST(name string) bool {
	return slices.Contains([]string{rsyncSpared, lostAndFoundName, "galera.cache"}, name) || slices.Contains([]string{".sst", ".pem", ".err"}, filepath.Ext(name))
}

// Aside describes the data that [Files.SetAside] moves.
type Aside struct {
	ID        string   // names this copy
	Method    string   // wsrep_sst_method
	BinaryLog string   // the path of the binary logs without their numbers; "": none outside of datadir
	OtherData []string // directories outside of datadir with files of InnoDB or Aria
}

// copyPrefix begins the name of each copy. Other programs have their own directories in .snapshot.
const copyPrefix = "holdfast-"

// SetAside moves the data into a subdirectory of their own directory, so that it also works on a volume of their own, and
// returns the one in datadir. Earlier copies stay. It changes nothing if a disk would have no space for the new
// data. After an interruption, a call with the same ID moves the rest.
func (f *Files) SetAside(ctx context.Context, a Aside) (string, error) {
	return stall.Get(ctx, f.Datadir, func() (string, error) {
		sources, err := f.listData(a)
		if err != nil {
			return "", err
		}
		if err := f.requireSpaceBeside(sources, a); err != nil {
			return "", err
		}
		for directory, paths := range sources {
			if err := moveInto(directory, a.target(""), paths); err != nil {
				return "", err
			}
		}
		return a.target(f.Datadir), nil
	})
}

// target returns the directory for the files of a directory.
func (a Aside) target(directory string) string {
	return filepath.Join(directory, AsideDirectory(a.Method), copyPrefix+a.ID)
}

// ProtectCopies moves the copies of [Files.SetAside] that were made for another method than a.Method, whose next SST
// would delete them.
func (f *Files) ProtectCopies(ctx context.Context, a Aside) error {
	return stall.Do(ctx, f.Datadir, func() error {
		directories := append([]string{f.Datadir}, a.OtherData...)
		if a.BinaryLog != "" {
			directories = append(directories, filepath.Dir(a.BinaryLog))
		}
		exposed, spared := rsyncSpared, AsideDirectory(a.Method)
		if spared == rsyncSpared {
			exposed = asideDirectory
		}
		var err error
		for _, directory := range directories {
			entries, _ := os.ReadDir(filepath.Join(directory, exposed)) // it is normally missing
			var copies []string
			for _, entry := range entries {
				if strings.HasPrefix(entry.Name(), copyPrefix) {
					copies = append(copies, filepath.Join(directory, exposed, entry.Name()))
				}
			}
			if len(copies) > 0 {
				err = errors.Join(err, moveInto(directory, spared, copies))
			}
		}
		return err
	})
}

// listData returns the paths of the data, by their directory.
func (f *Files) listData(a Aside) (map[string][]string, error) {
	sources := map[string][]string{}
	base, logs, err := f.findBinaryLogs(a.BinaryLog)
	if err != nil {
		return nil, err
	}
	if base != "" {
		sources[filepath.Dir(base)] = logs
	}
	for _, directory := range append([]string{f.Datadir}, a.OtherData...) {
		entries, err := os.ReadDir(directory)
		if err != nil {
			return nil, err
		}
		sources[directory] = nil
		for _, entry := range entries {
			if !isKeptBySST(entry.Name()) {
				sources[directory] = append(sources[directory], filepath.Join(directory, entry.Name()))
			}
		}
	}
	return sources, nil
}

// requireSpaceBeside returns an error if a disk has no space for new data of the same size.
func (f *Files) requireSpaceBeside(sources map[string][]string, a Aside) error {
	needed, directories := map[uint64]int64{}, map[uint64]string{} // by device
	for directory, paths := range sources {
		var st syscall.Stat_t
		if err := syscall.Stat(directory, &st); err != nil {
			return fmt.Errorf("read %s: %w", directory, err)
		}
		needed[st.Dev] += totalSize(paths) + totalSize([]string{a.target(directory)})
		directories[st.Dev] = directory
	}
	for device, size := range needed {
		free, err := f.Free(directories[device])
		if err != nil {
			return err
		}
		if size > int64(free) {
			return fmt.Errorf("%s needs %d MB more space", directories[device], (size-int64(free))>>20+1)
		}
	}
	return nil
}

// totalSize returns the bytes of the files at and below the paths.
func totalSize(paths []string) (size int64) {
	for _, path := range paths {
		_ = filepath.Walk(path, func(_ string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode().IsRegular() {
				size += info.Size()
			}
			return nil
		})
	}
	return size
}

// moveInto moves paths below a directory into its subdirectory target. The new directories get the owner of the
// directory, because mariabackup fails on one that it cannot list.
func moveInto(directory, target string, paths []string) error {
	var owner syscall.Stat_t
	if err := syscall.Stat(directory, &owner); err != nil {
		return fmt.Errorf("read %s: %w", directory, err)
	}
	// The server's user owns the directory, and must not redirect root with a link.
	root, err := os.OpenRoot(directory)
	if err != nil {
		return err
	}
	defer root.Close()
	uid, gid := int(owner.Uid), int(owner.Gid)
	err = errors.Join(root.MkdirAll(target, 0o700), root.Lchown(filepath.Dir(target), uid, gid), root.Lchown(target, uid, gid))
	for _, path := range paths {
		from, _ := filepath.Rel(directory, path) // both are absolute
		to := filepath.Join(target, filepath.Base(path))
		// After an interruption, a run of the server can have created a file again.
		if _, missing := root.Lstat(to); err == nil && missing != nil {
			err = root.Rename(from, to)
		}
	}
	if err != nil {
		return fmt.Errorf("move the data of %s: %w", directory, err)
	}
	return atomicfile.SyncDirectory(directory)
}
