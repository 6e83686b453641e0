package watch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/cluster/host"
	"holdfast/internal/rules/verdict"
)

// The service of the released commit wrote the sample. Never change it. If it were misread, an upgrade would send an alert.
func TestReleasedAlert(t *testing.T) {
	const sample = "testdata/released/1cb452ee/alerted.json"
	var m host.Machine
	if ledger := readLedger(m, "", sample); len(ledger) > 0 {
		t.Errorf("a healthy cluster has the alerts %+v", ledger)
	}
	warned := filepath.Join(t.TempDir(), "alerted.json")
	if err := os.WriteFile(warned, []byte(strings.Replace(m.Read(sample), `"ok"`, `"warning"`, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	if ledger := readLedger(m, "", warned); ledger[verdict.EarlierKey].Level != verdict.Warning {
		t.Errorf("the end of a warning would be lost: %+v", ledger)
	}
}
