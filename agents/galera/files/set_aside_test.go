package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// createFiles creates empty files below root.
func createFiles(t *testing.T, root, names string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// listFiles returns the files below root.
func listFiles(t *testing.T, root string) string {
	t.Helper()
	var names []string
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			names = append(names, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(strings.Join(names, " "), asideDirectory, "A")
}

func TestSetAside(t *testing.T) {
	for _, test := range []struct{ name, method, files, want string }{
		{"all directories", "mariabackup",
			"mysql/shop/t.ibd mysql/grastate.dat mysql/key.pem mysql/lost+found/x log/bin.000001 log/other redo/ib_logfile0",
			"log/A/holdfast-2/bin.000001 log/other mysql/A/holdfast-2/grastate.dat mysql/A/holdfast-2/shop/t.ibd mysql/key.pem mysql/lost+found/x redo/A/holdfast-2/ib_logfile0"},
		{"earlier copies stay", "rsync",
			"mysql/ibdata1 mysql/" + asideDirectory + "/holdfast-0/a mysql/.snapshot/holdfast-1/b mysql/.snapshot/daily/c log/other redo/.snapshot/x",
			"log/other mysql/A/holdfast-0/a mysql/.snapshot/daily/c mysql/.snapshot/holdfast-1/b mysql/.snapshot/holdfast-2/ibdata1 redo/.snapshot/x"},
		{"a kept file is not replaced", "mariabackup",
			"mysql/ibdata1 mysql/" + asideDirectory + "/holdfast-2/ibdata1 log/other redo/r.pem",
			"log/other mysql/A/holdfast-2/ibdata1 mysql/ibdata1 redo/r.pem"},
		{"after an interruption", "mariabackup",
			"mysql/ibdata1 mysql/" + asideDirectory + "/holdfast-2/grastate.dat log/other redo/r.pem",
			"log/other mysql/A/holdfast-2/grastate.dat mysql/A/holdfast-2/ibdata1 redo/r.pem"},
	} {
		root := t.TempDir()
		createFiles(t, root, test.files)
		f := &Files{Datadir: root + "/mysql"}
		for range 2 {
			_, err := f.SetAside(t.Context(), Aside{ID: "2", Method: test.method, BinaryLog: root + "/log/bin", OtherData: []string{root + "/redo"}})
			if got := listFiles(t, root); err != nil || got != test.want {
				t.Errorf("%s: %v; the files are\n%s\nwant\n%s", test.name, err, got, test.want)
			}
		}
	}
}

func TestProtectCopies(t *testing.T) {
	root := t.TempDir()
	createFiles(t, root, "mysql/ibdata1 mysql/"+asideDirectory+"/holdfast-0/a mysql/.snapshot/holdfast-1/b mysql/.snapshot/daily/c log/"+asideDirectory+"/holdfast-0/d")
	for _, test := range []struct{ method, want string }{
		{"rsync", "log/.snapshot/holdfast-0/d mysql/.snapshot/daily/c mysql/.snapshot/holdfast-0/a mysql/.snapshot/holdfast-1/b mysql/ibdata1"},
		{"mariabackup", "log/A/holdfast-0/d mysql/A/holdfast-0/a mysql/A/holdfast-1/b mysql/.snapshot/daily/c mysql/ibdata1"},
	} {
		err := (&Files{Datadir: root + "/mysql"}).ProtectCopies(t.Context(), Aside{Method: test.method, BinaryLog: root + "/log/bin"})
		if got := listFiles(t, root); err != nil || got != test.want {
			t.Errorf("%s: %v; the files are\n%s\nwant\n%s", test.method, err, got, test.want)
		}
	}
}

// The file is sparse.
func TestSetAsideWithoutSpace(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	const files = asideDirectory + "/holdfast-1/old ibdata1"
	createFiles(t, f.Datadir, files)
	free, err := f.Free(f.Datadir)
	if err := errors.Join(err, os.Truncate(f.path("ibdata1"), int64(free/3*4))); err != nil {
		t.Fatal(err)
	}
	_, err = f.SetAside(t.Context(), Aside{ID: "2"})
	if got := listFiles(t, f.Datadir); err == nil || !strings.Contains(err.Error(), "MB more space") || got != "A/holdfast-1/old ibdata1" {
		t.Errorf("%v; the files are %s", err, got)
	}
}
