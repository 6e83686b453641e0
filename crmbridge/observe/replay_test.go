package observe

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/cib"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journalctl"
	"holdfast/crmbridge/kernel"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker/ipc"
	"holdfast/tests/golden"
)

// recordings is the directory with the messages that the daemons of real nodes sent during a fault.
// tests/cluster records them.
const recordings = "../incident/testdata"

// entry is a line of a recording.
type entry struct {
	Received time.Time       `json:"received"`
	Source   string          `json:"source"`
	XML      string          `json:"xml"`
	Message  []byte          `json:"message"`
	Journal  json.RawMessage `json:"journal"`
	Error    string          `json:"error"`
}

// fakeMachine is a machine without a monotonic clock, and with a synchronised wall clock.
type fakeMachine struct{}

func (fakeMachine) moment(t time.Time) incident.Moment { return incident.Moment{Wall: t.UTC()} }
func (fakeMachine) boot() string                       { return "boot" }
func (fakeMachine) interfaceName(int) string           { return "host0" }
func (fakeMachine) clock() (kernel.Clock, error)       { return kernel.Clock{Synchronized: true}, nil }

// readRecording returns the entries of a recording. If the node lost power, the last ones are
// missing.
func readRecording(t *testing.T, file string) []entry {
	t.Helper()
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	var entries []entry
	lines := bufio.NewReader(zip)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Fatal(err)
			}
			return entries
		}
		var e entry
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		entries = append(entries, e)
	}
}

// replay returns the observations that the sources would have sent.
func replay(t *testing.T, entries []entry) []observation {
	t.Helper()
	var all []observation
	r := replayer{t: t}
	for _, e := range entries {
		if what := r.convert(e); what != nil {
			all = append(all, observation{r.source(e), r.received(e), what})
		}
	}
	begin := entries[0].Received
	return append([]observation{{sourceClock, begin, connected{}}, {sourceQuorum, begin, r.nodes}, {sourceFencer, begin, fencingUpdate{}}}, all...)
}

// replayer converts the entries of a recording to observations.
type replayer struct {
	t        *testing.T
	document *cib.Document
	nodes    corosync.Settings
	fencing  *ipc.FencingEvent
}

func (r *replayer) source(e entry) sourceName {
	switch e.Source {
	case "snapshot":
		return sourceCIB
	case "history":
		return sourceFencer
	}
	return sourceName(e.Source)
}

// received returns when the source would have sent the observation. The fencing history is sent
// together with the fencer's event before it.
func (r *replayer) received(e entry) time.Time {
	if e.Source == "history" {
		return r.fencing.Received
	}
	return e.Received
}

// convert returns what the source would have sent for an entry, like the field what of an
// observation; nil if the source would have sent nothing.
func (r *replayer) convert(e entry) any {
	r.t.Helper()
	must := func(err error) {
		if err != nil {
			r.t.Fatalf("%s at %v: %v", e.Source, e.Received, err)
		}
	}
	switch e.Source {
	case "snapshot":
		var err error
		r.document, err = cib.Parse([]byte(e.XML))
		must(err)
		s := r.document.State()
		for _, n := range s.Nodes {
			id, err := strconv.ParseUint(n.ID, 10, 32)
			must(err)
			r.nodes.Nodes = append(r.nodes.Nodes, corosync.Node{ID: uint32(id), Name: n.Name})
		}
		return cibSnapshot{version: r.document.Version(), facts: r.document.Facts(), state: s}
	case "cib":
		p, ok, err := ipc.ParsePatch([]byte(e.XML))
		must(err)
		if !ok || p.Target.Compare(r.document.Version()) <= 0 {
			return nil
		}
		changes, err := r.document.Apply(p.Diff)
		must(err)
		return cibPatch{version: p.Target, client: p.Client, user: p.User, changes: changes}
	case "fencer":
		f, err := ipc.ParseFencing([]byte(e.XML))
		must(err)
		f.Received = e.Received
		r.fencing = &f
	case "history":
		history, err := ipc.ParseHistory([]byte(e.XML))
		must(err)
		return fencingUpdate{ended: r.fencing.Ended, status: r.fencing.Status, reason: r.fencing.Reason, history: history}
	case "journal":
		l, err := journalctl.Parse(e.Journal)
		must(err)
		return l
	case "quorum":
		c, err := corosync.ParseEvent(e.Message)
		must(err)
		return c
	}
	return nil
}

// TestEventsOfRecordings compares the events of each recording with the expected ones.
func TestEventsOfRecordings(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(recordings, "*.jsonl.gz"))
	if err != nil || len(files) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".jsonl.gz")
		t.Run(name, func(t *testing.T) {
			entries := readRecording(t, file)
			if len(entries) == 0 {
				t.Fatal("the recording is empty")
			}
			node := name[strings.LastIndex(name, "-")+1:]
			translator := newTranslator(node, fakeMachine{})
			var text bytes.Buffer
			for _, o := range replay(t, entries) {
				for _, e := range translator.translate(o) {
					printEvent(&text, e)
				}
			}
			golden.Compare(t, filepath.Join("testdata", name+".events"), text.String())
		})
	}
}

// TestClusterIDIsTheSameOnAllNodes: events with the same version of the CIB have the same cluster
// ID.
func TestClusterIDIsTheSameOnAllNodes(t *testing.T) {
	for _, fault := range []string{"planned-move", "standby", "power-cut", "mariadb-killed"} {
		ids := map[string]string{} // by version of the CIB
		compared := 0
		for _, node := range []string{"db1", "db2", "db3"} {
			entries := readRecording(t, filepath.Join(recordings, fault+"-"+node+".jsonl.gz"))
			if len(entries) == 0 {
				continue // the node had lost power
			}
			translator := newTranslator(node, fakeMachine{})
			for _, o := range replay(t, entries) {
				for _, e := range translator.translate(o) {
					if e.CIB == "" || e.Initial {
						continue
					}
					other, known := ids[e.CIB]
					switch {
					case e.Cluster == "" || known && other != e.Cluster:
						t.Fatalf("%s: version %s has the cluster ID %q on %s, but %q on another node", fault, e.CIB, e.Cluster, node, other)
					case known:
						compared++
					}
					ids[e.CIB] = e.Cluster
				}
			}
		}
		if compared == 0 {
			t.Errorf("%s: no two nodes have the same version", fault)
		}
	}
}

// printEvent prints an event in one line.
func printEvent(w io.Writer, e incident.Event) {
	marks := ""
	if e.Initial {
		marks += " initial"
	}
	if e.Basis != incident.Measured {
		marks += " " + string(e.Basis)
	}
	if e.Op.Failed {
		marks += " FAILED"
	}
	if e.By != "" {
		marks += " by " + e.By
	}
	fmt.Fprintf(w, "%s %-8s %s%s\n", e.At.Wall.Format("15:04:05.000"), e.Source, eventText(e), marks)
}

// eventText returns the kind of an event, and the fields that identify it.
func eventText(e incident.Event) string {
	s := string(e.Kind)
	switch {
	case e.Op.Action != "":
		s += fmt.Sprintf(" %s %s rc=%d", e.Op.Resource, e.Op.Action, e.Op.RC)
	case e.Kind == incident.ResourceRunning:
		s += fmt.Sprintf(" %s %s", e.Known.Resource, e.Known.Role)
	case e.Unit.Name != "":
		s += " " + e.Unit.Name
	case e.Address.Prefix != "":
		s += " " + e.Address.Prefix
	case e.Constraint.ID != "":
		s += " " + e.Constraint.ID
	case e.View.Applied:
		s += " applied"
	case e.Silence > 0:
		s += " " + e.Silence.String()
	case e.Delay > 0:
		s += " after " + e.Delay.String()
	case e.Change.Name != "":
		s += fmt.Sprintf(" %s=%s", e.Change.Name, e.Change.Value)
	}
	if e.Node != "" {
		s += " on " + e.Node
	}
	return s
}
