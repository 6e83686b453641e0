package files

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestFilesOfSST(t *testing.T) {
	f := &Files{Datadir: t.TempDir(), runDir: t.TempDir()}
	if f.HasLostSST(t.Context()) {
		t.Error("an empty datadir counts as the result of an SST")
	}
	for _, content := range []string{"received", ""} {
		received := t.TempDir()
		for _, name := range []string{"mysql/db.frm", "aria_log_control"} {
			file := filepath.Join(received, "file")
			if err := errors.Join(os.MkdirAll(f.path("mysql"), 0o700), os.WriteFile(file, []byte(content), 0o600), os.Rename(file, f.path(name))); err != nil {
				t.Fatal(err)
			}
		}
		if isFlushed, isLost := f.IsFlushed(t.Context()), f.HasLostSST(t.Context()); isFlushed || isLost != (content == "") {
			t.Errorf("files with %q: flushed is %v, lost is %v", content, isFlushed, isLost)
		}
		if err := f.Flush([]string{f.path("missing")}); err == nil || f.IsFlushed(t.Context()) {
			t.Errorf("a directory that cannot be flushed: %v, and the data count as flushed: %v", err, f.IsFlushed(t.Context()))
		}
		if err := f.Flush([]string{received}); err != nil || !f.IsFlushed(t.Context()) {
			t.Errorf("the data do not count as flushed: %v", err)
		}
	}
}
