package server

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
)

// Offset is the difference between the local time of a server and UTC, from a moment on.
type Offset struct {
	From    int64 `json:"from"`    // in seconds since 1970
	Seconds int32 `json:"seconds"` // east of UTC
}

// The range of the type TIMESTAMP since MariaDB 11.5, and a time in which no zone changes twice.
const (
	lastTimestamp = 1<<32 - 1
	zoneStep      = 3 * 24 * 60 * 60
)

// readZone returns the time zone SYSTEM of the server. The binary logs have only this name. The zone is
// measured, because the server may have got it from the variable TZ or from a file that has changed
// since, and because another machine may have other rules for a zone.
func (c Client) readZone(ctx context.Context) ([]Offset, error) {
	zone, err := findChanges(func(times []int64) ([]Offset, error) {
		list, err := json.Marshal(times)
		if err != nil {
			return nil, err
		}
		rows, err := c.Query(ctx, "SET SESSION time_zone = 'SYSTEM'; SELECT t, TIMESTAMPDIFF(SECOND, '1970-01-01', FROM_UNIXTIME(t)) - t"+
			" FROM JSON_TABLE('"+string(list)+"', '$[*]' COLUMNS (t BIGINT PATH '$')) AS times ORDER BY t;")
		var offsets []Offset
		for _, row := range rows {
			from, _ := strconv.ParseInt(row[0], 10, 64)
			if seconds, err := strconv.ParseInt(row[len(row)-1], 10, 32); err == nil { // NULL after the range of the server
				offsets = append(offsets, Offset{from, int32(seconds)})
			}
		}
		return offsets, err
	})
	if err != nil {
		return nil, fmt.Errorf("read the time zone of the server: %w", err)
	}
	return zone, nil
}

// findChanges returns the first offset of a zone, and each change. measure returns the offsets at
// ascending times. Each round measures in smaller steps where the last one has found a change.
func findChanges(measure func(times []int64) ([]Offset, error)) ([]Offset, error) {
	var times []int64
	for t := int64(0); t <= lastTimestamp; t += zoneStep {
		times = append(times, t)
	}
	for steps := []int64{3600, 60, 1, 0}; ; steps = steps[1:] {
		step := steps[0]
		offsets, err := measure(times)
		if err != nil || len(offsets) == 0 {
			return nil, err
		}
		changes := []Offset{offsets[0]}
		times = []int64{offsets[0].From}
		for i, after := range offsets[1:] {
			if before := offsets[i]; before.Seconds != after.Seconds {
				changes = append(changes, after)
				for t := before.From; step > 0 && t <= after.From; t += step {
					times = append(times, t)
				}
			}
		}
		if step == 0 || len(changes) == 1 {
			return changes, nil
		}
	}
}
