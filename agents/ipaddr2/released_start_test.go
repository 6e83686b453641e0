package main

import (
	"os"
	"testing"
)

// The sample is from a node on which Pacemaker has just started a leased address.
func TestReleasedStart(t *testing.T) {
	d := runDirectory{t.TempDir()}
	if err := os.CopyFS(d.path, os.DirFS(released+"/6fc590d1/run")); err != nil {
		t.Fatal(err)
	}
	if _, isReleased := d.ReleaseAge("vip"); !d.IsStarted("vip") || isReleased || !d.HasSecondBurst("vip") {
		t.Errorf("started: %t, released: %t, second burst: %t; want true, false, true", d.IsStarted("vip"), isReleased, d.HasSecondBurst("vip"))
	}
}
