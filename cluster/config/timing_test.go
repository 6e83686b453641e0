package config_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestTimeoutsFollowTheToleratedPause(t *testing.T) {
	t.Parallel()
	const (
		oneLink, twoLinks = 1, 2
		required          = "CLUSTER_NAME=shop NODES=a=192.0.2.1,b=192.0.2.2,c=192.0.2.3 ADDRESS=192.0.2.70/24 FENCE_AGENT=none ALLOW_NO_FENCING=yes "
	)
	for _, test := range []struct {
		settings string
		links    int
		want     string // token, consensus and link timeout
		conflict string
	}{
		{"", oneLink, "1000 5500 6400", ""},
		{"TOKEN=400 CONSENSUS=300", oneLink, "400 300 600", "a node is fenced before TOLERATED_PAUSE=5 has passed"},
		{"TOLERATED_PAUSE=0", twoLinks, "400 300 600", ""},
		{"TOLERATED_PAUSE=0 TOKEN=3000 CONSENSUS=3600", oneLink, "3000 3600 600", ""},
		{"TOLERATED_PAUSE=0", oneLink, "400 300 600", ""},
		{"TOLERATED_PAUSE=1", oneLink, "1000 1500 2400", ""},
		{"TOLERATED_PAUSE=2", oneLink, "1000 5500 6400", ""},
		{"TOLERATED_PAUSE=5", oneLink, "1000 5500 6400", ""},
		{"TOLERATED_PAUSE=5", twoLinks, "1000 5500 600", ""},
		{"TOLERATED_PAUSE=6", oneLink, "1000 8500 9400", ""},
		{"TOLERATED_PAUSE=5 TOKEN=3000", oneLink, "3000 5500 8400", ""},
		{"TOLERATED_PAUSE=6 TOKEN=3000 CONSENSUS=3600 LINK_TIMEOUT=6500", oneLink, "3000 3600 6500", ""},
		{"TOLERATED_PAUSE=5 LINK_TIMEOUT=300", twoLinks, "1000 5500 300", ""},
		{"TOLERATED_PAUSE=5 LINK_TIMEOUT=600", oneLink, "1000 5500 600",
			"with LINK_TIMEOUT=600, a node can be fenced before TOLERATED_PAUSE=5 has passed; leave LINK_TIMEOUT empty"},
		{"TOLERATED_PAUSE=5 TOKEN=400 CONSENSUS=300 LINK_TIMEOUT=600", oneLink, "400 300 600",
			"with TOKEN=400 and CONSENSUS=300, a node is fenced before TOLERATED_PAUSE=5 has passed; leave TOKEN, CONSENSUS and LINK_TIMEOUT empty"},
		{"TOLERATED_PAUSE=0 SUSPECT_TIMEOUT=699", oneLink, "400 300 600", ""},
		{"TOLERATED_PAUSE=0 SUSPECT_TIMEOUT=700", oneLink, "400 300 600", "SUSPECT_TIMEOUT=700 is not less than TOKEN + CONSENSUS (700)"},
		{"TOLERATED_PAUSE=5 SUSPECT_TIMEOUT=9000", oneLink, "1000 5500 6400", "SUSPECT_TIMEOUT=9000 is not less than TOKEN + CONSENSUS (6500)"},
	} {
		s := mustParse(t, strings.ReplaceAll(required+test.settings, " ", "\n"))
		if got := fmt.Sprint(s.Token, s.Consensus, s.LinkTimeout(test.links)); got != test.want {
			t.Errorf("%s: got %s, want %s", test.settings, got, test.want)
		}
		checkMessage(t, test.settings, s.TimingConflicts(test.links), test.conflict)
	}
}
