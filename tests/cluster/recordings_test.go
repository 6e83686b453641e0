//go:build lab && record

package cluster

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// recordingsDir has the recordings that the tests of crmbridge/incident replay.
const recordingsDir = "../../crmbridge/incident/testdata"

// crmbridgePath is the path of the program on the nodes.
const crmbridgePath = "/usr/local/bin/crmbridge"

// TestWriteRecordings writes new recordings of the events of all nodes during a fault, until the
// surviving nodes are idle. It tests nothing, and runs only with
//
//	go test -tags lab,record -run TestWriteRecordings ./tests/cluster
func TestWriteRecordings(t *testing.T) {
	f := startLab(t)
	f.installNodeTest(t, "internal/system/pacemaker/ipc", pacemakerTest)
	f.installCrmbridgeProgram(t)
	for _, s := range []struct {
		name  string
		fault func(t *testing.T, f *fixture, victim, witness string)
		// repair runs after the recording. Without it, the recording ends when the cluster is idle.
		repair func(t *testing.T, f *fixture, victim, witness string)
	}{
		{"planned-move", func(t *testing.T, f *fixture, victim, witness string) {
			f.run(t, witness, "pcs", "resource", "move", "vip", witness)
			f.waitFloatingIPMoved(t, witness, victim)
		}, nil},
		{"standby", func(t *testing.T, f *fixture, victim, witness string) {
			f.run(t, witness, "pcs", "node", "standby", victim)
			f.waitFloatingIPMoved(t, witness, victim)
			f.run(t, witness, "crm_resource", "--wait", "--timeout", "120")
			f.run(t, witness, "pcs", "node", "unstandby", victim)
			f.waitHealthy(t, witness)
		}, nil},
		{"address-lost", func(t *testing.T, f *fixture, victim, witness string) {
			f.run(t, victim, "ip", "address", "delete", lab.FloatingIP+"/24", "dev", "host0")
			f.waitStatus(t, witness, "a failed monitor of the floating IP", func(s clusterStatus) bool { return len(s.Reasons(victim)) > 0 })
			f.waitHealthy(t, witness)
			f.run(t, witness, "pcs", "resource", "cleanup")
		}, nil},
		{"database-hung", func(t *testing.T, f *fixture, victim, witness string) {
			f.run(t, victim, "systemctl", "kill", "--signal=STOP", "mariadb.service")
			f.waitStatus(t, witness, "a failed monitor of the server", func(s clusterStatus) bool { return len(s.Reasons(victim)) > 0 })
			f.waitHealthy(t, witness)
			f.run(t, witness, "pcs", "resource", "cleanup")
		}, nil},
		{"mariadb-killed", func(t *testing.T, f *fixture, victim, witness string) {
			f.killServer(t, victim)
			f.waitHealthy(t, witness)
		}, nil},
		{"power-cut", func(t *testing.T, f *fixture, victim, witness string) {
			if err := f.PowerOff(t.Context(), victim); err != nil {
				t.Fatal(err)
			}
			f.waitFloatingIPMoved(t, witness, victim)
			f.waitHealthy(t, witness)
		}, nil},
		{"cable-out", func(t *testing.T, f *fixture, victim, witness string) {
			unplugCable(t, f, victim)
			f.waitFloatingIPMoved(t, witness, victim)
			f.waitIdle(t, witness)
			plugInCable(t, f, victim)
			f.waitHealthy(t, witness)
		}, nil},
		{"quorum-lost", func(t *testing.T, f *fixture, _, witness string) {
			for _, node := range lab.NodeNames() {
				if node != witness {
					if err := f.PowerOff(t.Context(), node); err != nil {
						t.Fatal(err)
					}
				}
			}
			f.waitStatus(t, witness, "only "+witness+" online", func(s clusterStatus) bool { return slices.Equal(s.Online(), []string{witness}) })
			time.Sleep(10 * time.Second) // without quorum, Pacemaker waits for fencing and is never idle
		}, func(t *testing.T, f *fixture, _, witness string) {
			for _, node := range lab.NodeNames() {
				if node != witness {
					if err := f.PowerOn(t.Context(), node); err != nil {
						t.Fatal(err)
					}
				}
			}
			f.waitHealthy(t, witness)
		}},
	} {
		t.Run(s.name, func(t *testing.T) {
			victim := f.waitHealthy(t, "db1").Running("vip")[0]
			witness := otherNode(victim)
			f.run(t, witness, "crm_resource", "--wait", "--timeout", "120")
			stop := f.startRecording(t, s.name)
			s.fault(t, f, victim, witness)
			if s.repair == nil {
				f.waitIdle(t, witness)
			}
			stop()
			if s.repair != nil {
				s.repair(t, f, victim, witness)
			}
		})
	}
}

// waitIdle waits until Pacemaker has no pending actions, according to a node.
func (f *fixture) waitIdle(t *testing.T, witness string) {
	t.Helper()
	waitUntil(t, defaultTimeout, "an idle cluster", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, witness, "crm_resource", "--wait", "--timeout", "60")
		return fmt.Sprint(out, err), err == nil
	})
	time.Sleep(2 * time.Second) // for the last journal entries
}

// startRecording records on each node the messages of the daemons, and the events of crmbridge.
// stop ends the recordings and writes the files. If a node loses its power, its recordings may end
// within a line.
func (f *fixture) startRecording(t *testing.T, name string) (stop func()) {
	t.Helper()
	if err := os.MkdirAll(recordingsDir, 0o755); err != nil {
		t.Fatal(err)
	}
	var stops []func()
	for _, node := range lab.NodeNames() {
		file := filepath.Join(recordingsDir, fmt.Sprintf("%s-%s", name, node))
		stops = append(stops, f.startRecorder(t, node, &gzipFile{name: file + ".jsonl.gz"}, pacemakerTest, "record"),
			// crmbridge events does not end when its standard input is closed, so the shell kills
			// it.
			f.startRecorder(t, node, &eventFile{name: file + ".events.jsonl"}, "sh", "-c", crmbridgePath+" events & cat >/dev/null; kill $! && wait $!"))
	}
	return func() {
		for _, s := range slices.Backward(stops) {
			s()
		}
	}
}

// startRecorder starts a program on a node, copies its output to out, and returns after the first
// output. stop ends the program by closing its standard input, and closes out.
func (f *fixture) startRecorder(t *testing.T, node string, out io.WriteCloser, command ...string) (stop func()) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), f.labctl, append([]string{"--state", f.State(), "exec", node, "--"}, command...)...)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	begun := make(chan struct{}, 1)
	cmd.Stdout = io.MultiWriter(out, writerFunc(func(p []byte) (int, error) {
		select {
		case begun <- struct{}{}:
		default:
		}
		return len(p), nil
	}))
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	<-begun
	return func() {
		input.Close()
		if err := cmd.Wait(); err != nil {
			t.Logf("the recording of %s ended with %v", node, err)
		}
		if err := out.Close(); err != nil {
			t.Error(err)
		}
	}
}

// gzipFile is a buffer that Close writes to a compressed file.
type gzipFile struct {
	name string
	bytes.Buffer
}

// Close writes the buffer to the compressed file.
func (g *gzipFile) Close() error {
	var compressed bytes.Buffer
	w, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		return err
	}
	if _, err := w.Write(g.Bytes()); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(g.name, compressed.Bytes(), 0o644)
}

// eventFile is a buffer for the output of crmbridge events. Close writes the events to a file, but
// not the records.
type eventFile struct {
	name string
	bytes.Buffer
}

// Close writes the events to the file.
func (e *eventFile) Close() error {
	var events bytes.Buffer
	for line := range bytes.Lines(e.Bytes()) {
		var l struct{ Event json.RawMessage }
		if err := json.Unmarshal(line, &l); err != nil {
			continue // a power cut has truncated the line
		}
		if l.Event != nil {
			fmt.Fprintf(&events, "%s\n", l.Event)
		}
	}
	return os.WriteFile(e.name, events.Bytes(), 0o644)
}

// writerFunc is a function that implements io.Writer.
type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// installCrmbridgeProgram builds crmbridge and copies it to all nodes.
func (f *fixture) installCrmbridgeProgram(t *testing.T) {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "crmbridge")
	build := exec.CommandContext(t.Context(), "go", "build", "-o", binary, "holdfast/crmbridge")
	build.Env = append(slices.Clip(build.Environ()), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build crmbridge: %v\n%s", err, out)
	}
	f.installProgram(t, binary, crmbridgePath)
}
