package disktest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Content returns the names of the files in a directory, without those that begin with a dot; "missing" if there is no
// such directory.
func Content(t *testing.T, directory string) string {
	t.Helper()
	entries, err := os.ReadDir(directory)
	if os.IsNotExist(err) {
		return "missing"
	}
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return strings.Join(names, " ")
}

// Fill creates a directory with empty files.
func Fill(t *testing.T, directory string, names ...string) {
	t.Helper()
	if err := os.MkdirAll(directory, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(directory, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
