package plan_test

import (
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestOptionFile(t *testing.T) {
	const (
		notify    = "\nwsrep_notify_cmd       = /usr/lib/holdfast/notify\n"
		anyEngine = "innodb_autoinc_lock_mode = 2\n\n# Each node generates"
		key       = "socket.ssl_key=/etc/mysql/holdfast-galera.pem; "
	)
	for _, test := range []struct {
		settings, step string
		want, absent   []string
	}{
		{"SUSPECT_TIMEOUT=4000|GCACHE_SIZE=2G|SST_METHOD=rsync", plan.Encrypted, []string{
			"wsrep_cluster_address  = gcomm://192.168.205.71,192.168.205.72,192.168.205.73\n", "wsrep_node_name        = db2\n",
			"\nwsrep_auto_increment_control = OFF\nauto_increment_increment     = 3\nauto_increment_offset        = 2\n",
			"evs.suspect_timeout=PT4.000S; evs.inactive_timeout=PT12.000S; evs.install_timeout=PT8.000S; evs.keepalive_period=PT0.800S; evs.inactive_check_period=PT0.400S;",
			"gcache.size=2G;", "wsrep_sst_method = rsync\n", key + "socket.dynamic=no\"", "\nencrypt = 4\n", "\n# encryption: yes\n",
			notify, "\nwsrep_mode               = STRICT_REPLICATION,DISALLOW_LOCAL_GTID\n",
		}, []string{"listen_addr"}},
		{"NODES=db1=fd00::71 db2=fd00::72 db3=fd00::73", plan.Encrypted,
			[]string{"= gcomm://[fd00::71],[fd00::72],[fd00::73]\n", "wsrep_node_address     = [fd00::72]\n", "; gmcast.listen_addr=tcp://[::]:4567;"}, nil},
		{"EARLY_TAKEOVER|ALLOW_NON_INNODB", plan.Encrypted, []string{notify, "\nwsrep_mode "}, nil},
		{"EARLY_TAKEOVER=no|ALLOW_NON_INNODB=yes", plan.Encrypted, []string{notify, anyEngine}, nil},
		{"JOIN", plan.Plain, []string{"suspect_timeout=PT0.500S", "\n# encryption: no\n"}, []string{"socket.ssl_key=", "\nencrypt = 4"}},
		{"JOIN", plan.Transfers, []string{"suspect_timeout=PT5.000S", "\nencrypt = 4\n"}, []string{"socket.ssl_key="}},
		{"JOIN", plan.Optional, []string{"suspect_timeout=PT5.000S", key + "socket.dynamic=yes"}, nil},
		{"JOIN", plan.Required, []string{"suspect_timeout=PT5.000S", key + "socket.dynamic=no"}, nil},
		{"JOIN", plan.OtherCertificates, []string{"\n# encryption: other\n"}, []string{"socket.ssl_key=", "\nencrypt = 4"}},
	} {
		m := statetest.New(t)
		m.Node = "db2"
		text := plan.OptionFile(statetest.Settings(t, strings.Split(test.settings, "|")...), m.Observe(), test.step)
		for _, want := range test.want {
			if !strings.Contains(text, want) {
				t.Errorf("%s, step %s: no %q in\n%s", test.settings, test.step, want, text)
			}
		}
		for _, absent := range append(test.absent, "@") {
			if strings.Contains(text, absent) {
				t.Errorf("%s, step %s: %q is in\n%s", test.settings, test.step, absent, text)
			}
		}
	}
}

func TestProviderOptionsOfOtherFilesAreKept(t *testing.T) {
	for _, test := range []struct{ name, earlier, own, later, step, want string }{
		{"none", "", "", "", plan.Plain, "gcs.fc_limit=256"},
		{"encryption", "socket.ssl_key=/a&b.pem; socket.ssl_ca = /ca;gcache.size=2G", "", "", plan.Plain, "=256; socket.ssl_key=/a&b.pem; socket.ssl_ca=/ca"},
		{"prepared already", "socket.ssl_key=/key", "evs.suspect_timeout=PT9S; socket.ssl_key=/key", "", plan.Plain, "=256; socket.ssl_key=/key"},
		{"the other file was deleted", "", "gcache.size=1M; socket.ssl_key=/key", "", plan.Plain, "=256; socket.ssl_key=/key"},
		{"the last file overrides the others", "socket.ssl_key=/old", "", "socket.ssl_key=/new", plan.Plain, "=256; socket.ssl_key=/new"},
		{"TLS stays off", "", "", "socket.ssl=no; pc.weight=2", plan.Plain, "=256; socket.ssl=no; pc.weight=2"},
		{"TLS stays on", "", "", "socket.ssl=no; pc.weight=2", plan.Encrypted, "socket.dynamic=no; pc.weight=2"},
	} {
		m := statetest.New(t)
		for file, value := range map[string]string{statetest.EarlierFile: test.earlier, state.OptionFile: test.own, statetest.LaterFile: test.later} {
			if value != "" {
				m.WriteOptions(file, "wsrep_provider_options="+value)
			}
		}
		got := state.Submatches(`^wsrep_provider_options = "(.*)"`, plan.OptionFile(statetest.Settings(t), m.Observe(), test.step))
		if len(got) != 1 || !strings.HasSuffix(got[0], test.want) {
			t.Errorf("%s: %q, want the end %q", test.name, got, test.want)
		}
	}
}

func TestHiddenOptionsAreReported(t *testing.T) {
	m := statetest.Healthy(t)
	m.WriteOptions(statetest.EarlierFile, "wsrep_sst_auth=sst:xyzzy", "default_storage_engine=InnoDB", "wsrep_slave_threads=16", "wsrep_notify_cmd=/bin/mine",
		"wsrep_provider_options=pc.weight=2; gcache.size=2G; gcs.fc_limit=256", "[sst]", "sst-log-archive=1")
	m.WriteOptions(statetest.LaterFile, "innodb_flush_log_at_trx_commit=2")
	const hidden, later = " " + statetest.EarlierFile + " has no effect, because 70-holdfast-galera.cnf ", "; set it in a file that is read later, such as 80-local.cnf"
	want := []string{
		"sst_log_archive=1 in" + hidden + "sets 0" + later,
		"wsrep_notify_cmd=/bin/mine in" + hidden + `sets /usr/lib/holdfast/notify; let your script first run /usr/lib/holdfast/notify "$@", and` + later[1:],
		"wsrep_slave_threads=16 in" + hidden + "sets 4" + later,
		"wsrep_sst_auth=******** in" + hidden + "sets mysql:" + later,
		"gcache.size=2G in wsrep_provider_options of" + hidden + "has gcache.size=256M; remove the option from " + statetest.EarlierFile +
			". To change gcache.size or an evs timeout, set GCACHE_SIZE or SUSPECT_TIMEOUT in the settings",
	}
	if got := plan.HiddenOptions(m.Observe()); !slices.Equal(got, want) {
		t.Errorf("%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestEncryptionStep: in a cluster only encrypt changes the step, because a node that changes it alone cannot join.
func TestEncryptionStep(t *testing.T) {
	const member = "cluster_name: holdfast"
	for _, test := range []struct{ name, own, other, corosync, setting, want string }{
		{"an earlier version wrote the file", "wsrep_on=ON", "", member, "yes", "no"},
		{"member", "# encryption: optional", "", member, "yes", "optional"},
		{"no cluster yet", "# encryption: no", "", "", "yes", "yes"},
		{"no cluster yet, default", "# encryption: no", "", statetest.DefaultCluster, "", "yes"},
		{"no cluster yet, turned off", "", "", "", "no", "no"},
		{"member, default", "# encryption: no", "", member, "", "no"},
		{"member that was set up by hand", "", "wsrep_provider=/usr/lib/galera/libgalera_smm.so", member, "", "no"},
		{"member without the file", "", "", member, "yes", "yes"},
		{"the own certificate in another file", "", "[sst]\nencrypt=4\ntkey=" + state.CertificateFile, "", "yes", "yes"},
		{"another key for the replication", "", "wsrep_provider_options=socket.ssl_key=/db.key", "", "yes", "other"},
		{"another key for state transfers", "", "[sst]\nencrypt=3\ntkey=/db.key", "", "yes", "other"},
		{"disabled by another file", "", "[sst]\nencrypt=0", "", "yes", "other"},
	} {
		m := statetest.New(t)
		m.Write(state.CorosyncFile, test.corosync)
		if m.WriteOptions(statetest.EarlierFile, test.other); test.own != "" {
			m.WriteOptions(state.OptionFile, test.own)
		}
		if got := plan.EncryptionStep(statetest.Settings(t, "ENCRYPTION="+test.setting), m.Observe()); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

func TestNewAddressesNeedNoRestart(t *testing.T) {
	const old = "wsrep_cluster_address  = gcomm://db1\nwsrep_on = ON\n"
	for text, want := range map[string]bool{
		"# a new comment\nwsrep_cluster_address  = gcomm://db1,db2\nwsrep_on = ON": false,
		"wsrep_cluster_address  = gcomm://db1\nwsrep_on = OFF\n":                   true,
		old + "port = 3307\n": true,
	} {
		if got := plan.NeedsRestart(old, text); got != want {
			t.Errorf("%q: %t, want %t", text, got, want)
		}
	}
}

func TestMissingPackages(t *testing.T) {
	for settings, want := range map[string]string{
		"SST_METHOD=mariabackup":         "galera-4 mariadb-backup",
		"SST_METHOD=rsync":               "galera-4 stunnel4",
		"SST_METHOD=rsync ENCRYPTION=no": "galera-4",
	} {
		m := statetest.New(t)
		m.Missing = []string{"/usr/lib/galera/libgalera_smm.so", "mariabackup", "stunnel"}
		if got := plan.MissingPackages(statetest.Settings(t, strings.Fields(settings)...), m.Observe()); !strings.HasSuffix(got, "apt-get install "+want) {
			t.Errorf("%s: %q, want %s", settings, got, want)
		}
	}
}
