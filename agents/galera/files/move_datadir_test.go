package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The data of a node that joins with an SST must be kept. The SST also deletes the binary logs outside of datadir.
func TestMoveDatadir(t *testing.T) {
	longName := strings.Repeat("x", 245) // too long for a subdirectory with the time
	for _, test := range []struct {
		name, binaryLog string
		files, want     string // T is the time
	}{
		{"no binary logs", "", "mysql/ibdata1", "mysql.T/ibdata1"},
		{"binary logs in datadir", "mysql/bin", "mysql/bin.000001", "mysql.T/bin.000001"},
		{"binary logs outside", "log/bin", "log/bin.000001 log/bin.index log/error.log mysql/ibdata1", "log/bin-T/bin.000001 log/bin-T/bin.index log/error.log mysql.T/ibdata1"},
		{"extension in log_bin", "log/bin.log", "log/bin.000001 mysql/ibdata1", "log/bin-T/bin.000001 mysql.T/ibdata1"},
		{"binary logs that cannot be moved", "log/" + longName, "log/" + longName + ".000001 mysql/ibdata1", "log/" + longName + ".000001 mysql/ibdata1"},
	} {
		root := t.TempDir()
		for file := range strings.FieldsSeq(test.files) {
			path := filepath.Join(root, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		binaryLog := test.binaryLog
		if binaryLog != "" {
			binaryLog = filepath.Join(root, binaryLog)
		}
		f := &Files{Datadir: filepath.Join(root, "mysql")}
		oldData, err := f.MoveDatadir(t.Context(), binaryLog, nil)
		var files []string
		walkErr := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				files = append(files, strings.TrimPrefix(path, root+"/"))
			}
			return err
		})
		got := strings.Join(files, " ")
		if err == nil {
			got = strings.ReplaceAll(got, strings.TrimPrefix(oldData, f.Datadir+"."), "T")
		}
		if walkErr != nil || got != test.want || (err != nil) != (test.files == test.want) {
			t.Errorf("%s: %v, %v; the files are now\n%s\nwant\n%s", test.name, err, walkErr, got, test.want)
		}
		if _, err := os.Stat(f.Datadir); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

// datadir is a symbolic link to a directory on another disk. The data must stay on that disk, which must have space for an
// SST, and the binary logs in datadir must not be moved twice.
func TestMoveLinkedDatadir(t *testing.T) {
	root := t.TempDir()
	disk, f := filepath.Join(root, "disk"), &Files{Datadir: filepath.Join(root, "mysql")}
	binaryLog := filepath.Join(disk, "bin.000001")
	if err := errors.Join(os.Mkdir(disk, 0o700), os.Symlink(disk, f.Datadir), os.WriteFile(binaryLog, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	oldData, err := f.MoveDatadir(t.Context(), filepath.Join(disk, "bin"), nil)
	if err != nil || !strings.HasPrefix(oldData, disk+".") {
		t.Fatalf("%q, %v; want another name beside %s", oldData, err, disk)
	}
	if _, err := os.Stat(filepath.Join(oldData, "bin.000001")); err != nil {
		t.Error(err)
	}
	if target, err := os.Readlink(f.Datadir); err != nil || target != disk {
		t.Errorf("datadir is a link to %q, %v", target, err)
	}
	free, err := f.Free(disk)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.WriteFile(f.path("ibdata1"), nil, 0o600), os.Truncate(f.path("ibdata1"), int64(free/3*4))); err != nil {
		t.Fatal(err)
	}
	if _, err := f.MoveDatadir(t.Context(), "", nil); err == nil || !strings.Contains(err.Error(), "MB are needed") {
		t.Errorf("%v; want an error about the space", err)
	}
}

// The disk has space for a second copy of the data or of the binary logs, but not of both. The server would fill it days
// after the SST. The files are sparse.
func TestMoveDatadirWithoutSpace(t *testing.T) {
	root := t.TempDir()
	f := &Files{Datadir: filepath.Join(root, "mysql")}
	free, err := f.Free(root)
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{"mysql/ibdata1", "log/bin.000001"} {
		path := filepath.Join(root, file)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600), os.Truncate(path, int64(free/3*2))); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := f.MoveDatadir(t.Context(), filepath.Join(root, "log/bin"), nil); err == nil || !strings.Contains(err.Error(), "MB are needed") {
		t.Errorf("%v; want an error about the space", err)
	}
	if _, err := os.Stat(f.path("ibdata1")); err != nil {
		t.Error(err)
	}
}

// Without the redo log, the data lack the last writes. So datadir must keep its name if the redo log is in another directory,
// where the SST would delete it.
func TestMoveDatadirWithRedoLogElsewhere(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	if err := os.WriteFile(f.path("ibdata1"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := f.MoveDatadir(t.Context(), "", []string{"/ssd/redo"})
	if want := "move the files out of " + f.Datadir + " and /ssd/redo"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("%v; want an error that ends with %q", err, want)
	}
	if _, err := os.Stat(f.path("ibdata1")); err != nil {
		t.Error(err)
	}
}
