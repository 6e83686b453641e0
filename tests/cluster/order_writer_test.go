//go:build lab

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// orderWriter inserts the rows 1, 2, 3 and so on into shop.orders, one after another.
type orderWriter struct {
	stop func() // ends the writes; a second call does nothing

	mutex        sync.Mutex
	sent         int   // the last row that was sent to the server
	acknowledged []int // the rows that the server has committed
	err          error // of the last write
}

// startOrders creates shop.orders, and starts a writer on a node. The caller must stop it.
func (f *fixture) startOrders(t *testing.T, node string) *orderWriter {
	t.Helper()
	f.runSQL(t, node, "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY)")
	ctx, cancel := context.WithCancel(t.Context())
	w, ended := &orderWriter{}, make(chan struct{})
	w.stop = func() { cancel(); <-ended }
	go func() {
		defer close(ended)
		for row := 1; ctx.Err() == nil; row++ {
			w.mutex.Lock()
			w.sent = row
			w.mutex.Unlock()
			_, err := f.Exec(ctx, node, "mariadb", "-e", fmt.Sprintf("INSERT INTO shop.orders VALUES (%d)", row))
			w.mutex.Lock()
			if w.err = err; err == nil {
				w.acknowledged = append(w.acknowledged, row)
			}
			w.mutex.Unlock()
			time.Sleep(100 * time.Millisecond)
		}
	}()
	return w
}

// lastSent returns the last row that was sent. Later ones are sent after the call.
func (w *orderWriter) lastSent() int {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return w.sent
}

// rowsAfter returns the acknowledged rows after a row that was sent, or after 0. It waits until there is
// one that was sent after the call.
func (w *orderWriter) rowsAfter(t *testing.T, row int) (rows []int) {
	t.Helper()
	last := w.lastSent()
	waitUntil(t, defaultTimeout, "an acknowledged write", func(context.Context) (string, bool) {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		first, _ := slices.BinarySearch(w.acknowledged, row+1)
		rows = slices.Clone(w.acknowledged[first:])
		return fmt.Sprintf("the last write: %v", w.err), len(rows) > 0 && rows[len(rows)-1] > last
	})
	return rows
}

// backUpDuringWrites makes a backup on a node while the writer runs. If no row was written
// meanwhile, the test ends.
func (f *fixture) backUpDuringWrites(t *testing.T, node string, w *orderWriter) {
	t.Helper()
	last := w.lastSent()
	f.runBackupCommand(t, node, "run", "--here", "--now")
	if w.lastSent() <= last+1 {
		t.Fatal("no row was written during the backup")
	}
	f.checkBackups(t, node, "full", "incremental")
}

// checkOrders fails the test if shop.orders on any node lacks a row of present, or has a row of absent.
func (f *fixture) checkOrders(t *testing.T, when string, present, absent []int) {
	t.Helper()
	for _, node := range lab.NodeNames() {
		rows := strings.Fields(f.runSQL(t, node, "SET wsrep_sync_wait=1; SELECT id FROM shop.orders"))
		exists := func(row int) bool { return slices.Contains(rows, strconv.Itoa(row)) }
		lost := slices.DeleteFunc(slices.Clone(present), exists)
		wrong := slices.DeleteFunc(slices.Clone(absent), func(row int) bool { return !exists(row) })
		if len(lost) > 0 || len(wrong) > 0 {
			t.Errorf("%s: %s lacks %d of %d rows: %v; it has %d rows that it must not have: %v", when, node, len(lost), len(present), lost, len(wrong), wrong)
		}
	}
}
