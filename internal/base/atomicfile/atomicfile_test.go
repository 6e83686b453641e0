package atomicfile_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"holdfast/internal/base/atomicfile"
)

// TestReplace: the new file has the given mode whatever the umask is, and no temporary file is left.
func TestReplace(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "a")
	for name, replace := range map[string]func() error{
		"synced":   func() error { return atomicfile.Replace(path, []byte("synced"), 0o666, nil) },
		"unsynced": func() error { return atomicfile.ReplaceWithoutSync(path, []byte("unsynced"), 0o666) },
	} {
		if err := errors.Join(os.WriteFile(path, []byte("old"), 0o600), replace()); err != nil {
			t.Fatal(err)
		}
		content, err := os.ReadFile(path)
		if err != nil || string(content) != name {
			t.Errorf("%s: the file contains %q (%v)", name, content, err)
		}
		if info, err := os.Stat(path); err != nil || info.Mode() != 0o666 {
			t.Errorf("%s: %v (%v)", name, info.Mode(), err)
		}
	}
	checkOnlyFile(t, dir)
}

// TestReplaceFails: after an error, no temporary file is left. A repeated error has the same text.
func TestReplaceFails(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "directory")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		err := atomicfile.Replace(path, nil, 0o600, nil)
		if want := "replace " + path + ": file exists"; err == nil || err.Error() != want || !errors.Is(err, fs.ErrExist) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	checkOnlyFile(t, dir)
	missing := filepath.Join(dir, "missing", "a")
	if err := atomicfile.Replace(missing, nil, 0o600, nil); !errors.Is(err, syscall.ENOENT) {
		t.Errorf("in a missing directory: %v", err)
	}
}

// checkOnlyFile checks that a directory has one entry.
func checkOnlyFile(t *testing.T, dir string) {
	t.Helper()
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("the directory has %v (%v), want one entry", entries, err)
	}
}
