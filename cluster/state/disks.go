package state

import (
	"encoding/json"
	"time"

	"holdfast/internal/rules/findings"
)

// DisksFile has the file systems of the server, as holdfast-cluster.service has measured them. So a disk that hangs
// blocks no report.
const DisksFile = "/run/holdfast-cluster/disks.json"

// Disks returns the file systems of the server; nil without a recent measurement.
func (o *Observation) Disks() (disks []findings.Disk) {
	if o.Now().Sub(o.Stat(DisksFile).Modified) < time.Minute {
		_ = json.Unmarshal([]byte(o.Read(DisksFile)), &disks) // then there is none
	}
	return disks
}
