package concurrent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

const (
	proxiedSessions = 8
	directSessions  = 3
	// A round goes on until it has had this many replays with each outcome.
	minReplays = 5
	maxMoves   = 100
)

// numbering is a way in which the nodes generate IDs.
type numbering struct {
	name     string
	settings [2]string
	minMoves int
	// The nodes can generate the same ID. So, as with the floating IP, the old one is silent before the new one writes.
	isShared bool
	// The last move is that of a node which stops, so that Galera gives its IDs to the other one.
	endsWithStop bool
}

func numberings() []numbering {
	const own = "wsrep_auto_increment_control = OFF, GLOBAL auto_increment_increment = %d, GLOBAL auto_increment_offset = %d"
	const galeras = "wsrep_auto_increment_control = ON"
	same := fmt.Sprintf(own, 1, 1)
	return []numbering{
		{name: "fixed offsets", settings: [2]string{fmt.Sprintf(own, 2, 1), fmt.Sprintf(own, 2, 2)}, minMoves: 10},
		// With Galera's control, that happens only when the members change, which takes seconds.
		{name: "the new node takes over the IDs", settings: [2]string{same, same}, minMoves: 20, isShared: true},
		{name: "control by Galera", settings: [2]string{galeras, galeras}, minMoves: 6, endsWithStop: true},
	}
}

func TestTablesFollowFromTheAnswers(t *testing.T) {
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("SEED"), "1"), 10, 64)
	if err != nil {
		t.Fatalf("SEED is not a number of 0 or more: %v", err)
	}
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("DURATION"), "0s"))
	if err != nil {
		t.Fatalf("DURATION is not a time such as 10m: %v", err)
	}
	build := buildProxy(t)
	for end := time.Now().Add(duration); ; seed++ {
		t.Run(fmt.Sprint("SEED=", seed), func(t *testing.T) {
			c := startCluster(t)
			program, err := build()
			if err != nil {
				t.Fatal(err)
			}
			for i, n := range numberings() {
				t.Run(n.name, func(t *testing.T) {
					r := &round{cluster: c, numbering: n, database: fmt.Sprint("shop", i), random: rand.New(rand.NewPCG(seed, uint64(i)))}
					r.run(t, program)
				})
			}
		})
		if t.Failed() || time.Now().After(end) {
			return
		}
	}
}

// round has its own database and proxy. The direct sessions have a relay of their own, which reaches a new holder first.
type round struct {
	*cluster
	numbering
	database string
	random   *rand.Rand

	holder, other           *node
	proxy                   *proxy
	floatingIP, directRelay *relay
	proxied, direct         group
	tellOldHolder           func()
}

func (r *round) run(t *testing.T, program string) {
	t.Helper()
	r.holder, r.other, r.tellOldHolder = r.nodes[0], r.nodes[1], func() {}
	r.holder.exec(t, schema(r.database)...)
	for i, n := range r.nodes {
		n.exec(t, "SET GLOBAL "+r.settings[i])
	}
	r.floatingIP, r.directRelay = startRelay(t, r.holder), startRelay(t, r.holder)
	r.proxy = r.startProxy(t, program, r.floatingIP.address)
	t.Cleanup(func() {
		if t.Failed() || strings.Contains(r.proxy.output(), "level=ERROR") {
			t.Errorf("the log of the proxy ends with:\n%s", r.proxy.lastOutput())
		}
	})
	finish := r.startSessions(t)
	same := func() int { return r.proxy.count(`replays_total\{outcome="same"`) }
	differs := func() int { return r.proxy.count(`replays_total\{outcome="differs"`) }
	moves := 0
	for ; moves < r.minMoves || min(same(), differs()) < minReplays; moves++ {
		if moves == maxMoves {
			t.Fatalf("%d moves have given %d replays with the same answers, and %d with others", moves, same(), differs())
		}
		r.move(t, false)
	}
	if r.endsWithStop {
		r.move(t, true)
	}
	r.awaitAnswers(t, &r.proxied, 50)
	r.tellOldHolder()
	history := finish()
	r.floatingIP.cut()()
	r.awaitNoSession(t, r.holder)
	t.Logf("%d transactions, %d moves, %d replays with the same answers and %d with others, %d commits in doubt, %d sessions ended",
		len(history), moves, same(), differs(), r.proxy.count("commits_in_doubt_total"), r.proxied.losses.Load())
	for line := range strings.Lines(r.proxy.output()) {
		if strings.Contains(line, "ended a session") {
			t.Log(line)
		}
	}
	reportFaults(t, r.holder.name, findFaults(history, readTables(t, r.holder, r.database)))
	if !r.endsWithStop && !t.Failed() {
		reportFaults(t, r.other.name, findFaults(history, readTables(t, r.other, r.database)))
	}
}

// startSessions returns the function that ends them.
func (r *round) startSessions(t *testing.T) (finish func() []*transaction) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var working sync.WaitGroup
	var sessions []*session
	namesUsed := new(atomic.Int64)
	for i := range proxiedSessions + directSessions {
		// Those behind the proxy are slower, so that a move finds them within a transaction.
		s := &session{name: fmt.Sprint("p", i), address: r.proxy.address, group: &r.proxied, maxPause: 6 * time.Millisecond}
		if i >= proxiedSessions {
			s = &session{name: fmt.Sprint("d", i), address: r.directRelay.address, group: &r.direct, maxPause: 2 * time.Millisecond}
		}
		s.database, s.namesUsed, s.random = r.database, namesUsed, rand.New(rand.NewPCG(r.random.Uint64(), 0))
		sessions = append(sessions, s)
		working.Go(func() { s.work(ctx) })
	}
	return func() (history []*transaction) {
		cancel()
		working.Wait()
		for _, s := range sessions {
			history = append(history, s.history...)
		}
		return history
	}
}

func (r *round) awaitAnswers(t *testing.T, p *group, count int) {
	t.Helper()
	goal := p.answers.Load() + int64(count)
	r.proxy.await(t, "the sessions get answers", func() bool { return p.answers.Load() >= goal })
}

func (r *round) awaitNoSession(t *testing.T, n *node) {
	t.Helper()
	n.await(t, n.name+" has no session", func() bool {
		return n.has("SELECT COUNT(*) FROM information_schema.processlist WHERE user = '"+user+"'", "0")
	})
}

// move takes the floating IP to the other node. Some moves come while the sessions still recover from the last one.
func (r *round) move(t *testing.T, stops bool) {
	t.Helper()
	answers := 1
	if stops || r.random.IntN(5) > 0 {
		answers = 20 + r.random.IntN(40)
	}
	r.awaitAnswers(t, &r.proxied, answers)
	r.tellOldHolder()
	r.directRelay.cut()()
	if stops || r.random.IntN(3) > 0 {
		r.proxied.holds.Store(true)
		// The others may wait for the locks of these.
		for end := time.Now().Add(time.Second / 3); r.proxied.held.Load() < proxiedSessions*3/4 && time.Now().Before(end); {
			time.Sleep(time.Millisecond)
		}
	}
	if r.random.IntN(2) == 0 {
		r.floatingIP.mute()
		r.proxied.holds.Store(r.random.IntN(2) == 0)
		time.Sleep(time.Duration(r.random.IntN(8)) * time.Millisecond)
	}
	r.tellOldHolder = r.floatingIP.cut()
	r.proxied.holds.Store(false)
	// Otherwise the old transactions stay open, as behind a broken cable.
	if isTold := r.random.IntN(2) == 0; isTold || r.isShared || stops {
		r.tellOldHolder()
	}
	if r.isShared {
		r.awaitNoSession(t, r.holder)
	}
	r.holder, r.other = r.other, r.holder
	if stops {
		if err := errors.Join(r.other.root.Close(), r.other.Process.Signal(syscall.SIGTERM)); err != nil {
			t.Fatal(err)
		}
		r.holder.await(t, "the old holder has left", func() bool { return r.holder.hasStatus("wsrep_cluster_size", "1") })
	}
	r.holder.catchUp(t)
	r.directRelay.open(r.holder)
	r.awaitAnswers(t, &r.direct, r.random.IntN(80))
	r.floatingIP.open(r.holder)
}
