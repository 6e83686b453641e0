package state_test

import (
	"fmt"
	"testing"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestCapacity(t *testing.T) {
	const (
		unified = "30 25 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
		docker  = "40 36 0:36 /docker/ab /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n" +
			"41 36 0:37 /docker/ab /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
		inDocker = "4:memory:/docker/ab/init.scope\n2:cpu,cpuacct:/docker/ab\n0::/\n"
		root     = "/sys/fs/cgroup/"
	)
	type files = map[string]string
	for _, test := range []struct {
		name, mounts, cgroups, unit string
		files                       files
		memory, cpus                int
	}{
		{"a machine", unified, "0::/init.scope\n", "MemoryMax=infinity\nCPUQuotaPerSecUSec=infinity\n", files{root + "system.slice/memory.max": "max\n"}, 65536, 16},
		{"a container", unified, "0::/init.scope\n", "", files{root + "memory.max": "4294967296\n", root + "cpu.max": "250000 100000\n"}, 4096, 3},
		{"a container without limits", unified, "0::/init.scope\n", "", files{root + "memory.max": "max\n", root + "cpu.max": "max 100000\n"}, 65536, 16},
		{"a limit above the memory", unified, "0::/init.scope\n", "", files{root + "memory.max": "99999999999999\n"}, 65536, 16},
		{"a soft limit", unified, "0::/init.scope\n", "", files{root + "memory.max": "4294967296\n", root + "memory.high": "2147483648\n"}, 2048, 16},
		{"the cgroups of the host", unified, "0::/pods/a/init.scope\n", "", files{root + "pods/memory.max": "2147483648\n", root + "pods/b/memory.max": "1048576\n"}, 2048, 16},
		{"the limit of a terminal", unified, "0::/init.scope\n", "", files{root + "user.slice/memory.max": "1048576\n"}, 65536, 16},
		{"the unit", unified, "0::/init.scope\n", "MemoryMax=8589934592\nCPUQuotaPerSecUSec=1.500000s\n", nil, 8192, 2},
		{"version 1", docker, inDocker, "", files{
			root + "memory/memory.stat":           "cache 1\nhierarchical_memory_limit 3221225472\n",
			root + "cpu,cpuacct/cpu.cfs_quota_us": "400000\n", root + "cpu,cpuacct/cpu.cfs_period_us": "100000\n",
		}, 3072, 4},
		{"version 1 without limits", docker, inDocker, "", files{
			root + "memory/memory.stat":           "hierarchical_memory_limit 9223372036854771712\n",
			root + "cpu,cpuacct/cpu.cfs_quota_us": "-1\n", root + "cpu,cpuacct/cpu.cfs_period_us": "100000\n",
		}, 65536, 16},
	} {
		m := statetest.New(t)
		m.Write("/proc/meminfo", "MemTotal:       67108864 kB\nMemFree:        1024 kB\n")
		m.Write("/proc/self/mountinfo", test.mounts)
		m.Write("/proc/1/cgroup", test.cgroups)
		m.Print("nproc", "16\n")
		m.Print("MemoryMax", test.unit)
		m.Print("--output=size -- /srv/data", "1M-blocks\n   500000\n")
		m.WriteOptions(statetest.LaterFile, "datadir=/srv/data")
		for file, text := range test.files {
			m.Write(file, text)
		}
		if got, want := m.Observe().Capacity(), (state.Capacity{Memory: test.memory, Disk: 500000, CPUs: test.cpus}); got != want {
			t.Errorf("%s: %+v, want %+v", test.name, got, want)
		}
	}
}

// The manual shows some of these rows.
func TestSizes(t *testing.T) {
	const gb = 1024
	for c, want := range map[state.Capacity]string{
		{}:                      "128 96 256 151 2000 2",
		{gb, 10 * gb, 1}:        "128 96 256 151 2000 2",
		{2 * gb, 100 * gb, 2}:   "512 128 256 256 2000 2",
		{8 * gb, 200 * gb, 4}:   "4736 1184 1024 1024 4096 4",
		{64 * gb, 999 * gb, 32}: "44928 4096 4096 4000 8000 4",
		{64 * gb, 20 * gb, 32}:  "44928 640 640 4000 8000 4",
	} {
		s := c.Sizes()
		if got := fmt.Sprint(s[state.BufferPool], s["innodb_log_file_size"], s[state.GCache], s["max_connections"], s["table_open_cache"], s["sst.backup_threads"]); got != want {
			t.Errorf("%+v: %s, want %s", c, got, want)
		}
	}
}

func TestSizesOfLargeMachines(t *testing.T) {
	const gb, tb = 1024, 1024 * 1024
	names := []string{
		"innodb_log_file_size", state.GCache, "table_open_cache", "table_definition_cache",
		state.Appliers, "innodb_read_io_threads", "innodb_purge_threads", "sst.backup_threads",
	}
	for c, want := range map[state.Capacity]string{
		{32 * gb, tb, 64}:  "[4096 4096 8000 8000 4 4 4 4]",
		{64 * gb, tb, 32}:  "[4096 4096 8000 8000 8 8 4 4]",
		{128 * gb, tb, 32}: "[8192 8192 8192 8192 16 16 8 8]",
		{tb, 4 * tb, 128}:  "[16384 16384 12000 32000 16 16 8 8]",
		{tb, 200 * gb, 8}:  "[6400 6400 12000 32000 4 4 4 4]",
	} {
		var got []int
		for _, name := range names {
			got = append(got, c.Sizes()[name])
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%+v: %v, want %s", c, got, want)
		}
	}
}
