package change

import (
	"encoding/json"
	"maps"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
)

const corosyncKey = "the key of Corosync"

// newSharingCluster returns a cluster whose nodes each have a file of settings, and its record.
func newSharingCluster(t *testing.T) *world {
	t.Helper()
	w := newCluster(t, threeNodes, withFences)
	record, _ := json.Marshal(state.Version{Settings: config.ReadLines(w.settingsText)})
	w.onAll(func(m *machine) {
		m.write(state.CorosyncKeyFile, corosyncKey)
		m.write(config.File, w.settingsText)
		m.write(state.RecordFile, string(record))
	})
	return w
}

// editSettings adds lines to the settings of one node. The workers get the new ones, as if they had read the distributed file.
func (m *machine) editSettings(lines string) {
	m.configure(threeNodes, withFences+lines)
	m.write(config.File, m.settingsText)
}

func (w *world) expectVariable(name, want string) {
	w.t.Helper()
	var got []string
	w.onAll(func(m *machine) { got = append(got, m.server.variables[name]) })
	if list(got) != want {
		w.t.Fatalf("%s is %v, want %s\n%s", name, got, want, w.transcript())
	}
}

func (w *world) expectNothingPending() {
	w.t.Helper()
	w.expectClean()
	w.onAll(func(m *machine) {
		if pending := w.pending(m.name) + m.observe().ChangedOptionFile(); pending != "" {
			w.t.Fatalf("pending on %s: %s\n%s", m.name, pending, w.transcript())
		}
	})
}

// etc returns the texts of the files in /etc of some nodes, except for empty ones.
func (w *world) etc(nodes string) map[string]string {
	texts := map[string]string{}
	for node := range strings.FieldsSeq(nodes) {
		for path, f := range w.node(node).files {
			if text := strings.TrimSpace(f.text); strings.HasPrefix(path, "/etc/") && text != "" && !strings.HasSuffix(path, ".old") {
				texts[node+path] = text
			}
		}
	}
	return texts
}

func TestDynamicOptionNeedsNoRestart(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	const text = "# for the audit\n[mysqld]\nlong-query-time = 2\n"
	w.node("db1").write(config.ServerFile, text)
	if got := w.pending("db3"); !strings.Contains(got, "server.cnf, which is not the same on db1 as on db3") {
		t.Errorf("pending: %s", got)
	}
	dry := w.do("db1", "migrate --dry-run").succeeds().prints("# db3: SET GLOBAL long_query_time=2")
	dry.expect(dry.hasChanged && len(dry.scripts) == 0, "a change that is only printed")
	w.do("db2", "migrate").fails("server.cnf of db1 has other options than that of db2 (long_query_time)")
	p := w.do("db1", "migrate").succeeds().prints("without a restart")
	p.expect(w.node("db3").Read(config.ServerFile) == text && !strings.Contains(list(p.scripts), "cibadmin"), "a copy, and no request")
	w.expectEvents("set", "db2 db3 db1")
	w.expectVariable("long_query_time", "2 2 2")
	w.expectNothingPending()

	delete(w.node("db3").files, config.ServerFile)
	w.do("db3", "migrate").succeeds()
	w.expectVariable("long_query_time", "10 10 10")
	w.expectEvents("start", "")
	w.expectNothingPending()
}

func TestLaterFileHasTheValueOfItsNode(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db3").files[localFile] = file{text: "[mariadbd]\nlong_query_time=7\n"}
	w.node("db1").write(config.ServerFile, "long_query_time=2")
	w.do("db1", "migrate").succeeds().prints("has no effect on db3, because " + localFile + " sets long_query_time=7")
	w.expectVariable("long_query_time", "2 2 7")
}

func TestEditsThatNeedARestart(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db2").write(config.File, w.settingsText+"ALERT_COMMAND=/bin/true\n")
	w.node("db3").editSettings("GCACHE_SIZE=512M\n")
	w.node("db3").write(config.ServerFile, "back_log=77\n")
	w.after("pcs node unstandby", func(p *process) {
		w.onAll(func(m *machine) {
			isNew := strings.Contains(m.Read(state.OptionFile), "gcache.size=512M")
			p.expect(isNew == (m == p.machine), "new files only on the first node")
		})
	})
	w.do("db3", "migrate").succeeds().prints("db1: " + config.File + " and " + config.ServerFile + " copied from db3")
	w.expectEvents("start", "db2 db3 db1")
	w.expectVariable("back_log", "77 77 77")
	if text := w.node("db2").Read(config.File); !strings.HasSuffix(text, "ALERT_COMMAND=/bin/true\nGCACHE_SIZE=512M\n") {
		t.Errorf("db2 has\n%s", text)
	}
	w.expectNothingPending()

	w.log = nil
	w.node("db1").write(config.ServerFile, "back_log=77\ninnodb_io_capacity=99999\n")
	w.do("db1", "migrate").succeeds().prints("only at its start")
	w.expectVariable("innodb_io_capacity", "99999 99999 99999")
}

func TestEditIsRefusedBeforeAnyChange(t *testing.T) {
	t.Parallel()
	options := func(text string) func(*world) { return func(w *world) { w.node("db1").write(config.ServerFile, text) } }
	setting := func(line string) func(*world) { return func(w *world) { w.node("db1").editSettings(line) } }
	for want, edit := range map[string]func(*world){
		"does not accept its options: unknown variable 'typo';": options("typo=1"),
		"unknown variable 'typo_sst_auht';":                     options("typo_sst_auht=user:sesame"),
		"line 2: sync_binlog can lose acknowledged writes":      options("\nsync-binlog=0"),
		"with PROMOTE_TIMEOUT=1, no server":                     setting("PROMOTE_TIMEOUT=1\n"),
		"the broadcast address of 192.0.2.0/24":                 setting("READERS=192.0.2.255\n"),
		"BACKUP_STORE is inside of /var/lib/mysql":              setting("BACKUP_STORE=/var/lib/mysql/store\nBACKUP_PASSWORD=x\n"),
		"GCACHE_SIZE=4096M, the server of db3 needs 4096 MB more on /srv, where only 2500": func(w *world) {
			w.node("db1").editSettings("GCACHE_SIZE=4G\n")
			w.node("db3").answers["--output=avail"] = state.Result{Stdout: "Avail Size Mounted on\n 2500 3000 /srv\n"}
		},
		"but db2 has only 2048 MB of memory": func(w *world) {
			options("innodb_buffer_pool_size=4294967296")(w)
			w.node("db2").write("/proc/meminfo", "MemTotal: 2097152 kB\n")
		},
		"db1 and db3 have different values for JOIN": func(w *world) {
			w.node("db3").write(config.File, w.settingsText+"JOIN=70\n")
			w.node("db1").editSettings("JOIN=60\n")
		},
		"authkey differs between the nodes": func(w *world) { w.node("db2").write(state.CorosyncKeyFile, "another") },
		"db3 is offline":                    func(w *world) { options("long_query_time=2")(w); w.node("db3").switchOff() },
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			w := newSharingCluster(t)
			edit(w)
			p := w.do("db1", "migrate").fails(want)
			p.expect(len(p.scripts) == 0, "no command")
		})
	}
}

func TestForceReplacesOtherEdits(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db1").write(config.ServerFile, "long_query_time=1")
	w.node("db2").write(config.ServerFile, "long_query_time=2")
	w.node("db3").write(config.File, w.settingsText+"JOIN=70\n")
	w.do("db1", "migrate").fails("--force")
	p := w.do("db1", "migrate --force").succeeds()
	p.expect(w.node("db2").Read(config.ServerFile+".old") == "long_query_time=2", "a copy of the options of db2")
	p.expect(w.node("db3").Read(config.File+".old") == w.settingsText+"JOIN=70\n", "a copy of the settings of db3")
	w.expectVariable("long_query_time", "1 1 1")
	w.expectEvents("start", "")
	w.expectNothingPending()
}

func TestRefusedValueStopsAtTheFirstNode(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	before := w.etc("db2 db3")
	w.node("db1").write(config.ServerFile, "slow_query_log_file=/missing/slow")
	p := w.do("db1", "migrate").fails("db2 could not apply the change").fails("can't be set")
	p.expect(maps.Equal(before, w.etc("db2 db3")), "the old files")
	w.expectEvents("refusal", "db2")
}

func TestOldFilesReturn(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	before := w.etc("db2 db3")
	w.node("db1").editSettings("GCACHE_SIZE=512M\n")
	w.node("db1").write(config.ServerFile, "default_time_zone="+noZone)
	p := w.do("db1", "migrate").fails("has failed on db2").fails("runs with its old ones again: Illegal or unknown default time zone")
	p.expect(maps.Equal(before, w.etc("db2 db3")) && w.node("db2").failures == 0, "the old files, and no failcount")
	w.expectEvents("standby", "db2")
	w.expectClean()

	w.node("db1").write(config.ServerFile, "default_time_zone=UTC")
	w.do("db1", "migrate").succeeds()
	w.expectVariable("default_time_zone", "UTC UTC UTC")
	w.expectNothingPending()
}

func TestRollbackIsKilledAfterEachStep(t *testing.T) {
	t.Parallel()
	atEachStep(t, "db2", kill, 8, func(t *testing.T, arm func(*world)) {
		w := newSharingCluster(t)
		w.node("db1").write(config.ServerFile, "default_time_zone="+noZone)
		arm(w)
		w.do("db1", "migrate").fails("runs with its old ones again")
		if exits := w.events("exit"); strings.Contains(exits, "db2") && strings.Contains(exits, "db3") || strings.Contains(exits, "db1") {
			t.Errorf("the servers of %s have got the new files\n%s", exits, w.transcript())
		}
		w.expectClean()
	})
}

func TestDistributionIsKilledAfterEachStep(t *testing.T) {
	t.Parallel()
	atEachStep(t, "db3", kill, 3, func(t *testing.T, arm func(*world)) {
		w := newSharingCluster(t)
		w.node("db3").write(config.ServerFile, "long_query_time=2")
		arm(w)
		w.operate(w.start("db3", "migrate"))
		w.expectVariable("long_query_time", "2 2 2")
		w.expectNothingPending()
	})
}

func TestNewNodeGetsTheOptions(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db1").write(config.ServerFile, "long_query_time=2")
	w.do("db1", "migrate").succeeds()
	w.configure(fourNodes, withFences)
	w.install("db4").write(state.CorosyncKeyFile, corosyncKey) // as pcs does
	w.onAll(func(m *machine) { m.write(config.File, w.settingsText) })
	p := w.do("db4 db1", "add db4").succeeds()
	w.expectVariable("long_query_time", "2 2 2 2")
	p.expect(w.node("db4").Read(config.ServerFile) == "long_query_time=2", "a copy of server.cnf")
	record := w.node("db1").observe().Record()
	p.expect(len(config.ReadLines(w.settingsText).Changed(record.Settings)) == 0, "the new node in the record")
}

func TestDeletedLastOptionIsAnEdit(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db1").write(config.ServerFile, "long_query_time=2")
	w.do("db1", "migrate").succeeds()
	w.node("db2").write(config.ServerFile, "#long_query_time=2")
	p := w.do("db1", "migrate").fails("server.cnf of db2 has other options than that of db1 (long_query_time)")
	p.expect(w.node("db2").Read(config.ServerFile) == "#long_query_time=2", "the edit of db2")
}

func TestOneApplierStays(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db1").write(config.ServerFile, "wsrep_slave_threads=8")
	w.do("db1", "migrate").succeeds().prints("without a restart")

	w.log = nil
	w.sets["agent"] = map[string][2]string{"agent-one-applier": {"galera-one-applier", "db3 1452"}}
	w.onAll(func(m *machine) { m.server.variables[state.Appliers] = "1" })
	w.expectNothingPending()
	w.node("db1").write(config.ServerFile, "wsrep_slave_threads=8\nlong_query_time=2")
	w.do("db1", "migrate").succeeds().prints("without a restart")
	w.expectVariable(state.Appliers, "1 1 1")

	w.log = nil
	w.node("db1").write(config.ServerFile, "wsrep_slave_threads=16\nlong_query_time=2")
	w.do("db1", "migrate").succeeds()
	w.expectEvents("set", "")
	w.expectEvents("start", "db2 db3 db1")
}

func TestUndoRestoresWhatEachNodeHad(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*machine){
		"old record": func(m *machine) { m.write(config.File, m.settingsText+"ALERT_COMMAND=/bin/true\n") },
		"no record": func(m *machine) {
			delete(m.files, state.RecordFile)
			m.write(config.File, m.settingsText+"ALERT_COMMAND=/bin/"+m.name+"\n")
			m.write(config.ServerFile, "# f\xfcr "+m.name+"\r\n")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newSharingCluster(t)
			w.onAll(change)
			w.node("db1").write(config.ServerFile, "default_time_zone="+noZone)
			before, record := w.etc(threeNodes), w.node("db3").Read(state.RecordFile)
			p := w.do("db1", "migrate --force").fails("runs with its old ones again")
			p.expect(maps.Equal(before, w.etc(threeNodes)) && w.node("db3").Read(state.RecordFile) == record, "the old files")
		})
	}
}

func TestUndoAfterAnInterruptedDistribution(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	before, m := w.etc("db2 db3"), w.node("db1")
	m.write(config.ServerFile, "default_time_zone="+noZone)
	first, err := plan.NewProposal(m.observe(), w.settingsText, false)
	if err != nil {
		t.Fatal(err)
	}
	first.At = first.At.Add(-time.Minute)
	m.sendFiles([]string{"db2"}, m.observe().Seal(first))
	p := w.do("db1", "migrate").fails("runs with its old ones again")
	p.expect(maps.Equal(before, w.etc("db2 db3")), "the files from before the first run")
}

func TestUndoAfterAHalfStoredProposal(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	before, m := w.etc("db2 db3"), w.node("db1")
	m.write(config.File, w.settingsText+"ALERT_COMMAND=/bin/true\n")
	m.write(config.ServerFile, "default_time_zone="+noZone)
	first, err := plan.NewProposal(m.observe(), m.Read(config.File), false)
	if err != nil {
		t.Fatal(err)
	}
	first.At = first.At.Add(-time.Minute)
	record := w.node("db2").Read(state.RecordFile)
	m.sendFiles([]string{"db2"}, m.observe().Seal(first))
	delete(w.node("db2").files, config.ServerFile) // the receiver was killed between its two files
	w.node("db2").write(state.RecordFile, record)
	p := w.do("db1", "migrate").fails("runs with its old ones again")
	p.expect(maps.Equal(before, w.etc("db2 db3")), "the files from before the first run")
}

func TestEditOutlastsTheMigrationOfAnotherNode(t *testing.T) {
	t.Parallel()
	w := newSharingCluster(t)
	w.node("db2").write(config.File, w.settingsText+"ALERT_COMMAND=/bin/true\n")
	w.node("db1").write(config.ServerFile, "long_query_time=2")
	w.do("db1", "migrate").succeeds().prints("db2 keeps another value than db1 for ALERT_COMMAND")
	p := w.do("db2", "migrate").succeeds()
	p.expect(strings.Contains(w.node("db3").Read(config.File), "ALERT_COMMAND=/bin/true"), "the edit of db2 on db3")
}
