package state

import (
	"cmp"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Capacity is what a server can use of its machine. A value that cannot be read is 0.
type Capacity struct {
	Memory, Disk int // in MB; Disk is the size of the file system with the data
	CPUs         int
}

// Capacity returns that of this machine, within the limits of a container and of mariadb.service. It does not depend on
// the cgroup of this program, so a command in a terminal and a service get the same result.
func (o *Observation) Capacity() Capacity {
	return once(o, "capacity", func() Capacity {
		unit := o.showSystemd(MariaDB, "--property=MemoryMax,MemoryHigh,CPUQuotaPerSecUSec")
		quota, _ := time.ParseDuration(strings.ReplaceAll(unit["CPUQuotaPerSecUSec"], " ", "")) // 0 for infinity
		memory := []float64{1024 * firstNumber(`^MemTotal: *(\d+)`, o.Read("/proc/meminfo")), number(unit["MemoryMax"]), number(unit["MemoryHigh"])}
		cpus := []float64{number(o.Output("env", "-u", "OMP_NUM_THREADS", "-u", "OMP_THREAD_LIMIT", "nproc").Stdout), quota.Seconds()}
		for _, dir := range o.cgroups() {
			// Only version 1 shows the limits of the cgroups above that of a container.
			memory = append(memory, firstNumber(`^hierarchical_memory_limit (\d+)`, o.Read(dir+"/memory.stat")),
				number(o.Read(dir+"/memory.max")), number(o.Read(dir+"/memory.high")))
			limit, period, _ := strings.Cut(cmp.Or(o.Read(dir+"/cpu.max"), o.Read(dir+"/cpu.cfs_quota_us")+" "+o.Read(dir+"/cpu.cfs_period_us")), " ")
			cpus = append(cpus, number(limit)/max(number(period), 1))
		}
		disk := o.Output("df", "--block-size=1M", "--output=size", "--", cmp.Or(o.Options().Get("datadir"), "/var/lib/mysql")).Stdout
		return Capacity{Memory: int(leastLimit(memory) / (1 << 20)), Disk: int(firstNumber(`^ *(\d+)$`, disk)), CPUs: int(math.Ceil(leastLimit(cpus)))}
	})
}

// cgroups returns the directory of systemd's slice for services and those above it, in each hierarchy that can limit
// memory or CPU time. See cgroups(7) for the formats.
func (o *Observation) cgroups() []string {
	roots := map[string]string{} // of systemd, by controller; "" is version 2
	for line := range strings.Lines(o.Read("/proc/1/cgroup")) {
		if f := strings.SplitN(strings.TrimSpace(line), ":", 3); len(f) == 3 {
			for controller := range strings.SplitSeq(f[1], ",") {
				roots[controller] = strings.TrimSuffix(f[2], "/init.scope")
			}
		}
	}
	var dirs []string
	for line := range strings.Lines(o.Read("/proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}
		for _, controller := range []string{"", "memory", "cpu"} {
			if controller == "" && system[0] == "cgroup2" || system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), controller) {
				// A container may have mounted only its own part of the hierarchy.
				for dir := path.Join("/", strings.TrimPrefix(roots[controller], mount[3]), "system.slice"); dir != "/"; dir = path.Dir(dir) {
					dirs = append(dirs, mount[4]+dir)
				}
				dirs = append(dirs, mount[4])
			}
		}
	}
	return dirs
}

// number returns 0 for a text such as "max", and for that of a missing file.
func number(text string) float64 {
	n, _ := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	return float64(n)
}

func firstNumber(pattern, text string) float64 {
	return number(append(Submatches(pattern, text), "")[0])
}

// leastLimit returns the smallest value except for 0, which is no limit; or 0.
func leastLimit(values []float64) float64 {
	if values = slices.DeleteFunc(values, func(v float64) bool { return v == 0 }); len(values) == 0 {
		return 0
	}
	return slices.Min(values)
}

// Sizes returns the options of a server for this capacity, as numbers; those of sizes are in MB. No value falls when
// the capacity grows, and none is below what the server had before Holdfast sized it.
func (c Capacity) Sizes() map[string]int {
	// Linux, Pacemaker and pcsd need up to 512 MB, and a backup with its scratch server 768 MB. Of the rest, 30% are for
	// the connections, the server's other caches, and the page cache of the binary logs and the gcache.
	const reserved, chunk = 1280, 128
	pool := max((c.Memory-reserved)*7/10/chunk*chunk, chunk)
	// A start reads the gcache, and a recovery the redo log. So both prolong the return of a node, and stay below what a fast
	// disk reads in some seconds. The agent has no time limit for a start that advances.
	file := min(cmp.Or(c.Disk, math.MaxInt)/32, max(c.Memory/16, 4096), 16384)
	// MariaDB wants 16 descriptors for each open table, and the package allows 200,000.
	definitions, mostOpen := min(max(c.Memory/2, 2000), max(c.Memory/16, 8000), 32000), 12000
	// 4 is the default of MariaDB for its threads. More than 16 appliers mostly wait for the order of the commits.
	threads := min(max(min(c.CPUs/2, c.Memory/8192), 4), 16)
	return map[string]int{
		BufferPool:                pool,
		"innodb_log_file_size":    max(min(pool/4, file), 96),
		GCache:                    max(min(c.Memory/8, file), 256),
		"max_connections":         min(max(c.Memory/8, 151), 4000),
		"table_open_cache":        min(definitions, mostOpen),
		"table_definition_cache":  definitions,
		Appliers:                  threads,
		"innodb_read_io_threads":  threads,
		"innodb_write_io_threads": threads,
		"innodb_purge_threads":    max(threads/2, 4),
		"sst.backup_threads":      min(max(c.CPUs, 2), max(threads/2, 4)), // they share one encrypted connection
	}
}

// Some of the names in [Capacity.Sizes].
const (
	BufferPool = "innodb_buffer_pool_size"
	GCache     = "gcache.size"
	Appliers   = "wsrep_slave_threads"
)
