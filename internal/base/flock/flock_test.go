package flock

import (
	"errors"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "lock")
	synctest.Test(t, func(t *testing.T) {
		if IsLocked(path) {
			t.Error("a missing file is locked")
		}
		first, err := Open(path, 0)
		if err != nil || !IsLocked(path) {
			t.Fatalf("the file is not locked: %v", err)
		}
		time.AfterFunc(2*time.Second, func() { first.Close() })
		for _, patience := range []time.Duration{0, time.Second} {
			if _, err := Open(path, patience); !errors.Is(err, ErrLocked) {
				t.Errorf("after %v: got %v, want ErrLocked", patience, err)
			}
		}
		second, err := Open(path, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if second.Close(); IsLocked(path) {
			t.Error("the lock outlasts its file")
		}
	})
}
