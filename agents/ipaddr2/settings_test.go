package main

import (
	"testing"

	"holdfast/ocf"
)

// FuzzParameters sets one parameter to an arbitrary value. parseSettings must return ErrConfigured or valid
// settings. Unless ip itself is invalid, the settings must contain the address, which stop needs.
func FuzzParameters(f *testing.F) {
	table := parameters()
	for i, p := range table {
		f.Add(uint8(i), p.Default)
		f.Add(uint8(i), "-1")
		f.Add(uint8(i), "eth0:a-label-that-is-too-long")
	}
	f.Fuzz(func(t *testing.T, which uint8, value string) {
		p := table[int(which)%len(table)]
		env := map[string]string{"OCF_RESKEY_ip": "192.168.205.70", "OCF_RESKEY_" + p.Name: value}
		getenv := func(name string) string { return env[name] }
		values, problems := ocf.ParseValues(table, getenv)
		s, err := parseSettings(values, ocf.NewMeta(getenv))
		if err != nil && ocf.CodeOf(err) != ocf.ErrConfigured {
			t.Errorf("%s=%q: %v has status %v", p.Name, value, err, ocf.CodeOf(err))
		}
		if p.Name != "ip" && !s.wanted.IP.IsValid() {
			t.Errorf("%s=%q: the settings have no address: %v %v", p.Name, value, err, problems)
		}
		if s.wanted.IP.IsValid() && (s.announce.count < 1 || s.announce.interval <= 0) {
			t.Errorf("%s=%q: %d announcements every %v", p.Name, value, s.announce.count, s.announce.interval)
		}
	})
}
