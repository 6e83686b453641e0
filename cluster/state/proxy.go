package state

import (
	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/schemachange"
)

// LacksProxyObjects reports whether the server of this node lacks a table or routine of holdfast-proxy, or of the jobs
// that change tables.
func (o *Observation) LacksProxyObjects() (bool, error) {
	rows, err := o.Query("SELECT ("+commitmark.InstalledQuery+") AND ("+schemachange.InstalledQuery+")", quickQuery)
	return len(rows) == 1 && rows[0][0] == "0", err
}
