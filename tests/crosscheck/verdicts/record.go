// Package verdicts compares the verdicts of the nodes with a real client, during the faults of a campaign. [Record] runs
// beside chaos, and [Compare] afterwards.
package verdicts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"holdfast/internal/rules/verdict"
	"holdfast/tests/lab"
)

// File is the name of the samples in the directory of a campaign.
const File = "verdicts.jsonl"

// Sample is one verdict of one node.
type Sample struct {
	Node      string        `json:"node"`
	Time      time.Time     `json:"time"`
	Level     verdict.Level `json:"level"`
	CanCommit bool          `json:"can_commit"`
	Holder    string        `json:"holder,omitempty"`
	Summary   string        `json:"summary"`
}

// Record appends each new verdict of each node of a lab to the [File] in dir, until ctx ends. It starts no process on a
// node, so it does not disturb the measurement.
func Record(ctx context.Context, labState, dir string) error {
	l, err := lab.Open(labState)
	if err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(dir, File), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	last := map[string]time.Time{}
	for ; ctx.Err() == nil; time.Sleep(400 * time.Millisecond) {
		for _, node := range lab.NodeNames() {
			var v verdict.Verdict
			if text, err := l.ReadFile(ctx, node, verdict.File); err != nil || json.Unmarshal(text, &v) != nil || v.Time.Equal(last[node]) {
				continue // the node is off, or has no new verdict
			}
			last[node] = v.Time
			s := Sample{Node: node, Time: v.Time, Level: v.Level, CanCommit: v.CanCommit, Summary: v.Summary}
			for _, ip := range v.FloatingIPs {
				if ip.Address == lab.FloatingIP {
					s.Holder = ip.Holder
				}
			}
			if err := json.NewEncoder(file).Encode(s); err != nil {
				return fmt.Errorf("write a verdict: %w", err)
			}
		}
	}
	return nil
}

// Read returns the samples in the directory of a campaign.
func Read(dir string) ([]Sample, error) {
	file, err := os.Open(filepath.Join(dir, File))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var samples []Sample
	for decoder := json.NewDecoder(file); ; {
		var s Sample
		if err := decoder.Decode(&s); errors.Is(err, io.EOF) {
			return samples, nil
		} else if err != nil {
			return nil, fmt.Errorf("read %s: %w", file.Name(), err)
		}
		samples = append(samples, s)
	}
}
