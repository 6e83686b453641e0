package cluster

import "testing"

func TestDDLCountsAsRunningUntilCommitsFollow(t *testing.T) {
	var last Conflicts
	for i, reading := range []struct{ definitions, lastCommitted, ended int64 }{
		{5, 10, 0}, {5, 11, 0}, {5, 12, 0}, {5, 13, 5},
		{6, 14, 5}, {6, 15, 5}, {6, 15, 5}, {6, 15, 5}, {6, 15, 5}, // an earlier write commits, and the DDL takes long
		{7, 16, 5}, {7, 17, 5}, {7, 18, 5}, {7, 19, 7}, {7, 19, 7},
	} {
		last = Conflicts{Definitions: reading.definitions, lastCommitted: reading.lastCommitted}.follow(last)
		if last.EndedDefinitions != reading.ended {
			t.Errorf("reading %d: %d statements have ended, expected %d", i, last.EndedDefinitions, reading.ended)
		}
	}
}
