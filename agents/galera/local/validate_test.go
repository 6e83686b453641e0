package local

import (
	"os"
	"strings"
	"testing"

	"holdfast/internal/system/mariadb"
)

func TestCheckConfiguration(t *testing.T) {
	for name, c := range map[string]struct {
		config mariadb.Config
		want   string // a part of the message
	}{
		"default":                       {mariadb.Config{}, ""},
		"bind_address=*":                {mariadb.Config{BindAddress: "*"}, ""},
		"one address only":              {mariadb.Config{BindAddress: "10.0.0.1"}, "set bind_address=*"},
		"no network":                    {mariadb.Config{SkipNetworking: true}, "skip_networking"},
		"no replication":                {mariadb.Config{WsrepOff: true}, "set wsrep_on=ON"},
		"missing mount":                 {mariadb.Config{MissingMount: "/srv/a"}, "run: mount /srv/a"},
		"missing mount, no replication": {mariadb.Config{MissingMount: "/srv/a", WsrepOff: true}, "run: mount /srv/a"},
	} {
		if got := checkConfiguration(c.config); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// TestListensEverywhere: "holdfast-cluster check" must return the same results, and its test reads the
// same file.
func TestListensEverywhere(t *testing.T) {
	cases, err := os.ReadFile("../testdata/bind-address.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(cases)) {
		want, bind, _ := strings.Cut(strings.TrimSpace(line), " ")
		if want != "#" && listensEverywhere(bind) != (want == "yes") {
			t.Errorf("bind_address=%s: want %s", bind, want)
		}
	}
}
