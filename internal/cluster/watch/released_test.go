package watch

import (
	"encoding/json"
	"os"
	"testing"

	"holdfast/internal/verdict"
)

// The service of the released commit wrote the sample. Never change it. If it were misread, an upgrade would send an alert.
func TestReleasedAlert(t *testing.T) {
	file, err := os.Open("testdata/released/1cb452ee/alerted.json")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var got verdict.Gist
	decoder := json.NewDecoder(file)
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&got); err != nil || got != verdict.NewAlerts().Told {
		t.Errorf("the last alert is %+v, %v; want that of a healthy cluster", got, err)
	}
}
