// Package account finds the users and groups of this machine, also those of a name service.
package account

import (
	"context"
	"fmt"
	"os/user"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/program"
)

// UserID returns the numeric ID of a user.
func UserID(name string) (int, error) {
	if u, err := user.Lookup(name); err == nil {
		return strconv.Atoi(u.Uid)
	}
	return getent("passwd", name)
}

// GroupID returns the numeric ID of a group.
func GroupID(name string) (int, error) {
	if g, err := user.LookupGroup(name); err == nil {
		return strconv.Atoi(g.Gid)
	}
	return getent("group", name)
}

// nameServiceTimeout limits a query to the name service, which may use a remote directory.
const nameServiceTimeout = 3 * time.Second

// getent returns the numeric ID of an account from the name service. os/user without cgo reads only
// the local files. The ID is the third field of both databases (passwd(5), group(5)).
func getent(database, name string) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), nameServiceTimeout)
	defer cancel()
	out, err := program.Tool("getent", "--", database, name).Run(ctx)
	if err != nil {
		return 0, fmt.Errorf("%q is not in the %s database: %w", name, database, err)
	}
	fields := strings.Split(strings.TrimSpace(out), ":")
	if len(fields) < 3 {
		return 0, fmt.Errorf("getent %s %s printed an invalid line: %q", database, name, out)
	}
	return strconv.Atoi(fields[2])
}
