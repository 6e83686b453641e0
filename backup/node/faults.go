package node

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
)

// recordTime limits the record of a fault. restic would try to reach the store for a quarter of an hour.
const recordTime = 30 * time.Second

// RecordFault writes a fault to the store, where all nodes read it. If that fails, this node keeps it.
func (h Host) RecordFault(ctx context.Context, f catalog.Fault) {
	ctx, cancel := context.WithTimeout(ctx, recordTime)
	defer cancel()
	if h.Store.SaveRecord(ctx, "fault.json", f, h.Node, f.Tags()) != nil {
		h.KeepFault(f)
	}
}

// KeepFault saves a fault on this node, in place of the last one of its kind. It only prints its own failure,
// because the caller returns the fault.
func (h Host) KeepFault(f catalog.Fault) {
	if err := disk.WriteJSON(h.StateFile("fault-"+string(f.Kind)+".json"), f, 0o600); err != nil {
		h.Printf("WARNING: could not record the failure: %v", err)
	}
}

// ReadCatalog returns the content of the store, with the faults that only this node has.
func (h Host) ReadCatalog(ctx context.Context) (catalog.Catalog, error) {
	c, err := h.Store.Read(ctx)
	paths, _ := filepath.Glob(h.StateFile("fault-*.json")) // the only error is a wrong pattern
	for _, path := range paths {
		var f catalog.Fault
		if text, err := os.ReadFile(path); err == nil && json.Unmarshal(text, &f) == nil { // it must not prevent a restore
			c = c.WithFaults(f)
		}
	}
	return c, err
}
