package events

import "testing"

func TestPublish(t *testing.T) {
	on := event{status: enabled, modified: 100}
	for name, test := range map[string]struct {
		event  event
		record *record
		now    int64
		want   bool
	}{
		"new":                       {on, nil, 100, true},
		"created on another node":   {event{status: unknown, modified: 100}, nil, 200, false},
		"changed":                   {on, &record{90, 95, true}, 100, true},
		"an older copy":             {on, &record{110, 115, false}, 200, false},
		"too early to confirm":      {on, &record{100, 100, true}, 101, false},
		"changed within the second": {on, &record{100, 100, false}, 101, true},
		"confirmed now":             {on, &record{100, 100, true}, 102, true},
		"has run for the last time": {event{status: disabled, modified: 100}, &record{100, 102, true}, 200, false},
	} {
		r := record{}
		if test.record != nil {
			r = *test.record
		}
		if got := mustPublish(test.event, r, test.record != nil, test.now); got != test.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestStatus(t *testing.T) {
	const ranUntil = 150
	copied := event{status: unknown, modified: 100}
	for name, test := range map[string]struct {
		event  event
		record record
		now    int64
		want   string
	}{
		"enabled":                 {copied, record{100, 102, true}, 102, enabled},
		"disabled":                {copied, record{100, 102, false}, 102, disabled},
		"not confirmed":           {copied, record{100, 100, true}, 104, unknown},
		"its node is lost":        {copied, record{100, 100, true}, 105, enabled},
		"changed since":           {copied, record{90, 95, true}, 200, unknown},
		"disabled on another one": {event{status: enabled, modified: 100}, record{110, 112, false}, 200, disabled},
		"has ended here":          {event{status: disabled, modified: 100}, record{110, 112, true}, 200, disabled},
		"may have run":            {event{status: unknown, modified: 100, at: ranUntil}, record{100, 102, true}, 200, disabled},
		"was due in the pause":    {event{status: enabled, modified: 100, at: ranUntil + 1}, record{100, 102, true}, 200, enabled},
	} {
		if got := wantedStatus(test.event, test.record, true, test.now, ranUntil); got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestTakeOver(t *testing.T) {
	const since = 100
	for name, test := range map[string]struct {
		last          scheduler
		now, ranUntil int64
		isDue         bool
	}{
		"planned move":           {scheduler{true, "", 99}, 100, 99, true},
		"within the same second": {scheduler{true, "", 100}, 100, 100, false},
		"no word of the last":    {scheduler{true, "db1", 7}, 102, since, false},
		"the last one is lost":   {scheduler{true, "db1", 7}, 103, since, true},
		"after its own crash":    {scheduler{true, "db2", 7}, 103, since, true},
	} {
		if got, isDue := takeOver(test.last, "db2", since, test.now); got != (scheduler{true, "db2", test.ranUntil}) || isDue != test.isDue {
			t.Errorf("%s: got %+v, %v", name, got, isDue)
		}
	}
}
