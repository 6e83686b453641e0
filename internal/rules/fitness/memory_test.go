package fitness

import (
	"testing"
	"time"
)

// An upgrade replaces the agent while its saved state stays, so the place of each value is fixed.
func TestTextOfMemory(t *testing.T) {
	at := func(milliseconds int64) time.Time { return time.UnixMilli(milliseconds).UTC() }
	want := Memory{
		last:     unfit(Stuck, `a "b"`).with("c").from(at(1)),
		observed: at(2), still: at(3), marked: at(4), pausing: at(5), alone: at(6), stuck: at(7), recovered: at(8),
		IsReleased: true, committed: 9, pausesSent: 10, pausedFor: 11, mark: 12, excluded: at(13), allOut: at(14),
		standstill: standstill{
			sampled: at(15), away: at(16), tried: at(17),
			position: 18, lastQuery: 19, ticks: 20, io: 21, idle: 22, calmView: "db1 db2", full: at(23),
		},
	}
	const text = `1 2 3 4 5 6 7 8 true false false 9 10 11 12 "unfit" "stuck" "a \"b\"" "c" 13 14 15 16 17 18 19 20 21 22 "db1 db2"`
	if got := want.String(); got != text+" 23" {
		t.Errorf("the text is %s, want %s 23", got, text)
	}
	if got, err := ParseMemory(text + " 23"); err != nil || got != want {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	want.standstill.full = time.Time{} // the text of 0.3 ends before it
	if got, err := ParseMemory(text); err != nil || got != want {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
	if got, err := ParseMemory("1 2 damaged"); err == nil {
		t.Errorf("a damaged text gives %v", got)
	}
}
