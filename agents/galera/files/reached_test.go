package files

import (
	"testing"

	"holdfast/internal/rules/bootstrap"
)

func TestReached(t *testing.T) {
	f := &Files{stateDir: t.TempDir() + "/new"}
	known := bootstrap.Position{UUID: "5694331b-fa37-11f1-8568-829216aea80c", Seqno: 12}
	for _, p := range []bootstrap.Position{{}, known, {}} {
		if err := f.SetReached(t.Context(), p); err != nil || f.Reached(t.Context()) != p {
			t.Errorf("stored %v (%v), and read %v", p, err, f.Reached(t.Context()))
		}
	}
}
