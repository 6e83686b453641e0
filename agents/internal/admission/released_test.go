package admission

import (
	"errors"
	"os"
	"testing"
	"time"
)

// The samples are from a node without the floating IP. Never change them. An upgrade does not restart its server, so the
// operator's wsrep_sync_wait is only in these files.
func TestReleasedWaits(t *testing.T) {
	s, socket := Server{Directory: t.TempDir()}, t.TempDir()
	started := time.Unix(0, 1799489807316322814)
	err := os.CopyFS(s.Directory, os.DirFS("testdata/released/1cb452ee"))
	if err := errors.Join(err, os.Chtimes(socket, started, started), s.SetSocket(socket)); err != nil {
		t.Fatal(err)
	}
	if own, exists := s.readFile(ownValueFile); !s.HasWaits() || !exists || own != 0 {
		t.Errorf("the sessions wait: %v; the operator's value is %d, and exists: %v", s.HasWaits(), own, exists)
	}
}
