package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"database/sql"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/schemachange"
)

const provider = "/usr/lib/galera/libgalera_smm.so"

// testServer is a real MariaDB server with TLS. It is a Galera cluster of one node.
type testServer struct {
	dir, address string
	certificate  tls.Certificate
	root         *sql.DB
	options      []string
	process      *exec.Cmd
}

var shared struct {
	once   sync.Once
	server *testServer
	err    error
}

func TestMain(m *testing.M) {
	status := m.Run()
	if s := shared.server; s != nil {
		s.stop()
	}
	os.Exit(status)
}

// theServer returns the server that all tests share.
func theServer(t *testing.T) *testServer {
	t.Helper()
	shared.once.Do(func() {
		shared.server = &testServer{}
		shared.err = shared.server.start()
	})
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return shared.server
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func freeAddress() string {
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	defer listener.Close()
	return listener.Addr().String()
}

// newCertificate returns a certificate for an IP address that is its own authority, and its PEM with and without the key.
func newCertificate(name, ip string) (certificate tls.Certificate, public, both []byte) {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: []net.IP{net.ParseIP(ip)}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	public = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: must(x509.CreateCertificate(rand.Reader, template, template, key.Public(), key))})
	both = append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))}), public...)
	return must(tls.X509KeyPair(both, both)), public, both
}

func (s *testServer) start() error {
	s.dir, s.address = must(os.MkdirTemp("", "proxy-")), freeAddress() // the path of a socket must be short
	var public, both []byte
	s.certificate, public, both = newCertificate("test", "127.0.0.1")
	files, _ := filepath.Glob("/usr/share/m*/m*_system_tables.sql")
	if len(files) == 0 {
		return errors.New("MariaDB's system tables are missing; install mariadb-server-core")
	}
	if err := errors.Join(os.WriteFile(s.dir+"/ca.pem", public, 0o600), os.WriteFile(s.dir+"/server.pem", both, 0o600)); err != nil {
		return err
	}
	options := []string{
		"--no-defaults", "--user=root", "--datadir=" + s.dir, "--tmpdir=" + s.dir, "--innodb-buffer-pool-size=64M", "--innodb-log-file-size=32M",
		"--innodb-flush-log-at-trx-commit=0", "--innodb-file-per-table=0", "--character-set-server=utf8mb4",
	}
	install := exec.Command("/usr/sbin/mariadbd", append(options, "--bootstrap")...)
	install.Stdin = strings.NewReader("CREATE DATABASE mysql;\nUSE mysql;\nSET @auth_root_socket=NULL;\n" +
		string(must(os.ReadFile(files[0]))) + string(must(os.ReadFile(strings.TrimSuffix(files[0], ".sql")+"_data.sql"))))
	if out, err := install.CombinedOutput(); err != nil {
		return fmt.Errorf("create the system tables: %w\n%s", err, out)
	}
	_, port, _ := net.SplitHostPort(s.address)
	options = append(options, "--socket="+s.dir+"/socket", "--log-error="+s.dir+"/log", "--bind-address=127.0.0.1", "--port="+port,
		"--skip-name-resolve", "--ssl-cert="+s.dir+"/server.pem", "--ssl-key="+s.dir+"/server.pem", "--max-allowed-packet=40M",
		"--binlog-format=ROW", "--innodb-autoinc-lock-mode=2", "--max-connections=400")
	s.options = append(options, "--wsrep-on", "--wsrep-provider="+provider, "--wsrep-cluster-address=gcomm://",
		"--wsrep-node-address=127.0.0.1",
		"--wsrep-mode=STRICT_REPLICATION,DISALLOW_LOCAL_GTID", "--log-bin=binlog",
		"--wsrep-provider-options=gcache.size=64M;gmcast.listen_addr=tcp://"+freeAddress())
	s.root = must(sql.Open("mysql", "root@unix("+s.dir+"/socket)/"))
	if err := s.run(); err != nil {
		return err
	}
	for _, statement := range append(commitmark.Statements(), schemachange.Statements()...) {
		if _, err := s.root.Exec(statement); err != nil {
			return fmt.Errorf("%s: %w", statement, err)
		}
	}
	return nil
}

// run starts the server, and waits until it answers.
func (s *testServer) run() error {
	s.process = exec.Command("/usr/sbin/mariadbd", s.options...)
	s.process.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := s.process.Start(); err != nil {
		return err
	}
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		if _, err := s.root.Exec("DO 0"); err == nil {
			return nil
		} else if time.Now().After(deadline) {
			return fmt.Errorf("the server does not answer: %w\n%s", err, must(os.ReadFile(s.dir+"/log")))
		}
	}
}

func (s *testServer) stop() {
	if s.process != nil && s.process.Process != nil {
		_ = s.process.Process.Kill()
		_ = s.process.Wait()
	}
	os.RemoveAll(s.dir)
}

// exec runs statements as root.
func (s *testServer) exec(t *testing.T, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		if _, err := s.root.Exec(statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
}

// value returns the result of a query as root; "" for NULL.
func (s *testServer) value(t *testing.T, query string) string {
	t.Helper()
	var value sql.NullString
	if err := s.root.QueryRow(query).Scan(&value); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return value.String
}

// await waits until a condition holds.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !holds(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited a minute until %s", what)
		}
	}
}
