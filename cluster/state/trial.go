package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// TrialFile has the [Trial] of this node.
const TrialFile = PrivateDirectory + "/trial.json"

// Trial is the first start of a server with new option files.
type Trial struct {
	Request    string            `json:"request"`
	Since      time.Time         `json:"since"`
	OldFiles   map[string]string `json:"old_files"`   // by path; "" for a file that did not exist
	OldFailure string            `json:"old_failure"` // that Pacemaker had recorded before
	Failure    string            `json:"failure"`     // why the old files must return
	IsUndone   bool              `json:"undone"`      // the server runs with them again
}

// Trial returns the last trial, or the zero value.
func (o *Observation) Trial() (t Trial) {
	_ = json.Unmarshal([]byte(o.Read(TrialFile)), &t) // there is none after a success
	return t
}

// StartFailure returns why the server has not started in a trial, or "". It reads the journal, because the agent starts the
// server again at once, which resets the state of the unit.
func (o *Observation) StartFailure(t Trial, c Cluster) string {
	if c.IsPromoted(o.Node) {
		return ""
	}
	since := fmt.Sprintf("--since=@%d.%06d", t.Since.Unix(), t.Since.Nanosecond()/1000)
	journal := o.Output("journalctl", "--unit="+MariaDB, since, "--output=cat", "--quiet", "--lines=2000").Stdout
	journal, _, hasExited := strings.Cut(journal, MariaDB+": Failed with result")
	unit, failure := o.Unit(MariaDB), c.LastFailure(Galera, o.Node)
	hasExited = hasExited || unit.State == "failed" && unit.Started.After(t.Since)
	if !hasExited && (failure == "" || failure == t.OldFailure) {
		return ""
	}
	var reasons []string
	for line := range strings.Lines(withoutUnknownValues(journal)) {
		if reason := plainLogLine(line); reason == "Aborting" && len(reasons) > 0 {
			break
		} else if strings.Contains(line, "[ERROR]") && !slices.Contains(reasons, reason) {
			reasons = append(reasons, reason)
		}
	}
	const most = 3 // the later ones follow from the first
	return cmp.Or(strings.Join(reasons[:min(len(reasons), most)], "; "), strings.Trim(failure, " ()"),
		"journalctl -u mariadb or the file log_error has the reason")
}
