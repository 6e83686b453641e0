package step

import (
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/state"
)

type clock struct {
	state.Source
	now time.Time
}

func (c clock) Now() time.Time { return c.now }

func seconds(o *state.Observation) int64 { return o.Now().Unix() }

// trace returns the first steps of a plan. Each step takes a second.
func trace(p Plan) string {
	var steps []string
	for second := range int64(12) {
		s, rest := p.Next(&state.Observation{Source: clock{now: time.Unix(second, 0)}})
		if s == nil {
			break
		}
		if s.Err != nil {
			return strings.Join(append(steps, s.Err.Error()), " ")
		}
		p, steps = rest, append(steps, s.Script()+s.Message+s.Waiting)
	}
	return strings.Join(steps, " ")
}

func TestPlans(t *testing.T) {
	now := Decide(func(o *state.Observation) Plan { return Sayf("%d", seconds(o)) })
	waitUntil := func(end int64) Plan {
		return Decide(func(o *state.Observation) Plan { return If(seconds(o) < end, Wait("wait")) })
	}
	retry := func(attempt Plan, busyUntil int64) Plan {
		return Retry(attempt, 3*time.Second, func(o *state.Observation) bool { return seconds(o) < busyUntil },
			func(reason string) Plan { return Failf("expired:%s", reason) })
	}
	for _, test := range []struct {
		name string
		plan Plan
		want string
	}{
		{"nothing", Sequence(nil, Sequence(), If(false, Quiet("a")), Wait(""), Plan(nil).Unlimited()), ""},
		{"order", Sequence(Quiet("a"), nil, Sequence(Quiet("b"), If(true, Quiet("c"), Quiet("d"))), nil), "a b c d"},
		{"late decision", Sequence(now, Quiet("a"), now), "0 a 2"},
		{"attempt begins again", Sequence(retry(Sequence(Quiet("a"), waitUntil(2), Quiet("b")), 0), Quiet("c")), "a wait a b c"},
		{"same observation after the wait", Sequence(retry(waitUntil(2), 0), now), "wait wait 2"},
		{"limit", retry(Wait("wait"), 0), "wait wait wait expired:wait"},
		{"limit begins with the retry", Sequence(Quiet("a"), Quiet("b"), retry(Wait("wait"), 0)), "a b wait wait wait expired:wait"},
		{"limit begins again while busy", retry(Wait("wait"), 3), "wait wait wait wait wait expired:wait"},
	} {
		t.Run(test.name, func(t *testing.T) {
			for range 2 { // a plan has no memory
				if got := trace(test.plan); got != test.want {
					t.Errorf("got %q, want %q", got, test.want)
				}
			}
		})
	}
}

func TestEditChangesEachStepOfACopy(t *testing.T) {
	original := Sequence(Change("done", "a"), Try("b"))
	var got []string
	for p := original.WithRemedy("First.").Unlimited().In("/work").WithRemedy("Second."); ; {
		var s *Step
		if s, p = p.Next(nil); s == nil {
			break
		}
		got = append(got, fmt.Sprintln(s.Remedy, s.Command.Dir, s.Command.Timeout == state.NoLimit, s.IsChange, s.MayFail))
	}
	if want := []string{"First. Second. /work true true false\n", "First. Second. /work true false true\n"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if s, _ := original.Next(nil); s.Remedy != "" || s.Command.Dir != "" {
		t.Errorf("the original step has changed: %+v", s)
	}
}

// A command can follow a change for hours.
func TestPlanThatRepeatsItselfDoesNotGrow(t *testing.T) {
	var depths []int
	var repeat func(*state.Observation) Plan
	repeat = func(*state.Observation) Plan {
		depths = append(depths, runtime.Callers(0, make([]uintptr, 1000)))
		return Sequence(Wait("wait"), Decide(repeat))
	}
	trace(Decide(repeat))
	if len(depths) < 3 || depths[len(depths)-1] != depths[1] {
		t.Errorf("the depths of the calls are %v", depths)
	}
}

func TestScriptHidesSecrets(t *testing.T) {
	for want, s := range map[string]Step{
		"pcs password=******** token=400 password=": {Command: state.Command{Args: []string{"pcs", "password=a b", "token=400", "password="}, Stdin: "secret"}},
		"# write /a":               {Write: &Write{Path: "/a", Text: "secret\n", IsPrivate: true}},
		"cat >/a <<'END'\n$b\nEND": {Write: &Write{Path: "/a", Text: "$b\n"}},
		"":                         {Message: "text"},
	} {
		if got := s.Script(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestShellReadsTheArgumentsOfAScript(t *testing.T) {
	words := []string{"", "a b", "a;b,[::1]", "it's", `it's "$HOME"`, "`b`", `\b`, "!", "{}", "{a,b}", "~", "#a", "removed[.-]*", "<a b='c'/>", "a\nb"}
	script := Step{Command: state.Command{Args: append([]string{"printf", `%s\0`}, words...)}}.Script()
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).Output()
	if got := strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00"); err != nil || !slices.Equal(got, words) {
		t.Errorf("%s has the arguments %q, %v", script, got, err)
	}
}
