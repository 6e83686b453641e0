package watch

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"holdfast/cib"
	"holdfast/cluster/check"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/status"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
	"holdfast/internal/system/pacemaker"
)

const (
	// The state is read when the CIB is quiet, so that crm_mon does not compete with a failover.
	stateQuiet, stateLatest = 200 * time.Millisecond, time.Second
	// While the CIB keeps changing, a node looks for a successor only every five seconds.
	detailsQuiet, detailsLatest = 6 * time.Second, 30 * time.Second
	// pacemakerPatience is the time after which a query that still runs means that Pacemaker hangs.
	pacemakerPatience = 4 * time.Second
)

// details change seldom, and take several programs to read.
type details struct {
	socket         string
	port           int
	directories    directories
	certificateEnd time.Time
	problems       []string // of the early takeover
	lacksSuccessor bool
}

// pacemakerSource keeps Pacemaker's state, and the details, up to date.
type pacemakerSource struct {
	machine host.Machine

	mu          sync.Mutex
	isConnected bool
	state       *state.Cluster // nil if Pacemaker has not answered
	asked       time.Time      // zero unless a query runs
	last        details
}

func newPacemakerSource(m host.Machine) *pacemakerSource {
	return &pacemakerSource{machine: m, last: details{socket: mariadb.DefaultSocket, port: 3306}}
}

func (p *pacemakerSource) change(do func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	do()
}

func (p *pacemakerSource) cluster() (c state.Cluster, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.isConnected || p.state == nil || !p.asked.IsZero() && time.Since(p.asked) > pacemakerPatience {
		return c, state.ErrNoAnswer
	}
	return *p.state, nil
}

func (p *pacemakerSource) details() details {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last
}

func (p *pacemakerSource) run(ctx context.Context) {
	forState, forDetails := make(chan struct{}, 1), make(chan struct{}, 1)
	go refresh(ctx, forState, stateQuiet, stateLatest, p.readState)
	go refresh(ctx, forDetails, detailsQuiet, detailsLatest, func() time.Duration { return p.readDetails(false) })
	p.readDetails(true)
	host.Repeat(ctx, io.Discard, func() error { // the verdict shows a failure
		defer p.change(func() { p.isConnected, p.state = false, nil })
		return pacemaker.New().Follow(ctx, func(*cib.Document) {
			p.change(func() { p.isConnected = true })
			for _, changes := range []chan struct{}{forState, forDetails} {
				select {
				case changes <- struct{}{}:
				default:
				}
			}
		})
	})
}

// refresh calls read when no change has arrived for the time quiet, but at the latest some time after the first one.
// Without a change, it calls read again after the time that read has returned.
func refresh(ctx context.Context, changes <-chan struct{}, quiet, latest time.Duration, read func() time.Duration) {
	timer := time.NewTimer(time.Minute)
	defer timer.Stop()
	for deadline := (time.Time{}); ; {
		select {
		case <-ctx.Done():
			return
		case <-changes:
			deadline = cmp.Or(deadline, time.Now().Add(latest))
			timer.Reset(min(quiet, time.Until(deadline)))
		case <-timer.C:
			deadline = time.Time{}
			timer.Reset(read())
		}
	}
}

func (p *pacemakerSource) readState() time.Duration {
	var isConnected bool
	if p.change(func() { isConnected = p.isConnected }); !isConnected {
		return time.Minute
	}
	p.change(func() { p.asked = time.Now() })
	c, err := p.machine.Observe().Cluster()
	p.change(func() {
		if p.state, p.asked = &c, (time.Time{}); err != nil {
			p.state = nil
		}
	})
	if err != nil || slices.ContainsFunc(c.Nodes, func(n pacemaker.Node) bool { return n.Unclean }) { // a failed fencing does not change the CIB
		return 3 * time.Second
	}
	return time.Minute
}

// readOptions returns those of the server. The server itself would know best, but a second mariadbd in the background could be
// taken for the real one.
func readOptions(o *state.Observation) options.List {
	return slices.Concat(o.Options(), options.ParseDefaults(strings.Join(o.ServerArguments(), "\n"), ""))
}

func serverPort(all options.List) int {
	port, _ := strconv.Atoi(all.Get("port")) // then the default
	return cmp.Or(port, 3306)
}

// readDetails omits the problems at the start, when it is unknown whether the CIB has just changed.
func (p *pacemakerSource) readDetails(isStart bool) time.Duration {
	o := p.machine.Observe()
	all := readOptions(o)
	d := details{socket: cmp.Or(all.Get("socket"), mariadb.DefaultSocket), port: serverPort(all), certificateEnd: o.CertificateEnd()}
	d.directories = findDirectories(all)
	if _, err := p.cluster(); !isStart && err == nil {
		views, successors := status.ProblemTexts(check.Views(o)), status.ProblemTexts(check.Successors(o))
		d.problems, d.lacksSuccessor = append(views, successors...), len(successors) > 0
	}
	p.change(func() { p.last = d })
	if len(d.problems) > 0 {
		return time.Minute
	}
	return 10 * time.Minute
}
