package monitor

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/outage"
	"holdfast/chaos/pacemaker"
)

// recoveringCluster is a cluster after a fault. One server is not promoted until the duration
// recovers has passed. After the duration fails, crm_mon shows a failed action until the next
// cleanup.
type recoveringCluster struct {
	fakeTarget
	recovers, fails time.Duration
	start           time.Time
	cleanedAt       time.Duration
	cleanups        int
	healthy         string // output of crm_mon
}

// Run returns the output of crm_mon for the time since start, whatever the script is. The script
// crm_resource --cleanup also deletes the failed action.
func (r *recoveringCluster) Run(_ context.Context, _, script string) (string, error) {
	now, text := time.Since(r.start), r.healthy
	if script == "crm_resource --cleanup" {
		r.cleanups++
		r.cleanedAt = now
	}
	if now < r.recovers {
		text = strings.Replace(text, `role="Promoted"`, `role="Unpromoted"`, 1)
	}
	if now >= r.fails && r.cleanedAt < r.fails {
		text = strings.Replace(text, "</pacemaker-result>", `<failures><failure op_key="galera_monitor_2000" node="db1"/></failures></pacemaker-result>`, 1)
	}
	return text, nil
}

// TestCleanup: a failed action is cleaned up only after the cluster has recovered by itself.
func TestCleanup(t *testing.T) {
	healthy, err := os.ReadFile("../pacemaker/testdata/healthy.xml")
	if err != nil {
		t.Fatal(err)
	}
	const second, never = time.Second, time.Hour
	for _, test := range []struct {
		name            string
		recovers, fails time.Duration
		cleanups        int
		err             error
	}{
		{"no failed action", 20 * second, never, 0, nil},
		{"an action fails at the start of the wait", 20 * second, second, 1, nil},
		{"an action fails late", 20 * second, 19 * second, 1, nil},
		{"the cluster does not recover", never, second, 0, ErrUnclean},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := powerCut(t)
				target := &recoveringCluster{recovers: test.recovers, fails: test.fails, start: time.Now(), healthy: string(healthy)}
				o.origin, o.config.Threshold, o.config.Resource, o.config.Target = time.Now(), time.Hour, "vip", target
				if err := o.waitClean(t.Context(), time.Minute, true); !errors.Is(err, test.err) || target.cleanups != test.cleanups {
					t.Errorf("%d cleanups, want %d; %v", target.cleanups, test.cleanups, err)
				}
			})
		})
	}
}

// recentlyUnfit is a healthy cluster in which each node counts as recovered for some time.
type recentlyUnfit struct {
	fakeTarget
	start   time.Time
	holds   map[string]time.Duration
	healthy string
}

func (r *recentlyUnfit) Run(context.Context, string, string) (string, error) {
	text := r.healthy
	for node, hold := range r.holds {
		if tag := `<node name="` + node + `">`; time.Since(r.start) < hold {
			text = strings.Replace(text, tag, tag+`<attribute name="galera-fitness" value="usable recovered 2027-01-01T00:00:00.000Z"/>`, 1)
		}
	}
	return text, nil
}

// TestWaitCalm: a fault waits only until the floating IP has a node to go to at once.
func TestWaitCalm(t *testing.T) {
	healthy, err := os.ReadFile("../pacemaker/testdata/healthy.xml")
	if err != nil {
		t.Fatal(err)
	}
	status, err := pacemaker.Parse(string(healthy))
	if err != nil {
		t.Fatal(err)
	}
	holder := status.Holder("vip")
	others := slices.DeleteFunc(status.Online(), func(node string) bool { return node == holder })
	const second = time.Second
	for name, test := range map[string]struct {
		holds map[string]time.Duration
		want  time.Duration
	}{
		"no recent fault":      {nil, 0},
		"the holder and other": {map[string]time.Duration{holder: 20 * second, others[0]: 20 * second}, 0},
		"both others":          {map[string]time.Duration{others[0]: 8 * second, others[1]: 25 * second}, 8 * second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o, start := powerCut(t), time.Now()
				o.config.Resource, o.config.Target = "vip", &recentlyUnfit{start: start, holds: test.holds, healthy: string(healthy)}
				if err := o.waitCalm(t.Context()); err != nil || time.Since(start) != test.want {
					t.Errorf("waited %v, want %v; %v", time.Since(start), test.want, err)
				}
			})
		})
	}
}

// TestPrepare: a fault is not injected if the cluster fails during the wait for a steady service, or if the
// undo file cannot be written.
func TestPrepare(t *testing.T) {
	healthy, err := os.ReadFile("../pacemaker/testdata/healthy.xml")
	if err != nil {
		t.Fatal(err)
	}
	diskFull := errors.New("no space left on device")
	for _, test := range []struct {
		name   string
		fails  time.Duration
		record error
		want   error
	}{
		{"a healthy cluster", time.Hour, nil, nil},
		{"an action fails during the wait", time.Second, nil, ErrUnclean},
		{"no undo file", time.Hour, diskFull, diskFull},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := powerCut(t)
				target := &recoveringCluster{record: test.record, fails: test.fails, start: time.Now(), healthy: string(healthy)}
				o.origin, o.holder, o.streak = time.Now(), "db1", outage.Streak{Threshold: o.config.Threshold}
				o.config.Before, o.config.Limit, o.config.WriteError = 3*time.Second, time.Minute, func() error { return nil }
				o.config.Resource, o.config.Target = "vip", target
				var answering sync.WaitGroup
				answering.Go(func() { o.answer(service{{0, 60000}}) })
				defer answering.Wait()
				f := fault.Fault{Name: "machine-freeze", Undo: []fault.Step{{Verb: fault.Thaw, On: fault.Holder}}}
				if _, err := o.prepare(t.Context(), target, Repetition{Fault: f, Number: 1}); !errors.Is(err, test.want) {
					t.Errorf("got %v, want %v", err, test.want)
				}
			})
		})
	}
}

// TestTimeoutDuringCheck: a timeout that interrupts a check does not replace the reasons of the last check.
func TestTimeoutDuringCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		checks := 0
		err := powerCut(t).waitUntil(t.Context(), "a healthy cluster", time.Minute, func(ctx context.Context) []string {
			if checks++; checks == 1 {
				return []string{"db3 is on standby"}
			}
			<-ctx.Done()
			return []string{ctx.Err().Error()}
		})
		if !errors.Is(err, ErrUnclean) || !strings.HasSuffix(err.Error(), ": db3 is on standby") {
			t.Errorf("got %v", err)
		}
	})
}

// otherClock is a target on whose clock db1 was fenced just now.
type otherClock struct {
	fakeTarget
	offset time.Duration
}

// Run returns the output of crm_mon and of date.
func (c *otherClock) Run(context.Context, string, string) (string, error) {
	now := time.Now().Add(c.offset).UTC()
	return `<pacemaker-result><fence_history><fence_event status="success" action="reboot" target="db1" completed="` +
		now.Format("2006-01-02 15:04:05Z07:00") + `"/></fence_history></pacemaker-result>` + "\nat " + now.Format(time.RFC3339Nano) + "\n", nil
}

// TestFencingOnOtherClock: the clocks of the nodes may differ from the local one.
func TestFencingOnOtherClock(t *testing.T) {
	for _, offset := range []time.Duration{0, -2 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			o := powerCut(t)
			o.config.Target = &otherClock{offset: offset}
			status, err := Status(t.Context(), o.config)
			if got := status.LastFencings()["db1"]; err != nil || !got.Equal(time.Now()) {
				t.Errorf("offset %v: fenced at %v, want %v; %v", offset, got, time.Now(), err)
			}
		})
	}
}

// incompleteHistory is a target on which only db3 reports that db1 was fenced just now.
type incompleteHistory struct{ otherClock }

// Run returns an empty history on db1, which has just booted, and fails on db2.
func (h *incompleteHistory) Run(ctx context.Context, node, script string) (string, error) {
	switch node {
	case "db1":
		return "<pacemaker-result/>", nil
	case "db2":
		return "", errors.New("no route to host")
	}
	return h.otherClock.Run(ctx, node, script)
}

func TestFencingMissingOnFencedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := powerCut(t).config
		config.Target = &incompleteHistory{}
		if got := readFencings(t.Context(), config); len(got) != 1 || !got["db1"].Equal(time.Now()) {
			t.Errorf("the fencings are %v, want that of db1 at %v", got, time.Now())
		}
	})
}
