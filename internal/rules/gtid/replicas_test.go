package gtid_test

import (
	"testing"
	"time"

	"holdfast/internal/rules/gtid"
)

func TestNextMark(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	for last, want := range map[uint64]uint64{
		0: 1_800_000_000_000_000, 4711: 1_800_000_000_000_000,
		1_800_000_000_000_000: 1_800_000_001_000_000, // the second mark in a second
		1_900_000_000_000_007: 1_900_000_001_000_000, // the clock is slow
	} {
		if got := gtid.NextMark(last, now); got != want || !gtid.IsMark(got) || gtid.IsMark(got+1) || gtid.IsMark(gtid.MarkStep) {
			t.Errorf("after %d: %d, want the mark %d", last, got, want)
		}
	}
}

func TestJudge(t *testing.T) {
	const second, third = 2_000_000, 3_000_000
	reference := func(epoch uint64, seqno int64, number uint64) gtid.Reference {
		return gtid.Reference{Epoch: epoch, Cluster: "a", Seqno: seqno, Number: number}
	}
	type references = []gtid.Reference
	// The node has logged the seqnos 100 to 199 as 50 to 149, none from 200 to 209, and the later ones in the second epoch.
	find := func(seqno int64) gtid.Position {
		switch {
		case seqno < 100:
			return gtid.Position{}
		case seqno < 210:
			return gtid.Position{Seqno: min(seqno, 199), Number: uint64(min(seqno, 199) - 50)}
		}
		return gtid.Position{Seqno: seqno, Number: uint64(second + seqno - 210)}
	}
	for name, test := range map[string]struct {
		start, first uint64
		references   references
		want         gtid.Repair
	}{
		"equal":                              {49, 50, references{reference(0, 120, 70)}, gtid.Repair{}},
		"no reference yet":                   {49, 50, references{reference(0, 0, 0)}, gtid.Repair{}},
		"reference before the logs":          {49, 50, references{reference(0, 99, 7)}, gtid.Repair{}},
		"other number":                       {49, 50, references{reference(0, 120, 72)}, gtid.Repair{NeedsEpoch: true}},
		"missing transaction":                {49, 50, references{reference(0, 205, 155)}, gtid.Repair{NeedsEpoch: true}},
		"aligned by another node":            {49, 50, references{reference(second, 215, second+5), reference(0, 120, 72)}, gtid.Repair{KeepFrom: second}},
		"the newest difference counts":       {49, 50, references{reference(third, 0, 0), reference(second, 215, second+6), reference(0, 120, 72)}, gtid.Repair{KeepFrom: third}},
		"the differing logs are deleted":     {second, second + 1, references{reference(second, 0, 0), reference(0, 120, 72)}, gtid.Repair{}},
		"restored cluster":                   {49, 50, references{{Cluster: "b"}}, gtid.Repair{NeedsEpoch: true}},
		"restored, with an epoch":            {49, 50, references{reference(second, 0, 0), {Cluster: "b"}}, gtid.Repair{KeepFrom: second}},
		"logs of a new cluster":              {0, 1, references{reference(0, 0, 0)}, gtid.Repair{}},
		"empty logs":                         {0, 0, references{reference(0, 0, 0)}, gtid.Repair{}},
		"no stated start":                    {0, 50, references{reference(0, 120, 70)}, gtid.Repair{KeepFrom: 50}},
		"logs from before the first replica": {0, 50, references{{Cluster: "a", Since: 100}}, gtid.Repair{}},
		"logs from after the first replica":  {0, 50, references{{Cluster: "a", Since: 99}}, gtid.Repair{KeepFrom: 50}},
		"stated start is too late":           {53, 50, references{reference(0, 120, 70)}, gtid.Repair{KeepFrom: 54}},
	} {
		got := gtid.Judge(gtid.Logs{Cluster: "a", Start: test.start, First: test.first, FirstSeqno: 100, Find: find}, test.references)
		if hasReason := got.Reason != ""; got.NeedsEpoch != test.want.NeedsEpoch || got.KeepFrom != test.want.KeepFrom || hasReason != (test.want != gtid.Repair{}) {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}
