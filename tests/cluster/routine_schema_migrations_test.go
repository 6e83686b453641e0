//go:build lab

package cluster

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/tests/lab"
)

// testSchemaMigrations has a client that books payments in another database all the time, and must get no error either.
func testSchemaMigrations(t *testing.T, f *fixture) {
	s := newSchemaLab(t, f)
	f.throughProxy(t, func() []string {
		s.runSteps(t,
			schemaStep{"django", func(s schemaLab, t *testing.T) { s.testMigration(t, "shop_django", "manage.py", "migrate") }},
			schemaStep{"alembic", func(s schemaLab, t *testing.T) {
				s.testMigration(t, "shop_alembic", "-m", "alembic", "upgrade", "head")
			}},
			schemaStep{"optimize", schemaLab.testOptimizeThroughProxy},
			schemaStep{"deadlocks", schemaLab.testDeadlocksThroughProxy},
		)
		return lab.NodeNames()
	})
	s.runSQL(t, "db1", "DROP DATABASE shop; DROP DATABASE IF EXISTS model") // the proxy still uses the account
}

// testMigration runs Python in the directory of a project.
func (s schemaLab) testMigration(t *testing.T, project string, args ...string) {
	holder, _ := s.fillShop(t, 2*fewOrders)
	checkJob := s.expectIndexByJob(t, holder, "by_created")
	writer := s.changeOrders(t, proxyHost, "--strict")
	writer.measure(t, project, func() {
		startChange(t, s.timeout, func(ctx context.Context) (string, error) {
			cmd := s.Client(ctx, append([]string{"/usr/bin/python3", "-B"}, args...)...)
			cmd.Dir = applications + project
			cmd.Env = append(os.Environ(), "DB_HOST="+proxyHost, "DB_USER=shop", "DB_PASSWORD="+chaosPassword)
			out, err := cmd.CombinedOutput()
			return string(out), err
		}).succeed(t)
	})
	writer.verify(t)
	checkJob()
	s.checkShop(t, addCreatedIndex, "ALTER TABLE orders ADD note VARCHAR(40)")
	s.checkEverywhere(t, `SELECT REFERENCED_TABLE_NAME FROM information_schema.REFERENTIAL_CONSTRAINTS
		WHERE CONSTRAINT_SCHEMA = 'shop' AND TABLE_NAME = 'coupons'`, "orders")
}

func (s schemaLab) testOptimizeThroughProxy(t *testing.T) {
	holder, _ := s.fillShop(t, fewOrders)
	checkRebuilt := s.expectRebuild(t)
	writer := s.changeOrders(t, proxyHost, "--strict")
	writer.measure(t, optimizeOrders, func() {
		change := s.startThroughProxy(t, optimizeOrders)
		s.catch(t, change, "SELECT COUNT(*) FROM mysql.holdfast_jobs WHERE kind = 'rebuild'", holder) // a rebuild is in no binary log
		change.succeed(t)
		checkMatches(t, change.output, `(?m)^shop\.orders\toptimize\tstatus\tOK$`)
	})
	writer.verify(t)
	checkRebuilt()
	s.checkShop(t)
}

func (s schemaLab) testDeadlocksThroughProxy(t *testing.T) {
	const loadTime = 15 * time.Second // without the proxy, the appliers deadlock within seconds
	holder, _ := s.createShop(t)
	s.runSQL(t, holder, "USE shop; "+deadlockTables)
	before, begin := s.serverStartIDs(t), time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), loadTime+s.timeout)
	defer cancel()
	loads := deadlockLoads()
	outputs := make([]string, len(loads))
	var sessions sync.WaitGroup
	for i, load := range loads {
		if !strings.HasPrefix(load, "OPTIMIZE") { // a new connection for each write would make the load too light
			load = strings.Repeat(load, 50)
		}
		sessions.Go(func() {
			for time.Since(begin) < loadTime {
				outputs[i] += s.asOwner(ctx, proxyHost, "shop", strings.ReplaceAll(load, ";", "$$"))
			}
		})
	}
	sessions.Wait()
	must(t, ctx.Err())
	output := strings.Join(outputs, "")
	t.Logf("OPTIMIZE has succeeded %d times", strings.Count(output, "status\tOK"))
	checkMatches(t, output, "status\tOK")
	checkNoMatch(t, output, "ERROR.*")
	s.checkEverywhere(t, "SELECT COUNT(*) FROM shop.b", "0") // a stuck server would not answer
	s.waitNothingLeft(t)
	s.checkServersNotRestarted(t, "after DDL on tables with foreign keys", before)
	if count := s.countInJournals(t, begin, "pacemaker", "stuck: the server"); count > 0 {
		t.Errorf("%d servers were stuck", count)
	}
}
