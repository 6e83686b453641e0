package maker

import (
	"errors"
	"fmt"
	"testing"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
)

// TestJudge: a replay that cannot work must not be skipped day after day without an alarm.
func TestJudge(t *testing.T) {
	t.Parallel()
	for err, want := range map[error]catalog.Outcome{
		nil: catalog.Passed,
		errors.New("restic: the pack is damaged"):         catalog.Failed,
		fmt.Errorf("/srv is full; %w", disk.ErrNoRoom):    catalog.Skipped,
		fmt.Errorf("%w at 0-1-5", catalog.ErrNotArchived): catalog.Skipped,
	} {
		if got := judge(catalog.Replay{}, err).Outcome; got != want {
			t.Errorf("%v: %s, want %s", err, got, want)
		}
	}
	for gap, want := range map[catalog.Gap]catalog.Outcome{{}: catalog.Failed, {IsRecorded: true}: catalog.Skipped, {MayClose: true}: catalog.Skipped} {
		if got := judge(catalog.Replay{}, catalog.GapError{Gap: gap}).Outcome; got != want {
			t.Errorf("%+v: %s, want %s", gap, got, want)
		}
	}
}
