package equal

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/base/clock"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
)

// transferMark makes the agent set the data aside at the next start. The agent then deletes it.
var transferMark = nodestate.Name(state.Galera, nodestate.Inconsistent) //nolint:gochecknoglobals // a constant

// markForTransfer makes a node replace its data at its next start, also if this program ends. Its record must show that it
// differs. The agent keeps the old data, and takes a donor without such a record.
func (c Comparison) markForTransfer(ctx context.Context, node string, cause []equality.Object) error {
	if _, err := c.ask(ctx, node, Request{Do: "room"}); err != nil {
		return err
	}
	if err := c.RequireAll(ctx, c.Nodes); err != nil {
		return err
	}
	if why := c.WhyNoRestart(); why != "" {
		return fmt.Errorf("the server of %s cannot stop now: %s", node, why)
	}
	c.Say(node + " sets its data aside, and gets a state transfer")
	now := time.Now()
	notice := equality.FormatNotice(now, equality.NewRecord(c.Reference, cause).Describe(node))
	if err := c.Pacemaker.SetPermanent(ctx, nodestate.Change{Node: node, Name: nodestate.Repaired, Value: notice}); err != nil {
		return err
	}
	return c.Pacemaker.SetPermanent(ctx, nodestate.Change{Node: node, Name: transferMark, Value: now.UTC().Format("20060102T150405Z")})
}

// transfer replaces the data of one node, and returns when all nodes are synced again.
func (c Comparison) transfer(ctx context.Context, node string, cause []equality.Object) error {
	for waited := 0; waited < 60 && c.WhyNoRestart() != "" && ctx.Err() == nil; waited++ {
		_ = clock.Sleep(ctx, time.Second) // the verdict needs some seconds to follow the last join
	}
	if err := c.markForTransfer(ctx, node, cause); err != nil {
		return err
	}
	err := c.Restart(ctx, node)
	for err == nil {
		attributes, readError := c.Pacemaker.Permanent(ctx)
		if readError == nil && attributes[node][transferMark] == "" && c.RequireAll(ctx, c.Nodes) == nil {
			return nil
		}
		err = clock.Sleep(ctx, time.Second)
	}
	return fmt.Errorf("the state transfer to %s has not ended; see pcs status: %w", node, err)
}

// RepairWithTransfers replaces the data of one node after another, and returns the differences that remain.
func (c Comparison) RepairWithTransfers(ctx context.Context, found Differences) (Differences, error) {
	for _, node := range slices.Sorted(maps.Keys(found)) {
		if len(found[node]) == 0 { // as after a DROP TABLE during the last transfer
			continue
		}
		if err := c.Record(ctx, c.Nodes, c.Reference, found); err != nil {
			return found, err
		}
		if err := c.transfer(ctx, node, found[node]); err != nil {
			return found, err
		}
		var left Differences
		err := retry(ctx, func() (err error) {
			left, _, err = c.Recheck(ctx, found.Objects())
			return err
		})
		if err != nil {
			return found, err
		}
		if found = left; len(found[node]) > 0 {
			return found, fmt.Errorf("%s still differs after its state transfer; see whether wsrep_sst_donor names a node that differs",
				node)
		}
	}
	return found, nil
}

// requireRoom returns an error unless the file system of the data has room for them twice. Otherwise the agent would leave
// the server down.
func requireRoom(ctx context.Context, conn *mariadb.Conn) error {
	rows, err := conn.Query(ctx, "SELECT @@datadir UNION SELECT @@log_bin_basename")
	if err != nil {
		return err
	}
	needed := map[syscall.Fsid]int64{}
	for i, row := range rows {
		directory := filepath.Dir(row[0]) // datadir ends with a slash
		var system syscall.Statfs_t
		if row[0] == "" || i > 0 && strings.HasPrefix(row[0], rows[0][0]) {
			continue
		} else if err := syscall.Statfs(directory, &system); err != nil {
			return fmt.Errorf("read the free space of %s: %w", directory, err)
		}
		_ = filepath.Walk(directory+"/", func(path string, info fs.FileInfo, err error) error { // files come and go
			if err == nil && info.IsDir() && slices.Contains([]string{".sst", ".snapshot"}, filepath.Ext(path)) { // earlier copies
				return fs.SkipDir
			} else if err == nil {
				needed[system.Fsid] += info.Size()
			}
			return nil
		})
		if lacking := needed[system.Fsid]*11/10 - int64(system.Bavail)*system.Frsize; lacking > 0 {
			return fmt.Errorf("%s needs %d MB more to keep its old data beside the new ones; add space", directory, lacking>>20+1)
		}
	}
	return nil
}
