package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"holdfast/tests/crosscheck/period"
)

// TestRun checks the exit status, and that an error has one line.
func TestRun(t *testing.T) {
	for _, x := range []struct {
		name           string
		args           []string
		status         int
		stdout, stderr string
	}{
		{"no comparison", []string{"testdata/period"}, exitError, "", "give --period"},
		{"a period", []string{"--period", "testdata/period"}, exitDisagree, "7ubwqg4lyf database-died", ""},
		{"a directory without a period", []string{"--period", "testdata"}, exitError, "", "watch.json"},
		{"help", []string{"--help"}, exitAgree, "usage: crosscheck", ""},
		{"no directory", nil, exitError, "", "give one directory"},
		{"a missing directory", []string{"--period", "testdata/nothing"}, exitError, "", "testdata/nothing"},
		{"an unknown output", []string{"--output", "xml", "testdata/period"}, exitError, "", `"xml"`},
		{"a negative limit", []string{"--worst", "-1", "testdata/period"}, exitError, "", "give 0 or more"},
		{"an unknown flag", []string{"--what", "testdata/period"}, exitError, "", "-what"},
	} {
		t.Run(x.name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			if status := run(x.args, &stdout, &stderr); status != x.status {
				t.Errorf("status %d, want %d", status, x.status)
			}
			if !strings.Contains(stdout.String(), x.stdout) || !strings.Contains(stderr.String(), x.stderr) {
				t.Errorf("stdout %q, stderr %q", stdout.String(), stderr.String())
			}
			if lines := strings.Count(stderr.String(), "\n"); x.stderr != "" && lines != 1 {
				t.Errorf("the error has %d lines, want 1: %s", lines, stderr.String())
			}
		})
	}
}

// TestJSON checks that the JSON output has all fields of the report.
func TestJSON(t *testing.T) {
	var stdout, stderr bytes.Buffer
	run([]string{"--period", "--output", "json", "testdata/period"}, &stdout, &stderr)
	var r period.Report
	if err := json.Unmarshal(stdout.Bytes(), &r); err != nil {
		t.Fatalf("%v: %s", err, stderr.String())
	}
	if len(r.Interruptions) == 0 || r.Agree || len(r.Disagreements) == 0 || r.Measured == 0 {
		t.Errorf("got %+v", r)
	}
}
