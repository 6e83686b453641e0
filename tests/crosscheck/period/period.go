// Package period compares the interruptions of a whole period: those that chaos watch measured, and
// those that crmbridge recorded. [Read] reads the files, and [Compare] compares.
//
// Package causes checks the causes and the phases of single faults.
package period

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"holdfast/chaos/result"
	"holdfast/crmbridge/incident"
)

// The files in the directory of a period.
const (
	MeasuredFile = "watch.json"     // the output of chaos watch --output json
	RecordsFile  = "failovers.json" // the output of crmbridge history --output json
	FaultsFile   = "faults.json"    // a list of Fault
)

// Fault is a fault that was injected during the period, or another change of the cluster.
type Fault struct {
	Name string    `json:"fault"`
	At   time.Time `json:"at"`
}

// Period has the interruptions that chaos watch measured and those that crmbridge recorded.
type Period struct {
	Measured result.Watch
	Records  []incident.Record // as crmbridge history merged them
	Faults   []Fault           // sorted by time
}

// Read reads the files of a period. The directory must have [MeasuredFile], [RecordsFile] and
// [FaultsFile].
func Read(dir string) (Period, error) {
	var p Period
	err := errors.Join(
		readJSON(filepath.Join(dir, MeasuredFile), &p.Measured),
		readJSON(filepath.Join(dir, RecordsFile), &p.Records),
		readJSON(filepath.Join(dir, FaultsFile), &p.Faults),
	)
	if err == nil && p.Measured.Observed == 0 {
		err = fmt.Errorf("%s has no measurement: it must be the output of chaos watch --output json", filepath.Join(dir, MeasuredFile))
	}
	return p, err
}

func readJSON(file string, into any) error {
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, into); err != nil {
		return fmt.Errorf("read %s: %w", file, err)
	}
	return nil
}
