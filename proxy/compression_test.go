package main

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	gomysql "github.com/go-sql-driver/mysql"
)

// counted counts the bytes that a client writes.
type counted struct {
	net.Conn
	written *atomic.Int64
}

func (c counted) Write(p []byte) (int, error) {
	c.written.Add(int64(len(p)))
	return c.Conn.Write(p)
}

func TestGoDriverCompresses(t *testing.T) {
	for _, tls := range []string{"false", "skip-verify"} {
		t.Run("tls="+tls, func(t *testing.T) {
			f := startProxy(t)
			var written atomic.Int64
			// The driver sends a value above a third of that size by a command without an answer.
			const options = "?compress=true&maxAllowedPacket=20000000&tls="
			config := must(gomysql.ParseDSN(f.name + ":" + password + "@/" + f.name + options + tls))
			config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
				socket, err := net.Dial("unix", f.dir+"/socket")
				return counted{socket, &written}, err
			}
			db := sql.OpenDB(must(gomysql.NewConnector(config)))
			defer db.Close()
			c := must(db.Conn(t.Context()))
			defer c.Close()
			value := func(query string, arguments ...any) (result string) {
				if err := c.QueryRowContext(t.Context(), query, arguments...).Scan(&result); err != nil {
					t.Fatalf("%.40s: %v", query, err)
				}
				return result
			}
			long := strings.Repeat("x", 17_000_000)
			f.expect("two chunks each way", fmt.Sprint(value("SELECT '"+long+"' x") == long), "true")
			f.expect("long data", value("SELECT LENGTH(?) + ?", long[:8_000_000], 1), "8000001")
			if written.Load() > 1_000_000 {
				t.Errorf("the driver has written %d bytes, so it has not compressed", written.Load())
			}
			must(c.ExecContext(t.Context(), "BEGIN"))
			must(c.ExecContext(t.Context(), "UPDATE counter SET n = n + ? WHERE id = 1", 5))
			f.failOver()
			must(c.ExecContext(t.Context(), "COMMIT"))
			gomysql.RegisterReaderHandler(f.name, func() io.Reader { return strings.NewReader(strings.Repeat("7\n", 20_000)) })
			defer gomysql.DeregisterReaderHandler(f.name)
			must(c.ExecContext(t.Context(), "LOAD DATA LOCAL INFILE 'Reader::"+f.name+"' INTO TABLE t (v)"))
			f.expect("the data", value("SELECT CONCAT(SUM(v), ' ', (SELECT SUM(n) FROM counter)) FROM t"), "140000 5")
		})
	}
}

func TestMariaDBClientCompresses(t *testing.T) {
	f := startProxy(t)
	f.writeFile("rows", strings.Repeat("7\n", 20_000))
	client := exec.CommandContext(t.Context(), "mariadb", "--defaults-file="+f.dir+"/"+f.name+".cnf", "--socket="+f.dir+"/socket",
		"--compress", "--local-infile", "--skip-reconnect", "--batch", "--skip-column-names", f.name)
	long := strings.Repeat("x", 300_000)
	client.Stdin = strings.NewReader("status\nLOAD DATA LOCAL INFILE '" + f.dir + "/rows' INTO TABLE t (v);\n" +
		"SELECT SUM(v) FROM t;\nSELECT '" + long + "' x;\nSELECT seq FROM seq_1_to_50000;\n")
	out, err := client.CombinedOutput()
	for _, expected := range []string{"Compressed", "\n140000\n" + long + "\n1\n", "\n50000\n"} {
		if err != nil || !strings.Contains(string(out), expected) {
			t.Fatalf("the output lacks %.20q: %v\n%.2000s", expected, err, out)
		}
	}
}
