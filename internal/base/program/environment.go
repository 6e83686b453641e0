package program

import (
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// environment returns the variables for a program: those of this program, without the ones that MariaDB's
// programs take as options. HOME is root's also after sudo, because restic keeps its cache there, and
// /root/.my.cnf has the login.
func environment() []string {
	kept := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc([]string{"MYSQL", "MARIADB_", "LIBMYSQL_", "TMPDIR=", "UMASK=", "UMASK_DIR=", "TZDIR=", "NOTIFY_SOCKET="},
			func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
	return append(kept, "LC_ALL=C.UTF-8", "TZ=UTC", "HOME=/root")
}

// openFiles is the most that Linux allows by default (fs.nr_open).
const openFiles = 1 << 20

// raiseLimits raises the limits that programs inherit, as far as this program may. mariadb-backup keeps the
// file of each table open, and a unit of systemd may open 1,024. Go raises its own limit, but gives
// programs the old one until Setrlimit is called.
func raiseLimits() {
	for resource, wanted := range map[int]uint64{
		unix.RLIMIT_NOFILE: openFiles, unix.RLIMIT_FSIZE: unix.RLIM_INFINITY, unix.RLIMIT_AS: unix.RLIM_INFINITY,
		unix.RLIMIT_DATA: unix.RLIM_INFINITY, unix.RLIMIT_CPU: unix.RLIM_INFINITY, unix.RLIMIT_NPROC: unix.RLIM_INFINITY,
	} {
		var limit syscall.Rlimit
		if syscall.Getrlimit(resource, &limit) != nil {
			continue
		}
		if syscall.Setrlimit(resource, &syscall.Rlimit{Cur: wanted, Max: max(wanted, limit.Max)}) != nil {
			// A container may not raise a hard limit. If the limit is too low, the program reports it.
			_ = syscall.Setrlimit(resource, &syscall.Rlimit{Cur: limit.Max, Max: limit.Max})
		}
	}
}
