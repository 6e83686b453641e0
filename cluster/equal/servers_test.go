//go:build mariadb

package equal

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"holdfast/cib"
	"holdfast/internal/base/clock"
	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/vote"
	"holdfast/tests/executable"
)

// TestMain is also the wsrep_notify_cmd of the servers.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "notify" {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if args := os.Args[3:]; strings.Contains(strings.Join(args, " "), "--primary") {
			fmt.Fprintln(os.Stderr, "notify:", vote.EndAtView(ctx, os.Args[2], args))
		}
		return
	}
	m.Run()
}

// onlyIST is a method of state transfer for servers that begin with a copy of the data, and so need only an IST.
const onlyIST = `#!/bin/sh
while [ $# -gt 0 ]; do case $1 in --role) role=$2;; --gtid) gtid=$2;; esac; shift; done
if [ $role = donor ]; then sleep 0.5; echo "done $gtid"; exit; fi
echo "ready 127.0.0.1:1"; sleep 1; awk '/^uuid/ { u = $2 } /^seqno/ { print u ":" $2, 0 }' "$(dirname "$0")/base/grastate.dat"
`

// servers is a Galera cluster on loopback, with the services of its nodes, and with a map for the CIB.
type servers struct {
	*testing.T
	Cluster
	dir        string
	names      []string
	nodes      map[string]*Node
	running    map[string]*exec.Cmd
	services   map[string]*Service
	options    []string // of each server
	isAltering atomic.Bool

	lock       sync.Mutex
	attributes cib.Values
}

func freePort(t *testing.T) int {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr).Port
}

func startServers(t *testing.T, options ...string) *servers {
	t.Helper()
	dir, err := os.MkdirTemp("", "equal") // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &servers{
		T: t, dir: dir, names: []string{"db1", "db2", "db3"}, attributes: cib.Values{}, options: options,
		nodes: map[string]*Node{}, running: map[string]*exec.Cmd{}, services: map[string]*Service{},
	}
	s.Cluster = Cluster{Send: s.send, Pacemaker: s, Say: func(message string) { t.Log(message) }, WhyNoRestart: func() string { return "" }}
	s.Restart = func(context.Context, string) error { return context.Canceled } // the lab has state transfers
	executable.Write(t, dir+"/wsrep_sst_test", onlyIST)
	s.shell("mariadb-install-db --no-defaults --user=root --skip-test-db --innodb-log-file-size=16M --datadir=$PWD/base")
	t.Cleanup(func() {
		for _, process := range s.running {
			_ = process.Process.Kill() // it may have ended
			_ = process.Wait()
		}
	})
	first := freePort(t)
	s.start("db1", first, "")
	s.sql("db1", "CREATE DATABASE app", "CREATE USER app", "GRANT ALL ON app.* TO app")
	s.stop("db1")
	s.shell("rm -r base; mv db1/data base; rm -r base/galera.cache db1")
	s.start("db1", first, "")
	for _, name := range s.names[1:] {
		s.start(name, freePort(t), fmt.Sprint("127.0.0.1:", first))
	}
	return s
}

func (s *servers) shell(script string) {
	s.Helper()
	command := exec.Command("sh", "-ec", script)
	command.Dir = s.dir
	if out, err := command.CombinedOutput(); err != nil {
		s.Fatalf("%s: %v\n%s", script, err, out)
	}
}

func (s *servers) start(name string, port int, peer string) {
	s.Helper()
	s.shell("mkdir -p " + name + "/tmp; cp -a base " + name + "/data")
	dir := filepath.Join(s.dir, name)
	s.nodes[name] = &Node{
		Socket: func() string { return dir + "/socket" }, NoteFile: dir + "/note", NotifyCommand: os.Args[0] + " notify " + dir + "/note",
		ReadLog: func(context.Context) (string, error) {
			text, err := os.ReadFile(dir + "/log.err")
			return string(text), err
		},
	}
	process := exec.Command("/usr/sbin/mariadbd", "--no-defaults", "--user=root", "--datadir="+dir+"/data", "--socket="+dir+"/socket",
		"--log-error="+dir+"/log.err", "--tmpdir="+dir+"/tmp", "--bind-address=127.0.0.1", fmt.Sprint("--port=", freePort(s.T)),
		"--innodb-log-file-size=16M", "--innodb-buffer-pool-size=64M", "--innodb-flush-log-at-trx-commit=0", "--character-set-server=utf8mb4",
		"--log-bin="+dir+"/binlog", "--binlog-format=ROW", "--log-slave-updates", "--log-bin-trust-function-creators", "--innodb-autoinc-lock-mode=2",
		"--wsrep-on", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-cluster-address=gcomm://"+peer, "--wsrep-sst-method=test",
		"--wsrep-node-name="+name, fmt.Sprint("--wsrep-node-address=127.0.0.1:", port), "--wsrep-notify-cmd="+s.nodes[name].NotifyCommand,
		fmt.Sprintf("--wsrep-provider-options=gcache.size=32M; evs.suspect_timeout=PT30S; evs.inactive_timeout=PT60S;"+
			" gmcast.listen_addr=tcp://127.0.0.1:%d; ist.recv_addr=127.0.0.1:%d", port, freePort(s.T)))
	process.Args = append(process.Args, s.options...)
	process.Env = append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"))
	process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := process.Start(); err != nil {
		s.Fatal(err)
	}
	s.running[name] = process
	s.await(name+" is synced", func() bool { return s.nodes[name].Answer(s.Context(), Request{Do: "pulse"}).Pulse.IsSynced })
}

func (s *servers) stop(name string) {
	_ = s.running[name].Process.Signal(syscall.SIGTERM) // it may have ended
	_ = s.running[name].Wait()
	delete(s.running, name)
}

// serve runs the services, with five rounds in a second. The first node with a pulse is the holder.
func (s *servers) serve() {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	s.Cleanup(func() { cancel(); all.Wait() })
	for name, node := range s.nodes {
		service := NewService(name, node, s.Cluster)
		service.Patience, service.ComparedFile = 3*time.Second, filepath.Join(s.dir, name, "compared")
		s.services[name] = service
		all.Go(func() { service.Run(ctx) })
	}
	all.Go(func() {
		for clock.Sleep(ctx, 200*time.Millisecond) == nil {
			r := equality.Round{Time: time.Now(), Nodes: s.names, Pulses: map[string]equality.Pulse{}}
			for name, node := range s.nodes {
				_ = node.withSession(ctx, func(conn *mariadb.Conn) error { // then it has no pulse
					p, err := readPulse(ctx, conn)
					if err == nil {
						p.IsAltering = s.isAltering.Load() && name == "db3"
						r.Pulses[name] = p
						r.Holder = min(name, cmp.Or(r.Holder, name))
					}
					return err
				})
			}
			records, _ := s.Records(ctx) // it is a map
			r.Differing = len(records)
			for _, service := range s.services {
				service.Offer(r)
			}
		}
	})
}

func (s *servers) send(ctx context.Context, node string, r Request) (a Answer, err error) {
	var received Request
	question, _ := json.Marshal(r)
	if err := json.Unmarshal(question, &received); err != nil {
		return a, err
	}
	answer, _ := json.Marshal(s.nodes[node].Answer(ctx, received))
	return a, json.Unmarshal(answer, &a)
}

func (s *servers) Permanent(context.Context) (cib.Values, error) {
	s.lock.Lock()
	defer s.lock.Unlock()
	all := cib.Values{}
	for node, values := range s.attributes {
		all[node] = maps.Clone(values)
	}
	return all, nil
}

func (s *servers) SetPermanent(_ context.Context, changes ...nodestate.Change) error {
	s.lock.Lock()
	defer s.lock.Unlock()
	for _, c := range changes {
		if s.attributes[c.Node] == nil {
			s.attributes[c.Node] = map[string]string{}
		}
		s.attributes[c.Node][c.Name] = c.Value
	}
	return nil
}

func (s *servers) DeletePermanent(ctx context.Context, node, name string) error {
	return s.SetPermanent(ctx, nodestate.Change{Node: node, Name: name})
}

func (s *servers) attribute(node, name string) string {
	all, _ := s.Permanent(s.Context())
	return all[node][name]
}

// try runs statements in a new session of an account, and returns the words of their rows.
func (s *servers) try(node, user string, statements ...string) (string, error) {
	conn, err := mariadb.Login{Socket: s.nodes[node].Socket(), User: user}.Connect(s.Context())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	_ = conn.Exec(s.Context(), "SET wsrep_sync_wait = 15", "USE app") // the first session creates it
	rows, err := conn.Query(s.Context(), statements...)
	return strings.Join(slices.Concat(rows...), " "), err
}

func (s *servers) sql(node string, statements ...string) string {
	s.Helper()
	out, err := s.try(node, "root", statements...)
	if err != nil {
		s.Fatalf("%s: %v, for %q", node, err, statements)
	}
	return out
}

func (s *servers) await(state string, isReached func() bool) {
	s.Helper()
	for deadline := time.Now().Add(2 * time.Minute); !isReached(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			log, _ := s.nodes["db1"].ReadLog(s.Context())
			s.Fatalf("waited in vain until %s; the log of db1 ends with:\n%s", state, log[max(0, len(log)-3000):])
		}
	}
}

// awaitOn waits until a query has a result on some nodes; on all, if none is given.
func (s *servers) awaitOn(query, want string, nodes ...string) {
	s.Helper()
	if nodes == nil {
		nodes = s.names
	}
	for _, node := range nodes {
		s.await(fmt.Sprintf("%s gives %q on %s", query, want, node), func() bool {
			got, err := s.try(node, "root", query)
			return err == nil && got == want
		})
	}
}

// settle waits until a holder has compared all that has happened.
func (s *servers) settle(holder string) {
	s.Helper()
	began := time.Now()
	s.await("nothing is left to compare", func() bool {
		h := s.services[holder].past()
		h.Last.Time = h.Last.Time.Add(time.Minute)
		return time.Since(began) > time.Second && !h.IsComparisonDue()
	})
}
