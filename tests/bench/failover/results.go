package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"time"

	"holdfast/chaos/client"
	"holdfast/chaos/result"
	"holdfast/tests/lab"
)

// row has the results of a fault with one variant. build/bench/failover.json is a list of rows.
type row struct {
	Fault   string      `json:"fault"`
	Variant lab.Variant `json:"variant"`
	// An interruption is null if the service did not recover within noRecovery.
	Interruption []*result.Milliseconds `json:"interruption_ms"` // of a client that opens new connections
	Persistent   []*result.Milliseconds `json:"persistent_ms"`   // of a client with a persistent connection
	Lost         int                    `json:"lost"`            // acknowledged writes, in all repetitions
	Unverified   int                    `json:"unverified"`      // repetitions after which not all nodes could be searched for lost writes
}

// noRecovery is the interruption from which the service counts as not recovered.
const noRecovery = time.Minute

// interruption returns the longest interruption of a client of the given kind, or nil if the
// service did not recover in time or there is no such client.
func interruption(f result.Fault, kind string) *result.Milliseconds {
	i := slices.IndexFunc(f.Clients, func(c result.Client) bool { return c.Kind == kind })
	if i < 0 {
		return nil
	}
	longest := f.Clients[i].Interruption
	for _, g := range f.Clients[i].Gaps { // an open gap can be shorter than an earlier one
		longest = max(longest, g.To-g.From)
	}
	if longest >= result.Of(noRecovery) {
		return nil
	}
	longest = result.Milliseconds(math.Round(float64(longest)*10) / 10)
	return &longest
}

// find returns the index of the row for a repetition, or -1.
func find(rows []row, r repetition) int {
	return slices.IndexFunc(rows, func(w row) bool { return w.Fault == r.fault && w.Variant == r.variant })
}

// isDone reports whether the rows have the result of the repetition. If the service did not recover in the first
// repetition, the others count as done: each would only wait for noRecovery.
func isDone(rows []row, r repetition) bool {
	i := find(rows, r)
	return i >= 0 && (len(rows[i].Interruption) >= r.number || rows[i].Interruption[0] == nil)
}

// add adds the result of a repetition. The rows of a fault follow each other.
func add(rows []row, r repetition, f result.Fault) []row {
	i := find(rows, r)
	if i < 0 {
		i = len(rows)
		for i > 0 && rows[i-1].Fault != r.fault {
			i--
		}
		if i == 0 {
			i = len(rows)
		}
		rows = slices.Insert(rows, i, row{Fault: r.fault, Variant: r.variant})
	}
	w := &rows[i]
	w.Interruption = append(w.Interruption, interruption(f, client.NewConnection))
	w.Persistent = append(w.Persistent, interruption(f, client.Persistent))
	w.Lost += f.Lost
	if len(f.Unverified) > 0 {
		w.Unverified++
	}
	return rows
}

// lengths returns interruptions as numbers, with +Inf instead of nil.
func lengths(all []*result.Milliseconds) []result.Milliseconds {
	values := make([]result.Milliseconds, len(all))
	for i, m := range all {
		values[i] = result.Milliseconds(math.Inf(1))
		if m != nil {
			values[i] = *m
		}
	}
	return values
}

// readJSON reads a file that testbed.WriteJSON wrote. If the file does not exist, value stays as it is.
func readJSON(file string, value any) error {
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(content, value)
	}
	if err != nil {
		return fmt.Errorf("read the earlier results from %s: %w", file, err)
	}
	return nil
}
