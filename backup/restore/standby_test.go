package restore

import (
	"testing"

	"holdfast/backup/datadir"
	"holdfast/backup/disk/disktest"
)

// preparedRestore makes the data "second" ready, and returns the command that continues their restore.
func preparedRestore(t *testing.T, h Restorer, kind datadir.Kind, first datadir.Restoration) func(Restorer) error {
	t.Helper()
	r := testRestoration(h, "second", &first)
	r.Kind = kind
	disktest.Fill(t, r.Replacements[0].New, "second")
	if err := h.SaveRestoration(r); err != nil {
		t.Fatal(err)
	}
	return func(h Restorer) error { return h.restoreData(t.Context(), kind, Options{Yes: true}) }
}

// TestSettingOfOperator: a restore and its undo end their own standby or target role, but not that of the operator. Only a
// cluster whose data were replaced always starts.
func TestSettingOfOperator(t *testing.T) {
	for _, test := range []struct {
		name     string
		kind     datadir.Kind
		killedAt string // of the restore; "": it ends
		next     string // the command after the restore
		isKept   bool
	}{
		{"node, before the stop", datadir.ThisNode, "nodes", "undo", true},
		{"node, nothing replaced", datadir.ThisNode, "stop", "undo", true},
		{"node, continued", datadir.ThisNode, "stop", "restore", true},
		{"node, replaced", datadir.ThisNode, "the replaced content of", "undo", true},
		{"node, finished and undone", datadir.ThisNode, "", "undo", true},
		{"cluster, nothing replaced", datadir.WholeCluster, "stop", "undo", true},
		{"cluster, continued", datadir.WholeCluster, "stop", "restore", false},
		{"cluster, replaced", datadir.WholeCluster, "the replaced content of", "undo", false},
	} {
		for _, wasDisabled := range []bool{true, false} {
			h, c, first := restoredHost(t)
			c.Online[0].Promoted, c.Disabled = test.kind == datadir.ThisNode, wasDisabled
			restore := preparedRestore(t, h, test.kind, first)
			if test.killedAt == "" {
				checkData(t, h, test.name, "second", restore(h))
			} else {
				killAt(t, h, c, test.killedAt, restore)
			}
			if test.next == "restore" {
				checkData(t, h, test.name, "second", restore(h))
			} else {
				checkData(t, h, test.name, "first", h.Undo(t.Context(), true))
			}
			if want := wasDisabled && test.isKept; c.Disabled != want {
				t.Errorf("%s, disabled before: %v; disabled afterwards: %v, want %v", test.name, wasDisabled, c.Disabled, want)
			}
		}
	}
}

// TestStandbyAfterRestore: the standby of a finished restore has ended, so a later one is that of the operator.
func TestStandbyAfterRestore(t *testing.T) {
	h, c, _ := restoredHost(t)
	c.Disabled = true
	checkData(t, h, "after undo", "original", h.Undo(t.Context(), true))
	if !c.Disabled {
		t.Error("undo has ended the standby")
	}
}
