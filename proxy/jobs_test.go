package main

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	gomysql "github.com/go-sql-driver/mysql"

	"holdfast/internal/rules/schemachange"
	"holdfast/proxy/session"
	"holdfast/proxy/wire"
)

// lastIndex shows whether a statement has built an index, or has only renamed one.
const lastIndex = "SELECT MAX(index_id) FROM information_schema.innodb_sys_indexes JOIN information_schema.innodb_sys_tables t" +
	" USING (table_id) WHERE t.name = '%s/big'"

// jobService stands for holdfast-cluster.service on the one node.
type jobService struct {
	*fixture
	local      *sql.DB
	isHeld     atomic.Bool  // jobs stay in the state Working
	isOff      atomic.Bool  // no job changes
	failure    atomic.Int32 // of the next jobs
	builtIndex atomic.Pointer[string]
	mu         sync.Mutex
	kinds      []string // of the admitted jobs
}

func startJobService(f *fixture) *jobService {
	s := &jobService{fixture: f, local: must(sql.Open("mysql", "root@unix("+f.testServer.dir+"/socket)/?sql_log_bin=0&wsrep_on=0"))}
	var done sync.WaitGroup
	done.Go(func() {
		for ; f.t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			for _, j := range s.jobs() {
				s.advance(j)
			}
		}
	})
	f.t.Cleanup(func() {
		done.Wait()
		s.local.Close()
		must(f.root.Exec("DELETE FROM " + schemachange.JobsTable))
	})
	return s
}

func (s *jobService) jobs() []schemachange.Job {
	var all [][]string
	rows := must(s.root.Query(schemachange.JobsQuery))
	defer rows.Close()
	for rows.Next() {
		values := make([]any, len(must(rows.Columns())))
		for i := range values {
			values[i] = new(sql.NullString)
		}
		must(0, rows.Scan(values...))
		var row []string
		for _, value := range values {
			row = append(row, value.(*sql.NullString).String)
		}
		all = append(all, row)
	}
	must(0, rows.Err())
	return schemachange.ParseJobs(all)
}

func (s *jobService) advance(j schemachange.Job) {
	from := j
	switch {
	case s.isOff.Load():
		return
	case j.IsExpired:
		if j.Kind == schemachange.AddIndexes {
			must(s.local.Exec(j.DropStatement(j.Table)))
		}
		must(s.root.Exec(j.DeleteStatement()))
		return
	case from.State == schemachange.Requested:
		j.State, j.Progress = schemachange.Working, "waiting for the test"
		s.mu.Lock()
		s.kinds = append(s.kinds, string(j.Kind))
		s.mu.Unlock()
	case from.State == schemachange.Cleaning:
		j.State = schemachange.Ended
	case from.State != schemachange.Working || s.isHeld.Load():
		return
	case s.failure.Load() != 0:
		j.State, j.Failure = schemachange.Cleaning, schemachange.Failure{Number: int(s.failure.Load()), Text: "the test's failure"}
	default:
		if j.State = schemachange.Ready; j.IsLocal() {
			_, err := s.local.Exec(j.BuildStatement())
			s.builtIndex.Store(new(s.read(fmt.Sprintf(lastIndex, s.name))))
			if e, ok := errors.AsType[*gomysql.MySQLError](err); ok {
				j.State, j.Failure = schemachange.Cleaning, schemachange.Failure{Number: int(e.Number), Text: e.Message}
			}
		}
	}
	must(s.root.Exec(j.UpdateStatement(from)))
}

// finish waits until the jobs that build are released, and returns the kinds of all jobs since its last call.
func (s *jobService) finish() string {
	await(s.t, "the jobs are released", func() bool {
		return s.read("SELECT COUNT(*) FROM "+schemachange.JobsTable+" WHERE kind <> 'prepare'") == "0"
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	kinds := strings.Join(s.kinds, " ")
	s.kinds = nil
	return kinds
}

// begin sends a statement, and waits until its job is held.
func (s *jobService) begin(c *client, statement string) {
	s.isHeld.Store(true)
	c.send(wire.Query(statement))
	await(s.t, "the job works", func() bool {
		return s.read("SELECT COUNT(*) FROM "+schemachange.JobsTable+" WHERE state = 'working'") == "1"
	})
}

func (s *jobService) indexes() string {
	return s.read("SELECT GROUP_CONCAT(DISTINCT index_name ORDER BY 1) FROM information_schema.statistics WHERE table_schema = '" + s.name +
		"' AND table_name = 'big'")
}

// Not parallel: while a job works, the DDL of all other tests would wait for the service.
func TestSchemaChanges(t *testing.T) {
	f := newFixture(t)
	f.startWith(func(ctx context.Context) int {
		must(0, serveOptions{
			cluster: f.relay.address, listen: f.dir + "/socket", metrics: f.dir + "/metrics", authority: f.dir + "/ca.pem", memory: 1024,
			accounts: []string{f.dir + "/" + f.name + ".cnf", f.dir + "/" + f.name + "b.cnf"}, giveUpAfter: time.Minute,
			schema: session.SchemaOptions{AdmissionTime: 300 * time.Millisecond},
		}.serve(ctx, slog.New(slog.NewTextHandler(&f.log, nil))))
		return 0
	})
	f.runAsRoot("CREATE TABLE DB.big (id INT PRIMARY KEY, a INT, b VARCHAR(8))",
		"INSERT INTO DB.big SELECT seq, 1, 'x' FROM DB.seq_1_to_50000")
	s := startJobService(f)
	for _, part := range []func(*jobService){
		compareWithSingleServer, waitThroughFailovers, endWaits, runWithoutJobs, refuseStalls, prepareForRelations, runWithoutService,
	} {
		part(s)
	}
	f.expect("pins beside that of LOCK TABLES", fmt.Sprint(strings.Count(f.log.String(), "is pinned")), "1")
}

// expectSame runs a statement directly and through the proxy, and compares all that the client can see.
func (s *jobService) expectSame(capabilities uint32, statement, kinds string, undo ...string) {
	s.t.Helper()
	var answers [2]string
	for i, c := range []*client{s.connectDirectly(capabilities), s.connect(capabilities)} {
		s.doAll(c, "SET autocommit = 0, sql_select_limit = 9", "UPDATE counter SET n = n + 1", "SELECT a FROM big LIMIT 1")
		for _, step := range []string{statement, "SHOW WARNINGS", "SELECT @@in_transaction, @@autocommit", "SHOW CREATE TABLE big"} {
			c.do(step)
		}
		answers[i] = strings.Join(append(c.packets, c.rows...), "\n")
		c.quit()
		s.expect("the jobs of "+statement, s.finish(), []string{"", kinds}[i])
		s.runAsRoot(undo...)
	}
	if answers[0] != answers[1] {
		s.t.Errorf("directly:\n%s\nthrough the proxy:\n%s", answers[0], answers[1])
	}
}

func compareWithSingleServer(s *jobService) {
	s.expectSame(modern, "execute: CREATE INDEX `i 1` ON big (b(4) DESC) COMMENT 'it''s' ALGORITHM=INPLACE", "indexes",
		"DROP INDEX `i 1` ON DB.big")
	s.expectSame(classic, "ALTER TABLE big ADD INDEX (a), ADD KEY (a);", "indexes", "ALTER TABLE DB.big DROP INDEX a, DROP INDEX a_2")
	s.expectSame(classic, "CREATE INDEX select ON big (a)", "")
	direct, c := s.connectDirectly(classic), s.connect(classic)
	s.expect("a missing column", c.do("CREATE INDEX i ON big (nothing)"), direct.do("CREATE INDEX i ON big (nothing)"))
	s.expect("its text and its job", c.packets[1]+s.finish(), direct.packets[1]+"indexes")
	for _, statement := range []string{"OPTIMIZE TABLE counter, big", "execute: OPTIMIZE TABLE big"} {
		direct.packets, c.packets = nil, nil
		s.doAll(direct, statement)
		const count = "SELECT variable_value FROM information_schema.global_status WHERE variable_name = 'com_optimize'"
		before := s.read(count)
		s.doAll(c, statement)
		s.expect(statement, fmt.Sprint(c.packets, s.read(count)), fmt.Sprint(direct.packets, before))
	}
	s.expect("the jobs of OPTIMIZE", s.finish(), "rebuild rebuild rebuild")
}

func waitThroughFailovers(s *jobService) {
	c := s.connect(classic)
	s.doAll(c, "BEGIN", increase, "SET max_statement_time = 0.1")
	s.begin(c, "CREATE INDEX i ON big (a)")
	var readings atomic.Int32
	s.setHook(func(_ *link, toServer bool, chunk []byte) []byte {
		if toServer && strings.Contains(string(chunk), "read_job") && readings.Add(1) <= 12 && readings.Load()%2 == 0 {
			s.failOver()
		}
		return chunk
	})
	await(s.t, "the session has moved six times", func() bool { return s.metric("reconnects_total") == "6" })
	s.isHeld.Store(false)
	s.expect("the answer", c.readAnswer(mysql.COM_QUERY)+s.finish()+" "+s.indexes(), "indexes i,PRIMARY")
	s.expect("the session", c.do("SELECT @@max_statement_time, @@in_transaction"), "0.100000,0")
	s.expect("lines of progress", fmt.Sprint(strings.Count(s.log.String(), "waiting for the test") > 0), "true")
	s.expect("the index that the job has built", s.read(fmt.Sprintf(lastIndex, s.name)), *s.builtIndex.Load())
	s.runAsRoot("DROP INDEX i ON DB.big")
}

func endWaits(s *jobService) {
	const create = "CREATE INDEX i ON big (a)"
	c, other := s.connect(classic), s.connect(classic)
	s.begin(c, create)
	other.do(fmt.Sprint("KILL QUERY ", c.greeting.ID)) // the server refuses it in the moment of a procedure, and the proxy does not
	s.expect("KILL QUERY", c.readAnswer(mysql.COM_QUERY)+s.finish(), "1317indexes")

	id := s.serverID(c)
	s.onCommand("SLEEP(0.0", false, func(_ *link, chunk []byte) []byte { // a KILL QUERY between two statements has no effect
		return bytes.Replace(chunk, []byte("SLEEP(0.0"), []byte("SLEEP(60."), 1)
	})
	s.begin(c, create)
	s.awaitQuery("SLEEP(60", true)
	s.doAll(s.connectDirectly(classic), "KILL QUERY "+id)
	s.expect("KILL QUERY on the server", c.readAnswer(mysql.COM_QUERY)+s.finish()+s.serverID(c), "1317indexes"+id)

	s.begin(c, create)
	s.isOff.Store(true)
	s.runAsRoot(s.jobs()[0].ExpireStatement(0))
	answer := c.readAnswer(mysql.COM_QUERY)
	s.isOff.Store(false)
	s.expect("an abort by root", answer+s.finish(), "1317indexes")

	s.begin(c, create)
	s.runAsRoot("DELETE FROM " + schemachange.JobsTable)
	await(s.t, "the job is requested again", func() bool { return s.read(schemachange.CountCall) == "1" })
	s.runAsRoot("KILL " + id)
	s.expect("KILL", fmt.Sprint(c.readAnswer(mysql.COM_QUERY) != "", s.finish()), "trueindexes indexes")

	s.begin(other, create)
	other.Close()
	s.expect("a client that leaves", s.finish()+" "+s.indexes(), "indexes PRIMARY")
	s.isHeld.Store(false)
}

func runWithoutJobs(s *jobService) {
	c := s.connect(classic)
	s.doAll(c, "CREATE INDEX n ON counter (n)", "LOCK TABLES big WRITE", "CREATE INDEX i ON big (a)", "UNLOCK TABLES",
		"DROP INDEX i ON big")
	s.expect("a small table, and a locked one", s.finish(), "")
	s.doAll(c, "SET SESSION TRANSACTION READ ONLY")
	s.expect("a read-only session", c.do("CREATE INDEX i ON big (a)")+s.finish(), "1792")
	s.doAll(c, "SET SESSION TRANSACTION READ WRITE", "START TRANSACTION READ ONLY")
	s.failure.Store(mysql.ER_ALTER_OPERATION_NOT_SUPPORTED_REASON)
	s.expect("a declined job", c.do("CREATE INDEX i ON big (a)")+s.finish()+" "+s.indexes(), "indexes i,PRIMARY")
	s.failure.Store(0)

	user := s.name + "b"
	for _, test := range [][3]string{
		{"ALTER", "CREATE INDEX j ON big (a)", "1142"}, {"INDEX", "ALTER TABLE big ADD INDEX j (a)", "1142"},
		{"ALTER", "OPTIMIZE TABLE big", "1142"}, {"INDEX", "CREATE INDEX j ON big (b)", ""},
	} {
		s.runAsRoot("REVOKE ALL ON DB.* FROM "+user, "GRANT SELECT, "+test[0]+" ON DB.* TO "+user)
		s.expect(test[1]+" with "+test[0], s.dial("unix", s.dir+"/socket", classic, user, password).do(test[1])+s.finish(), test[2])
	}
	s.runAsRoot("ALTER TABLE DB.big DROP INDEX i, DROP INDEX j")
}

func refuseStalls(s *jobService) {
	f := newFixture(s.t).start("--refuse-stalls")
	f.exec(s.t, "GRANT ALL ON "+s.name+".* TO "+f.name)
	c := f.connect(classic)
	s.failure.Store(mysql.ER_TABLEACCESS_DENIED_ERROR)
	s.doAll(c, "USE "+s.name, "ALTER TABLE counter MODIFY n BIGINT", "ALTER TABLE big ADD c INT", "execute: ALTER TABLE big DROP c")
	for _, statement := range []string{
		"ALTER TABLE big MODIFY a BIGINT", "execute: CREATE UNIQUE INDEX u ON big (id, a)", "ALTER TABLE big FORCE", "OPTIMIZE TABLE big",
		"ALTER TABLE big PARTITION BY HASH (id)", "DO 1; ALTER TABLE big ADD c INT", "CREATE INDEX i ON big (a)",
		"SET STATEMENT lock_wait_timeout = 5 FOR ALTER TABLE big ADD INDEX (a)",
	} {
		if code := c.do(statement); code != "1845" && code != "1846" {
			s.t.Errorf("%s: got %q, expected a refusal", statement, code)
		}
	}
	s.failure.Store(0)
	s.expect("refusals", f.metric(`schema_changes_total{outcome="refused"}`)+" "+s.finish()+" "+s.indexes(), "8 rebuild indexes PRIMARY")
	c.send(wire.Query("ALTER TABLE big MODIFY a BIGINT"))
	if text := string(c.next()); !strings.Contains(text, "holdfast-cluster alter") {
		s.t.Errorf("the refusal has no remedy: %q", text)
	}
}

func prepareForRelations(s *jobService) {
	c := s.connect(classic)
	s.doAll(c, "CREATE TABLE child (id INT PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id))", "ALTER TABLE t ADD c INT", "TRUNCATE child",
		"ALTER TABLE big ADD CONSTRAINT fk FOREIGN KEY (a) REFERENCES counter (id)", "DROP TABLE IF EXISTS child, nothing")
	s.expect("a migration with foreign keys", s.finish(), "prepare")
	s.doAll(c, "BEGIN", "INSERT INTO t (v) VALUES (1)")
	s.expect("a wrong statement", c.do("ALTER TABLE counter WRONG")+c.do("ROLLBACK")+c.do("SELECT COUNT(*) FROM t"), "10640")
	s.expectSame(classic, "CREATE INDEX i ON big (a, b)", "indexes", "ALTER TABLE DB.big DROP FOREIGN KEY fk, DROP INDEX i",
		"SET STATEMENT foreign_key_checks = 0 FOR ALTER TABLE DB.big ADD CONSTRAINT fk FOREIGN KEY (a) REFERENCES counter (id)")

	other := s.connect(classic)
	s.begin(other, "CREATE INDEX i ON big (nothing)")
	c.send(wire.Query("ALTER TABLE t DROP c"))
	await(s.t, "the statement has a job of its own", func() bool {
		return s.read("SELECT COUNT(*) FROM "+schemachange.JobsTable+" WHERE state = 'working'") == "2"
	})
	s.isHeld.Store(false)
	other.readAnswer(mysql.COM_QUERY)
	s.expect("DDL beside a job", c.readAnswer(mysql.COM_QUERY)+s.finish(), "indexes prepare")
}

func runWithoutService(s *jobService) {
	s.isOff.Store(true)
	c := s.connect(classic)
	s.doAll(c, "CREATE INDEX j ON big (b)")
	s.expect("indexes", s.indexes(), "fk,j,PRIMARY")
	s.expect("released jobs", s.read("SELECT COUNT(*) FROM "+schemachange.JobsTable+" WHERE expires = 0 AND kind = 'indexes'"), "1")
	s.doAll(c, "DROP INDEX j ON big")
	s.expect("lines about the service", fmt.Sprint(strings.Count(s.log.String(), "no node has begun the job")), "1")
}

func TestAStallIsLogged(t *testing.T) {
	f := startProxy(t)
	f.onCommand("ALTER TABLE counter", false, func(_ *link, chunk []byte) []byte {
		time.Sleep(time.Second)
		return chunk
	})
	f.doAll(f.connect(classic), "ALTER TABLE counter MODIFY n BIGINT")
	if log := f.log.String(); !strings.Contains(log, "holdfast-cluster alter") || !strings.Contains(log, "table="+f.name+".counter") {
		t.Error("the log lacks the table or the remedy")
	}
}
