// Package capacity finds how much of a machine a program can use, within the limits of its cgroups. It does no I/O.
package capacity

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Files returns the content of a file below /proc or /sys; "" if it cannot be read.
type Files func(path string) string

// Cgroups returns the directory of a cgroup and those above it, in each hierarchy that can limit memory or CPU time. The
// cgroup is that of a process ("1" or "self"), or the one with the name below in it. See cgroups(7) for the formats.
func (read Files) Cgroups(process, below string) []string {
	roots := map[string]string{} // by controller; "" is version 2
	for line := range strings.Lines(read("/proc/" + process + "/cgroup")) {
		if f := strings.SplitN(strings.TrimSpace(line), ":", 3); len(f) == 3 {
			for controller := range strings.SplitSeq(f[1], ",") {
				roots[controller] = strings.TrimSuffix(f[2], "/init.scope")
			}
		}
	}
	var dirs []string
	for line := range strings.Lines(read("/proc/self/mountinfo")) {
		before, after, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(before), strings.Fields(after)
		if len(mount) < 5 || len(system) < 3 {
			continue
		}
		for _, controller := range []string{"", "memory", "cpu"} {
			if controller == "" && system[0] == "cgroup2" ||
				system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), controller) {
				// A container may have mounted only its own part of the hierarchy.
				for dir := path.Join("/", strings.TrimPrefix(roots[controller], mount[3]), below); dir != "/"; dir = path.Dir(dir) {
					dirs = append(dirs, mount[4]+dir)
				}
				dirs = append(dirs, mount[4])
			}
		}
	}
	return dirs
}

// Memory returns the bytes that the programs in some cgroups can use, and how many of these are free or only a cache. Both
// are 0 if nothing can be read.
func (read Files) Memory(cgroups []string) (total, available float64) {
	machine := read("/proc/meminfo")
	total, available = 1024*field(machine, "MemTotal:"), 1024*field(machine, "MemAvailable:")
	for _, dir := range cgroups {
		stat := read(dir + "/memory.stat")
		// Only version 1 shows the limits of the cgroups above that of a container.
		limit := LeastLimit(field(stat, "hierarchical_memory_limit"), Number(read(dir+"/memory.max")), Number(read(dir+"/memory.high")))
		if limit > 0 {
			total, available = LeastLimit(total, limit), min(available, max(limit-field(stat, "anon")-field(stat, "total_rss"), 0))
		}
	}
	return total, available
}

// field returns the number after a name at the beginning of a line, or 0.
func field(text, name string) float64 {
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) > 1 && f[0] == name {
			return Number(f[1])
		}
	}
	return 0
}

// Number returns 0 for a text such as "max", and for that of a missing file.
func Number(text string) float64 {
	n, _ := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	return float64(n)
}

// LeastLimit returns the smallest value except for 0, which is no limit; or 0.
func LeastLimit(values ...float64) (least float64) {
	for _, value := range values {
		if least == 0 || value != 0 && value < least {
			least = value
		}
	}
	return least
}
