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

// The sample is from the holder of a cluster with an address for reading, which runs on another node.
func TestReleasedHolder(t *testing.T) {
	const reader = "reader-192.168.205.69"
	d := runDirectory{released + "/1cb452ee/run"}
	if !d.HasWriter() || !d.IsStarted("vip") || d.IsStarted(reader) || !d.Follows("vip") || !d.Follows(reader) {
		t.Errorf("holder: %t; started: %t, %t; following: %t, %t",
			d.HasWriter(), d.IsStarted("vip"), d.IsStarted(reader), d.Follows("vip"), d.Follows(reader))
	}
}
