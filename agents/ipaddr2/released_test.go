package main

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"holdfast/agents/ipaddr2/plan"
	"holdfast/internal/rules/nodestate"
)

// released has what the agents of released commits wrote. Never change these files.
const released = "testdata/released"

func TestReleasedRunDirectory(t *testing.T) {
	for _, commit := range []string{"c57256c", "81911b5d"} {
		t.Run(commit, func(t *testing.T) {
			d := runDirectory{t.TempDir()}
			if err := os.CopyFS(d.path, os.DirFS(filepath.Join(released, commit, "run"))); err != nil {
				t.Fatal(err)
			}
			want := []plan.Address{
				{Link: "lo", Prefix: netip.MustParsePrefix("192.168.205.70/32"), Label: "lo:vip"},
				{Link: "lo", Prefix: netip.MustParsePrefix("fd00:205::70/128")},
			}
			if got, err := d.Loopbacks("vip"); err != nil || !slices.Equal(got, want) {
				t.Errorf("loopback addresses %v, %v; want %v", got, err, want)
			}

			// The value of this file is its modification time, which git does not store.
			due := time.Date(2027, 1, 4, 12, 0, 0, 0, time.UTC)
			if err := os.Chtimes(filepath.Join(d.path, "IPaddr2-vip.late"), due, due); err != nil {
				t.Fatal(err)
			}
			for _, now := range []time.Time{due.Add(-time.Second), due} {
				if isDue, err := d.SecondBurstDue("vip", now); err != nil || isDue != now.Equal(due) {
					t.Errorf("at %v the second burst is due: %v, %v", now, isDue, err)
				}
			}

			// An announcement continues as long as its file exists.
			if err := d.StopAnnouncements("vip"); err != nil {
				t.Fatal(err)
			}
			if err := d.DeleteLoopbacks("vip"); err != nil {
				t.Fatal(err)
			}
			if left, err := os.ReadDir(d.path); err != nil || len(left) > 0 {
				t.Errorf("files after a stop: %v, %v", left, err)
			}
		})
	}
}

func TestReleasedAttributes(t *testing.T) {
	text, err := os.ReadFile(released + "/81911b5d/attributes.json")
	if err != nil {
		t.Fatal(err)
	}
	var attributes map[string]string
	if err := json.Unmarshal(text, &attributes); err != nil {
		t.Fatal(err)
	}
	ip := netip.MustParseAddr("192.168.205.70")
	server := netip.AddrPortFrom(ip, 3306)
	want := []connection{
		{server: server, client: netip.MustParseAddrPort("192.168.205.1:40000")},
		{server: server, client: netip.MustParseAddrPort("192.168.205.2:40001")},
	}
	if got := parseClients(ip, attributes[nodestate.Clients(ip)]); !slices.Equal(got, want) {
		t.Errorf("clients %v, want %v", got, want)
	}
}
