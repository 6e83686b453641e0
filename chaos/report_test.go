package main

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/ledger"
	"holdfast/chaos/monitor"
	"holdfast/chaos/result"
	"holdfast/chaos/verify"
	"holdfast/internal/base/cli"
)

// verified returns the verification of one node with this error and these findings.
func verified(err error, f ledger.Findings) verify.Result {
	return verify.Result{Nodes: []verify.NodeResult{{Name: "db1", Err: err, Findings: f}}, Lost: f.Lost}
}

func TestReport(t *testing.T) {
	complete, lost := verified(nil, ledger.Findings{Rows: 3}), verified(nil, ledger.Findings{Lost: []uint64{7, 8}})
	unread := verified(errors.New("not synced"), ledger.Findings{})
	recovered := result.Client{Kind: "new-connection", Interruption: 1930}
	down := result.Client{Kind: "new-connection", Interruption: 59000, Open: true}
	commandFailed := startError("the command failed, so the measurement is not valid: exit status 1")
	tests := []struct {
		name         string
		writer       result.Client
		verification verify.Result
		max          time.Duration
		ended        error
		status       int
		last         string
	}{
		{"no error", recovered, complete, 0, nil, cli.ExitOK, "interruption: 1.93 s  acknowledged writes lost: 0"},
		{"without verification", recovered, verify.Result{}, 0, nil, cli.ExitOK, "interruption: 1.93 s  acknowledged writes lost: unknown (not verified: all nodes)"},
		{"lost", recovered, lost, 0, nil, cli.ExitFailed, "interruption: 1.93 s  acknowledged writes lost: 2"},
		{"a node not read", recovered, unread, 0, nil, cli.ExitFailed, "interruption: 1.93 s  acknowledged writes lost: unknown (not verified: db1)"},
		{"a refused write exists", recovered, verified(nil, ledger.Findings{Unexpected: []uint64{1}}), 0, nil, cli.ExitFailed, "interruption: 1.93 s  acknowledged writes lost: 0"},
		{"no recovery", down, complete, 0, nil, cli.ExitFailed, "interruption: 59.00 s (not recovered)  acknowledged writes lost: 0"},
		{"the command failed", recovered, complete, 0, commandFailed, exitNoStart, "interruption: 1.93 s  acknowledged writes lost: 0"},
		{"loss is worse than a failed command", recovered, lost, 0, commandFailed, cli.ExitFailed, "interruption: 1.93 s  acknowledged writes lost: 2"},
		{"short enough", recovered, complete, 2 * time.Second, nil, cli.ExitOK, "interruption: 1.93 s  acknowledged writes lost: 0"},
		{"too long", recovered, complete, time.Second, nil, exitTooLong, "interruption: 1.93 s  acknowledged writes lost: 0"},
		{"stopped by a signal", recovered, verify.Result{}, 0, errors.New("signal"), cli.ExitFailed, "interruption: 1.93 s  acknowledged writes lost: unknown (not verified: all nodes)"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := result.Fault{Name: "command", Repetition: 1, Clients: []result.Client{test.writer}}
			monitor.AddRows(&f, ledger.Counts{Acknowledged: 3}, test.verification)
			c := campaign{opt: options{maxInterruption: test.max}, run: result.Run{Faults: []result.Fault{f}}}
			var stdout, stderr, log strings.Builder
			status := cli.ExitStatus(printReport(c.run, c.verdict(test.ended), &console{out: &log}, &stdout, &stderr))
			if status != test.status {
				t.Errorf("exit status %d, want %d: %s", status, test.status, stderr.String())
			}
			if !strings.HasSuffix(log.String(), "\n"+test.last+"\n") {
				t.Errorf("the last line is not %q:\n%s", test.last, log.String())
			}
			if lines := strings.Count(stderr.String(), "\n"); lines != min(status, 1) {
				t.Errorf("%d lines for exit status %d: %q", lines, status, stderr.String())
			}
			checkJSON(t, stdout.String(), status, test.verification)
		})
	}
}

// checkJSON checks the JSON fields that scripts use.
func checkJSON(t *testing.T, text string, status int, v verify.Result) {
	t.Helper()
	var o struct {
		ExitStatus int `json:"exit_status"`
		Faults     []struct {
			Lost       *int     `json:"lost"`
			Unverified []string `json:"unverified"`
			Clients    []struct {
				Interruption float64 `json:"interruption"`
			} `json:"clients"`
		} `json:"faults"`
	}
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	f := o.Faults[0]
	if known := len(f.Unverified) == 0; o.ExitStatus != status || f.Lost == nil || known != v.Complete() || f.Clients[0].Interruption == 0 {
		t.Errorf("got %+v", o)
	}
}

// TestSeveralRepetitions: the last line has the longest interruption and the sum of the lost writes.
func TestSeveralRepetitions(t *testing.T) {
	short, long, open := repetition("a", 900), repetition("a", 1930), repetition("b", 100)
	long.Lost, short.Lost, open.Clients[0].Open, open.Unverified = 2, 1, true, []string{"db2"}
	for _, test := range []struct {
		faults []result.Fault
		want   string
	}{
		{nil, "acknowledged writes lost: unknown (not verified)"},
		{[]result.Fault{short, long, repetition("b", 1000)}, "interruption: 1.93 s  acknowledged writes lost: 3"},
		{[]result.Fault{long, open}, "interruption: 0.10 s (not recovered)  acknowledged writes lost: at least 2 (not verified: db2)"},
	} {
		if got := resultLine(test.faults); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
