package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"holdfast/tests/executable"
)

func TestProviderOptions(t *testing.T) {
	tests := []struct{ name, server, want string }{
		{"none", "", "pc.recovery=no"},
		{
			"options of holdfast-cluster",
			"evs.suspect_timeout=PT0.5S; evs.join_retrans_period=PT0.1S; pc.recovery=no; gcache.size=1G; gcache.recover=yes; gcs.fc_limit=256",
			"evs.suspect_timeout=PT0.5S; evs.join_retrans_period=PT0.1S; gcs.fc_limit=256; pc.recovery=no",
		},
		{
			"encryption, ports and weights",
			"socket.ssl_key = /etc/mysql/key.pem;socket.ssl_cert=/etc/mysql/cert.pem;base_port=5567;pc.weight=2;ist.recv_addr=10.0.0.1;",
			"socket.ssl_key=/etc/mysql/key.pem; socket.ssl_cert=/etc/mysql/cert.pem; base_port=5567; pc.weight=2; pc.recovery=no",
		},
		{"options that garbd must not have", "pc.bootstrap=YES; pc.wait_prim=no; base_dir=/var/lib/mysql", "pc.recovery=no"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := providerOptions(tt.server); got != tt.want {
				t.Errorf("providerOptions(%q)\n got %q\nwant %q", tt.server, got, tt.want)
			}
		})
	}
}

// If garbd ended while it joins the cluster, all writes would be delayed. Like garbd, the script
// leaves in order only after it has joined.
func TestStopWaitsForSlowJoin(t *testing.T) {
	t.Parallel()
	left := filepath.Join(t.TempDir(), "left")
	g := startScript(t, `echo "INFO: Shifting CLOSED -> OPEN (TO: 0)" >&2
		sleep 1.5
		trap 'touch `+left+`; exit' INT
		echo "INFO: Shifting JOINED -> SYNCED (TO: 7)" >&2
		echo "INFO: Shifting JOINED -> SYNCED (TO: 9)" >&2
		while :; do sleep 0.1; done`)
	if err := g.stop(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(left); err != nil {
		t.Errorf("garbd did not leave the cluster: %v", err)
	}
	select {
	case <-g.joined:
	default:
		t.Error("the join was not noticed")
	}
}

// A garbd that finds no cluster must not prevent the start of the server.
func TestStopWithoutJoin(t *testing.T) {
	t.Parallel()
	g := startScript(t, "exec sleep infinity")
	g.started = g.started.Add(-joinTimeout)
	if err := g.stop(); err != nil {
		t.Error(err)
	}
	if err := g.process.Signal(syscall.Signal(0)); !errors.Is(err, os.ErrProcessDone) {
		t.Errorf("garbd has not ended: %v", err)
	}
}

// startScript starts a shell script instead of garbd.
func startScript(t *testing.T, script string) *garbd {
	t.Helper()
	program := filepath.Join(t.TempDir(), "garbd")
	executable.Write(t, program, "#!/bin/sh\n"+script+"\n")
	g, err := startProgram("", program)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// The TLS key can be readable only for a group like ssl-cert, to which the user of the server belongs.
func TestCredentialHasAllGroups(t *testing.T) {
	t.Parallel()
	const name = "root"
	out, err := exec.CommandContext(t.Context(), "id", "-G", name).Output()
	if err != nil {
		t.Fatal(err)
	}
	credential, err := credentialOf(name)
	if err != nil {
		t.Fatal(err)
	}
	for group := range strings.FieldsSeq(string(out)) {
		id, err := strconv.ParseUint(group, 10, 32)
		if err != nil || !slices.Contains(credential.Groups, uint32(id)) {
			t.Errorf("the groups %v do not contain %s, %v", credential.Groups, group, err)
		}
	}
}
