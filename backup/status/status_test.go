package status

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"holdfast/backup/disk"
	"holdfast/backup/node/nodetest"
	"holdfast/internal/rules/backupstatus"
)

func TestStatusFileContainsProblem(t *testing.T) {
	h, _ := nodetest.NewHost(t, `echo "connection refused" >&2; exit 1`)
	path := h.StateFile("status.json")
	if err := disk.WriteJSON(path, backupstatus.Status{Newest: "a"}, 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := (Reporter{Host: h}).WriteStatus(t.Context(), errors.New("no space")); err != nil {
		t.Fatal(err)
	}
	var s backupstatus.Status
	text, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(text, &s) != nil || s.Newest != "a" || s.Problem != "no space" || !s.Checked.IsZero() {
		t.Errorf("%v: %s", err, text)
	}
}
