package transfer

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"holdfast/backup/disk"
)

// progressInterval is the time between two lines about the progress.
const progressInterval = 5 * time.Second

// progress counts what a transfer has written.
type progress struct {
	table                          atomic.Pointer[string] // "table 3 of 20, shop.orders"
	rows, bytes, verifiedRows, all atomic.Int64           // all: the steps of all tables
}

// begin starts to count a table.
func (p *progress) begin(number, count int, o *object) {
	p.rows.Store(0)
	p.bytes.Store(0)
	p.verifiedRows.Store(0)
	p.all.Add(1)
	table := fmt.Sprintf("table %d of %d, %s", number, count, o.target)
	p.table.Store(&table)
}

// copied counts a row of selectRows.
func (p *progress) copied(fields [][]byte) {
	size := 0
	for _, field := range fields {
		size += len(field)
	}
	p.rows.Add(1)
	p.bytes.Add(int64(size))
	p.all.Add(1)
}

// verified counts a row that was read back.
func (p *progress) verified() {
	p.verifiedRows.Add(1)
	p.all.Add(1)
}

// String describes the current table.
func (p *progress) String() string {
	text := fmt.Sprintf("%s: %d rows, %s", *p.table.Load(), p.rows.Load(), disk.FormatBytes(p.bytes.Load()))
	if n := p.verifiedRows.Load(); n > 0 {
		text += fmt.Sprintf(", %d rows verified", n)
	}
	return text
}

// withProgress calls do and prints its progress. It ends the context of do after stallLimit without
// progress.
func withProgress(ctx context.Context, printf func(string, ...any), do func(context.Context, *progress) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	var p progress
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for last, changed := int64(0), time.Now(); ; {
			select {
			case <-ctx.Done():
				return
			case <-time.After(progressInterval):
			}
			if all := p.all.Load(); all != last {
				last, changed = all, time.Now()
				printf("%s", &p)
			} else if time.Since(changed) >= stallLimit {
				cancel(fmt.Errorf("no row was written for %s; check the cluster with: crmbridge doctor", stallLimit))
			}
		}
	})
	defer watcher.Wait()
	defer cancel(nil)
	return do(ctx, &p)
}
