package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"golang.org/x/sys/unix"

	"holdfast/proxy/wire"
)

const (
	mebibyte = 1 << 20
	noMemory = "1041"
)

// startCapped runs the proxy as a program of its own, without the relay. The kernel refuses it more than twice its
// --max-memory; Go keeps addresses that it no longer uses. The test fails if more than maxPeak MiB were ever resident.
func startCapped(t *testing.T, program string, maxMemory, maxPeak int) *fixture {
	t.Helper()
	f := newFixture(t)
	proxy := exec.Command(program, "serve", "--cluster", f.testServer.address, "--listen", f.dir+"/socket", "--metrics", f.dir+"/metrics",
		"--ca", f.dir+"/ca.pem", "--account", f.dir+"/"+f.name+".cnf", "--max-memory", strconv.Itoa(maxMemory))
	proxy.Stderr, proxy.SysProcAttr = &f.log, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := proxy.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		status := must(os.ReadFile(fmt.Sprintf("/proc/%d/status", proxy.Process.Pid)))
		_ = proxy.Process.Kill()
		_ = proxy.Wait()
		match := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(status)
		if match == nil {
			t.Fatalf("the proxy has ended:\n%.3000s", f.log.String())
		}
		peak := must(strconv.Atoi(string(match[1]))) >> 10
		if t.Logf("the peak is %d MiB", peak); peak > maxPeak {
			t.Errorf("the peak is above %d MiB", maxPeak)
		}
	})
	limit := uint64(2 * maxMemory * mebibyte)
	if err := unix.Prlimit(proxy.Process.Pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		t.Fatal(err)
	}
	await(t, "the proxy serves", func() bool { return strings.Contains(f.log.String(), "the cluster answers") })
	return f
}

// largeQuery has a text of this size in place of its question mark.
func largeQuery(sql string, size int) []byte {
	before, after, _ := strings.Cut(sql, "?")
	return bytes.Join([][]byte{wire.Query(before), bytes.Repeat([]byte{'x'}, size), []byte(after)}, []byte{'\''})
}

// TestMemoryIsBounded is not parallel, because it changes max_allowed_packet.
func TestMemoryIsBounded(t *testing.T) {
	program := t.TempDir() + "/holdfast-proxy"
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", program, ".")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	server := theServer(t)
	usual := server.value(t, "SELECT @@global.max_allowed_packet")
	server.exec(t, fmt.Sprint("SET GLOBAL max_allowed_packet = ", 128*mebibyte))
	defer server.exec(t, "SET GLOBAL max_allowed_packet = "+usual)

	t.Run("a transaction with many values of a variable", func(t *testing.T) {
		f := startCapped(t, program, 1024, 100)
		c := f.connect(classic)
		set := largeQuery("SET @doc = ?", 60_000)
		f.expect("BEGIN", c.command(wire.Query("BEGIN")...), "")
		for i := range 2500 { // 150 MB
			copy(set[20:], strconv.Itoa(i))
			if problem := c.command(set...) + c.command(wire.Query("INSERT INTO t (v) VALUES (LENGTH(@doc))")...); problem != "" {
				t.Fatalf("round %d: %s", i, problem)
			}
		}
		f.expect("COMMIT", c.command(wire.Query("COMMIT")...), "")
		f.expect("the rows", f.read("SELECT COUNT(*) FROM DB.t WHERE v = 60000"), "2500")
	})
	t.Run("unfinished logins", func(t *testing.T) { testUnfinishedLogins(t, startCapped(t, program, 1024, 150)) })
	t.Run("one large statement", func(t *testing.T) {
		f := startCapped(t, program, 1024, 200)
		f.expect("the length", f.connect(classic).command(largeQuery("SELECT LENGTH(?)", 100_000_000)...), "100000000")
	})
	t.Run("many large statements", func(t *testing.T) { testManyLargeStatements(t, startCapped(t, program, 256, 256)) })
	t.Run("many large rows", func(t *testing.T) {
		f := startCapped(t, program, 256, 50)
		var clients []*client
		for range 16 {
			c := f.connect(modern)
			c.send(wire.Query("SELECT REPEAT('x', 12000000)"))
			c.next()
			c.next()
			if err := c.Await(); err != nil { // the row has begun, and the proxy waits for this client
				t.Fatal(err)
			}
			clients = append(clients, c)
		}
		for _, c := range clients {
			f.expect("the row", strconv.Itoa(bytes.Count(c.next(), []byte{'x'})), "12000000")
			c.quit()
		}
	})
}

func testUnfinishedLogins(t *testing.T, f *fixture) {
	t.Helper()
	const logins, size = 2000, 130_000
	unfinished := append([]byte{size & 0xff, size >> 8 & 0xff, size >> 16, 1}, make([]byte, size-1)...)
	refusals := make(chan bool, logins)
	for range logins {
		c := wire.NewConn(must(net.Dial("unix", f.dir+"/socket")))
		defer c.Close()
		_ = c.SetDeadline(time.Now().Add(5 * time.Minute))
		must(c.ReadChunk(wire.MaxLogin))
		go func() {
			_, _ = c.Write(unfinished) // the proxy may refuse it before its end
			answer, _ := c.ReadChunk(wire.MaxLogin)
			refusals <- wire.IsError(answer) && wire.ParseError(answer).Code == mysql.ER_CON_COUNT_ERROR
		}()
	}
	f.expect("another client", f.connect(classic).command(wire.Query("SELECT 1")...), "1")
	refused := 0
	for range logins / 2 {
		if <-refusals {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no login was refused")
	}
}

// The statements that get room wait for a lock, so a refusal must not wait for them.
func testManyLargeStatements(t *testing.T, f *fixture) {
	t.Helper()
	const sessions, size = 12, 40_000_000
	holder := f.connectDirectly(classic)
	f.expect("the lock", holder.command(wire.Query("BEGIN; SELECT n FROM counter WHERE id = 1 FOR UPDATE")...), "0")
	update := largeQuery("UPDATE counter SET n = n + SIGN(LENGTH(?)) WHERE id = 1", size)
	answers := make(chan string, sessions)
	var clients []*client
	for range sessions {
		c := f.connect(classic)
		clients = append(clients, c)
		go func() { answers <- c.command(update...) }()
	}
	const fitting = 128 * mebibyte / size
	for range sessions - fitting {
		f.expect("a statement without room", <-answers, noMemory)
	}
	f.expect("a small statement meanwhile", f.connect(classic).command(wire.Query("SELECT 1")...), "1")
	holder.command(wire.Query("ROLLBACK")...)
	accepted := 0
	for range fitting {
		if answer := <-answers; answer == "" {
			accepted++
		} else {
			f.expect("a statement that has competed for room", answer, noMemory)
		}
	}
	if accepted == 0 {
		t.Error("all statements were refused")
	}
	for _, c := range clients[:4] { // more than fit at once, so each must give its room back
		f.expect("the statement alone", c.command(update...), "")
	}
	for _, c := range clients {
		f.expect("the counter", c.command(wire.Query("SELECT n FROM counter WHERE id = 1")...), strconv.Itoa(accepted+4))
	}
}

// The proxy has no copy of a large row, so the client may have a part of it at a failover.
func TestALargeRowGoesOnOnlyIfItIsTheSame(t *testing.T) {
	f := startProxy(t)
	const query = "SELECT seq, n, REPEAT('x', 1000000) FROM seq_1_to_3, counter WHERE id = 2 ORDER BY seq"
	for _, test := range []struct {
		meanwhile, problem string
		arrived            int // of the second row
	}{
		{"DO 0", "", 500_000}, {"UPDATE DB.counter SET n = n + 1", closed, 500_000}, {"UPDATE DB.counter SET n = n + 1", "1213", 0},
	} {
		c := f.connect(classic)
		expected := f.doAll(c, query)
		f.doAll(c, "BEGIN")
		var rows atomic.Int32
		f.setHook(func(l *link, toServer bool, chunk []byte) []byte {
			if toServer || len(chunk) < 1_000_000 || rows.Add(1) != 2 {
				return chunk
			}
			f.runAsRoot(test.meanwhile)
			l.proxy.AddChunk(chunk)
			header := l.proxy.Pending()[:4]
			_, _ = l.proxy.Write(slices.Concat(header, chunk[:test.arrived]))
			f.failOver()
			return nil
		})
		if got := c.do(query); c.problem != test.problem || test.problem == "" && got != expected || rows.Load() < 2 {
			t.Errorf("%+v: got %d rows and the problem %q", test, len(c.rows), c.problem)
		}
		f.setHook(nil)
		c.quit()
	}
}
