package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/base/clock"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
)

// LoginFile is the copy of the login for the service of this node. The unit starts only while it exists. It is not in the
// cluster's tables, whose rows other accounts and the backups can read.
const LoginFile = "/etc/holdfast/old-server.cnf"

const unit = "holdfast-follow.service"

// NewFollower returns the follower of this node for the old server of an option file.
func NewFollower(ctx context.Context, cluster mariadb.Client, login string) (f Follower, err error) {
	f.Cluster = cluster
	if f.Name, err = os.Hostname(); err == nil {
		f.Old, err = oldserver.Read(ctx, login)
	}
	return f, err
}

// Check returns an error unless the old server can be followed from the position of the cluster.
func (f Follower) Check(ctx context.Context) error {
	var r row
	var own string
	if err := withSession(ctx, f.Cluster, func(conn *mariadb.Conn) (err error) {
		if r, err = readRow(ctx, conn, ""); err == nil {
			own, err = oldserver.ReadCluster(ctx, conn)
		}
		return err
	}); err != nil {
		return err
	}
	old, err := f.Old.Connect(ctx)
	if err != nil {
		return err
	}
	defer old.Close()
	if other, err := oldserver.ReadCluster(ctx, old); err != nil || other == own {
		return cmp.Or(err, oldserver.ErrSameCluster)
	}
	if err := oldserver.Check(ctx, old); err != nil {
		return err
	}
	for _, err := range f.Old.Log(ctx, r.Position) {
		return err // the first event shows whether the log is the right one
	}
	return nil
}

// Start starts the service of this node, and waits until the cluster follows.
func Start(ctx context.Context, cluster mariadb.Client, login string) (s Status, err error) {
	f, err := NewFollower(ctx, cluster, login)
	if err != nil {
		return s, err
	}
	if err := f.Check(ctx); err != nil {
		return s, err
	}
	text, err := os.ReadFile(login)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(LoginFile), 0o755) //nolint:gosec // the settings are there, too
	}
	if err == nil {
		err = atomicfile.Replace(LoginFile, text, 0o600, nil)
	}
	if err == nil {
		_, err = program.Tool("systemctl", "restart", unit).Run(ctx)
	}
	if err != nil {
		return s, fmt.Errorf("start %s: %w", unit, err)
	}
	if err := Resume(ctx, cluster); err != nil {
		return s, err
	}
	for begin := time.Now(); ; {
		if err := clock.Sleep(ctx, interval); err != nil {
			return s, err
		}
		s, err = ReadStatus(ctx, cluster)
		isThere, isLate := slices.Contains(s.Nodes, f.Name), time.Since(begin) > mariadb.QueryTime
		if err != nil || s.IsStopped || isThere && (s.Err() == nil && s.Lag != nil || isLate) {
			return s, cmp.Or(err, s.Err())
		} else if isLate {
			return s, fmt.Errorf("%s does not work on this node; see journalctl -u %[1]s", unit)
		}
	}
}

// RunService is the service of this node. When the following has ended, it deletes its login, and so ends for good.
func RunService(ctx context.Context, cluster mariadb.Client, log io.Writer) error {
	f, err := NewFollower(ctx, cluster, LoginFile)
	if err != nil {
		return err
	}
	if f.Serve(ctx, log) != nil {
		return nil //nolint:nilerr // systemd has stopped it
	}
	fmt.Fprintln(log, "the following has ended")
	if err := os.Remove(LoginFile); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
