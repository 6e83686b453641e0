package state_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"reflect"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

type machine = statetest.Machine

func TestObservationRunsEachCommandOnce(t *testing.T) {
	m := statetest.Healthy(t)
	o := m.Observe()
	read := func() { o.Report(state.Configuration) }
	state.Together(read, read, read)
	if count := len(m.Commands(state.ServerQuery)); count != 1 {
		t.Errorf("the server was queried %d times", count)
	}
}

// TestFailedQueryIsAnError: otherwise it would look like a cluster in which no node has the turn.
func TestFailedQueryIsAnError(t *testing.T) {
	for _, program := range []string{"cibadmin", "crm_mon"} {
		for _, result := range []state.Result{{Status: 102}, {Status: state.TimedOut}, {}, {Stdout: "<cib><configuration>"}} {
			m := statetest.Healthy(t)
			m.Results[program] = result
			if c, err := m.Observe().Cluster(); !errors.Is(err, state.ErrNoAnswer) || c.Has(state.VIP) || c.IsPromoted("db1") {
				t.Errorf("%s with %+v: %v, %+v", program, result, err, c)
			}
		}
	}
}

func TestNotRunning(t *testing.T) {
	for want, change := range map[string]func(*machine){
		"": func(*machine) {}, // Pacemaker has no resource for the reader yet
		"the server is not promoted on db3 (promote failed on db3: no donor)": func(m *machine) {
			m.Nodes["db3"].Role = "Unpromoted"
			m.More = `<failures><failure op_key="galera_promote_0" node="db3" exitreason="no donor"/><failure op_key="galera_monitor_1000" node="db2"/></failures>`
		},
		"the floating IP 192.168.205.70 is not started": func(m *machine) { delete(m.Holders, "vip") },
		"the floating IP 192.168.205.81 is not started": func(m *machine) {
			m.AddReader("192.168.205.81", "db1")
			m.Roles["reader-192.168.205.81"] = "Stopping"
		},
		"the fence device of db2 is not started": func(m *machine) { m.Roles["fence-db2"] = "Starting" },
	} {
		m, s := statetest.Healthy(t), statetest.Settings(t, "READERS=192.168.205.81")
		change(m)
		if c, err := m.Observe().Cluster(); err != nil || c.NotRunning(s, s.Names()) != want {
			t.Errorf("%v: %q, want %q", err, c.NotRunning(s, s.Names()), want)
		}
	}
}

func TestServer(t *testing.T) {
	got, err := statetest.Healthy(t).Observe().Server()
	want := state.Server{
		Version: "10.11.14-MariaDB", Port: 3306, State: "Synced", IsPrimary: true, IsReady: true, Seqno: 42, Queue: 3, Mode: "STRICT_REPLICATION,DISALLOW_LOCAL_GTID",
		Members: []string{"db1", "db2", "db3"}, CacheSize: 256 << 20, Written: 2 << 20, Uptime: 3600, OptionFiles: []string{state.OptionFile},
		IDs: state.IDs{Step: 3, Offset: 1},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v: %+v\nwant %+v", err, got, want)
	}
}

func TestServerThatDoesNotAnswer(t *testing.T) {
	const login = " --batch --skip-column-names --execute=" + state.NoCausalReads + state.ServerQuery
	denied, timeout := state.Result{Stderr: "ERROR 1045 (28000): Access denied", Status: 1}, state.Result{Status: state.TimedOut}
	for _, test := range []struct {
		name        string
		root, mysql state.Result
		want        string
		isSilent    bool
	}{
		{"root needs a password", denied, state.Result{Stdout: "port\t3306\n"}, "", false},
		{"both are refused", denied, state.Result{Status: 1}, denied.Stderr, false},
		{"it hangs", timeout, state.Result{}, "the server does not answer", true},
		{"it hangs after the refusal of root", denied, timeout, "the server does not answer", true},
	} {
		m := statetest.Healthy(t)
		m.Results["mariadb"+login], m.Results["--user=mysql"+login] = test.root, test.mysql
		if r := m.Observe().Report(state.Health); r.ServerError != test.want || r.IsServerSilent != test.isSilent || (r.Server == nil) != (test.want != "") {
			t.Errorf("%s: error %q, silent %t, server %+v", test.name, r.ServerError, r.IsServerSilent, r.Server)
		}
	}
}

func TestGreet(t *testing.T) {
	for text, want := range map[string]state.Greeting{
		statetest.Greeting:                         {Release: "10.11"},
		"[\x00\x00\x00\n11.8.3-MariaDB-0+deb13u1":  {Release: "11.8"},
		"\x17\x00\x00\x00\xff\x10\x04Too many con": {Code: state.TooManyConnections},
	} {
		m := statetest.New(t)
		m.Greetings["192.0.2.1 3306"] = text
		if got, err := m.Observe().Greet("192.0.2.1", 3306); err != nil || got != want {
			t.Errorf("%q: %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestChangedOptionFile(t *testing.T) {
	for _, test := range []struct {
		name, want string
		change     func(*machine)
	}{
		{"no change", "", func(*machine) {}},
		{"edited", state.OptionFile, func(m *machine) { m.Touch(state.OptionFile) }},
		{"the own file has kept its mtime", "", func(m *machine) { m.Edit(state.OptionFile, func(f *statetest.File) { f.Changed = m.Time }) }},
		{"copied with its mtime", statetest.LaterFile, func(m *machine) {
			m.WriteOptions(statetest.LaterFile)
			m.Edit(statetest.LaterFile, func(f *statetest.File) { f.Changed = m.Time })
		}},
		{"deleted", statetest.LaterFile, func(m *machine) { m.EditServer("file\t", "file\t"+statetest.LaterFile+"\nfile\t") }},
		{"another file has come and gone", "", func(m *machine) { m.Touch(path.Dir(state.OptionFile)) }},
		{"skip_log_bin is deleted", path.Dir(state.OptionFile), func(m *machine) {
			m.EditServer("file\t", "log_bin\tOFF\nfile\t")
			m.Touch(path.Dir(state.OptionFile))
		}},
		{"skip_log_bin stays", "", func(m *machine) {
			m.EditServer("file\t", "log_bin\tOFF\nfile\t")
			m.WriteOptions(statetest.LaterFile, "skip-log-bin")
			m.Touch(path.Dir(state.OptionFile))
		}},
		{"the server is down", "", func(m *machine) { m.Touch(state.OptionFile); m.Units[state.MariaDB] = "inactive" }},
	} {
		m := statetest.Healthy(t)
		test.change(m)
		if got := m.Observe().ChangedOptionFile(); got != test.want {
			t.Errorf("%s: %q, want %q", test.name, got, test.want)
		}
	}
}

func TestOptionsOfBothSectionsAreRead(t *testing.T) {
	m := statetest.New(t)
	m.WriteOptions(statetest.LaterFile, "loose-bind-address=*", "skip-name-resolve", "[sst]", "sst-syslog=-1")
	if got, want := fmt.Sprint(m.Observe().Options()), "[bind_address=* skip_name_resolve= sst.sst_syslog=-1]"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestReportHasNoSecret(t *testing.T) {
	m := statetest.Healthy(t)
	m.Write(config.File, statetest.Example("HACLUSTER_PASSWORD=xyzzy", `FENCE_OPTIONS="ip=192.0.2.9 password=xyzzy apikey=xyzzy proxy=http://power:xyzzy@192.0.2.1"`))
	m.WriteOptions(statetest.LaterFile, "max_connections=77", "plugin_load_add=simple_password_check", "wsrep_sst_auth=sst:xyzzy", "report-password=xyzzy",
		"file_key_management_filekey=xyzzy", "hashicorp-key-management-token=xyzzy", "s3_access_key=xyzzy", "s3_secret_key=xyzzy",
		"init_connect=SET @a='xyzzy'", "feedback_url=https://user:xyzzy@192.0.2.1/", "wsrep_provider_options=pc.weight=2; socket.ssl_password=xyzzy",
		"[sst]", "encrypt-key=xyzzy", "inno-backup-opts=--user=sst --password=xyzzy", "inno-move-opts=-usst -pxyzzy")
	text, err := json.Marshal(m.Observe().Report(state.Configuration))
	if err != nil || strings.Contains(string(text), "xyzzy") {
		t.Errorf("%v: %s", err, text)
	}
	for _, want := range []string{`"max_connections":"77"`, `"pc.weight":"2"`, "simple_password_check", "ip=192.0.2.9"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in %s", want, text)
		}
	}
}

// TestActivityNeedsNoServer: a change asks for it every second, also while a server hangs.
func TestActivityNeedsNoServer(t *testing.T) {
	m := statetest.Healthy(t)
	m.Locked = []string{state.BackupLockFile}
	for _, question := range []state.Question{state.Activity, "of a later release"} {
		if r := m.Observe().Report(question); !r.IsBackingUp || r.IsChanging || len(m.Commands("mariadb")) > 0 {
			t.Errorf("%s: %+v, with the commands %v", question, r, m.Commands("mariadb"))
		}
	}
}

func TestUpdates(t *testing.T) {
	m := statetest.New(t)
	m.Print("apt-get", `The following packages have been kept back:
  linux-image-amd64 pacemaker
  galera-4
Inst bash [5.2.15-2+b8] (5.2.15-2+b13 Debian:12.15/oldstable [amd64])
Inst openssl [3.0.17] (3.0.18 Debian:12.15/oldstable, Debian-Security:12/oldstable-security [amd64])
Conf openssl (3.0.18 Debian-Security:12/oldstable-security [amd64])
`)
	if got, want := fmt.Sprint(m.Observe().Updates()), "{[bash openssl] [openssl] [pacemaker galera-4] }"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
