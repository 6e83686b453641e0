package statetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/certificate"
	"holdfast/packaging"
)

const (
	// OptionDirectory has the option files of the server.
	OptionDirectory = "/etc/mysql/mariadb.conf.d/"
	// EarlierFile is read before the option file of holdfast-cluster.
	EarlierFile = OptionDirectory + "60-galera.cnf"
	// LaterFile is read after it.
	LaterFile = OptionDirectory + "80-local.cnf"
	// Greeting is the first message of a server.
	Greeting = "[\x00\x00\x00\n5.5.5-10.11.14-MariaDB-0+deb12u2\x00\x07\x00\x00\x00"
	// Secret is that of the certificates.
	Secret = "the secret of the simulated cluster"
	// DefaultCluster is the corosync.conf of Debian's package.
	DefaultCluster = "cluster_name: debian\nnode {\nname: node1\nring0_addr: 127.0.0.1\n}"
)

// Example returns the example of the settings without backups, and with other lines. KEY without a value deletes its line.
func Example(lines ...string) string {
	all := slices.DeleteFunc(strings.Split(packaging.ClusterSettings, "\n"), func(line string) bool { return line == "" || line[0] == '#' })
	for _, line := range append([]string{"BACKUP_STORE=none"}, lines...) {
		key, _, hasValue := strings.Cut(line, "=")
		if all = slices.DeleteFunc(all, func(old string) bool { return strings.HasPrefix(old, key+"=") }); hasValue {
			all = append(all, line)
		}
	}
	return strings.Join(all, "\n") + "\n"
}

var cache sync.Map //nolint:gochecknoglobals // with -race, hundreds of cases would take minutes without it

// cached returns the result of the first call with a key. No test may change it.
func cached[T any](key string, compute func() (T, error)) (T, error) {
	value, _ := cache.LoadOrStore(key, sync.OnceValues(compute))
	return value.(func() (T, error))() //nolint:errcheck // each key has one type
}

// Settings returns the checked settings of [Example].
func Settings(t testing.TB, lines ...string) config.Settings {
	t.Helper()
	s, err := cached("settings "+strings.Join(lines, "\n"), func() (config.Settings, error) { return config.Parse("cluster.conf", Example(lines...), "db1") })
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Healthy returns db1 in the cluster of the example, without any problem. db2 has the floating IP.
func Healthy(t testing.TB) *Machine {
	t.Helper()
	first, _ := cached("healthy", func() (*Machine, error) { return newHealthy(t), nil })
	m := New(t)
	m.Files, m.Results, m.Units, m.Greetings = maps.Clone(first.Files), maps.Clone(first.Results), maps.Clone(first.Units), maps.Clone(first.Greetings)
	m.CIB, m.Holders, m.Roles, m.Nodes = first.CIB, maps.Clone(first.Holders), maps.Clone(first.Roles), map[string]*Node{}
	for name, n := range first.Nodes {
		m.Nodes[name] = &Node{Role: n.Role, Attributes: maps.Clone(n.Attributes)}
	}
	peers, err := cached("peers", func() ([]byte, error) { return json.Marshal(first.Peers) })
	if err == nil {
		err = json.Unmarshal(peers, &m.Peers)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func newHealthy(t testing.TB) *Machine {
	t.Helper()
	m := New(t)
	m.Nodes = map[string]*Node{}
	var corosync strings.Builder
	corosync.WriteString("totem {\n cluster_name: holdfast\n token: 1000\n consensus: 5500\n join: 50\n token_coefficient: 0\n seqno_unchanged_const: 8\n" +
		" interface {\n  knet_ping_interval: 200\n  knet_ping_timeout: 6400\n  knet_pong_count: 10\n }\n}\n")
	for i, name := range []string{"db1", "db2", "db3"} {
		m.Nodes[name] = &Node{Role: "Promoted", Attributes: map[string]string{"holdfast-member": name}}
		m.Greetings[fmt.Sprintf("192.168.205.7%d 2224", i+1)] = ""
		fmt.Fprintf(&corosync, "node {\n ring0_addr: 192.168.205.7%d\n name: %s\n}\n", i+1, name)
	}
	m.configure()
	m.Write(state.CorosyncFile, corosync.String())
	for _, unit := range []string{state.MariaDB, state.Pacemaker, "holdfast-takeover.socket", "holdfast-takeover.service", "holdfast-certificate.timer"} {
		m.Units[unit] = "active"
	}
	m.Write(config.File, Example())
	m.Write("/etc/mysql/my.cnf", "!includedir "+OptionDirectory+"\n")
	m.Write(OptionDirectory+"50-server.cnf", "[mariadbd]\nbind-address = 127.0.0.1\n")
	m.Write(state.SecretFile, Secret)
	m.Write(state.OptionFile, plan.OptionFile(Settings(t), m.Observe(), plan.Encrypted))
	m.WriteCertificate(state.CertificateFile, 100)
	m.WriteCertificate(state.PublicCertificateFile, 100)
	m.Print("s_client", m.Read(state.CertificateFile))
	m.Print(state.RequiredTLSQuery, "0\n")
	m.Write("/var/lib/apt/lists/partial", "")
	m.Write(state.MetricsFile, "[::]:19202")
	m.Write(state.DisksFile, `[{"directory": "/var/lib/mysql", "size": 1000, "free": 600, "binary_logs": 100}]`)
	m.Edit(state.DisksFile, func(f *File) { f.Modified = m.Time })
	for part, output := range map[string]string{
		"ip -o address show": "2: eth0", "route list match": "192.168.205.0/24 dev eth0", "ip link show": "", "fence_redfish": "Status: ON",
		"timedatectl": "yes\n", "apt-get": "", "Package-Blacklist": "galera-\nmariadb-\n", "crmbridge history": "[]",
		"SHOW GRANTS": "GRANT ALL PRIVILEGES ON *.* TO `mysql`@`localhost` IDENTIFIED VIA unix_socket\n",
		"SELECT @@GLOBAL.innodb_buffer_pool_size": "134217728\n", "SELECT @@GLOBAL.log_bin": "1\n", "SELECT CONVERT_TZ": "1\n",
		"INNODB_TABLESPACES_ENCRYPTION":           "",
		"SELECT @@GLOBAL.innodb_flush_log_at_trx": "1\n", "SELECT @@GLOBAL.wsrep_notify_cmd": "/usr/lib/holdfast/notify\n",
		"information_schema.TABLES": "shop.orders\tInnoDB\nshop.orders\tPRI\n", state.EventsQuery: "\tOFF\n",
		"dpkg-query":       "galera-4\t26.4.23-0+deb12u1\nholdfast-agents\t0.2\nmariadb-server\t1:10.11.14-0+deb12u2\npacemaker:amd64\t2.1.5-1\n",
		state.ReplicaQuery: "variable\twsrep_mode\t" + plan.Mode + "\nvariable\twsrep_on\tON\ndatabase\tshop\t42\nsystem\taccounts\t7\n",
		state.GTIDsQuery:   "/logs/holdfast-db1\t/logs/holdfast-db1.index\t/data\t0\t1\t0\n",
		state.MembersQuery: "db1\ndb2\ndb3\n",
		state.ServerQuery: "Uptime\t3600\nwsrep_last_committed\t42\nwsrep_local_recv_queue\t3\nwsrep_local_state_comment\tSynced\nwsrep_cluster_status\tPrimary\n" +
			"wsrep_ready\tON\nwsrep_received_bytes\t1048576\nwsrep_replicated_bytes\t1048576\nport\t3306\nread_only\tOFF\nversion\t10.11.14-MariaDB\n" +
			"wsrep_auto_increment_control\tOFF\nauto_increment_increment\t3\nauto_increment_offset\t1\n" +
			"wsrep_mode\t" + plan.Mode + "\nwsrep_provider_options\tgcache.size = 256M; pc.weight = 1\nfile\t" + state.OptionFile + "\n",
	} {
		m.Print(part, output)
	}
	m.CopyToPeers()
	return m
}

// WriteSettings gives all nodes the settings of [Example].
func (m *Machine) WriteSettings(lines ...string) {
	m.Write(config.File, Example(lines...))
	for _, peer := range m.Peers {
		peer.Settings = Settings(m.t, lines...).Shared()
	}
}

// CopyToPeers makes db2 and db3 report the same as this node.
func (m *Machine) CopyToPeers() {
	for i, name := range []string{"db2", "db3"} {
		report := m.Observe().Report(state.Configuration)
		if report.Server != nil {
			report.Server.IDs.Offset = i + 2
		}
		report.Node, report.Replica = name, m.Observe().Report(state.Replicas).Replica
		report.GTIDs = m.Observe().Report(state.GTIDAt(math.MaxInt64)).GTIDs
		report.Samples = m.Observe().Report(state.TableSamples(0)).Samples
		report.ClientTLS, report.Fencing = m.Observe().Report(state.Certificates).ClientTLS, m.Observe().Report(state.Fencing).Fencing
		m.Peers[name] = &report
	}
}

// SetMembers sets the members of Galera's primary component, as all servers report them.
func (m *Machine) SetMembers(members ...string) {
	m.Print(state.MembersQuery, strings.Join(members, "\n")+"\n")
	for _, peer := range m.Peers {
		if peer.Server != nil {
			peer.Server.Members = members
		}
	}
}

// EditServer changes a text in the status of the server of this node.
func (m *Machine) EditServer(from, to string) {
	m.t.Helper()
	output := m.Results[state.ServerQuery].Stdout
	m.Replace(&output, from, to)
	m.Print(state.ServerQuery, output)
}

// WriteOptions writes an option file. Its first lines are in the section of the server.
func (m *Machine) WriteOptions(file string, lines ...string) {
	m.Write(file, "[mariadbd]\n"+strings.Join(lines, "\n")+"\n")
}

// WriteCertificate writes a certificate of the cluster that is valid for some more days.
func (m *Machine) WriteCertificate(file string, days int) {
	m.t.Helper()
	m.Write(file, m.Issue(Secret, days, "192.168.205.70"))
}

// Issue returns a certificate file from a secret, for some more days and for some addresses.
func (m *Machine) Issue(secret string, days int, addresses ...string) string {
	m.t.Helper()
	authority, err := certificate.NewAuthority(secret)
	if err != nil {
		m.t.Fatal(err)
	}
	node := certificate.Node{Name: m.Node, Authority: authority}
	for _, address := range addresses {
		node.Addresses = append(node.Addresses, netip.MustParseAddr(address))
	}
	text, err := node.Issue(m.Time.AddDate(0, 0, days-365))
	if err != nil {
		m.t.Fatal(err)
	}
	return text
}

// Touch makes a file newer than the start of the server.
func (m *Machine) Touch(file string) {
	m.t.Helper()
	m.Edit(file, func(f *File) { f.Modified, f.Changed = m.Time.Add(-time.Minute), m.Time.Add(-time.Minute) })
}
