package lab

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/lab/labd"
)

func TestOverrideSettings(t *testing.T) {
	tests := []struct {
		name, file string
		settings   map[string]string
		want       string
	}{
		{"replaces in place", "# comment\nA=1\nB=2\n", map[string]string{"A": "9"}, "# comment\nA=9\nB=2\n"},
		{"adds at the end, in order", "A=1\n", map[string]string{"C": "3", "B": "2"}, "A=1\nB=2\nC=3\n"},
		{"completes the last line", "A=1", map[string]string{"B": "2"}, "A=1\nB=2\n"},
		{"quotes blanks", "A=\n", map[string]string{"A": "x y"}, "A=\"x y\"\n"},
		{"leaves comments alone", "#A=1\n", map[string]string{"A": "2"}, "#A=1\nA=2\n"},
		{"leaves longer names with the same start", "AB=1\n", map[string]string{"A": "2"}, "AB=1\nA=2\n"},
		{"no settings", "A=1\n", nil, "A=1\n"},
	}
	for _, tt := range tests {
		if got := overrideSettings(tt.file, tt.settings); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// TestHeartbeatCommands checks which commands are selected from the output of holdfast-cluster for
// a new cluster. They must configure the heartbeat agents, but not fencing. pcs rejects a parameter
// that an agent does not have, so the test also checks the parameters.
func TestHeartbeatCommands(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "sed", "-n", heartbeatCommands, "../../cluster/testdata/example.golden").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	commands := string(out)
	for _, want := range []string{
		"pcs cluster cib old.xml\n", " resource create galera ocf:heartbeat:galera ", " resource create vip ocf:heartbeat:IPaddr2 ",
		" property set transition-delay=250ms ", " constraint order promote galera-clone then start vip ", "pcs cluster cib-push new.xml ",
		" op monitor interval=1s timeout=30s role=Promoted ", " op monitor interval=1s timeout=30s meta ",
	} {
		if strings.Count(commands, want) != 1 {
			t.Errorf("the commands have %q %d times, want once", want, strings.Count(commands, want))
		}
	}
	for agent, want := range map[string][]string{
		"ocf:heartbeat:galera":  {"wsrep_cluster_address", "cluster_host_map"},
		"ocf:heartbeat:IPaddr2": {"ip", "cidr_netmask"},
	} {
		if got := parameterNames(commands, agent); !slices.Equal(got, want) {
			t.Errorf("%s gets the parameters %q, want %q", agent, got, want)
		}
	}
	for _, bad := range []string{"holdfast", "********", "fence-", "host auth", "cluster setup"} {
		if strings.Contains(commands, bad) {
			t.Errorf("the commands have %q", bad)
		}
	}
	if t.Failed() {
		t.Log(commands)
	}
}

// parameterNames returns the names of the parameters with which commands create the resource of an agent.
func parameterNames(commands, agent string) []string {
	_, arguments, _ := strings.Cut(commands, agent)
	parameters, _, _ := strings.Cut(arguments, " op ")
	var names []string
	for parameter := range strings.FieldsSeq(parameters) {
		name, _, _ := strings.Cut(parameter, "=")
		names = append(names, name)
	}
	return names
}

// FuzzOverrideSettings checks that the result has the setting, and that a second call changes
// nothing.
func FuzzOverrideSettings(f *testing.F) {
	f.Add("# comment\nA=1\n", "A", "2")
	f.Fuzz(func(t *testing.T, file, name, value string) {
		if name == "" || strings.ContainsAny(name+value, "=\n\r #\"") {
			return
		}
		got := overrideSettings(file, map[string]string{name: value})
		if !strings.Contains("\n"+got, "\n"+name+"="+quoteValue(value)+"\n") {
			t.Errorf("%s=%s is not in %q", name, value, got)
		}
		if again := overrideSettings(got, map[string]string{name: value}); again != got {
			t.Errorf("a second call changes %q to %q", got, again)
		}
	})
}

func TestPrefixWriter(t *testing.T) {
	var out bytes.Buffer
	p := &prefixWriter{prefix: "db1: ", to: &out}
	for _, part := range []string{"one\ntw", "o\n", "\n", "last"} {
		if _, err := p.Write([]byte(part)); err != nil {
			t.Fatal(err)
		}
	}
	p.flush()
	if want := "db1: one\ndb1: two\ndb1: \ndb1: last\n"; out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}

func TestWaitForTimeout(t *testing.T) {
	err := WaitFor(context.Background(), time.Millisecond, "quorum", func(context.Context) (string, bool) { return "no quorum", false })
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v, want the deadline", err)
	}
	for _, want := range []string{"for quorum", "last state: no quorum"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not have %q", err, want)
		}
	}
}

// TestWaitChecksOnce checks that Wait calls the condition even if ctx has ended.
func TestWaitChecksOnce(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := Wait(ctx, "nothing", func(context.Context) (string, bool) { return "", true }); err != nil {
		t.Error(err)
	}
}

func TestExecErrorText(t *testing.T) {
	err := &ExecError{Node: "db2", Args: []string{"crm_mon", "-1"}, Status: 1, Stderr: "no cluster", Err: errors.New("exit status 1")}
	if want := "db2: crm_mon -1: exit status 1: no cluster"; err.Error() != want {
		t.Errorf("got %q, want %q", err.Error(), want)
	}
}

// TestWithBeginTime sends two requests, and checks that the time is that of the last one.
func TestWithBeginTime(t *testing.T) {
	state := t.TempDir()
	listener, err := net.Listen("unix", filepath.Join(state, labd.SocketFile))
	if err != nil {
		t.Fatal(err)
	}
	times := []string{"2026-11-25T07:00:00Z", "2026-11-25T07:00:00.25Z"}
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(labd.BeginHeader, times[0])
		times = times[1:]
	})}}
	server.Start()
	defer server.Close()
	ctx, begun := WithBeginTime(t.Context())
	c := newControlClient(state)
	if err := errors.Join(c.post(ctx, "/first"), c.post(ctx, "/second")); err != nil {
		t.Fatal(err)
	}
	if want := time.Date(2026, 11, 25, 7, 0, 0, 250e6, time.UTC); !begun.Equal(want) {
		t.Errorf("got %v, want %v", begun, want)
	}
}

func TestOpenWithoutLab(t *testing.T) {
	if _, err := Open(t.TempDir()); !errors.Is(err, ErrDown) {
		t.Errorf("empty directory: got %v, want ErrDown", err)
	}
	if _, err := Open(t.TempDir() + "/none"); !errors.Is(err, ErrDown) {
		t.Errorf("no directory: got %v, want ErrDown", err)
	}
}
