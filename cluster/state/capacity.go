package state

import (
	"cmp"
	"math"
	"strings"
	"time"

	"holdfast/internal/rules/capacity"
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
		files := capacity.Files(o.Read)
		cgroups := files.Cgroups("1", "system.slice") // that of systemd's services
		memory, _ := files.Memory(cgroups)
		memory = capacity.LeastLimit(memory, capacity.Number(unit["MemoryMax"]), capacity.Number(unit["MemoryHigh"]))
		cpus := []float64{capacity.Number(o.Output("env", "-u", "OMP_NUM_THREADS", "-u", "OMP_THREAD_LIMIT", "nproc").Stdout), quota.Seconds()}
		for _, dir := range cgroups {
			limit, period, _ := strings.Cut(cmp.Or(o.Read(dir+"/cpu.max"), o.Read(dir+"/cpu.cfs_quota_us")+" "+o.Read(dir+"/cpu.cfs_period_us")), " ")
			cpus = append(cpus, capacity.Number(limit)/max(capacity.Number(period), 1))
		}
		disk := o.Output("df", "--block-size=1M", "--output=size", "--", cmp.Or(o.Options().Get("datadir"), "/var/lib/mysql")).Stdout
		return Capacity{Memory: int(memory / (1 << 20)), Disk: int(firstNumber(`^ *(\d+)$`, disk)), CPUs: int(math.Ceil(capacity.LeastLimit(cpus...)))}
	})
}

func firstNumber(pattern, text string) float64 {
	return capacity.Number(append(Submatches(pattern, text), "")[0])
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
	// More than 16 appliers mostly wait for the order of the commits.
	threads := min(max(min(c.CPUs/2, c.Memory/8192), DefaultThreads), 16)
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
		"innodb_purge_threads":    max(threads/2, DefaultThreads),
		"sst.backup_threads":      min(max(c.CPUs, 2), max(threads/2, 4)), // they share one encrypted connection
	}
}

// Some of the names in [Capacity.Sizes].
const (
	BufferPool = "innodb_buffer_pool_size"
	GCache     = "gcache.size"
	Appliers   = "wsrep_slave_threads"
)

// DefaultThreads is the number of appliers on a small machine, and MariaDB's default for each of [ThreadOptions].
const DefaultThreads = 4

// ThreadOptions returns the names of the numbers of InnoDB's threads in [Capacity.Sizes].
func ThreadOptions() []string {
	return []string{"innodb_read_io_threads", "innodb_write_io_threads", "innodb_purge_threads"}
}
