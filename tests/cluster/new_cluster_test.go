//go:build lab

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// newClusters has a stopped lab with a new cluster for each Debian suite, set of packages and settings. The
// values are the state directories. Tests start with copies of these nodes, because creating a
// cluster takes minutes.
var newClusters = struct {
	sync.Mutex
	directories map[string]string
}{directories: map[string]string{}}

// startNodes boots the nodes and installs the packages. It replaces a lab that is running in the
// same state directory. There is no cluster yet.
func (f *fixture) startNodes(ctx context.Context) error {
	l, err := lab.Start(ctx, f.options)
	if err != nil {
		return err
	}
	f.Lab = l
	return nil
}

// startCluster boots the nodes of a new, healthy cluster, which was prepared by prepareCluster. It
// replaces a lab that is running in the same state directory.
func (f *fixture) startCluster(ctx context.Context, progress io.Writer) error {
	directory, err := f.createClusterOnce(ctx, progress)
	if err != nil {
		return err
	}
	nodes := *f
	nodes.options.Kept = directory
	if err := nodes.startNodes(ctx); err != nil {
		return err
	}
	f.Lab = nodes.Lab
	return f.waitForCluster(ctx)
}

// createClusterOnce returns the state directory of a stopped lab with a new cluster. The first call
// with this suite, these packages and these settings creates the cluster, as an operator does.
func (f *fixture) createClusterOnce(ctx context.Context, progress io.Writer) (string, error) {
	newClusters.Lock()
	defer newClusters.Unlock()
	software := fmt.Sprint(f.options.Suite, f.options.Debs, clusterSettings())
	if directory, ok := newClusters.directories[software]; ok {
		return directory, nil
	}
	created := *f
	created.options.State = fmt.Sprintf("../../build/test-new-cluster-%d", len(newClusters.directories)+1)
	if err := created.startNodes(ctx); err != nil {
		return "", err
	}
	err := created.createCluster(ctx, progress)
	if err == nil {
		_, err = created.Exec(ctx, "db1", "pcs", "cluster", "stop", "--all")
	}
	if err == nil {
		err = created.pollUnitsDown(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("create the cluster that the tests copy: %w", errors.Join(err, created.Down(context.WithoutCancel(ctx))))
	}
	if err := created.Keep(ctx); err != nil {
		return "", err
	}
	newClusters.directories[software] = created.options.State
	return created.options.State, nil
}

// createCluster creates a cluster of the running nodes, as an operator does, and prepares it for the
// tests.
func (f *fixture) createCluster(ctx context.Context, progress io.Writer) error {
	if err := f.CreateCluster(ctx, clusterSettings(), progress); err != nil {
		return err
	}
	return f.prepareCluster(ctx)
}

// createForTest boots new nodes and creates a cluster on them. The lab ends with the test.
func (f *fixture) createForTest(t *testing.T) {
	t.Helper()
	f.options.State = labDirectory(t)
	must(t, f.startNodes(t.Context()))
	f.endWithTest(t)
	must(t, f.createCluster(t.Context(), testWriter{t}))
}

// waitForCluster waits until all nodes are healthy and synced.
func (f *fixture) waitForCluster(ctx context.Context) error {
	if _, err := f.pollStatus(ctx, "db1", "the new cluster to be healthy", clusterStatus.healthy); err != nil {
		return err
	}
	return f.pollSynced(ctx)
}

const (
	// createPulseTable is an SQL statement that creates the table for waitService.
	createPulseTable = "CREATE DATABASE IF NOT EXISTS chaos; CREATE TABLE IF NOT EXISTS chaos.pulse (id INT PRIMARY KEY, at DATETIME(6))"
	// createItems creates a table with one row for [fixture.checkRowCount].
	createItems = "CREATE DATABASE IF NOT EXISTS app; CREATE TABLE IF NOT EXISTS app.items (id INT PRIMARY KEY, note VARCHAR(40)); INSERT IGNORE INTO app.items VALUES (1, 'first')"
)

// prepareCluster waits until the cluster is healthy, creates the user of chaos and the tables of the
// tests, and saves the CIB for restoreHealth.
func (f *fixture) prepareCluster(ctx context.Context) error {
	if err := f.waitForCluster(ctx); err != nil {
		return err
	}
	if err := f.CreateChaosUser(ctx, chaosPassword); err != nil {
		return err
	}
	_, err := f.Exec(ctx, "db1", "sh", "-ec", `mariadb -e "`+createPulseTable+"; "+createItems+`"
		for section in `+strings.Join(savedSections, " ")+`; do
			cibadmin --query --scope "$section" > "$(printf '`+savedCIBFile+`' "$section")"
		done`)
	return err
}

// replaceLab replaces the lab by a new one with a new cluster.
func (f *fixture) replaceLab(ctx context.Context, t *testing.T) error {
	ctx, cancel := context.WithTimeout(ctx, 6*defaultTimeout)
	defer cancel()
	defer func(timeout time.Duration) { f.timeout = timeout }(f.timeout)
	f.timeout = defaultTimeout
	return f.startCluster(ctx, testWriter{t})
}
