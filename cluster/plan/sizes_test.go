package plan_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/system/mariadb/options"
)

func setMemory(m *statetest.Machine, megabytes int) {
	m.Write("/proc/meminfo", fmt.Sprintf("MemTotal: %d kB\n", megabytes<<10))
}

func TestSizesOfTheServer(t *testing.T) {
	for _, test := range []struct{ settings, lines, want string }{
		{"", "", "4736M 1024 1024M 4"},
		{"MEMORY=2G", "", "512M 256 256M 4"},
		{"MEMORY=80G", "", "4736M 1024 1024M 4"},
		{"GCACHE_SIZE=256m", "", "4736M 1024 256M 4"},
		{"", "innodb-buffer-pool-size=1G|loose_max_connections=77|[sst]|backup-threads=1", "1G 77 1024M 1"},
		{"", "wsrep_provider_options=gcache.size=9G", "4736M 1024 9G 4"},
	} {
		for _, file := range []string{statetest.EarlierFile, statetest.LaterFile} {
			m := statetest.New(t)
			setMemory(m, 8192)
			m.Print("nproc", "4\n")
			m.WriteOptions(file, strings.Split(test.lines, "|")...)
			o := prepare(t, m, strings.Fields(test.settings)...)
			all := o.Options()
			got := fmt.Sprintln(all.Get(state.BufferPool), all.Get("max_connections"), options.ParseProvider(all.Get(state.Provider)).Get(state.GCache), all.Get("sst.backup_threads"))
			if got != test.want+"\n" || len(plan.HiddenOptions(o)) > 0 {
				t.Errorf("%s, %s in %s: %swant %s; hidden: %q", test.settings, test.lines, file, got, test.want, plan.HiddenOptions(o))
			}
		}
	}
}

func TestOnlyARealChangeOfTheMachineChangesTheSizes(t *testing.T) {
	for memory, isSame := range map[int]bool{8192: true, 8191: true, 7700: true, 8700: true, 6144: false, 12288: false} {
		m := statetest.New(t)
		setMemory(m, 8192)
		before := prepare(t, m).Read(state.OptionFile)
		setMemory(m, memory)
		if after := prepare(t, m).Read(state.OptionFile); (after == before) != isSame {
			t.Errorf("with %d MB instead of 8192, the file stays the same: %t, want %t", memory, after == before, isSame)
		}
	}
}

// A later file that sets provider options must repeat all of them, so it can be equal to the own file.
func TestRepeatedProviderOptionsKeepTheirCache(t *testing.T) {
	m := statetest.New(t)
	m.WriteOptions(statetest.LaterFile, state.Provider+"="+prepare(t, m).OwnOptions().Get(state.Provider))
	setMemory(m, 65536)
	if got := prepare(t, m).OwnProvider().Get(state.GCache); got != "256M" {
		t.Errorf("gcache.size=%s, want the operator's 256M", got)
	}
}

func TestOtherCommandsAddNoAppliers(t *testing.T) {
	m, s := statetest.New(t), statetest.Settings(t)
	setMemory(m, 1<<20)
	m.Print("nproc", "128\n")
	m.Write(state.CorosyncFile, "cluster_name: holdfast")
	m.WriteOptions(state.OptionFile, "wsrep_slave_threads = 4")
	text := plan.NewOptionFile(s, m.Observe(), plan.Encrypted)
	for want, file := range map[string]string{"16": text, "4": plan.WithoutNewDefaults(text, s, m.Observe())} {
		if !strings.Contains(file, "\nwsrep_slave_threads = "+want+"\n") {
			t.Errorf("want %s appliers in:\n%s", want, file)
		}
	}
}

func TestReleasedNodeIsResizedOnlyOnPurpose(t *testing.T) {
	m, s := statetest.New(t), statetest.Settings(t)
	m.Write(state.CorosyncFile, "cluster_name: holdfast")
	m.Write(state.OptionFile, readReleased(t, "testdata/released/1cb452ee/70-holdfast-galera.cnf"))
	readSizes := func(text string) map[string]string {
		old := m.Observe().Read(state.OptionFile)
		defer m.Write(state.OptionFile, old)
		m.Write(state.OptionFile, text)
		o, sizes := m.Observe(), map[string]string{}
		for name := range (state.Capacity{}).Sizes() {
			sizes[name] = o.OwnOptions().Get(name) + o.OwnProvider().Get(name)
		}
		return sizes
	}
	want := readSizes(m.Observe().Read(state.OptionFile))
	setMemory(m, 2048)
	m.Print("nproc", "2\n")
	if got := readSizes(plan.NewOptionFile(s, m.Observe(), plan.Encrypted)); !maps.Equal(got, want) {
		t.Errorf("the same small machine gets %v, want %v", got, want)
	}
	setMemory(m, 1<<20)
	m.Print("nproc", "128\n")
	text := plan.NewOptionFile(s, m.Observe(), plan.Encrypted)
	if got := readSizes(plan.WithoutNewDefaults(text, s, m.Observe())); !maps.Equal(got, want) {
		t.Errorf("a command with another job writes %v, want %v", got, want)
	}
	if got := readSizes(text); got["innodb_read_io_threads"] != "16" || got["innodb_purge_threads"] != "8" {
		t.Errorf("migrate writes %v for a large machine", got)
	}
}
