package verdicts_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/chaos/result"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/crosscheck/verdicts"
)

// TestCompare has a client that commits on db1 until the fault, and on db2 from 8 s to 25 s after it.
func TestCompare(t *testing.T) {
	injected, client := time.Unix(1000, 0), result.Client{Kind: "new-connection"}
	for at := result.Milliseconds(-1000); at < 25000; at += 100 {
		if at < 0 || at >= 8000 {
			client.Dots = append(client.Dots, result.Dot{At: at, Verdict: "acknowledged", Node: map[bool]string{true: "db1", false: "db2"}[at < 0]})
		}
	}
	fault := result.Fault{Name: "fault", Injected: injected, From: -1000, To: 25000, Clients: []result.Client{client}}
	for _, test := range []struct {
		name, said string // one verdict a second: the number of the holder, c for critical, m for a minority, u for unknown
		want       string
	}{
		{"exact", "cccccccc2222222222222222", ""},
		{"a little late", "111ccccccc22222222222222", ""},
		{"unknown for a moment", "uuuuuuuuuuuu22mm22222222", ""},
		{"misses the outage", "11111ccc2222222222222222", "+4.0 s: the client has made 0 commits"},
		{"misses its end", "ccccccccccccc22222222222", "+11.0 s: the client has made 41 commits"},
		{"names another node", "cccccccc2222222222212222", "+19.0 s"},
		{"unknown for long", "cccccccc2uuuuuuuuuuuu222", "no node said so"},
		{"no verdicts", "", "no verdict that could be compared"},
	} {
		var samples []verdicts.Sample
		for i, letter := range test.said {
			s := verdicts.Sample{Node: "db3", Time: injected.Add(time.Duration(i) * time.Second), Level: verdict.Critical}
			switch letter {
			case '1', '2':
				s.Level, s.CanCommit, s.Holder = verdict.OK, true, "db"+string(letter)
			case 'u':
				s.Level = verdict.Unknown
			case 'm':
				s.Summary = "Clients cannot commit on the nodes that db3 reaches"
			}
			samples = append(samples, s)
		}
		var text strings.Builder
		r := verdicts.Compare([]result.Fault{fault}, samples)
		if err := r.Write(&text, 10); err != nil || r.Agree != (test.want == "") || !strings.Contains(text.String(), test.want) {
			t.Errorf("%s: %v, want %q:\n%s", test.name, err, test.want, &text)
		}
	}
}
