package concurrent

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/movesignal"
	"holdfast/tests/executable"
)

const (
	user     = "app"
	password = "secret"
	patience = 2 * time.Minute
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// freeAddress has a random IP of loopback. Clients connect from 127.0.0.1, so none takes the port before its server starts.
func freeAddress() string {
	var b [2]byte
	rand.Read(b[:])
	listener := must(net.Listen("tcp", fmt.Sprintf("127.1.%d.%d:0", b[0], b[1]|1)))
	defer listener.Close()
	return listener.Addr().String()
}

// process is a program that ends with its test.
type process struct {
	*exec.Cmd
	log   string
	ended chan struct{}
}

func start(t *testing.T, log, program string, arguments ...string) *process {
	t.Helper()
	p := &process{Cmd: exec.Command(program, arguments...), log: log, ended: make(chan struct{})}
	file := must(os.Create(log))
	defer file.Close()
	p.Stdout, p.Stderr, p.SysProcAttr = file, file, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.Wait() // a signal ends it
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = p.Process.Kill() // it may have ended
		<-p.ended
	})
	return p
}

func (p *process) output() string { return string(must(os.ReadFile(p.log))) }

func (p *process) lastOutput() string {
	output := p.output()
	return output[max(0, len(output)-4000):]
}

// await waits until a condition holds, as long as the process runs.
func (p *process) await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); {
		select {
		case <-p.ended:
			t.Fatalf("%s has ended before %s:\n%s", p.Path, what, p.lastOutput())
		case now := <-time.After(5 * time.Millisecond):
			if now.After(deadline) {
				t.Fatalf("waited %s until %s:\n%s", patience, what, p.lastOutput())
			}
		}
	}
}

type node struct {
	*process
	name, address string
	root          *sql.DB
}

func (n *node) exec(t *testing.T, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		if _, err := n.root.Exec(statement); err != nil {
			t.Fatalf("%s: %s: %v\n%s", n.name, statement, err, n.lastOutput())
		}
	}
}

// has reports whether a query has this result now.
func (n *node) has(query, expected string) bool {
	var value string
	return n.root.QueryRow(query).Scan(&value) == nil && value == expected
}

func (n *node) hasStatus(name, expected string) bool {
	return n.has("SELECT variable_value FROM information_schema.global_status WHERE variable_name = '"+name+"'", expected)
}

func (n *node) catchUp(t *testing.T) {
	t.Helper()
	n.exec(t, "SET STATEMENT wsrep_sync_wait = 1 FOR SELECT 1")
}

type cluster struct {
	dir   string
	nodes [2]*node
}

// stateTransfer copies db1 to db2. MariaDB's own scripts are not in mariadb-server-core.
const stateTransfer = `#!/bin/sh -e
cd "$(dirname "$0")"
case "$*" in *"--role joiner"*) echo "ready nowhere"; exec cat position ;; esac
echo "flush tables"
until grep -qs : db1/tables_flushed; do sleep 0.05; done
cp -r db1/mysql db1/ibdata1 db1/ib_logfile0 db1/aria_log* db2
echo continue
cat db1/tables_flushed >position
echo "done $(cat db1/tables_flushed)"
`

func startCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{dir: must(os.MkdirTemp("", "concurrent-"))} // the path of a socket must be short
	t.Cleanup(func() { os.RemoveAll(c.dir) })
	c.writeCredentials(t)
	executable.Write(t, c.dir+"/wsrep_sst_copy", stateTransfer)
	err := errors.Join(os.Mkdir(c.dir+"/db1", 0o700), os.Mkdir(c.dir+"/db2", 0o700), syscall.Mkfifo(c.dir+"/position", 0o600))
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", c.dir+":"+os.Getenv("PATH"))
	scripts, _ := filepath.Glob("/usr/share/m*/m*_system_tables.sql")
	if len(scripts) == 0 {
		t.Fatal("MariaDB's system tables are missing; install mariadb-server-core")
	}
	options := func(dir string, more ...string) []string {
		return append([]string{
			"--no-defaults", "--user=root", "--datadir=" + dir, "--tmpdir=" + dir, "--innodb-buffer-pool-size=32M",
			"--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0", "--debug-no-sync",
			"--innodb-undo-tablespaces=0", // the default of MariaDB 11.8 has files that stateTransfer does not copy
		}, more...)
	}
	install := exec.Command("/usr/sbin/mariadbd", options(c.dir+"/db1", "--bootstrap")...)
	install.Stdin = strings.NewReader("CREATE DATABASE mysql;\nUSE mysql;\nSET @auth_root_socket=NULL;\n" +
		string(must(os.ReadFile(scripts[0]))) + string(must(os.ReadFile(strings.TrimSuffix(scripts[0], ".sql")+"_data.sql"))))
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("create the system tables: %v\n%s", err, out)
	}
	first := ""
	for i := range c.nodes {
		n, group := &node{name: fmt.Sprint("db", i+1), address: freeAddress()}, freeAddress()
		dir := c.dir + "/" + n.name
		host, port, _ := net.SplitHostPort(n.address)
		n.process = start(t, dir+".log", "/usr/sbin/mariadbd", options(dir,
			"--socket="+dir+"/socket", "--bind-address="+host, "--port="+port, "--skip-name-resolve",
			"--ssl-cert="+c.dir+"/server.pem", "--ssl-key="+c.dir+"/server.pem", "--binlog-format=ROW", "--innodb-autoinc-lock-mode=2",
			// Without binary logs, MariaDB 10.11 replicates the rows of a statement that has failed after its trigger has run.
			"--log-bin=binlog", "--log-slave-updates", "--log-bin-trust-function-creators", "--wsrep-slave-threads=4",
			"--wsrep-on", "--wsrep-provider=/usr/lib/galera/libgalera_smm.so", "--wsrep-mode=STRICT_REPLICATION,DISALLOW_LOCAL_GTID",
			"--wsrep-node-name="+n.name, "--wsrep-node-address="+group, "--wsrep-cluster-address=gcomm://"+first,
			"--wsrep-sst-method=copy",
			// A busy machine must not split the cluster.
			"--wsrep-provider-options=gcache.size=16M;evs.suspect_timeout=PT2M;evs.inactive_timeout=PT3M;evs.install_timeout=PT2M;"+
				"gmcast.peer_timeout=PT2M;pc.wait_prim_timeout=PT3M;repl.causal_read_timeout=PT3M;"+
				"ist.recv_addr="+freeAddress()+";gmcast.listen_addr=tcp://"+group)...)
		n.root = must(sql.Open("mysql", "root@unix("+dir+"/socket)/?parseTime=true"))
		t.Cleanup(func() { n.root.Close() })
		n.await(t, n.name+" is synced", func() bool { return n.hasStatus("wsrep_local_state_comment", "Synced") })
		n.exec(t, movesignal.Serving().Statement())
		c.nodes[i], first = n, group
	}
	c.nodes[0].exec(t, commitmark.Statements()...)
	c.nodes[0].exec(t, "CREATE USER "+user+" IDENTIFIED BY '"+password+"'", "GRANT ALL ON `shop%`.* TO "+user)
	return c
}

// writeCredentials writes a certificate for the floating IP that is its own authority, and the file of the account.
func (c *cluster) writeCredentials(t *testing.T) {
	t.Helper()
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	template.Subject.CommonName = "test"
	encode := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	public := encode("CERTIFICATE", must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)))
	for name, text := range map[string]string{
		"ca.pem":     public,
		"server.pem": encode("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key))) + public,
		"app.cnf":    "[client]\nuser=" + user + "\npassword=" + password + "\n",
	} {
		if err := os.WriteFile(c.dir+"/"+name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// buildProxy returns a function that waits for the program, so that a cluster can start meanwhile.
func buildProxy(t *testing.T) func() (string, error) {
	t.Helper()
	built := t.TempDir() + "/holdfast-proxy"
	build := sync.OnceValues(func() (string, error) {
		program := cmp.Or(os.Getenv("PROXY"), built)
		if program != built {
			return program, nil
		}
		command := exec.Command("go", "build", "-buildvcs=false", "-o", built, "holdfast/proxy")
		command.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := command.CombinedOutput(); err != nil {
			return "", fmt.Errorf("build the proxy: %w\n%s", err, out)
		}
		return built, nil
	})
	go build() //nolint:errcheck // the next call has the error
	t.Cleanup(func() { _, _ = build() })
	return build
}

type proxy struct {
	*process
	address, metrics string
}

func (c *cluster) startProxy(t *testing.T, program, floatingIP string) *proxy {
	t.Helper()
	p := &proxy{address: freeAddress(), metrics: freeAddress()}
	p.process = start(t, c.dir+"/proxy.log", program, "serve", "--cluster", floatingIP, "--listen", p.address, "--metrics", p.metrics,
		"--ca", c.dir+"/ca.pem", "--account", c.dir+"/app.cnf", "--give-up-after", patience.String())
	p.await(t, "the proxy serves", func() bool { return strings.Contains(p.output(), "accepting clients") })
	return p
}

// count returns the sum of the series that match a pattern, which has no prefix.
func (p *proxy) count(pattern string) (sum int) {
	response := must(http.Get("http://" + p.metrics + "/metrics"))
	defer response.Body.Close()
	series := regexp.MustCompile(`(?m)^holdfast_proxy_` + pattern + `.* (\d+)$`)
	for _, match := range series.FindAllSubmatch(must(io.ReadAll(response.Body)), -1) {
		sum += must(strconv.Atoi(string(match[1])))
	}
	return sum
}
