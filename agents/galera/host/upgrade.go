package host

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/internal/base/program"
)

// packageStateTimeout limits a query to dpkg's database.
const packageStateTimeout = 2 * time.Second

// IsServerUpgrading reports whether dpkg is installing the server's package; false if this is
// unknown. If no dpkg runs, the state of the package does not matter: the server may work even
// after an interrupted upgrade.
func (Host) IsServerUpgrading(ctx context.Context) bool {
	// dpkg locks the first file; apt locks the second one between two runs of dpkg.
	if !slices.ContainsFunc([]string{"/var/lib/dpkg/lock", "/var/lib/dpkg/lock-frontend"}, isLocked) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, packageStateTimeout)
	defer cancel()
	out, err := program.Tool("dpkg-query", "--show", "--showformat=${db:Status-Status}\n", "mariadb-server*").Run(ctx)
	return err == nil && isPartlyInstalled(out)
}

// isPartlyInstalled reports whether one of dpkg's package states, one per line, belongs to a
// package that is being installed (dpkg-query(1), "db:Status-Status").
func isPartlyInstalled(states string) bool {
	return slices.ContainsFunc(strings.Fields(states), func(state string) bool {
		return slices.Contains([]string{"half-installed", "unpacked", "half-configured"}, state)
	})
}

// isLocked reports whether another process has a lock on the file (fcntl(2), F_GETLK).
func isLocked(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	lock := unix.Flock_t{Type: unix.F_WRLCK}
	err = unix.FcntlFlock(f.Fd(), unix.F_GETLK, &lock)
	return err == nil && lock.Type != unix.F_UNLCK
}
