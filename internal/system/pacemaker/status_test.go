package pacemaker

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// status parses a file in testdata: the output of crm_mon 2.1.5 on a real cluster.
func status(t *testing.T, file string) *Status {
	t.Helper()
	data, err := os.ReadFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	s, err := ParseStatus(data)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestParseStatusPromoted(t *testing.T) {
	s := status(t, "promoted.xml")
	if !s.Quorate {
		t.Error("Quorate is false, but the cluster has quorum")
	}
	var promoted []string
	for _, i := range s.Active("galera") {
		if i.Promoted {
			promoted = append(promoted, i.Node)
		}
	}
	slices.Sort(promoted)
	if want := []string{"db1", "db2", "db3"}; !slices.Equal(promoted, want) {
		t.Errorf("promoted on %v, want %v", promoted, want)
	}
	if got := s.Attribute("db2", "master-galera"); got != "100" {
		t.Errorf("the promotion score of db2 is %q", got)
	}
}

func TestParseStatusOffline(t *testing.T) {
	s := status(t, "one-offline.xml")
	if n := s.Node("db3"); n.Online || n.Unclean {
		t.Errorf("db3 was shut down, but is %+v", n)
	}
	if n := s.Node("db9"); n.Online || n.Name != "db9" {
		t.Errorf("an unknown node is %+v", n)
	}
}

// With fencing disabled, a lost node is not unclean. It is lost until an operator confirms that it is off.
func TestParseStatusLost(t *testing.T) {
	for expected, lost := range map[string]bool{"true": true, "false": false} {
		s, err := ParseStatus([]byte(`<pacemaker-result><nodes><node name="db1" online="false" pending="false" unclean="false" expected_up="` +
			expected + `"/></nodes><status code="0"/></pacemaker-result>`))
		if err != nil || s.Node("db1").Lost != lost {
			t.Errorf("expected_up=%s: the status is %+v, %v", expected, s, err)
		}
	}
}

// In waiting.xml an instance is being promoted, and has failed before. It counts neither as promoted nor as active.
func TestParseStatusPromoting(t *testing.T) {
	s := status(t, "waiting.xml")
	for _, i := range s.Instances {
		if i.Promoted {
			t.Errorf("%+v counts as promoted", i)
		}
	}
	if active := s.Active("galera"); len(active) != 1 || active[0].Node != "db2" {
		t.Errorf("active instances: %+v, want only that on db2", active)
	}
	if got := s.Attribute("db2", "galera-position"); !strings.HasSuffix(got, ":50") {
		t.Errorf("the position of db2 is %q", got)
	}
}

func TestParseStatusRejects(t *testing.T) {
	for name, text := range map[string]string{
		"empty":        "",
		"text":         "crm_mon: Error: cluster is not available on this node",
		"another root": "<html></html>",
		"a failure":    `<pacemaker-result><status code="102" message="Not connected"/></pacemaker-result>`,
		"truncated":    `<pacemaker-result><nodes><node name="db1"`,
		"not a bool":   `<pacemaker-result><nodes><node name="db1" online="maybe"/></nodes><status code="0"/></pacemaker-result>`,
	} {
		if s, err := ParseStatus([]byte(text)); err == nil {
			t.Errorf("%s: got %+v; want an error", name, s)
		}
	}
}

// FuzzParseStatus checks that no output of crm_mon causes a panic.
func FuzzParseStatus(f *testing.F) {
	for _, file := range []string{"promoted.xml", "waiting.xml"} {
		data, err := os.ReadFile("testdata/" + file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(_ *testing.T, data []byte) {
		if s, err := ParseStatus(data); err == nil {
			s.Active("galera")
			s.Node("db1")
		}
	})
}

// In bans.xml, a rule forbids the promotion on db1, pcs resource ban --promoted forbids it on db2, and db3 may
// not run the resource at all.
func TestParseStatusPromotionBans(t *testing.T) {
	s := status(t, "bans.xml")
	bans := map[string]string{}
	for _, i := range s.Instances {
		if i.PromotionBan != "" {
			bans[i.Resource+" "+i.Node] = i.PromotionBan
		}
	}
	want := map[string]string{"galera db1": "rule-on-db1", "galera db2": "cli-ban-galera-clone-on-db2"}
	if !maps.Equal(bans, want) {
		t.Errorf("the promotion is forbidden by %v, want %v", bans, want)
	}
}
