package scratch

import (
	"fmt"
	"testing"
)

func TestPoolFollowsTheMachine(t *testing.T) {
	t.Parallel()
	const gb = 1 << 30
	for _, test := range []struct {
		name                   string
		total, available, data int64 // in GB
		limit, used            int64 // of the container
		want                   int
	}{
		{"small node", 2, 1, 500, 0, 0, 256},
		{"the server has filled its pool", 64, 18, 500, 0, 0, 6144},
		{"the server has just started", 64, 62, 500, 0, 0, 8192},
		{"the operator has given the server nearly all", 64, 3, 500, 0, 0, 1024},
		{"few data", 1024, 300, 1, 0, 0, 2048},
		{"container", 1024, 900, 500, 16, 4, 2048},
		{"full container", 1024, 900, 500, 16, 17, 256},
		{"nothing can be read", 0, 0, 500, 0, 0, 256},
	} {
		files := map[string]string{
			"/proc/meminfo":              fmt.Sprintf("MemTotal: %d kB\nMemAvailable: %d kB\n", test.total<<20, test.available<<20),
			"/proc/self/cgroup":          "0::/system.slice/holdfast-backup.service\n",
			"/proc/self/mountinfo":       "35 24 0:30 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n",
			"/sys/fs/cgroup/memory.max":  fmt.Sprintln(test.limit * gb),
			"/sys/fs/cgroup/memory.stat": fmt.Sprintf("anon %d\nfile %d\n", test.used*gb, 10*gb),
		}
		if got := poolMegabytes(func(path string) string { return files[path] }, test.data*gb); got != test.want {
			t.Errorf("%s: %d MB, want %d", test.name, got, test.want)
		}
	}
}
