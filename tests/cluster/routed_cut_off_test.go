//go:build lab

package cluster

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast/chaos/ledger"
	"holdfast/chaos/wait"
	"holdfast/tests/lab"
)

const (
	// zonePause is short, because the time in which two nodes can answer is short.
	zonePause = 10 * time.Millisecond
	// zoneReadTimeout ends a read that the proxy holds back, so that new sessions try the old holder, too.
	zoneReadTimeout = 500 * time.Millisecond
)

// zone is one side of a partition, with a proxy and two clients. One client numbers the rows of the zone's table, and the
// other one reads the table of the other zone.
type zone struct {
	name    string
	group   int // of the proxy's process, for [lab.Lab.BlockClients]
	address string

	newestWrite atomic.Uint64 // the last acknowledged number
	writeCount  atomic.Int64  // only the acknowledged ones
	readCount   atomic.Int64

	// Read these only after the end of the clients.
	writes      ledger.Ledger
	writeErrors []string
	oldReads    []string
}

func (z *zone) table() string { return "app_zones." + z.name }

// write inserts rows until stop ends. Only the end of ctx cancels a statement.
func (z *zone) write(ctx, stop context.Context, db *sql.DB) {
	for id := uint64(1); wait.For(stop, zonePause); id++ {
		if _, err := db.ExecContext(ctx, fmt.Sprintf("INSERT INTO %s VALUES (%d)", z.table(), id)); err != nil {
			z.writes.Record(id, ledger.Indeterminate)
			z.writeErrors = append(z.writeErrors, fmt.Sprintf("row %d: %v", id, err))
			continue
		}
		z.writes.Record(id, ledger.Acknowledged)
		z.newestWrite.Store(id)
		z.writeCount.Add(1)
	}
}

// read records each read that misses a write of the other zone, although that write was acknowledged before the read began.
func (z *zone) read(stop context.Context, db *sql.DB, other *zone) {
	for wait.For(stop, zonePause) {
		want := other.newestWrite.Load()
		var got uint64
		var node string
		ctx, cancel := context.WithTimeout(stop, zoneReadTimeout)
		err := db.QueryRowContext(ctx, "SELECT COALESCE(MAX(id), 0), @@hostname FROM "+other.table()).Scan(&got, &node)
		cancel()
		if err != nil {
			continue
		}
		z.readCount.Add(1)
		if got < want {
			now := time.Now().Format(time.StampMilli)
			z.oldReads = append(z.oldReads, fmt.Sprintf("at %s, %s returned %d after %d", now, node, got, want))
		}
	}
}

// waitForClients waits until both clients of the zone have succeeded several times more.
func (z *zone) waitForClients(t *testing.T) {
	t.Helper()
	waitForCount(t, "writes in the zone "+z.name, &z.writeCount)
	waitForCount(t, "reads in the zone "+z.name, &z.readCount)
}

// startZones starts the proxies and the clients of two zones. stop returns when the clients have ended.
func (f *fixture) startZones(t *testing.T, first, second *zone) (stop func()) {
	t.Helper()
	others := map[*zone]*zone{first: second, second: first}
	f.runOnHolder(t, "CREATE OR REPLACE DATABASE app_zones")
	for z := range others {
		f.runOnHolder(t, "CREATE TABLE "+z.table()+" (id INT PRIMARY KEY)")
		f.startProxyInGroup(t, z.group, z.address)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*defaultTimeout)
	stopping, beginStop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	for z, other := range others {
		writer, reader := f.openOutside(t, z.address, proxyUser), f.openOutside(t, z.address, proxyUser)
		clients.Go(func() { defer writer.Close(); z.write(ctx, stopping, writer) })
		clients.Go(func() { defer reader.Close(); z.read(stopping, reader, other) })
	}
	stop = func() { beginStop(); clients.Wait(); cancel() }
	t.Cleanup(stop)
	return stop
}

// verifyZone fails the test after an old read in the zone, or unless each node has each of its acknowledged writes.
func (f *fixture) verifyZone(t *testing.T, z *zone) {
	t.Helper()
	t.Logf("the zone %s: %d writes, %d failed writes, %d reads", z.name, z.writeCount.Load(), len(z.writeErrors), z.readCount.Load())
	if len(z.oldReads) > 0 {
		t.Errorf("the zone %s had %d old reads, first %s", z.name, len(z.oldReads), z.oldReads[0])
	}
	for _, node := range lab.NodeNames() {
		var ids []uint64
		for row := range strings.FieldsSeq(f.runSQL(t, node, "SET wsrep_sync_wait=1; SELECT id FROM "+z.table())) {
			id, err := strconv.ParseUint(row, 10, 64)
			must(t, err)
			ids = append(ids, id)
		}
		if lost := z.writes.Compare(ids).Lost; len(lost) > 0 {
			t.Errorf("%s lacks %d acknowledged writes of the zone %s, first %d", node, len(lost), z.name, lost[0])
		}
	}
}

// testHolderCutOffWithProxy splits the network: the holder and one proxy are on one side, and the peers and another proxy
// on the other side. No ARP draws the first proxy away from the holder.
func testHolderCutOffWithProxy(t *testing.T, f *fixture) {
	f.waitCalm(t, vip)
	minority := &zone{name: "minority", group: 4001, address: "127.0.0.1:3307"}
	majority := &zone{name: "majority", group: 4002, address: proxyAddress}
	stop := f.startZones(t, minority, majority)
	minority.waitForClients(t)
	majority.waitForClients(t)
	holder, successor, third := f.waitSuccessor(t, vip)
	start, peers := f.serverStartIDs(t)[holder], []string{successor, third}
	heal := func(ctx context.Context) error {
		err := f.UnblockClients(ctx, holder)
		for _, peer := range peers {
			err = errors.Join(err, f.Unblock(ctx, holder, peer), f.Unblock(ctx, peer, holder), f.UnblockClients(ctx, peer))
		}
		return err
	}
	runAtEnd(t, heal)

	// The proxy of the minority loses the peers first, so that it can never follow the successor.
	ctx := t.Context()
	for _, peer := range peers {
		must(t, f.BlockClients(ctx, minority.group, peer))
	}
	var cuts sync.WaitGroup // at the same time, because Galera would route around a single broken link
	errs := make([]error, 2*len(peers)+1)
	for i, peer := range peers {
		cuts.Go(func() { errs[2*i] = f.Block(ctx, holder, peer) })
		cuts.Go(func() { errs[2*i+1] = f.Block(ctx, peer, holder) })
	}
	errs[len(errs)-1] = f.BlockClients(ctx, majority.group, holder)
	cuts.Wait()
	must(t, errors.Join(errs...))

	f.waitAddress(t, successor, vip, "leased", "started")
	majority.waitForClients(t)
	f.waitLost(t, successor, holder)
	f.waitRebooted(t, holder, start) // the partition lasts until the fencing
	must(t, heal(ctx))
	f.waitWriterPort(t, f.waitCalm(t, vip))
	minority.waitForClients(t)
	majority.waitForClients(t)
	stop()
	f.verifyZone(t, minority)
	f.verifyZone(t, majority)
	// The proxy of the minority may give up, because it reaches no writer for a long time.
	if failed := majority.writeErrors; len(failed) > 0 {
		t.Errorf("%d writes failed beside the successor, first %s", len(failed), failed[0])
	}
}

// testHolderCutOffWithoutProxy cuts Galera's connections of the holder in several ways, while a client reads there through the
// writer port, and another one writes at the successor.
func testHolderCutOffWithoutProxy(t *testing.T, f *fixture) {
	for _, cut := range []struct{ name, input, output string }{
		{"drop", "drop", "drop"}, {"mute", "accept", "drop"}, {"reject", "reject with tcp reset", "accept"},
	} {
		t.Run(cut.name, func(t *testing.T) {
			f.waitCalm(t, vip)
			f.runOnHolder(t, "CREATE OR REPLACE DATABASE app_zones; CREATE TABLE app_zones.majority (id INT PRIMARY KEY)")
			holder, successor, _ := f.waitSuccessor(t, vip)
			minority, majority := &zone{name: "minority"}, &zone{name: "majority"}
			reader, writer := f.openWriterPort(t, holder), f.openWriterPort(t, successor)
			stopping, stop := context.WithCancel(t.Context())
			var clients sync.WaitGroup
			defer clients.Wait()
			defer stop()
			clients.Go(func() { minority.read(stopping, reader, majority) })
			clients.Go(func() { majority.write(t.Context(), stopping, writer) })
			waitForCount(t, "reads at "+holder, &minority.readCount)

			heal := func(ctx context.Context) error {
				_, err := f.Exec(ctx, holder, "nft", "table inet cut; delete table inet cut")
				return err
			}
			runAtEnd(t, heal)
			began := time.Now()
			f.run(t, holder, "nft", fmt.Sprintf(`table inet cut {
				chain input { type filter hook input priority 0; tcp dport 4567 %[1]s; tcp sport 4567 %[1]s; }
				chain output { type filter hook output priority 0; tcp dport 4567 %[2]s; tcp sport 4567 %[2]s; }
			}`, cut.input, cut.output))
			waitForCount(t, "writes at "+successor, &majority.writeCount)
			f.waitWriterPort(t, successor)
			stop()
			clients.Wait()
			if len(minority.oldReads) > 0 {
				t.Errorf("%d old reads, first %s", len(minority.oldReads), minority.oldReads[0])
			}
			waitUntil(t, f.timeout, holder+" to log that it has held its clients", func(ctx context.Context) (string, bool) {
				log, _ := f.Exec(ctx, holder, "journalctl", "--unit=holdfast-cluster", fmt.Sprintf("--since=@%d", began.Unix()))
				return log, strings.Contains(log, "the clients of the floating IP have waited")
			})
			must(t, heal(t.Context()))
		})
	}
	f.waitCalm(t, vip)
}

// openWriterPort returns a pool of connections to the writer port of one node, which ends with the test.
func (f *fixture) openWriterPort(t *testing.T, node string) *sql.DB {
	t.Helper()
	f.createProxyAccount(t)
	db := f.openOutside(t, net.JoinHostPort(nodeAddress(node), lab.WriterPort), proxyUser)
	t.Cleanup(func() { db.Close() })
	return db
}

// waitForCount waits until a counter has grown several times.
func waitForCount(t *testing.T, what string, count *atomic.Int64) {
	t.Helper()
	const enough = 10
	before := count.Load()
	waitUntil(t, defaultTimeout, what, func(context.Context) (string, bool) {
		grown := count.Load() - before
		return strconv.FormatInt(grown, 10), grown >= enough
	})
}

// testPausedHolderWithoutProxy sends a read to a paused holder after its successor has committed a write.
func testPausedHolderWithoutProxy(t *testing.T, f *fixture) {
	f.waitCalm(t, vip)
	f.runOnHolder(t, "CREATE OR REPLACE DATABASE app_zones; CREATE TABLE app_zones.majority (id INT PRIMARY KEY)")
	holder, successor, _ := f.waitSuccessor(t, vip)
	writer := f.openWriterPort(t, successor)
	reader, err := f.openWriterPort(t, holder).Conn(t.Context())
	must(t, err)
	defer reader.Close()
	must(t, f.Freeze(t.Context(), holder))
	waitUntil(t, f.timeout, "a write at "+successor, func(ctx context.Context) (string, bool) {
		_, err := writer.ExecContext(ctx, "REPLACE INTO app_zones.majority VALUES (1)")
		return fmt.Sprint(err), err == nil
	})
	var reading sync.WaitGroup
	reading.Go(func() {
		ctx, cancel := context.WithTimeout(t.Context(), f.timeout)
		defer cancel()
		var rows int
		err := reader.QueryRowContext(ctx, "SELECT COUNT(*) FROM app_zones.majority").Scan(&rows)
		t.Logf("the read at %s has found %d rows, with the error %v", holder, rows, err)
		if err == nil && rows == 0 {
			t.Errorf("%s has answered with old data after its pause", holder)
		}
	})
	time.Sleep(100 * time.Millisecond) // for the request
	err = f.Thaw(t.Context(), holder)
	reading.Wait()
	must(t, err)
	f.waitCalm(t, vip)
}
