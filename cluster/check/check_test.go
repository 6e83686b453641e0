package check_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/check"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/nodestate"
)

type machine = statetest.Machine

// row is a change of a healthy node, and all findings of a subject that are not ok afterwards.
type row struct {
	name     string
	settings string // lines, separated by |
	change   func(*machine)
	want     string // a part of each finding, one a line; it is WRONG unless it begins with "- " or "WARN "
}

func lines(settings string) []string {
	return strings.FieldsFunc(settings, func(r rune) bool { return r == '|' })
}

func checkRows(t *testing.T, subject string, rows []row) {
	t.Helper()
	for _, r := range rows {
		t.Run(subject+"/"+r.name, func(t *testing.T) {
			t.Parallel()
			m := statetest.Healthy(t)
			if r.change != nil {
				r.change(m)
			}
			all := check.RunSubject(statetest.Settings(t, lines(r.settings)...), m.Observe(), subject)
			if strings.Contains(fmt.Sprint(all), "xyzzy") || strings.Contains(fmt.Sprint(all), "%!") {
				t.Errorf("a secret or a wrong format is in %s", all)
			}
			got := slices.DeleteFunc(all, func(f check.Finding) bool { return f.Level == check.OK })
			if !slices.EqualFunc(got, slices.Collect(strings.Lines(r.want)), func(f check.Finding, want string) bool {
				want, isUnknown := strings.CutPrefix(strings.TrimSpace(want), "- ")
				want, isWarning := strings.CutPrefix(want, "WARN ")
				return strings.Contains(f.Text, want) && isUnknown == (f.Level == check.Unknown) && isWarning == (f.Level == check.Warning)
			}) {
				t.Errorf("found %q\nwant\n%s", got, r.want)
			}
		})
	}
}

func prints(part, output string) func(*machine) { return func(m *machine) { m.Print(part, output) } }
func fails(part, message string) func(*machine) { return func(m *machine) { m.Fail(part, message) } }
func writes(file, text string) func(*machine)   { return func(m *machine) { m.Write(file, text) } }
func deletes(file string) func(*machine)        { return func(m *machine) { delete(m.Files, file) } }
func stops(unit string) func(*machine)          { return func(m *machine) { delete(m.Units, unit) } }
func lacks(program string) func(*machine)       { return func(m *machine) { m.Missing = []string{program} } }
func notRoot(m *machine)                        { m.IsRoot = false }

// sets writes an option file that is read after the own one.
func sets(options ...string) func(*machine) {
	return func(m *machine) { m.WriteOptions(statetest.LaterFile, options...) }
}

func editsOwnFile(from, to string) func(*machine) {
	return func(m *machine) { m.Edit(state.OptionFile, func(f *statetest.File) { m.Replace(&f.Text, from, to) }) }
}

// setsProvider repeats the own provider options in a later file, with a change.
func setsProvider(from, to string) func(*machine) {
	return func(m *machine) {
		value := m.Observe().OwnOptions().Get(state.Provider)
		m.Replace(&value, from, to)
		sets(state.Provider + "=" + value)(m)
	}
}

func all(changes ...func(*machine)) func(*machine) {
	return func(m *machine) {
		for _, change := range changes {
			change(m)
		}
	}
}

func TestHealthyNode(t *testing.T) {
	var subjects []string
	m := statetest.Healthy(t)
	backedUp(time.Hour)(m)
	for _, f := range check.Run(statetest.Settings(t), m.Observe()) {
		if subjects = append(subjects, f.Subject); f.Level != check.OK {
			t.Error(f)
		}
	}
	const want = "settings packages address interface cluster server node network fencing encryption secrets clock updates " +
		"service takeover votes transfer fencing settings nodes agents writes data rows disk gtids tables events tls gcache memory " +
		"logs zones backup metrics ids ports"
	if got := strings.Join(slices.Compact(subjects), " "); got != want {
		t.Errorf("checked %s\nwant %s", got, want)
	}
}

func TestMachineThatIsNoNode(t *testing.T) {
	m := statetest.New(t)
	m.Node = "laptop"
	const want = "[ok     settings  3 nodes, floating IP 192.168.205.70/24 -      machine   laptop is not in NODES, so only the settings were checked; correct NODES or the host name, or run this command on a node]"
	if got := fmt.Sprint(check.Run(statetest.Settings(t), m.Observe())); got != want || len(m.Commands("")) > 0 {
		t.Errorf("%s, with the commands %v", got, m.Commands(""))
	}
}

func TestPreparedNodeWithoutCluster(t *testing.T) {
	m := statetest.Healthy(t)
	all(deletes(state.CorosyncFile), deletes(state.CertificateFile), stops(state.Pacemaker), stops(state.MariaDB))(m)
	if problems := check.Failures(check.Run(statetest.Settings(t), m.Observe())); len(problems) > 0 {
		t.Error(problems)
	}
}

func TestMachine(t *testing.T) {
	const security = "Inst %s [1] (2 Debian-Security:12/oldstable-security [amd64])\n"
	checkRows(t, "packages", []row{{"missing", "", lacks("garbd"), "not installed; run: apt-get install galera-arbitrator-4"}})
	checkRows(t, "address", []row{
		{"missing", "", prints("ip -o address show", ""), "no interface of db1 has the address 192.168.205.71; correct NODES"},
		{"second link", "NODES=db1=192.168.205.71,fd00::1 db2=192.168.205.72,fd00::2 db3=192.168.205.73,fd00::3",
			prints("ip -o address show to fd00::1", ""), "no interface of db1 has the address fd00::1"},
	})
	checkRows(t, "interface", []row{
		{"exists", "ADDRESS_INTERFACE=bond0", prints("route list match", ""), ""},
		{"missing", "ADDRESS_INTERFACE=bond0", fails("ip link show", ""), "this node has no interface bond0; set ADDRESS_INTERFACE"},
		{"no route", "", prints("route list match", ""), "no route to 192.168.205.70; correct ADDRESS, or set ADDRESS_INTERFACE"},
		{"no route to a reader", "READERS=192.168.205.81", prints("route list match 192.168.205.81", ""), "no route to 192.168.205.81; correct READERS"},
		{"only a default route", "ADDRESS=fd00::70", prints("route list match", "default via fe80::1"), "no route to fd00::70"},
	})
	checkRows(t, "cluster", []row{
		{"default", "", writes(state.CorosyncFile, statetest.DefaultCluster), "to remove that cluster, run: holdfast-cluster prepare"},
		{"other", "CLUSTER_NAME=shop", nil, "belongs to the cluster holdfast, not to CLUSTER_NAME=shop; correct the setting"},
		{"other address", "NODES=db1=192.168.205.71 db2=192.168.205.72 db3=192.168.205.79", nil, "NODES gives db3 the address 192.168.205.79"},
		{"stopped", "", stops(state.Pacemaker), "- Pacemaker does not run on db1, so the cluster was not checked; run: pcs cluster start"},
		{"no messages", "", func(m *machine) { m.HasSilentCorosync = true }, "Corosync delivers no message on db1, so the cluster was not checked"},
		{"no answer", "", fails("crm_mon", ""), "Pacemaker does not answer, so the cluster was not checked"},
	})
	checkRows(t, "node", []row{{"pcsd", "", func(m *machine) { delete(m.Greetings, "192.168.205.72 2224") }, "pcsd does not answer on db2 (192.168.205.72 port 2224)"}})
	checkRows(t, "clock", []row{
		{"not synchronised", "", prints("timedatectl", "no\n"), "the clock is not synchronised"},
		{"no answer", "", fails("timedatectl", ""), "- timedatectl does not answer"},
		{"container", "", prints("systemd-detect-virt", ""), ""},
	})
	checkRows(t, "updates", []row{
		{"other updates", "", prints("apt-get", "Inst bash [1] (2 Debian:12.15/oldstable [amd64])\n"), ""},
		{"security", "", prints("apt-get", fmt.Sprintf(security, "openssl")), "not installed: openssl; run: holdfast-cluster upgrade --all"},
		{"many", "", all(stops(state.Pacemaker), prints("apt-get", fmt.Sprintf(strings.Repeat(security, 5), "a", "b", "c", "d", "e"))), "a b c and 2 more; run: apt-get upgrade"},
		{"old libraries", "", all(prints("pidof", "7\n"), writes("/proc/7/maps", "7f r-xp /usr/lib/libssl.so.3 (deleted)\n")), "still use the old version of an upgraded library"},
		{"broken packages", "", fails("apt-get", "E: Unmet dependencies"), "apt cannot list the updates"},
		{"old lists", "", func(m *machine) {
			m.Edit("/var/lib/apt/lists/partial", func(f *statetest.File) { f.Modified = m.Time.AddDate(0, 0, -8) })
		}, "apt has not read its package sources for a week"},
		{"all nodes at once", "", prints("Package-Blacklist", ""), "may stop the servers of all nodes at once; to restore /etc/apt/apt.conf.d/52holdfast"},
		{"no automatic upgrades", "", all(prints("Package-Blacklist", ""), lacks("unattended-upgrade")), ""},
		{"reboot", "", prints("Automatic-Reboot", "true\n"), "reboots all nodes at the same time of day"},
		{"release", "", func(m *machine) {
			m.Write(state.OSReleaseFile, "VERSION_CODENAME=bookworm\n")
			m.SetPermanent("db2", "holdfast-upgrade-trixie=finished")
			m.SetPermanent("db2", "holdfast-upgrade-trixie-time="+nodestate.FormatEpoch(m.Time))
		}, "db1 has Debian 12, but the upgrade to Debian 13 has begun on db2"},
	})
}

func TestOptionFiles(t *testing.T) {
	const later = statetest.LaterFile
	mode := func(file string, mode os.FileMode) func(*machine) {
		return func(m *machine) { m.Edit(file, func(f *statetest.File) { f.Mode = mode }) }
	}
	datadir := func(m *machine) { m.SetParameter("galera", "datadir=/srv/mysql") }
	volume := all(sets("innodb_data_home_dir=/data/ibdata/"), prints("findmnt", "/\n/data\n/dat\nnone\n"))
	checkRows(t, "server", []row{
		{"at boot", "", func(m *machine) { m.Enabled = []string{state.MariaDB} }, "only Pacemaker may start the server; run: holdfast-cluster prepare"},
		{"no own file", "", all(deletes(state.OptionFile), stops(state.MariaDB)), "70-holdfast-galera.cnf does not exist; run: holdfast-cluster prepare\nbind_address=127.0.0.1"},
		{"old own file", "GCACHE_SIZE=1G", nil, "does not match the settings; run: holdfast-cluster prepare"},
		{"unknown option", "", fails("--verbose --help", ""), "the server cannot read its configuration"},
		{"own address", "", sets("bind_address=192.168.205.71"), "bind_address=192.168.205.71 in " + later + " can block the clients of the floating IP 192.168.205.70"},
		{"no IPv6", "ADDRESS=fd00::70", sets("bind_address=0.0.0.0"), "can block the clients of the floating IP fd00::70"},
		{"IPv6", "ADDRESS=fd00::70", sets("bind_address=::"), ""},
		{"no network", "", sets("skip-networking=TRUE"), "skip_networking in " + later + " blocks all clients"},
		{"name of another node", "", sets("wsrep_node_name=db2"), "wsrep_node_name=db2 in " + later + " is not the name of this node, db1"},
		{"same datadir", "", all(datadir, sets("datadir=/srv/mysql/")), ""},
		{"other datadir", "", datadir, "the resource galera has datadir=/srv/mysql, but the server has datadir=/var/lib/mysql/"},
		{"flushed once a second", "", sets("innodb_flush_log_at_trx_commit=2"), "set innodb_flush_log_at_trx_commit=1 in " + later},
		{"binary log not flushed", "", sets("log_bin=binlog", "sync_binlog=0"), "set sync_binlog=1 in " + later},
		{"binary log", "", sets("log_bin=binlog"), ""},
		{"dirty reads", "", sets("wsrep_dirty_reads=TRUE"), "wsrep_dirty_reads=TRUE answers reads with old data; set wsrep_dirty_reads=OFF in " + later},
		{"local DDL", "", sets("wsrep_OSU_method=RSU"), "wsrep_osu_method=RSU acknowledges writes that stay on one node"},
		{"filter", "", sets("binlog-ignore-db=shop"), "binlog_ignore_db=shop in " + later + " keeps writes from being replicated"},
		{"another mode", "", sets("wsrep_mode=REQUIRED_PRIMARY_KEY"), "wsrep_mode=REQUIRED_PRIMARY_KEY in " + later + " lets the server acknowledge"},
		{"a stricter mode", "", sets("wsrep_mode=required_primary_key,disallow_local_gtid,strict_replication"), ""},
		{"not in the cluster", "", sets("wsrep_on=OFF"), "wsrep_on=OFF in " + later + " overrides the value ON of 70-holdfast-galera.cnf"},
		{"not mounted", "", volume, "innodb_data_home_dir=/data/ibdata is on /data, which is in /etc/fstab, but not mounted; run: mount /data"},
		{"mounted", "", all(volume, prints("mountpoint -q /data", "")), ""},
		{"hidden password", "", func(m *machine) { m.WriteOptions(statetest.EarlierFile, "wsrep_sst_auth=sst:xyzzy") }, "wsrep_sst_auth=******** in"},
		{"flow control", "", setsProvider("limit=256", "limit=500"), ""},
		{"cache of the operator", "", setsProvider("256M", "1M"), "does not match the settings; run: holdfast-cluster prepare\nrun holdfast-cluster prepare, and then remove"},
		{"cache", "GCACHE_SIZE=256M", setsProvider("256M", "1M"), "gcache.size=1M in wsrep_provider_options of " + later + " overrides the value 256M"},
		{"provider option missing", "", setsProvider("gcache.recover=yes;", ""), "overrides that of 70-holdfast-galera.cnf, but lacks gcache.recover; run"},
		{"provider option to copy", "", setsProvider("=256M", "=256M; pc.weight=2"), "does not match the settings; run: holdfast-cluster prepare"},
		{"TLS disabled without effect", "", func(m *machine) { m.WriteOptions(statetest.EarlierFile, "wsrep_provider_options=socket.ssl=no") },
			"socket.ssl=no in wsrep_provider_options of " + statetest.EarlierFile + " has no effect"},
		{"changed after the start", "", func(m *machine) { m.Touch(state.OptionFile) }, "have changed since the server was started"},
		{"only root reads it", "", all(sets("max_connections=77"), mode(later, 0o600)), "the server ignores " + later + ", because the user mysql cannot read it (mode 600)"},
		{"closed directory", "", all(writes("/etc/my.cnf", "!include /root/a.cnf"), writes("/root/a.cnf", "[mysqld]"), mode("/root", 0o700)), "chmod 0755 /root"},
		{"its group reads it", "", all(sets(), mode(later, 0o640), prints("test -r "+later, "")), ""},
		{"private file of a client", "", all(writes(later, "[client]\npassword=xyzzy\n"), mode(later, 0o600)), ""},
		{"all can write it", "", all(sets(), mode(later, 0o666)), "because all users can write it (mode 666); run: chmod 0644 " + later},
	})
}

// TestCheckAndAgentAgreeOnBindAddress: a test of the agent reads the same file.
func TestCheckAndAgentAgreeOnBindAddress(t *testing.T) {
	text, err := os.ReadFile("../../agents/galera/testdata/bind-address.txt")
	if err != nil {
		t.Fatal(err)
	}
	var rows []row
	for _, line := range state.Submatches(`^((?:yes|no)\b.*)`, string(text)) {
		answer, addresses, _ := strings.Cut(line, " ")
		rows = append(rows, row{line, "ADDRESS=192.0.2.70", sets("bind_address=" + addresses), map[string]string{"no": "can block the clients"}[answer]})
	}
	if len(rows) < 10 {
		t.Fatalf("the file has only %d cases", len(rows))
	}
	checkRows(t, "server", rows)
}

func TestEncryption(t *testing.T) {
	const later, key = statetest.LaterFile, "wsrep_provider_options=socket.ssl_key=/db.key; socket.ssl_cert=/db.pem"
	plain := writes(state.OptionFile, "# encryption: no\n")
	certificate := func(file string, days int) func(*machine) { return func(m *machine) { m.WriteCertificate(file, days) } }
	other := func(days int, options ...string) func(*machine) {
		return all(plain, sets(options...), certificate("/db.pem", days))
	}
	checkRows(t, "encryption", []row{
		{"not encrypted", "", plain, "the servers do not encrypt the replication, so any machine"},
		{"not encrypted without the setting", "ENCRYPTION", plain, "any machine that reaches the nodes can join the cluster and copy all data"},
		{"not encrypted on purpose", "ENCRYPTION=no", plain, ""},
		{"the server runs without TLS", "", prints("SELECT @@GLOBAL."+state.Provider, "pc.weight = 1; socket.ssl = NO\n"), "the running server does not encrypt the replication"},
		{"the server runs with TLS", "", prints("SELECT @@GLOBAL."+state.Provider, "socket.ssl = YES; socket.dynamic = no\n"), ""},
		{"partly", "", editsOwnFile("# encryption: yes", "# encryption: optional"), "holdfast-cluster encrypt has not finished"},
		{"more options", "", setsProvider("dynamic=no", "dynamic=FALSE; socket.ssl=YES"), ""},
		{"TLS optional", "", setsProvider("dynamic=no", "dynamic=yes"), "socket.dynamic=yes in wsrep_provider_options of " + later + " lets"},
		{"set twice", "", setsProvider("dynamic=no", "dynamic=no; socket.dynamic = 1"), "socket.dynamic=1 in"},
		{"TLS disabled", "", setsProvider("dynamic=no", "dynamic=no; socket.ssl=no"), "socket.ssl=no in wsrep_provider_options of " + later + " disables"},
		{"TLS disabled in the own file", "", editsOwnFile("dynamic=no", "dynamic=no; socket.ssl=OFF"), state.OptionFile + " disables the encryption"},
		{"state transfers", "", sets("[sst]", "encrypt=0"), "encrypt=0 in the section [sst] of " + later + " overrides encrypt=4"},
		{"rsync", "", sets("wsrep_sst_method=rsync", "[sst]", "ssl-mode=disabled"), "ssl-mode=disabled in the section [sst] of " + later + " disables"},
		{"expires soon", "", certificate(state.CertificateFile, 20), "expires on 2027-01-25 12:00:00 UTC; to see why it was not renewed, run: journalctl -u holdfast-certificate"},
		{"no certificate", "", deletes(state.CertificateFile), "is not readable, so the server cannot start; run: systemctl start holdfast-certificate"},
		{"not root", "", all(notRoot, deletes(state.CertificateFile)), "- only root can read"},
		{"no timer", "", stops("holdfast-certificate.timer"), "run: systemctl enable --now holdfast-certificate.timer"},
		{"other certificates", "", other(100, key, "[sst]", "encrypt=3", "tcert=/db.pem"), ""},
		{"they expire soon", "", other(20, key, "[sst]", "encrypt=4", "tcert=/db.pem"), "; renew it, because holdfast-cluster does not renew certificates of other option files"},
		{"only for the replication", "", other(100, key), "lacks encrypt=4 in the section [sst]"},
		{"only for state transfers", "", other(100, "[sst]", "encrypt=3", "tkey=/db.key"), "lacks socket.ssl_key in wsrep_provider_options"},
		{"disabled by a later line", "", other(100, key, "[sst]", "encrypt=3", "encrypt=0"), "lacks encrypt=4"},
		{"rekey", "", func(m *machine) {
			m.Write(state.NewSecretFile, "xyzzy")
			m.SetPermanent("db3", nodestate.NewAuthority+"=trusted")
		}, "rekey has not finished on db1 db3"},
	})
}

func TestSetupLeavesTheOptionsOfTheServersToMigrate(t *testing.T) {
	s, m := statetest.Settings(t), statetest.Healthy(t)
	if next := check.NextCommand(s, m.Observe()); next != "" {
		t.Errorf("a healthy node needs %q", next)
	}
	m.Touch(state.OptionFile)
	m.Peers["db2"].Differences = []string{"the running server", "wsrep_mode"}
	failures, next := check.Failures(check.AfterSetup(s, m.Observe())), check.NextCommand(s, m.Observe())
	if len(failures) > 0 || !strings.Contains(next, "the running server of db1 db2") || !strings.HasSuffix(next, "run: holdfast-cluster migrate") {
		t.Errorf("failures %q, next %q", failures, next)
	}
	if got := fmt.Sprint(check.AfterSetup(statetest.Settings(t, "TOLERATED_PAUSE=9"), m.Observe())); !strings.Contains(got, "differs from the settings") {
		t.Errorf("a difference that setup must end is not in %s", got)
	}
}
