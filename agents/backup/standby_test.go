package main

import "testing"

// preparedRestore makes the data "second" ready, and returns the command that continues their restore.
func preparedRestore(t *testing.T, h host, kind restoreKind, first restoration) func(host) error {
	t.Helper()
	r := testRestoration(h, "second", &first)
	r.Kind = kind
	fill(t, r.Replacements[0].New, "second")
	if err := h.saveRestoration(r); err != nil {
		t.Fatal(err)
	}
	return func(h host) error { return h.restoreData(t.Context(), kind, restoreOptions{yes: true}) }
}

// TestSettingOfOperator: a restore and its undo end their own standby or target role, but not that of the operator. Only a
// cluster whose data were replaced always starts.
func TestSettingOfOperator(t *testing.T) {
	for _, test := range []struct {
		name     string
		kind     restoreKind
		killedAt string // of the restore; "": it ends
		next     string // the command after the restore
		isKept   bool
	}{
		{"node, before the stop", thisNode, "nodes", "undo", true},
		{"node, nothing replaced", thisNode, "stop", "undo", true},
		{"node, continued", thisNode, "stop", "restore", true},
		{"node, replaced", thisNode, "the replaced content of", "undo", true},
		{"node, finished and undone", thisNode, "", "undo", true},
		{"cluster, nothing replaced", wholeCluster, "stop", "undo", true},
		{"cluster, continued", wholeCluster, "stop", "restore", false},
		{"cluster, replaced", wholeCluster, "the replaced content of", "undo", false},
	} {
		for _, wasDisabled := range []bool{true, false} {
			h, c, first := restoredHost(t)
			c.online[0].Promoted, c.disabled = test.kind == thisNode, wasDisabled
			restore := preparedRestore(t, h, test.kind, first)
			if test.killedAt == "" {
				checkData(t, h, test.name, "second", restore(h))
			} else {
				killAt(t, h, c, test.killedAt, restore)
			}
			if test.next == "restore" {
				checkData(t, h, test.name, "second", restore(h))
			} else {
				checkData(t, h, test.name, "first", h.undo(t.Context(), true))
			}
			if want := wasDisabled && test.isKept; c.disabled != want {
				t.Errorf("%s, disabled before: %v; disabled afterwards: %v, want %v", test.name, wasDisabled, c.disabled, want)
			}
		}
	}
}

// TestStandbyAfterRestore: the standby of a finished restore has ended, so a later one is that of the operator.
func TestStandbyAfterRestore(t *testing.T) {
	h, c, _ := restoredHost(t)
	c.disabled = true
	checkData(t, h, "after undo", "original", h.undo(t.Context(), true))
	if !c.disabled {
		t.Error("undo has ended the standby")
	}
}
