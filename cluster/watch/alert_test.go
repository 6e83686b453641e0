package watch

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/cluster/status"
	"holdfast/internal/rules/verdict"
	"holdfast/tests/executable"
)

// TestAlertCommand restarts the service between the alert and its end.
func TestAlertCommand(t *testing.T) {
	dir, m, now := t.TempDir(), host.Machine{Node: "db1"}, time.Now()
	command, file := filepath.Join(dir, "alert"), filepath.Join(dir, "state", "alerts.json")
	executable.Write(t, command, "#!/bin/sh\n{ env | grep ^HOLDFAST_ | sort; cat; } >\"$0.out\"\n")
	if err := os.WriteFile(command+".conf", []byte("ALERT_COMMAND="+command), 0o600); err != nil {
		t.Fatal(err)
	}
	problem := verdict.Problem{Key: "k", Text: "$(false) 'a'; a remedy", Level: verdict.Warning, Patience: time.Second}
	for _, step := range []struct {
		problems []verdict.Problem
		level    verdict.Level
		want     string
	}{
		{[]verdict.Problem{problem}, verdict.Warning, "warning\nHOLDFAST_NODE=db1\nHOLDFAST_PREVIOUS_LEVEL=ok\n" +
			"HOLDFAST_SUMMARY=$(false) 'a'.\n" +
			"HOLDFAST_SURVIVES_LOSS=no\n$(false) 'a'.\n\nstatus\n"},
		{nil, verdict.OK, "ok\nHOLDFAST_NODE=db1\nHOLDFAST_PREVIOUS_LEVEL=warning\nHOLDFAST_SUMMARY=Solved: $(false) 'a'.\n"},
	} {
		a := newAlerter(m, io.Discard)
		a.settings, a.file, a.wrap = command+".conf", file, func(c state.Command) state.Command { return c } // a lab test has systemd
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		var running sync.WaitGroup
		running.Go(func() { a.run(ctx) })
		for ; ctx.Err() == nil && readLedger(m, file, "")["k"].Level != step.level; time.Sleep(time.Millisecond) {
			now = now.Add(time.Second)
			a.offer(status.Status{
				Time: now, Level: step.level, Summary: "status", CanCommit: true, Problems: step.problems}, nil, 0)
		}
		cancel()
		running.Wait()
		if got, want := m.Read(command+".out"), "HOLDFAST_CAN_COMMIT=yes\nHOLDFAST_LEVEL="+step.want; !strings.HasPrefix(got, want) {
			t.Errorf("%s\nwant\n%s", got, want)
		}
	}
}

func TestServedElsewhere(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	port := listener.Addr().(*net.TCPAddr).Port
	m := statetest.Healthy(t)
	m.Write(state.SavedCIBFile, strings.ReplaceAll(m.CIB, "192.168.205.70", "127.0.0.1"))
	if !isServedElsewhere(t.Context(), m.Observe(), 1, port) || isServedElsewhere(t.Context(), m.Observe(), 2, port) {
		t.Error("only a node without a majority may rely on the other nodes")
	}
	if m.IPs = []netip.Addr{netip.MustParseAddr("127.0.0.1")}; isServedElsewhere(t.Context(), m.Observe(), 1, port) {
		t.Error("the node has reached only itself")
	}
	m.IPs = nil
	if listener.Close(); isServedElsewhere(t.Context(), m.Observe(), 1, port) {
		t.Error("nothing answers")
	}
}

func TestReplaceJSONUsesTheSameFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "verdict.json")
	var files []os.FileInfo
	for i, length := range []int{5000, 10, 1, 9000, 2} {
		want, got := strings.Repeat("x", length), ""
		if err := replaceJSON(path, []byte(strconv.Quote(want))); err != nil {
			t.Fatal(err)
		}
		if err := json.Unmarshal([]byte(host.Machine{}.Read(path)), &got); err != nil || got != want {
			t.Errorf("read %d of %d letters: %v", len(got), length, err)
		}
		info, _ := os.Stat(path) // it was just read
		if files = append(files, info); i >= 2 && !os.SameFile(info, files[i-2]) {
			t.Errorf("write %d has needed a new file", i)
		}
	}
}
