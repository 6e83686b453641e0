package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
	"holdfast/cib"
)

// readReleased returns what the service of a released commit wrote in a cluster. Never change these files.
func readReleased(t *testing.T, file string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata/released", file))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// An upgrade restarts the service, but not the server, which reports each view only once.
func TestReleasedState(t *testing.T) {
	var leased, rejoined savedState
	for file, state := range map[string]*savedState{"lease.json": &leased, "rejoined.json": &rejoined} {
		if err := json.Unmarshal(readReleased(t, "6fc590d1/"+file), state); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
	}
	if s := leased.Server; leased.PID != 896 || s.State != decide.Primary || s.Name != "db1" || !slices.Equal(s.Members,
		[]string{"db1", "db2"}) {
		t.Errorf("the node with a lease has the process %d, and the server %+v", leased.PID, s)
	}
	if m := leased.Memories["vip"]; m.Score != 500 || m.Replaced != "29:3:0:63b7031b-2302-4487-bb42-61403eb15e7d" {
		t.Errorf("the node with a lease has the memory %+v", m)
	}
	at := time.Date(2027, 1, 5, 16, 56, 50, 764768157, time.UTC)
	if k := rejoined.KeepOut; rejoined.Server.Exclusions != 2 || rejoined.Memories["vip"].Exclusions != 1 || k.Exclusions != 2 || !k.Rejoined.Equal(at) || k.IsOut() {
		t.Errorf("the node that has rejoined has the state %+v", rejoined)
	}
}

// In a rolling upgrade, the other nodes publish these attributes.
func TestReleasedAttributes(t *testing.T) {
	d, err := cib.Parse(readReleased(t, "6fc590d1/cib.xml"))
	if err != nil {
		t.Fatal(err)
	}
	p := placementOf(d.State(), "db3")
	if holder := p.holder("vip"); holder.Node != "db1" || holder.Server != "db1" {
		t.Errorf("the holder is %+v, want db1", holder)
	}
	if got, want := p.Scores("vip"), map[string]int{"db1": 1, "db3": 1}; !maps.Equal(got, want) {
		t.Errorf("the scores are %v, want %v", got, want)
	}
}

// The samples are from the holder db3, in a cluster with an address for reading.
func TestReleasedHolder(t *testing.T) {
	var saved savedState
	decoder := json.NewDecoder(bytes.NewReader(readReleased(t, "1cb452ee/takeover.json")))
	decoder.DisallowUnknownFields()
	err := decoder.Decode(&saved)
	if s := saved.Server; err != nil || saved.PID != 875 || s.State != decide.Primary || len(s.UUIDs) != 3 ||
		saved.Memories["vip"].Score != 1 {
		t.Errorf("the holder has the state %+v, %v", saved, err)
	}
	servers := lease.ReadServers("testdata/released/1cb452ee")
	if want := (map[string]string{"db1": "db1", "db2": "db2", "db3": "db3"}); !maps.Equal(servers, want) {
		t.Errorf("the servers are %v, want %v", servers, want)
	}
	d, err := cib.Parse(readReleased(t, "1cb452ee/cib.xml"))
	if err != nil {
		t.Fatal(err)
	}
	p := placementOf(d.State(), "db2")
	if holder := p.holder("vip"); holder.Node != "db3" || holder.Server != "db3" {
		t.Errorf("the holder is %+v, want db3", holder)
	}
	if got, want := p.Scores("vip"), map[string]int{"db2": 1, "db3": 1}; !maps.Equal(got, want) {
		t.Errorf("the scores are %v, want %v", got, want)
	}
}
