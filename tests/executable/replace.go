package executable

import (
	"os"
	"path/filepath"
	"testing"
)

// Replace makes the test run a shell script instead of a program.
func Replace(t *testing.T, name, script string) {
	t.Helper()
	dir := t.TempDir()
	Write(t, filepath.Join(dir, name), "#!/bin/sh\n"+script+"\n")
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}
