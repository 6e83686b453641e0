package observe

import (
	"bytes"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"holdfast/cib"
	"holdfast/crmbridge/incident"
	"holdfast/crmbridge/journalctl"
	"holdfast/crmbridge/kernel"
	"holdfast/crmbridge/unit"
	"holdfast/internal/system/corosync"
	"holdfast/internal/system/pacemaker/ipc"
)

// noon is the time at which each test starts.
var noon = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

// input is an observation, which arrives some time after noon.
type input struct {
	source sourceName
	after  time.Duration
	what   any
}

// logMessage returns a log message of a program, which was written at noon and arrives later.
func logMessage(after time.Duration, program, message string) input {
	return input{sourceJournal, after, journalctl.Entry{At: noon, Identifier: program, Message: message}}
}

// failedWrite returns the log message of a server that could not extend a file.
func failedWrite(after time.Duration, err syscall.Errno) input {
	message := fmt.Sprintf("2026-11-23 12:49:39 3880 [ERROR] InnoDB: preallocating 15728640 bytes for file ./app/items.ibd failed with error %d", err)
	return input{sourceJournal, after, journalctl.Entry{At: noon.Add(after), Identifier: "mariadbd", Message: message}}
}

// translateAll returns the events of all inputs as text.
func translateAll(t *testing.T, inputs []input) []string {
	t.Helper()
	translator := newTranslator("db1", fakeMachine{})
	translator.clockRead, translator.clock = noon, incident.Clock{Synchronised: true}
	var out bytes.Buffer
	for _, i := range inputs {
		if _, ok := i.what.(clockStopsSynchronising); ok {
			translator.machine = unsynchronisedMachine{}
		}
		for _, e := range translator.translate(observation{i.source, noon.Add(i.after), i.what}) {
			printEvent(&out, e)
		}
	}
	return strings.Split(strings.TrimSpace(out.String()), "\n")
}

// clockStopsSynchronising is an input after which the clock is not synchronised any more. No source
// reports this.
type clockStopsSynchronising struct{}

type unsynchronisedMachine struct{ fakeMachine }

func (unsynchronisedMachine) clock() (kernel.Clock, error) {
	return kernel.Clock{MaxError: 16 * time.Second}, nil
}

// at returns the moment s after noon.
func at(s time.Duration) unit.Moment {
	return unit.Moment{Real: noon.Add(s), Monotonic: time.Hour + s}
}

func TestEvents(t *testing.T) {
	const s = time.Second
	version := cib.Version{Epoch: 3, NumUpdates: 1}
	start := cib.Operation{NodeID: "1", Node: "db1", Resource: "vip", Entry: "vip_last_0", Action: "start", CallID: 7, Exec: 1500 * time.Millisecond,
		Changed: noon.Add(3 * s), Transition: cib.Transition{Action: 4, Number: 9, DC: "dc"}, Magic: "0:0;4:9:0:dc"}
	pending := start
	pending.Status, pending.RC, pending.CallID, pending.Magic = cib.StatusPending, 193, -1, "-1:193;4:9:0:dc"
	again := start
	again.Refreshed = true
	reloading := pending
	reloading.Action = "monitor"
	failedStop := start
	failedStop.Action, failedStop.RC, failedStop.Changed, failedStop.Exec, failedStop.Magic = "stop", 1, noon.Add(5*s), 900*time.Millisecond, "0:1;6:9:0:dc"
	member := cib.NodeState{ID: "1", Name: "db1", Member: true, Online: true, Join: "member", Expected: "member"}
	oldFailure := cib.Operation{NodeID: "2", Node: "db2", Resource: "galera", Entry: "galera_last_failure_0", Action: "monitor", CallID: 9, RC: 1,
		Changed: noon.Add(-9 * s), Transition: cib.Transition{Action: 5, Number: 9, Target: 8, DC: "dc"}, Magic: "0:1;5:9:8:dc"}
	newFailure := oldFailure
	newFailure.Changed, newFailure.Magic = noon.Add(4*s), "0:1;6:10:8:dc"
	preference := cib.Constraint{ID: "location-vip-db2", Resource: "vip", Node: "db2", Score: "INFINITY"}
	settings := corosync.Settings{Nodes: []corosync.Node{{ID: 1, Name: "db1"}, {ID: 2, Name: "db2"}, {ID: 3, Name: "db3"}}}
	ring := corosync.Ring{Node: 1, Sequence: 27}
	running := unit.State{Name: "mariadb.service", Active: "active", MainPID: 10, Main: unit.Process{PID: 10, Started: at(-60 * s)}}
	died := running
	died.MainPID, died.Result, died.Main = 0, "signal", unit.Process{PID: 10, Started: at(-60 * s), Exited: at(2 * s), Code: 2, Status: 9}
	failed := died
	failed.Active = "failed"
	stopping, cleaningUp := running, died
	stopping.Active, stopping.Changed, cleaningUp.Active = "deactivating", at(1*s), "deactivating"
	reboot := ipc.Fencing{Target: "db3", Action: "reboot", Origin: "db2", Client: "pacemaker-controld.7", State: ipc.FencingQuery}
	done := reboot
	done.State, done.Completed = ipc.FencingDone, noon.Add(4*s)
	ended := done
	ended.Operation, ended.Completed = "uuid", time.Time{}
	vip := netip.MustParsePrefix("192.0.2.1/24")
	for _, tt := range []struct {
		name   string
		inputs []input
		want   []string
	}{
		{"an operation starts and ends, and its history is written again", []input{
			{sourceCIB, 1 * s, cibPatch{version: version, changes: []cib.Change{{After: pending}}}},
			{sourceCIB, 2 * s, cibPatch{version: version, changes: []cib.Change{{Before: pending, After: start}}}},
			{sourceCIB, 3 * s, cibPatch{version: version, changes: []cib.Change{{Before: start}}}},
			{sourceCIB, 4 * s, cibPatch{version: version, changes: []cib.Change{{After: again}}}},
		}, []string{"12:00:01.000 cib      operation-begun vip start rc=193 on db1", "12:00:02.000 cib      operation-ended vip start rc=0 on db1"}},
		{"a resource reloads its parameters, which the CIB reports as a probe and a start", []input{
			{sourceCIB, 1 * s, cibPatch{version: version, changes: []cib.Change{{After: reloading}}}},
			{sourceCIB, 2 * s, cibPatch{version: version, changes: []cib.Change{{Before: reloading, After: start}}}},
		}, []string{"12:00:01.000 cib      operation-begun vip monitor rc=193 on db1", "12:00:02.000 cib      operation-ended vip reload rc=0 on db1"}},
		{"the result of an operation is first seen in a history that is written again", []input{
			{sourceCIB, 9 * s, cibPatch{version: version, changes: []cib.Change{{After: again}}}},
		}, []string{"12:00:04.500 cib      operation-ended vip start rc=0 on db1 estimated"}},
		{"the CIB reports an operation late", []input{
			{sourceCIB, 4200 * time.Millisecond, cibPatch{version: version, changes: []cib.Change{{After: pending}}}},
			{sourceCIB, 6100 * time.Millisecond, cibPatch{version: version, changes: []cib.Change{{Before: pending, After: start}}}},
		}, []string{"12:00:04.200 cib      operation-begun vip start rc=193 on db1", "12:00:06.100 cib      operation-ended vip start rc=0 on db1 estimated"}},
		{"an old success is written again after a failure", []input{
			{sourceCIB, 6 * s, cibPatch{version: version, changes: []cib.Change{{After: failedStop}}}},
			{sourceCIB, 7 * s, cibPatch{version: version, changes: []cib.Change{{Before: failedStop}}}},
			{sourceCIB, 8 * s, cibPatch{version: version, changes: []cib.Change{{After: again}}}},
		}, []string{"12:00:06.000 cib      operation-ended vip stop rc=1 on db1 FAILED"}},
		{"the source is disconnected, and an operation ends meanwhile", []input{
			{sourceCIB, 0, connected{}},
			{sourceCIB, 0, cibSnapshot{version: version}},
			{sourceCIB, 1 * s, disconnected{"evicted"}},
			{sourceCIB, 6 * s, connected{since: noon.Add(1 * s)}},
			{sourceCIB, 6 * s, cibSnapshot{version: version, changes: []cib.Change{{After: start}}}},
			{sourceCIB, 7 * s, cibPatch{version: version, changes: []cib.Change{{Before: cib.Cluster{DC: "1"}, After: cib.Cluster{DC: "2"}}}}},
		}, []string{
			"12:00:01.000 cib      gap on db1",
			"12:00:01.000 cib      gap on db1",
			"12:00:04.500 cib      operation-ended vip start rc=0 on db1 estimated",
			"12:00:07.000 cib      dc-changed on 2",
		}},
		{"the cluster starts after crmbridge", []input{
			{sourceCIB, 0, disconnected{"connection refused"}},
			{sourceQuorum, 0, disconnected{"connection refused"}},
			{sourceCIB, 5 * s, connected{since: noon}},
			{sourceCIB, 5 * s, cibSnapshot{version: version, facts: []cib.Fact{cib.Cluster{DC: "2"}}}},
			{sourceQuorum, 6 * s, connected{since: noon}},
			{sourceQuorum, 6 * s, settings},
			{sourceQuorum, 6 * s, corosync.Event{Kind: corosync.Membership, Ring: ring, Members: []uint32{1}}},
		}, []string{
			"12:00:00.000 cib      gap on db1", "12:00:00.000 corosync gap on db1",
			"12:00:00.000 cib      gap on db1", "12:00:05.000 cib      dc-changed on 2 initial",
			"12:00:00.000 corosync gap on db1", "12:00:06.000 corosync node-joined on db1 initial",
		}},
		{"the node returns, and receives an old failure of a peer", []input{
			{sourceCIB, 0, cibSnapshot{version: version, facts: []cib.Fact{cib.Cluster{DC: "2"}, cib.NodeState{ID: "1", Name: "db1", Member: true}}}},
			{sourceCIB, 1 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.NodeState{ID: "1", Name: "db1", Member: true, Online: true}}}}},
			{sourceCIB, 2 * s, cibPatch{version: version, changes: []cib.Change{{After: oldFailure}, {After: pending}, {After: member}}}},
			{sourceCIB, 3 * s, cibPatch{version: version, changes: []cib.Change{{Before: pending, After: start}}}},
			{sourceCIB, 4 * s, cibPatch{version: version, changes: []cib.Change{{Before: oldFailure, After: newFailure}}}},
		}, []string{
			"12:00:00.000 cib      dc-changed on 2 initial", "12:00:00.000 cib      node-changed on db1 initial", "12:00:01.000 cib      node-changed on db1",
			"12:00:02.000 cib      operation-begun vip start rc=193 on db1 initial", "12:00:02.000 cib      node-changed on db1",
			"12:00:03.000 cib      operation-ended vip start rc=0 on db1", "12:00:04.000 cib      operation-ended galera monitor rc=1 on db2 FAILED",
		}},
		{"only a change of the configuration names the program that made it", []input{
			{sourceCIB, 0, cibSnapshot{version: version}},
			{sourceCIB, 1 * s, cibPatch{version: cib.Version{Epoch: 4}, client: "cibadmin", user: "root", changes: []cib.Change{{After: cib.Constraint{ID: "cli-ban-vip", Resource: "vip", Node: "db1"}}}}},
			{sourceCIB, 2 * s, cibPatch{version: cib.Version{Epoch: 4, NumUpdates: 1}, client: "cibadmin", user: "root", changes: []cib.Change{{After: cib.Attribute{Node: "db1", Name: "standby", Value: "on", Transient: true}}}}},
			{sourceCIB, 3 * s, cibPatch{version: cib.Version{Epoch: 5}, client: "crmd", changes: []cib.Change{{After: cib.Constraint{ID: "by-pcs", Resource: "vip", Node: "db1"}}}}},
		}, []string{"12:00:01.000 cib      constraint-set cli-ban-vip on db1 by cibadmin (root)", "12:00:02.000 cib      standby-set on db1"}},
		{"the floating IP and its group get location constraints, and other constraints do not move them", []input{
			{sourceCIB, 0, cibSnapshot{version: version, facts: []cib.Fact{cib.Resource{ID: "vip", Kind: "primitive", Type: "IPaddr2", Parent: "addresses"}}}},
			{sourceCIB, 1 * s, cibPatch{version: version, changes: []cib.Change{{After: preference}}}},
			{sourceCIB, 2 * s, cibPatch{version: version, changes: []cib.Change{
				{After: cib.Constraint{ID: "vip-on-fit", Resource: "vip"}}, {After: cib.Constraint{ID: "location-fence-db1", Resource: "fence-db1", Node: "db1"}},
			}}},
			{sourceCIB, 3 * s, cibPatch{version: version, changes: []cib.Change{{Before: preference}}}},
			{sourceCIB, 4 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Constraint{ID: "location-addresses-db3", Resource: "addresses", Node: "db3"}}}}},
		}, []string{
			"12:00:01.000 cib      constraint-set location-vip-db2 on db2", "12:00:03.000 cib      constraint-cleared location-vip-db2 on db2",
			"12:00:04.000 cib      constraint-set location-addresses-db3 on db3",
		}},
		{"different spellings of a setting become one", []input{
			{sourceCIB, 1 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Property{Name: "stop-all-resources", Value: "yes"}}}}},
			{sourceCIB, 2 * s, cibPatch{version: version, changes: []cib.Change{{
				Before: cib.Property{Name: "stop-all-resources", Value: "yes"}, After: cib.Property{Name: "stop-all-resources", Value: "1"},
			}}}},
			{sourceCIB, 3 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Property{Name: "stonith-enabled", Value: "off"}}}}},
			{sourceCIB, 4 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Setting{Resource: "vip", Name: "is-managed", Value: "No"}}}}},
			{sourceCIB, 5 * s, cibPatch{version: version, changes: []cib.Change{{Before: cib.Setting{Resource: "vip", Name: "is-managed", Value: "No"}}}}},
			{sourceCIB, 6 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Setting{Resource: "vip", Name: "target-role", Value: "stopped"}}}}},
			{sourceCIB, 7 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Setting{Resource: "vip", Name: "migration-threshold", Value: "1"}}}}},
			{sourceCIB, 8 * s, cibPatch{version: version, changes: []cib.Change{{After: cib.Setting{Resource: "vip", Name: "maintenance", Value: "on"}}}}},
		}, []string{
			"12:00:01.000 cib      setting-changed stop-all-resources=true", "12:00:03.000 cib      setting-changed stonith-enabled=false",
			"12:00:04.000 cib      setting-changed is-managed=false", "12:00:05.000 cib      setting-changed is-managed=",
			"12:00:06.000 cib      setting-changed target-role=Stopped", "12:00:07.000 cib      setting-changed migration-threshold=1",
			"12:00:08.000 cib      setting-changed maintenance=true",
		}},
		{"the start of fencing is in the history, and its end is an event", []input{
			{sourceFencer, 0, fencingUpdate{}},
			{sourceFencer, 1 * s, fencingUpdate{history: []ipc.Fencing{reboot}}},
			{sourceFencer, 2 * s, fencingUpdate{history: []ipc.Fencing{reboot}}},
			{sourceFencer, 5 * s, fencingUpdate{ended: &ended, history: []ipc.Fencing{done}}},
			{sourceFencer, 6 * s, fencingUpdate{history: []ipc.Fencing{done}}},
		}, []string{"12:00:01.000 fencer   fencing-requested on db3", "12:00:05.000 fencer   fencing-ended on db3"}},
		{"fencing ends while the source is disconnected", []input{
			{sourceFencer, 0, fencingUpdate{}},
			{sourceFencer, 1 * s, disconnected{"connection lost"}},
			{sourceFencer, 9 * s, connected{since: noon.Add(1 * s)}},
			{sourceFencer, 9 * s, fencingUpdate{history: []ipc.Fencing{done}}},
		}, []string{"12:00:01.000 fencer   gap on db1", "12:00:01.000 fencer   gap on db1", "12:00:04.000 fencer   fencing-ended on db3 log"}},
		{"a node leaves, and the partition loses quorum", []input{
			{sourceQuorum, 0, settings},
			{sourceQuorum, 0, corosync.Event{Kind: corosync.Membership, Ring: ring, Members: []uint32{1, 2}}},
			{sourceQuorum, 0, corosync.Event{Kind: corosync.QuorumChanged, Ring: ring, Quorate: true}},
			{sourceQuorum, 1 * s, corosync.Event{Kind: corosync.Membership, Ring: ring, Members: []uint32{1}}},
			{sourceQuorum, 1 * s, corosync.Event{Kind: corosync.QuorumChanged, Ring: ring}},
			{sourceQuorum, 1 * s, corosync.Event{Kind: corosync.QuorumChanged, Ring: ring}},
		}, []string{
			"12:00:00.000 corosync node-joined on db1 initial", "12:00:00.000 corosync node-joined on db2 initial", "12:00:00.000 corosync quorum-gained on db1 initial",
			"12:00:01.000 corosync node-left on db2", "12:00:01.000 corosync quorum-lost on db1",
		}},
		{"a killed process ended at the time that systemd reports", []input{
			{sourceUnits, 0, running},
			{sourceUnits, 3 * s, died},
			{sourceUnits, 3 * s, cleaningUp},
			{sourceUnits, 3 * s, failed},
		}, []string{"11:59:00.000 systemd  unit-started mariadb.service on db1 initial", "12:00:02.000 systemd  unit-died mariadb.service on db1"}},
		{"a unit began to stop at the time that systemd reports", []input{
			{sourceUnits, 0, running},
			{sourceUnits, 2 * s, stopping},
			{sourceUnits, 3 * s, stopping},
		}, []string{"11:59:00.000 systemd  unit-started mariadb.service on db1 initial", "12:00:01.000 systemd  unit-stopping mariadb.service on db1"}},
		{"the kernel reports each change of an address twice", []input{
			{sourceAddresses, 0, addressList{{Address: netip.MustParsePrefix("127.0.0.1/8"), Present: true}}},
			{sourceAddresses, 1 * s, kernel.Address{Address: vip, Present: true}},
			{sourceAddresses, 2 * s, kernel.Address{Address: vip, Present: true}},
			{sourceAddresses, 3 * s, kernel.Address{Address: netip.MustParsePrefix("192.0.2.1/32"), Present: true, Interface: 1}},
			{sourceAddresses, 3 * s, kernel.Address{Address: vip}},
			{sourceAddresses, 3 * s, kernel.Address{Address: vip}},
		}, []string{"12:00:00.000 kernel   address-added 127.0.0.1/8 on db1 initial", "12:00:01.000 kernel   address-added 192.0.2.1/24 on db1", "12:00:03.000 kernel   address-removed 192.0.2.1/24 on db1"}},
		{"an address is removed while the source is disconnected", []input{
			{sourceAddresses, 0, addressList{{Address: vip, Present: true}}},
			{sourceAddresses, 9 * s, connected{since: noon.Add(1 * s)}},
			{sourceAddresses, 9 * s, addressList{}},
		}, []string{"12:00:00.000 kernel   address-added 192.0.2.1/24 on db1 initial", "12:00:01.000 kernel   gap on db1", "12:00:09.000 kernel   address-removed 192.0.2.1/24 on db1 estimated"}},
		{"the clock is set", []input{
			{sourceClock, 0, connected{}},
			{sourceClock, 1 * s, kernel.ClockStep{By: -time.Hour}},
		}, []string{"12:00:00.000 kernel   clock-changed on db1 initial", "12:00:01.000 kernel   clock-changed on db1"}},
		{"the clock is no longer synchronised", []input{
			{sourceAddresses, 0, addressList{}},
			{sourceAddresses, 1 * s, kernel.Address{Address: vip, Present: true}},
			{sourceAddresses, 61 * s, clockStopsSynchronising{}},
			{sourceAddresses, 62 * s, kernel.Address{Address: vip}},
			{sourceAddresses, 63 * s, kernel.Address{Address: vip, Present: true}},
		}, []string{
			"12:00:01.000 kernel   address-added 192.0.2.1/24 on db1",
			"12:01:02.000 kernel   clock-changed on db1 initial", "12:01:02.000 kernel   address-removed 192.0.2.1/24 on db1",
			"12:01:03.000 kernel   address-added 192.0.2.1/24 on db1",
		}},
		{"events from log messages have the time of the message, not of its arrival", []input{
			{sourceQuorum, 1 * s, corosync.Settings{Hold: 66 * time.Millisecond}},
			logMessage(1*s, "pacemaker-schedulerd", " warning: Calculated transition 21 (with warnings), saving inputs in /var/lib/pacemaker/pengine/pe-warn-0.bz2"),
			logMessage(1*s, "pacemaker-controld", " notice: Transition 21 (Complete=10, Pending=0, Fired=0, Skipped=0, Incomplete=0, Source=/var/lib/pacemaker/pengine/pe-warn-0.bz2): Complete"),
			logMessage(1*s, "corosync", "  [TOTEM ] Token has not been received in 300 ms "),
			logMessage(1*s, "another", "  [TOTEM ] Token has not been received in 300 ms "),
			logMessage(1*s, "mariadbd", "2026-11-23 12:49:39 0 [Note] WSREP: New COMPONENT: primary = no, bootstrap = no, my_idx = 0, memb_num = 1"),
			logMessage(1*s, "mariadbd", "2026-11-23 12:49:39 2 [Note] WSREP: Skipping cert index reset"),
			logMessage(1*s, "mariadbd", "2026-11-23 12:49:39 0 [Note] WSREP: Server status change joined -> synced"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: Passing config to GCS: base_dir = /var/lib/mysql/; evs.inactive_check_period = PT0.100S; evs.join_retrans_period = PT0.1S; evs.send_window = 4; evs.suspect_timeout = PT0.500S; gcache.dir = /var/lib/mysql/"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: evs::proto(17bc54a0-94b0, OPERATIONAL, view_id(REG,006b9bf6-a9c7,5)) suspecting node: 084885a5-a76a"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: evs::proto(17bc54a0-94b0, GATHER, view_id(REG,006b9bf6-a9c7,5)) suspecting node: 084885a5-a76a"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: (17bc54a0-94b0, 'ssl://0.0.0.0:4567') connection established to 084885a5-a76a ssl://192.0.2.3:4567"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: New COMPONENT: primary = yes, bootstrap = no, my_idx = 0, memb_num = 2"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 1 [Note] WSREP: Skipping cert index reset"),
			logMessage(2*s, "mariadbd", "2026-11-23 12:49:40 1 [Note] WSREP: Skipping cert index reset"),
		}, []string{
			"12:00:00.000 journal  transition-begun on db1 log", "12:00:00.000 journal  transition-ended on db1 log", "12:00:00.000 journal  token-lost 267ms on db1 log",
			"12:00:00.000 journal  view-changed on db1 log", "12:00:00.000 journal  database-changed on db1 log",
			"12:00:00.000 journal  peer-suspected 550ms on db1 log", "12:00:00.000 journal  peer-connected after 50ms on db1 log",
			"12:00:00.000 journal  view-changed on db1 log", "12:00:00.000 journal  view-changed applied on db1 log",
		}},
		{"a full disk is reported once a second", []input{
			failedWrite(0, syscall.EIO), failedWrite(1*s, syscall.ENOSPC), failedWrite(3*s/2, syscall.ENOSPC), failedWrite(2*s, syscall.ENOSPC),
		}, []string{"12:00:01.000 journal  disk-full on db1 log", "12:00:02.000 journal  disk-full on db1 log"}},
		{"the silence of a peer is unknown if the suspect timeout is", []input{
			logMessage(0, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: Passing config to GCS: evs.inactive_check_period = PT0.100S; evs.suspect_timeout = PT1M;"),
			logMessage(0, "mariadbd", "2026-11-23 12:49:40 0 [Note] WSREP: evs::proto(17bc54a0-94b0, OPERATIONAL, view_id(REG,006b9bf6-a9c7,5)) suspecting node: 084885a5-a76a"),
		}, []string{"12:00:00.000 journal  peer-suspected on db1 log"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, translateAll(t, tt.inputs)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// TestUnitStoppedOrDied: the event shows whether systemd stopped the unit.
func TestUnitStoppedOrDied(t *testing.T) {
	running := unit.State{Name: "mariadb.service", Active: "active", MainPID: 10, Main: unit.Process{PID: 10, Started: at(0)}}
	stopping := running
	stopping.Active = "deactivating"
	ended := stopping
	ended.MainPID, ended.Main.Exited, ended.Main.Code = 0, at(time.Second), 1
	for _, tt := range []struct {
		name   string
		states []unit.State
		job    bool
	}{{"stopped", []unit.State{running, stopping, ended}, true}, {"died", []unit.State{running, {Name: running.Name, Active: "active", Main: ended.Main}}, false}} {
		tr := newTranslator("db1", fakeMachine{})
		var last []bool
		for _, s := range tt.states {
			for _, e := range tr.observationEvents(observation{sourceUnits, noon, s}) {
				if e.Kind != incident.UnitStopping {
					last = append(last, e.Unit.Job)
				}
			}
		}
		if len(last) != 2 || last[1] != tt.job {
			t.Errorf("%s: %v", tt.name, last)
		}
	}
}

func TestFloatingIPOnLoopbackIsNoEvent(t *testing.T) {
	tr := newTranslator("db1", fakeMachine{})
	for _, isPresent := range []bool{true, false} {
		a := kernel.Address{Address: netip.MustParsePrefix("192.0.2.1/32"), Interface: 1, Present: isPresent}
		if events := tr.observationEvents(observation{sourceAddresses, noon, a}); len(events) > 0 {
			t.Errorf("%+v gives the events %+v, want none", a, events)
		}
	}
}

// protectedMachine is a machine on which the state of the clock cannot be read, as with ProtectClock=
// (systemd.exec(5)).
type protectedMachine struct{ fakeMachine }

// clock returns an error.
func (protectedMachine) clock() (kernel.Clock, error) {
	return kernel.Clock{}, errors.New("operation not permitted")
}

// TestClockStepWithoutState: a clock step is reported even if the state of the clock cannot be read.
func TestClockStepWithoutState(t *testing.T) {
	translator := newTranslator("db1", protectedMachine{})
	for _, c := range []struct {
		what    any
		stepped time.Duration
	}{{connected{}, 0}, {kernel.ClockStep{By: -time.Hour}, -time.Hour}} {
		events := translator.translate(observation{sourceClock, noon, c.what})
		want := incident.Clock{Stepped: c.stepped, Unread: "operation not permitted"}
		if len(events) != 1 || events[0].Kind != incident.ClockChanged || events[0].Clock != want {
			t.Errorf("%+v: %+v, want the clock %+v", c.what, events, want)
		}
	}
	later := translator.translate(observation{sourceAddresses, noon.Add(2 * clockAge), kernel.Address{Address: netip.MustParsePrefix("192.0.2.1/24"), Present: true}})
	if len(later) != 1 || later[0].Kind != incident.AddressAdded {
		t.Errorf("got %+v, want only the address", later)
	}
}
