package plan_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

type machine = statetest.Machine

func readCluster(t *testing.T, change func(*machine)) state.Cluster {
	t.Helper()
	m := statetest.Healthy(t)
	if change != nil {
		change(m)
	}
	c, err := m.Observe().Cluster()
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// compare checks each edit against a pattern, in which ... stands for any text.
func compare(t *testing.T, edits []plan.Edit, want []string) {
	t.Helper()
	var got []string
	for _, edit := range edits {
		got = append(got, strings.Join(edit.Args, " "))
	}
	if !slices.EqualFunc(got, want, func(line, pattern string) bool {
		return regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\.\.\.`, ".*") + "$").MatchString(line)
	}) {
		t.Errorf("the edits are\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func forEachNode(patterns ...string) []string {
	var all []string
	for _, node := range []string{"db1", "db2", "db3"} {
		for _, pattern := range patterns {
			all = append(all, strings.ReplaceAll(pattern, "NODE", node))
		}
	}
	return all
}

func replace(from, to string) func(*machine) {
	return func(m *machine) { m.Replace(&m.CIB, from, to) }
}

func parameter(id, word string) func(*machine) { return func(m *machine) { m.SetParameter(id, word) } }

func threeReaders(m *machine) {
	m.AddReader("192.168.205.81", "db1")
	m.AddReader("192.168.205.82", "db2")
	m.AddReader("192.168.205.83", "db3")
}

func TestEachDifferenceGivesOnlyItsEdit(t *testing.T) {
	const (
		server  = "resource update galera wsrep_cluster_address=... "
		vip     = "resource update vip ip=192.168.205.70 cidr_netmask=24 end_connections=true "
		readers = "READERS=192.168.205.81,192.168.205.82,192.168.205.83"
	)
	withoutTakeover := func(m *machine) {
		m.Replace(&m.CIB, statetest.Pairs("early_takeover=true"), "")
		m.Replace(&m.CIB, `<rsc_location id="vip-on-successor"/>`, "")
	}
	longStop := replace(`"stop" interval="0s" timeout="120s"`, `"stop" interval="0s" timeout="900s"`)
	for _, test := range []struct {
		name, settings string
		change         func(*machine)
		want           []string
	}{
		{"the cluster matches", "", nil, nil},
		{"settings of other files", "GCACHE_SIZE=2G SST_METHOD=rsync JOIN=60", nil, nil},
		{"property", "", replace(`"stop"/>`, `"freeze"/>`), []string{"property set stonith-enabled=true no-quorum-policy=stop load-threshold=100000%"}},
		{"delay", "", replace("250ms", "0"), []string{"property set transition-delay=250ms --force"}},
		{"stickiness", "", replace(`value="100"`, `value="0"`), []string{"resource defaults update resource-stickiness=100"}},

		{"fence option of one node", "FENCE_OPTIONS_db2=systems_uri=/2", nil, []string{"stonith update fence-db2 ... systems_uri=/2 pcmk_host_list=db2 op ..."}},
		{"fence password", "FENCE_OPTIONS_db2=password=new", nil, []string{"stonith update fence-db2 ... username=power password_script=/bin/cat /var/lib/pacemaker/lrm/secrets/fence-db2/password pcmk_host_list=db2 systems_uri= op ..."}},
		{"fence password in the CIB", "", replace(`"password_script"`, `"password"`),
			forEachNode("stonith update fence-NODE ... password_script=/bin/cat /var/lib/pacemaker/lrm/secrets/fence-NODE/password ... password= op ...")},
		{"plug", "FENCE_OPTIONS_db2=plug=7", nil, []string{"stonith update fence-db2 ... plug=7 pcmk_host_list=db2 pcmk_host_argument=plug systems_uri= op ..."}},
		{"fence monitor", "FENCE_MONITOR=60", nil, forEachNode("stonith update fence-NODE ... op monitor interval=60s meta failure-timeout=120s")},
		{"stale fence option", "", parameter("fence-db3", "delay=5"), []string{"stonith update fence-db3 ... pcmk_host_list=db3 delay= op ..."}},
		{"option of Pacemaker", "", parameter("fence-db3", "pcmk_delay_max=5"), nil},
		{"other agent", "FENCE_AGENT=fence_ipmilan", nil,
			forEachNode("stonith delete fence-NODE", "stonith create fence-NODE fence_ipmilan ...", "constraint location fence-NODE avoids NODE")},
		{"no fencing", "FENCE_AGENT=none ALLOW_NO_FENCING=yes", nil, append([]string{"property set stonith-enabled=false ..."}, forEachNode("stonith delete fence-NODE")...)},
		{"device on its own node", "", replace("location-fence-db2", "other"), []string{"constraint location fence-db2 avoids db2"}},

		{"deleted line", "RESTART_AFTER", parameter("galera", "restart_after=9"), []string{server + "restart_after=300 ..."}},
		{"deleted parameter", "", replace(statetest.Pairs("fresh_reads=true"), ""), []string{server + "fresh_reads=true ..."}},
		{"parameter without a setting", "", parameter("galera", "datadir=/srv"), nil},
		{"default in another unit", "MAX_BACKLOG=1024M", nil, nil},
		{"server", "RESTART_AFTER=10 RELEASE_SLOW_NODE=no MAX_BACKLOG=2G OVERWRITE_INCONSISTENT=yes FRESH_READS=no TOLERATED_PAUSE=0", nil,
			[]string{server + "restart_after=10 release_slow_node=false max_backlog=2048 overwrite_inconsistent=true fresh_reads=false tolerated_pause=0 op ..."}},
		{"megabytes", "MAX_BACKLOG=300M", nil, []string{server + "max_backlog=300 ..."}},
		{"stop timeout", "STOP_TIMEOUT=900", nil, []string{server + "op stop timeout=900s op demote timeout=900s ..."}},
		{"default stop timeout", "STOP_TIMEOUT", longStop, []string{server + "op stop timeout=120s op demote timeout=120s ..."}},
		// pcs changes one monitor after the other, and rejects equal intervals.
		{"monitor", "DATABASE_MONITOR=4", nil, []string{server + "interval=4s timeout=90s role=Promoted op monitor interval=6s timeout=30s role=Unpromoted ..."}},
		{"interval of the other monitor", "DATABASE_MONITOR=3", nil, []string{server + "interval=5s timeout=30s role=Unpromoted op monitor interval=3s timeout=90s role=Promoted ..."}},
		{"clone", "", replace(`"clone-max" value="3"`, `"clone-max" value="2"`), []string{"resource meta galera-clone promoted-max=3 clone-max=3 interleave=true"}},

		{"address", "ADDRESS=192.168.205.69", nil, []string{"resource update vip ip=192.168.205.69 ..."}},
		{"interface", "ADDRESS_INTERFACE=bond0", nil, []string{vip + "... nic=bond0 ..."}},
		{"interface deleted", "", parameter("vip", "nic=bond0"), []string{vip + "... nic= ..."}},
		{"address monitor", "ADDRESS_MONITOR=5", nil, []string{vip + "... op monitor interval=5s ..."}},
		{"ignored setting", "HAND_OVER=300", nil, nil},
		{"no drain", "DRAIN_TIMEOUT=0 CATCH_UP_TIMEOUT=0", nil, []string{vip + "drain_timeout=0 catch_up_timeout=0 ..."}},
		{"default drain", "DRAIN_TIMEOUT", parameter("vip", "drain_timeout=0"), []string{vip + "drain_timeout=500 ..."}},
		{"takeover turned off", "EARLY_TAKEOVER=no", nil, []string{vip + "... early_takeover=false ...", "constraint delete vip-on-successor"}},
		{"takeover is written down as off", "EARLY_TAKEOVER=no", withoutTakeover, []string{vip + "... early_takeover=false ..."}},
		{"takeover turned on", "EARLY_TAKEOVER", withoutTakeover, []string{vip + "... early_takeover=true ...",
			"constraint location vip rule id=vip-on-successor-rule constraint-id=vip-on-successor score-attribute=vip-takeover defined vip-takeover"}},
		{"mandatory order", "", replace(` kind="Optional"`, ""),
			[]string{"constraint delete vip-after-database", "constraint order promote galera-clone then start vip id=vip-after-database kind=Optional"}},

		{"readers match", readers, threeReaders, nil},
		{"reader replaced", strings.Replace(readers, ".82", ".84", 1), threeReaders, []string{
			"resource delete reader-192.168.205.82", "resource create reader-192.168.205.84 ...", "constraint colocation add reader-192.168.205.84 ...",
			"constraint order ... reader-192.168.205.84 ...", "constraint location reader-192.168.205.84 ... galera-unfit-for-reading ne true",
			"constraint location reader-192.168.205.84 ... defined reader-192.168.205.84-takeover", "constraint location add reader-192.168.205.84-home reader-192.168.205.84 db2 100",
		}},
		{"home removed from the cluster", readers, func(m *machine) {
			threeReaders(m)
			m.Replace(&m.CIB, `-home" node="db2"`, `-home" node="db9"`)
		}, []string{"constraint location add reader-192.168.205.82-home reader-192.168.205.82 db2 100"}},
		// pcs rejects an address that two resources have.
		{"reader becomes the address", "ADDRESS=192.168.205.81", func(m *machine) { m.AddReader("192.168.205.81", "db1") },
			[]string{"resource update galera ... single_writer=false op ...", "resource delete reader-192.168.205.81", "resource update vip ip=192.168.205.81 ..."}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			compare(t, plan.Pacemaker(statetest.Settings(t, strings.Fields(test.settings)...), readCluster(t, test.change).CIB), test.want)
		})
	}
}

// TestNodeChangeKeepsOtherSettings: the settings file of one node can be older than the configuration of the cluster.
func TestNodeChangeKeepsOtherSettings(t *testing.T) {
	const fourNodes = `NODES="db1=192.168.205.71 db2=192.168.205.72 db3=192.168.205.73 db4=192.168.205.74"`
	four := []string{
		"resource update galera wsrep_cluster_address=gcomm://...,192.168.205.74 cluster_host_map=...;db4:192.168.205.74",
		"resource meta galera-clone promoted-max=4 clone-max=4",
	}
	updated := append([]string{"stonith update fence-db4 password_script=..."}, four...)
	member := func(status, role string) func(*machine) {
		return func(m *machine) {
			m.AddFenceDevice("db4", "db1")
			m.Nodes["db4"], m.Roles["fence-db4"] = &statetest.Node{State: status}, role
		}
	}
	for _, test := range []struct {
		name, nodes string
		change      func(*machine)
		want        []string
	}{
		{"new node", fourNodes, nil, append([]string{"stonith create fence-db4 fence_redfish password_script=...", "constraint location fence-db4 avoids db4"}, four...)},
		{"lost machine", fourNodes, member(`online="false"`, ""), updated},
		{"repeated after a wrong fence password", fourNodes, member("", "Starting"), updated},
		{"lost machine with its password in the CIB", fourNodes, func(m *machine) {
			member(`online="false"`, "")(m)
			m.CIB = regexp.MustCompile(`(?s)(<primitive id="fence-db4".*?<instance_attributes.*?>).*?(</instance_attributes>)`).
				ReplaceAllString(m.CIB, `$1<nvpair name="password" value="old"/><nvpair name="pcmk_host_list" value="db4"/>$2`)
		}, updated},
		{"already added from another node", fourNodes, member("", ""), four},
		{"removed node", "JOIN", member("", ""), []string{"stonith delete fence-db4"}},
		{"already removed from another node", "JOIN", nil, nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := statetest.Settings(t, test.nodes, "FENCE_OPTIONS=password=old", "ADDRESS=192.168.205.69", "READERS=192.168.205.81", "RESTART_AFTER=10")
			compare(t, plan.NodeChange(s, readCluster(t, test.change), "db4"), test.want)
		})
	}
}
