package arbitrator

import "testing"

// The agent of the released commit wrote the sample. Never change it.
func TestReleasedSettings(t *testing.T) {
	want := Settings{Resource: "galera", Node: "db1", Address: "gcomm://192.168.205.71,192.168.205.72,192.168.205.73", User: "mysql"}
	for _, commit := range []string{"81911b5d", "1cb452ee"} {
		if got, err := Read("testdata/released/" + commit + "/arbitrator.json"); err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", commit, got, err, want)
		}
	}
}
