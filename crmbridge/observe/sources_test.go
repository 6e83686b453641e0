package observe

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/cib"
	"holdfast/internal/system/pacemaker/ipc"
	"holdfast/internal/system/qb"
)

// daemonConn is a connection to a simulated CIB manager or fencer. It answers requests, and sends
// the events of the test. When the channel events is closed, the connection is lost.
type daemonConn struct {
	answers chan []byte
	events  chan qb.Event
	cib     func() string // returns the CIB for a query
	history func() string
}

func newDaemonConn() *daemonConn {
	return &daemonConn{answers: make(chan []byte, 10), events: make(chan qb.Event, 10)}
}

// message returns XML in the format of the daemons: see ipc.Decode.
func message(id uint32, xml string) []byte {
	b := make([]byte, 40+len(xml)+1)
	binary.NativeEndian.PutUint32(b[0:], id)
	binary.NativeEndian.PutUint32(b[8:], uint32(len(b)))
	binary.NativeEndian.PutUint32(b[24:], uint32(len(xml)+1))
	b[36] = 1
	copy(b[40:], xml)
	return b
}

// Send stores the answer to a request. Receive returns it.
func (d *daemonConn) Send(_ context.Context, request []byte) error {
	id, xml, err := ipc.Decode(request)
	if err != nil {
		return err
	}
	answer := `<ack status="0"/>`
	switch text := string(xml); {
	case strings.Contains(text, `cib_op="register"`):
		answer = `<cib_common_callback_worker cib_clientid="me"/>`
	case strings.Contains(text, `cib_op="cib_query"`):
		answer = `<cib-reply cib_rc="0"><cib_calldata>` + d.cib() + `</cib_calldata></cib-reply>`
	case strings.Contains(text, `st_op="st_fence_history"`):
		answer = `<st-reply st_rc="0"><st_calldata><st_history>` + d.history() + `</st_history></st_calldata></st-reply>`
	}
	d.answers <- message(uint32(id), answer)
	return nil
}

func (d *daemonConn) Receive(context.Context) ([]byte, error) { return <-d.answers, nil }

// Event waits for the next event of the test. It returns ErrDisconnected when the channel is
// closed.
func (d *daemonConn) Event(context.Context) (qb.Event, error) {
	e, ok := <-d.events
	if !ok {
		return qb.Event{}, qb.ErrDisconnected
	}
	return e, nil
}

// sendEvent sends an event to the client.
func (d *daemonConn) sendEvent(xml string) {
	d.events <- qb.Event{Data: message(0, xml), Received: time.Now()}
}

// clusterCIB returns a CIB that only has a version and a DC: updates is the last number of the
// version (num_updates), and dc is the node ID of the DC (dc-uuid).
func clusterCIB(updates int, dc string) string {
	return fmt.Sprintf(`<cib epoch="1" num_updates="%d" dc-uuid="%s"/>`, updates, dc)
}

// patch returns the event for a patchset that sets a new DC, and increases the version by one.
func patch(from int, dc, digest string) string {
	return fmt.Sprintf(`<notify t="cib_notify" subt="cib_diff_notify" cib_op="cib_modify" cib_rc="0"><cib_update_result><diff format="2"%s><version>`+
		`<source epoch="1" num_updates="%d"/><target epoch="1" num_updates="%d"/></version>`+
		`<change operation="modify" path="/cib"><change-result>%s</change-result></change></diff></cib_update_result></notify>`,
		digest, from, from+1, clusterCIB(from+1, dc))
}

// summary returns an observation as text.
func summary(o observation) string {
	dc := func(changes []cib.Change) string {
		if len(changes) == 0 {
			return "nothing"
		}
		return changes[0].Before.(cib.Cluster).DC + "->" + changes[0].After.(cib.Cluster).DC
	}
	switch what := o.what.(type) {
	case cibSnapshot:
		return fmt.Sprintf("read %v: %s", what.version, dc(what.changes))
	case cibPatch:
		return fmt.Sprintf("changed %v: %s", what.version, dc(what.changes))
	case fencingUpdate:
		return fmt.Sprintf("fencing ended %v, history %v", what.ended != nil, what.history)
	}
	return fmt.Sprintf("%T", o.what)
}

// TestCIBIsReadAgain: the CIB is read again after a missing patch, after a patch with a wrong
// result, and after a lost connection. Each time the source reports that it was disconnected.
func TestCIBIsReadAgain(t *testing.T) {
	out := make(chan observation, 20)
	s := &source{name: sourceCIB, out: out, log: slog.New(slog.DiscardHandler)}
	var d cibCopy
	cibs := []string{clusterCIB(1, "a"), clusterCIB(6, "c"), clusterCIB(7, "d"), clusterCIB(9, "e")}
	next := func() string {
		first := cibs[0]
		cibs = cibs[1:]
		return first
	}
	c := newDaemonConn()
	c.cib = next
	c.sendEvent(patch(1, "b", ""))
	c.sendEvent(patch(5, "c", "")) // the patches from version 2 to 5 are missing
	c.sendEvent(patch(6, "d", ` digest="00000000000000000000000000000000"`))
	close(c.events)
	err := d.follow(t.Context(), s, c)
	if !errors.Is(err, qb.ErrDisconnected) {
		t.Errorf("ended with %v", err)
	}
	s.reportDisconnected(t.Context(), err)
	again := newDaemonConn()
	again.cib = next
	close(again.events)
	if err := d.follow(t.Context(), s, again); !errors.Is(err, qb.ErrDisconnected) {
		t.Errorf("ended with %v", err)
	}
	close(out)
	var got []string
	for o := range out {
		got = append(got, summary(o))
	}
	want := []string{
		"observe.connected", "read 0.1.1: nothing", "changed 0.1.2: a->b",
		"observe.disconnected", "observe.connected", "read 0.1.6: b->c",
		"observe.disconnected", "observe.connected", "read 0.1.7: c->d",
		"observe.disconnected", "observe.connected", "read 0.1.9: d->e",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// TestHistoryIsReadAfterEachFencingEvent: the event for the start of fencing has no content, so only
// the fencing history shows which node is fenced.
func TestHistoryIsReadAfterEachFencingEvent(t *testing.T) {
	out := make(chan observation, 20)
	c := newDaemonConn()
	queries := 0
	c.history = func() string {
		queries++
		return fmt.Sprintf(`<st_execute st_target="db3" st_device_action="reboot" st_state="%d"/>`, min(queries, 2))
	}
	c.sendEvent(`<notify t="st_notify" subt="st_notify_history"/>`)
	c.sendEvent(`<notify t="st_notify" subt="st_notify_fence"><st_calldata><st_notify_fence state="2" st_target="db3"/></st_calldata></notify>`)
	close(c.events)
	if err := followFencer(t.Context(), &source{name: sourceFencer, out: out, log: slog.New(slog.DiscardHandler)}, c); !errors.Is(err, qb.ErrDisconnected) {
		t.Errorf("ended with %v", err)
	}
	close(out)
	wanted := []string{"observe.connected", "fencing ended false", "fencing ended false", "fencing ended true"}
	for o := range out {
		if len(wanted) == 0 || !strings.HasPrefix(summary(o), wanted[0]) {
			t.Fatalf("got %q, want the observations %q", summary(o), wanted)
		}
		wanted = wanted[1:]
	}
	if len(wanted) > 0 || queries != 3 {
		t.Errorf("%d queries, want 3; missing: %q", queries, wanted)
	}
}

// earlyPatchConn sends a patch before the answer to the query of the CIB has arrived.
type earlyPatchConn struct{ *daemonConn }

// Receive returns the next answer. If the answer contains the CIB, it first sends a patch, and
// closes the channel events.
func (c earlyPatchConn) Receive(ctx context.Context) ([]byte, error) {
	answer, err := c.daemonConn.Receive(ctx)
	if strings.Contains(string(answer), "cib_calldata") {
		c.sendEvent(patch(1, "b", ""))
		close(c.events)
	}
	return answer, err
}

// TestTimeOfTheFirstCIB: the first CIB has an earlier time than a patch that arrives before it.
// Otherwise an operation that has ended could stay pending for ever.
func TestTimeOfTheFirstCIB(t *testing.T) {
	out := make(chan observation, 20)
	c := earlyPatchConn{newDaemonConn()}
	c.cib = func() string { return clusterCIB(1, "a") }
	var d cibCopy
	if err := d.follow(t.Context(), &source{name: sourceCIB, out: out, log: slog.New(slog.DiscardHandler)}, c); !errors.Is(err, qb.ErrDisconnected) {
		t.Fatalf("ended with %v", err)
	}
	close(out)
	var read, changed time.Time
	for o := range out {
		switch o.what.(type) {
		case cibSnapshot:
			read = o.received
		case cibPatch:
			changed = o.received
		}
	}
	if read.IsZero() || !read.Before(changed) {
		t.Errorf("read at %v, changed at %v", read, changed)
	}
}

// TestReportDisconnected: a source reports a lost connection only once. When it is connected again, it
// reports since when it was disconnected.
func TestReportDisconnected(t *testing.T) {
	out := make(chan observation, 10)
	s := &source{name: sourceCIB, out: out, log: slog.New(slog.DiscardHandler)}
	ctx := t.Context()
	for range 3 {
		s.reportDisconnected(ctx, errors.New("connection refused"))
	}
	s.reportConnected(ctx)
	s.reportConnected(ctx)
	s.reportDisconnected(ctx, errors.New("evicted"))
	s.reportDisconnected(ctx, errors.New("connection refused"))
	s.reportConnected(ctx)
	close(out)
	var got []string
	var lost time.Time
	for o := range out {
		switch what := o.what.(type) {
		case disconnected:
			lost = o.received
			got = append(got, what.reason)
		case connected:
			if what.since != lost {
				t.Errorf("disconnected since %v, want %v", what.since, lost)
			}
			got = append(got, "connected")
		}
	}
	if want := []string{"connection refused", "connected", "evicted", "connected"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestRetry: retry calls the function again after each error, until the context ends.
func TestRetry(t *testing.T) {
	out := make(chan observation, 10)
	ctx, cancel := context.WithCancel(t.Context())
	calls := 0
	retry(ctx, &source{name: sourceUnits, out: out, log: slog.New(slog.DiscardHandler)}, func(context.Context, *source) error {
		if calls++; calls == 3 {
			cancel()
		}
		return errors.New("no bus")
	})
	if calls != 3 || len(out) != 1 {
		t.Errorf("%d calls, %d observations", calls, len(out))
	}
}
