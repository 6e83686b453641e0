package degraded

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/internal/system/pacemaker"
)

// period is a time in which the cluster gives one answer. It ends some seconds after the start of the watcher.
type period struct {
	end    int
	result pacemaker.DegradedResult
	err    error
}

// fakeCluster answers as its periods say. After them, and after a deletion, it has no degraded result.
type fakeCluster struct {
	began     time.Time
	periods   []period
	refusals  int // the number of deletions that fail
	clearedAt int // in seconds; 0 for never
}

// seconds returns the time since the start of the watcher.
func (f *fakeCluster) seconds() int { return int(time.Since(f.began).Seconds()) }

// FindDegradedResult returns the answer of the present period.
func (f *fakeCluster) FindDegradedResult(context.Context, string, string) (pacemaker.DegradedResult, error) {
	for _, p := range f.periods {
		if f.seconds() <= p.end && f.clearedAt == 0 {
			return p.result, p.err
		}
	}
	return pacemaker.DegradedResult{}, nil
}

// ClearFailure deletes the result, unless a refusal is left.
func (f *fakeCluster) ClearFailure(context.Context, string, string) error {
	if f.refusals--; f.refusals >= 0 {
		return errors.New("refused")
	}
	f.clearedAt = f.seconds()
	return nil
}

// TestWatch checks when a watcher deletes a result, and when it ends.
func TestWatch(t *testing.T) {
	running := pacemaker.DegradedResult{Interval: 3 * time.Second}
	cancelled := pacemaker.DegradedResult{Interval: 3 * time.Second, Cancelled: true}
	maintenance := []period{{end: 60, result: running}, {end: 3600, result: cancelled}}
	for _, tt := range []struct {
		name               string
		periods            []period
		refusals           int
		clearedAt, endedAt int
	}{
		{name: "the result never reaches the CIB", endedAt: 10},
		{name: "the result arrives late", periods: []period{{end: 5}, {end: 60, result: running}}, endedAt: 70},
		{name: "degraded for an hour", periods: []period{{end: 3600, result: running}}, endedAt: 3610},
		{name: "maintenance mode", periods: maintenance, clearedAt: 68, endedAt: 78},
		{name: "the deletion fails at first", periods: maintenance, refusals: 20, clearedAt: 88, endedAt: 98},
		{name: "two elections of a DC", endedAt: 70, periods: []period{
			{end: 4, result: cancelled}, {end: 5, result: running}, {end: 9, result: cancelled}, {end: 60, result: running},
		}},
		{name: "the CIB manager is busy", periods: []period{{end: 60, err: context.DeadlineExceeded}}, endedAt: 70},
		{name: "Pacemaker has stopped", periods: []period{{end: 3600, err: errors.New("connection refused")}}, endedAt: 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := &fakeCluster{began: time.Now(), periods: tt.periods, refusals: tt.refusals}
			Watch([]string{"galera", watchCommand, "db1", "galera"}, cluster)
			if cluster.clearedAt != tt.clearedAt || cluster.seconds() != tt.endedAt {
				t.Errorf("%s: deleted after %d s and ended after %d s, want %d s and %d s",
					tt.name, cluster.clearedAt, cluster.seconds(), tt.clearedAt, tt.endedAt)
			}
		})
	}
}
