//go:build lab

package cluster

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// With wideOrderPadding, eight orders fill a page. Wide rows fill a table fastest.
const (
	wideOrderPadding = "REPEAT('x', 1700)"
	wideOrderSize    = 16384 / 8
)

// testSchemaSize adds an index to a table of MEGABYTES, by default 5000, and cuts the power of the holder during the first build.
// With PLAIN=1, it also measures the plain statement. LAB is as for testSize.
func testSchemaSize(t *testing.T) {
	megabytes, err := strconv.Atoi(cmp.Or(os.Getenv("MEGABYTES"), "5000"))
	if err != nil || megabytes < 200 {
		t.Fatalf("MEGABYTES=%s is not a number of 200 or more", os.Getenv("MEGABYTES"))
	}
	r := sizeRun{newFixture(t), megabytes}
	r.timeout = sizeTimeout
	r.openLab(t)
	s, orders := newSchemaLab(t, r.fixture), megabytes*1e6/wideOrderSize
	s.createShop(t)
	begin := time.Now()
	s.queryAllNodes(t, "SET wsrep_on = 0, sql_log_bin = 0;\n"+insertOrders(orders, wideOrderPadding))
	t.Logf("each node has written %d orders in %s: %s", orders, formatSeconds(time.Since(begin)),
		s.run(t, "db1", "du", "--si", "/var/lib/mysql/shop/orders.ibd"))
	s.waitCalm(t, vip)

	holder, others := s.holder(t)
	newestOrders := fmt.Sprint("--lowest=", orders-20_000) // the writer would need minutes to read all rows
	writer := s.changeOrders(t, lab.FloatingIP, newestOrders)
	begin = time.Now()
	builder := s.catch(t, s.startAlter(t, holder, addCreatedIndex), buildQuery, others...)
	beforeCut := writer.longestWait(t)
	s.powerOff(t, holder)
	s.waitLost(t, builder, holder)
	s.waitService(t, builder, "after the power cut")
	duringCut := writer.longestWait(t)
	s.powerOn(t, holder)
	s.startAlter(t, builder, addCreatedIndex).succeed(t) // the first command was lost with its node
	t.Logf("FIGURE alter with a power cut: duration %s, longest wait of the writer %s before the cut, %s during it, and %s afterwards",
		formatSeconds(time.Since(begin)), beforeCut, duringCut, writer.longestWait(t))
	s.waitCalm(t, vip)
	writer.verify(t)
	s.checkShop(t, addCreatedIndex)
	if os.Getenv("PLAIN") == "1" {
		s.measurePlain(t, "ALTER TABLE orders DROP INDEX by_created", addCreatedIndex, newestOrders)
	}
}
