package check_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/check"
	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestFencing(t *testing.T) {
	answers := func(r state.Result) func(*machine) { return func(m *machine) { m.Results["fence_redfish"] = r } }
	forAll := func(format string) string { return fmt.Sprintf(strings.Repeat(format+"\n", 3), "db1", "db2", "db3") }
	off, isBoard := state.Result{Status: 2, Stdout: "Status: OFF\n"}, prints("fence_redfish -o metadata", `<parameter name="port_as_ip">`)
	turnOff := func(m *machine) {
		m.Replace(&m.CIB, `"stonith-enabled" value="true"`, `"stonith-enabled" value="false"`)
	}
	checkRows(t, "fencing", []row{
		{"lost node", "", func(m *machine) { m.Nodes["db3"].State = `online="false" unclean="true"` }, "Pacemaker has not fenced db3 yet"},
		{"no agent", "", lacks("fence_redfish"), "FENCE_AGENT=fence_redfish is not installed"},
		{"off, but it runs", "", answers(off), forAll("the fence device reports that %s is off, but the node runs")},
		{"off", "", all(answers(off), func(m *machine) { m.Greetings, m.Peers = nil, nil }), "reports that db1 is off, but the node runs"},
		{"wrong usage", "", answers(state.Result{Status: 2, Stderr: "usage: fence_redfish"}), forAll("the fence device of %s reports an error: usage")},
		{"untrusted certificate", "", fails("fence_redfish", "ERROR: [SSL: CERTIFICATE_VERIFY_FAILED]"), strings.Repeat("run update-ca-certificates there\n", 3)},
		{"same target", "FENCE_OPTIONS_db3=systems_uri=/redfish/v1/Systems/db2/ delay=5", isBoard, "the fence devices of db2 and db3 switch the same machine"},
		{"same board", "FENCE_OPTIONS_db1=ip=192.0.2.1|FENCE_OPTIONS_db2=ip=192.0.2.2|FENCE_OPTIONS_db3=ip=192.0.2.1 username=b", isBoard, "of db1 and db3 switch the same"},
		{"plugs by name", "FENCE_OPTIONS_db1|FENCE_OPTIONS_db2|FENCE_OPTIONS_db3", nil, ""},
		{"same plug", "FENCE_OPTIONS_db1=plug=1|FENCE_OPTIONS_db2=port=1|FENCE_OPTIONS_db3=plug=3", nil, "of db1 and db2 switch the same"},
		{"same plug in a map", "FENCE_OPTIONS=pcmk_host_map=db1:1;db2:2;db3:2|FENCE_OPTIONS_db1|FENCE_OPTIONS_db2|FENCE_OPTIONS_db3", nil, "of db2 and db3 switch the same"},
		{"two plugs", "FENCE_OPTIONS_db1=plug=1 pcmk_host_argument=port", nil, "gets both plug=1 and port=db1"},
		{"for another node", "FENCE_OPTIONS_db1=systems_uri=/1 pcmk_host_list=db2", nil, "the fence device of db1 has pcmk_host_list=db2"},
		{"long key", "FENCE_OPTIONS_db1=token=" + strings.Repeat("xyzzy", 52), nil, "token of db1 has more than the 255 bytes\nPacemaker on db1 lacks"},
		{"other password on a peer", "", func(m *machine) { m.Peers["db3"].Fencing.Unstored = []string{"db1"} }, "Pacemaker on db3 lacks the secrets"},
		{"no answer", "", answers(state.Result{Status: state.TimedOut}), forAll("the fence device of %s does not answer within 20 s; correct FENCE_OPTIONS")},
		{"error", "FENCE_OPTIONS=password=xyzzy", fails("fence_redfish", "2026-01-01 00:00:00,000 ERROR: Unable to login with xyzzy\n\nPlease use '-h' for usage\n"),
			forAll("the fence device of %s reports an error: Unable to login with ********; correct FENCE_OPTIONS") + "Pacemaker on db1 lacks the secrets"},
		{"turned off", "", turnOff, "stonith-enabled is false; run: pcs property set stonith-enabled=true"},
		{"not wanted", "FENCE_AGENT=none|ALLOW_NO_FENCING=yes", turnOff, ""},
		{"device failed", "", func(m *machine) { delete(m.Holders, "fence-db2") }, "cannot fence db2, because the device fence-db2 does not run; run: pcs stonith enable fence-db2"},
	})
}

// TestFenceAgentGetsThePortOfTheNode: Pacemaker replaces the name of a node before it calls the fence agent.
func TestFenceAgentGetsThePortOfTheNode(t *testing.T) {
	for options, want := range map[string]string{
		"action=reboot password=xyzzy":                   "action=status port=db2 password=xyzzy",
		"ip=192.0.2.9 pcmk_host_map=db1:1":               "action=status port=db2 ip=192.0.2.9",
		"pcmk_host_map=db1:100;db20:1;DB2:101":           "action=status port=101",
		"pcmk_host_argument=uuid pcmk_host_map=db2:4c4c": "action=status uuid=4c4c",
		"plug=7":                               "action=status plug=7",
		"pcmk_host_argument=none ip=192.0.2.9": "action=status ip=192.0.2.9",
	} {
		m := statetest.Healthy(t)
		check.Run(statetest.Settings(t, "FENCE_OPTIONS="+options, "FENCE_OPTIONS_db2"), m.Observe())
		if runs := slices.DeleteFunc(m.Commands("fence_redfish"), func(c state.Command) bool { return c.Stdin == "" }); len(runs) != 3 || len(runs[1].Args) != 1 || strings.Join(strings.Fields(runs[1].Stdin), " ") != want {
			t.Errorf("%s: ran %+v, want the input %q for db2", options, runs, want)
		}
	}
}

func TestSecrets(t *testing.T) {
	const later = statetest.LaterFile
	inCIB := func(m *machine) { m.Replace(&m.CIB, `"password_script" value="`, `"password" value="xyzzy`) }
	oldCopy := func(m *machine) {
		m.Write(state.SavedCIBFile, m.CIB)
		m.Write("/var/lib/pacemaker/cib/cib-3.raw", strings.ReplaceAll(m.CIB, "password_script", "password"))
	}
	checkRows(t, "secrets", []row{
		{"fence password", "", inCIB, "the CIB has the secrets of fence-db1 fence-db2 fence-db3"},
		{"old copy", "", oldCopy, "old copies of the CIB have secrets of the fence devices (/var/lib/pacemaker/cib/cib-3.raw)"},
		{"old copy, and a script of the operator", "", all(func(m *machine) { m.CIB = strings.ReplaceAll(m.CIB, state.FenceSecretDirectory, "/root") }, oldCopy), "old copies of the CIB have secrets"},
		{"login of the agent", "", func(m *machine) { m.Replace(&m.CIB, `"cluster_host_map" value="`, `"check_passwd" value="xyzzy`) }, "the CIB has the password check_passwd of galera"},
		{"its file", "", writes("/etc/default/clustercheck", "MYSQL_PASSWORD='xyzzy'\n"), "run: chmod 0600 /etc/default/clustercheck"},
		{"its file without a password", "", writes("/etc/default/clustercheck", "MYSQL_PASSWORD=''\n#MYSQL_PASSWORD=a\n"), ""},
		{"state transfers", "", sets("wsrep_sst_auth = sst:xyzzy"), "run: chgrp mysql " + later + "; chmod 0640"},
		{"rules for passwords", "", sets("simple_password_check_digits = 2", "default_password_lifetime=3"), ""},
		{"copy of the settings", "", writes(config.File+".bak", statetest.Example()), "cluster.conf.bak has a password"},
	})
}

func TestAnotherNodeTestsTheOwnFenceDevice(t *testing.T) {
	const others = "device of db2 does not answer\ndevice of db3 does not answer"
	onDB3 := func(change func(*state.FenceReport)) func(*machine) {
		return func(m *machine) {
			m.Results["fence_redfish"], m.Peers["db3"].Fencing.IsUsable = state.Result{Status: state.TimedOut}, true
			change(m.Peers["db3"].Fencing)
		}
	}
	checkRows(t, "fencing", []row{
		{"on", "", onDB3(func(*state.FenceReport) {}), others},
		{"off", "", onDB3(func(r *state.FenceReport) { r.IsOff = true }), "db1 is off, but the node runs\n" + others},
		{"other options", "", onDB3(func(r *state.FenceReport) { r.Devices["db1"] += " ip=192.0.2.1" }), "device of db1 does not answer\n" + others},
		{"no peers", "", all(onDB3(func(*state.FenceReport) {}), func(m *machine) { m.Peers = nil }), "if check on another node can use this device\n" + others},
	})
}
