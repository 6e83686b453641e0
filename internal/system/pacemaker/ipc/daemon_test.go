package ipc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/system/qb"
)

const (
	fenced = `<notify t="st_notify" subt="st_notify_fence" st_op="st_notify_fence" op-status="0" rc-code="0" st_rc="0">` +
		`<st_calldata><st_notify_fence state="2" st_rc="0" st_target="db3" st_device_action="reboot" st_delegate="db2" ` +
		`st_remote_op="8066be8e" st_origin="db1" st_clientid="c" st_clientname="pacemaker-controld.240"/></st_calldata></notify>`
	started = `<notify t="st_notify" subt="st_notify_history" st_op="st_notify_history" op-status="0" rc-code="0" st_rc="0"/>`
	history = `<st-reply t="stonith-ng" st_op="st_fence_history" st_rc="0"><st_calldata><st_history>` +
		`<st_execute st_target="db3" st_device_action="reboot" st_origin="db1" st_delegate="db2" st_clientname="c" ` +
		`st_date="1795390737" st_date_nsec="656080517" st_state="2"/>` +
		`<st_execute st_target="db2" st_device_action="reboot" st_origin="db1" st_state="1"/></st_history></st_calldata></st-reply>`
	ack        = `<ack function="f" line="1" status="0"/>`
	registered = `<cib_common_callback_worker cib_op="register" cib_clientid="uuid"/>`
)

// patch returns the event for a change from one version to another.
func patch(source, target string) string {
	version := func(tag, v string) string {
		n := strings.Split(v, ".")
		return fmt.Sprintf(`<%s admin_epoch="%s" epoch="%s" num_updates="%s"/>`, tag, n[0], n[1], n[2])
	}
	return `<notify t="cib_notify" subt="cib_diff_notify" cib_op="cib_modify" cib_rc="0" cib_object_type="status">` +
		`<cib_generation><generation_tuple update-client="crmd" update-user="hacluster"/></cib_generation>` +
		`<cib_update_result><diff format="2"><version>` + version("source", source) + version("target", target) + `</version>` +
		`<change operation="modify" path="/cib/status/node_state[@id='3']"><change-list>` +
		`<change-attr name="in_ccm" operation="set" value="false"/></change-list>` +
		`<change-result><node_state id="3" in_ccm="false"/></change-result></change></diff></cib_update_result></notify>`
}

// snapshot returns the answer to a query of the CIB. The CIB has only a version.
func snapshot(epoch, updates int) string {
	return fmt.Sprintf(`<cib-reply t="cib" cib_op="cib_query" cib_rc="0"><cib_calldata>`+
		`<cib admin_epoch="0" epoch="%d" num_updates="%d"/></cib_calldata></cib-reply>`, epoch, updates)
}

// fakeDaemon is a simulated daemon of Pacemaker. It sends an answer to each request, and the
// events.
type fakeDaemon struct {
	answers  []string
	events   []string
	requests []string // that it has received
	late     int      // number of late answers to earlier requests that it sends before each answer
	pending  [][]byte
}

// Send receives a request of the client, and prepares the next answer for Receive.
func (d *fakeDaemon) Send(_ context.Context, message []byte) error {
	id, xml, err := Decode(message)
	if err != nil {
		return err
	}
	d.requests = append(d.requests, string(xml))
	for i := range d.late {
		d.pending = append(d.pending, encodeRequest(id-1-int32(i), []byte("<late/>")))
	}
	if len(d.answers) > 0 {
		d.pending = append(d.pending, encodeRequest(id, []byte(d.answers[0])))
		d.answers = d.answers[1:]
	}
	return nil
}

// Receive returns the next prepared answer, or ErrDisconnected if there is none.
func (d *fakeDaemon) Receive(context.Context) ([]byte, error) {
	if len(d.pending) == 0 {
		return nil, qb.ErrDisconnected
	}
	b := d.pending[0]
	d.pending = d.pending[1:]
	return b, nil
}

// Event returns the next event, or ErrDisconnected if there is none.
func (d *fakeDaemon) Event(context.Context) (qb.Event, error) {
	if len(d.events) == 0 {
		return qb.Event{}, qb.ErrDisconnected
	}
	xml := d.events[0]
	d.events = d.events[1:]
	return qb.Event{Data: encodeRequest(1, []byte(xml)), Received: time.Unix(100, 0)}, nil
}

func TestCIBNext(t *testing.T) {
	failed := strings.Replace(patch("0.5.8", "0.5.9"), `cib_rc="0"`, `cib_rc="-62"`, 1)
	other := `<notify t="cib_notify" subt="cib_post_notify" cib_rc="0"/>`
	for _, test := range []struct {
		name   string
		events []string
		want   []string // versions, "gap", or "lost"
	}{
		{"in order", []string{patch("0.5.8", "0.5.9"), patch("0.5.9", "0.6.0")}, []string{"0.5.9", "0.6.0", "lost"}},
		{"older patches arrive after the query", []string{patch("0.5.6", "0.5.7"), patch("0.5.7", "0.5.8"), patch("0.5.8", "0.5.9")}, []string{"0.5.9", "lost"}},
		{"a patch is missing", []string{patch("0.5.9", "0.5.10")}, []string{"gap", "lost"}},
		{"no patch is accepted after a gap", []string{patch("0.5.9", "0.5.10"), patch("0.5.10", "0.5.11")}, []string{"gap", "gap", "lost"}},
		{"the CIB was replaced by an older one", []string{patch("0.5.8", "0.5.9"), patch("0.4.1", "0.4.2")}, []string{"0.5.9", "gap", "lost"}},
		{"the queried CIB was replaced by one of the same version", []string{patch("0.5.8", "0.5.8")}, []string{"gap", "lost"}},
		{"a later CIB was replaced by one of the same version", []string{patch("0.5.8", "0.5.9"), patch("0.5.9", "0.5.9")}, []string{"0.5.9", "0.5.9", "lost"}},
		{"a patch arrives twice", []string{patch("0.5.8", "0.5.9"), patch("0.5.8", "0.5.9")}, []string{"0.5.9", "gap", "lost"}},
		{"failed updates and other events are skipped", []string{failed, other, patch("0.5.8", "0.5.9")}, []string{"0.5.9", "lost"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			cib, err := OpenCIB(t.Context(), &fakeDaemon{answers: []string{registered, ack, snapshot(5, 8)}, events: test.events, late: 2})
			if err != nil {
				t.Fatal(err)
			}
			s, err := cib.Follow(t.Context())
			if err != nil || s.Version.String() != "0.5.8" {
				t.Fatalf("Follow returned version %v, %v", s.Version, err)
			}
			for i, want := range test.want {
				p, err := cib.Next(t.Context())
				got := p.Target.String()
				switch {
				case errors.Is(err, ErrGap):
					got = "gap"
				case errors.Is(err, qb.ErrDisconnected):
					got = "lost"
				case err != nil:
					t.Fatal(err)
				case p.Client != "crmd" || p.User != "hacluster" || p.Operation != "cib_modify" || p.Received != time.Unix(100, 0):
					t.Errorf("patch %+v", p)
				}
				if got != want {
					t.Fatalf("change %d: %s, want %s (%v)", i+1, got, want, err)
				}
			}
		})
	}
}

func TestInvalidAnswersOfCIBManager(t *testing.T) {
	for name, answers := range map[string][]string{
		"no client id":       {`<cib_common_callback_worker/>`},
		"subscription fails": {registered, `<ack status="64"/>`},
		"no acknowledgement": {registered, `<nack status="0"/>`},
		"no XML":             {`not XML`},
		"no answer":          {},
	} {
		if _, err := OpenCIB(t.Context(), &fakeDaemon{answers: answers}); err == nil {
			t.Errorf("%s: OpenCIB returned no error", name)
		}
	}
	for name, answer := range map[string]string{
		"rejected":       `<cib-reply cib_rc="-13"/>`,
		"empty":          `<cib-reply cib_rc="0"/>`,
		"no version":     `<cib-reply cib_rc="0"><cib_calldata><cib epoch="x"/></cib_calldata></cib-reply>`,
		"no return code": `<cib-reply cib_rc="x"/>`,
	} {
		cib, err := OpenCIB(t.Context(), &fakeDaemon{answers: []string{registered, ack, answer}})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := cib.Follow(t.Context()); err == nil {
			t.Errorf("%s: Follow returned no error", name)
		}
	}
}

// TestClientOfPatch has an event of Pacemaker 3.0, which names the client, but not the user.
func TestClientOfPatch(t *testing.T) {
	const event = `<notify t="cib_notify" subt="cib_diff_notify" cib_op="cib_modify" cib_clientname="crm_attribute" src="db1" cib_rc="0"><cib_update_result>` +
		`<diff format="2"><version><source epoch="5"/><target epoch="6"/></version></diff></cib_update_result></notify>`
	p, ok, err := ParsePatch([]byte(event))
	if err != nil || !ok || p.Client != "crm_attribute" || p.User != "" {
		t.Errorf("the patch is from %q (%q), %v, %v", p.Client, p.User, ok, err)
	}
}

func TestModifyNodes(t *testing.T) {
	for answer, wanted := range map[string]string{
		`<cib-reply cib_op="cib_modify" cib_rc="0"/>`:    "",
		`<cib-reply cib_op="cib_modify" cib_rc="-203"/>`: "return code -203",
		`<nack status="76"/>`:                            "invalid message",
	} {
		d := &fakeDaemon{answers: []string{answer}}
		err := ModifyNodes(t.Context(), d, newElement("nodes"))
		if wanted == "" && err != nil || wanted != "" && (err == nil || !strings.Contains(err.Error(), wanted)) {
			t.Errorf("answer %s: got the error %v, want %q", answer, err, wanted)
		}
		// With another client name, Pacemaker 3.0 elects a new DC.
		if request := d.requests[0]; !strings.Contains(request, `cib_clientname="crm_attribute"`) || !strings.Contains(request, "<cib_calldata><nodes/></cib_calldata>") {
			t.Errorf("request %s", request)
		}
	}
}

func TestFencer(t *testing.T) {
	d := &fakeDaemon{answers: []string{`<st-reply st_clientid="c"/>`, ack, ack, ack, history}, events: []string{started, `<other/>`, fenced}}
	f, err := OpenFencer(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	if e, err := f.Next(t.Context()); err != nil || e.Ended != nil || e.Received != time.Unix(100, 0) {
		t.Errorf("start of fencing: %+v, %v", e, err)
	}
	want := Fencing{Target: "db3", Action: "reboot", Operation: "8066be8e", Origin: "db1", Client: "pacemaker-controld.240", Delegate: "db2", State: FencingDone}
	if e, err := f.Next(t.Context()); err != nil || e.Ended == nil || *e.Ended != want {
		t.Errorf("end of fencing: %+v, %v", e, err)
	}
	h, err := f.History(t.Context())
	if err != nil || len(h) != 2 {
		t.Fatalf("history %+v, %v", h, err)
	}
	if h[0].Completed != time.Unix(1795390737, 656080517) || h[1].State != FencingExecuting || !h[1].Completed.IsZero() {
		t.Errorf("history %+v", h)
	}
}

func TestAttributes(t *testing.T) {
	d := &fakeDaemon{answers: []string{
		`<ack status="112"/>`, `<ack status="112"/>`, `<query attr_name="a"><node attr_host="db1" attr_value="7"/><node attr_host="db2"/></query>`, ack,
		`<ack status="112"/>`,
	}}
	a := OpenAttributes(d)
	if err := a.Update(t.Context(), "db1", "a", `<&"`); err != nil {
		t.Error(err)
	}
	if err := a.Delete(t.Context(), "db1", "a"); err != nil {
		t.Error(err)
	}
	if !strings.Contains(d.requests[0], `attr_value="&lt;&amp;&quot;"`) || strings.Contains(d.requests[1], "attr_value") {
		t.Errorf("requests %q", d.requests)
	}
	if v, err := a.Query(t.Context(), "a"); err != nil || len(v) != 1 || v["db1"] != "7" {
		t.Errorf("got %v, %v", v, err)
	}
	if _, err := a.Query(t.Context(), "b"); !errors.Is(err, ErrNoAttribute) {
		t.Errorf("got %v, want ErrNoAttribute", err)
	}
	if err := a.UpdatePrivate(t.Context(), "db1", "c", "8"); err != nil || !strings.Contains(d.requests[4], `attr_is_private="1"`) {
		t.Errorf("%v, request %s", err, d.requests[4])
	}
}

func TestControllerClearsFailure(t *testing.T) {
	d := &fakeDaemon{answers: []string{ack, `<ack status="112"/>`}}
	k, err := OpenController(t.Context(), d)
	if err != nil {
		t.Fatal(err)
	}
	if err := k.ClearFailure(t.Context(), "db1", "vip"); err != nil {
		t.Fatal(err)
	}
	r := d.requests[1]
	if !strings.Contains(r, `crm_task="clear_failcount"`) || !strings.Contains(r, `crm_host_to="db1"`) || !strings.Contains(r, `<primitive id="vip"`) {
		t.Errorf("request %s", r)
	}
}
