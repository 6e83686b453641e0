//go:build mariadb

package replicas

import (
	"context"
	"testing"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"holdfast/tests/mariadbtest"
)

// The reader has the account of an administrator, so only its session shows it.
func TestReaderThatDoesNotRegister(t *testing.T) {
	server := mariadbtest.Start(t)
	server.Query(t, "CREATE USER reader@localhost; GRANT ALL ON *.* TO reader@localhost")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	hasReplicas := func() bool {
		s, err := open(ctx, server.Directory+"/socket")
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		has, err := s.hasReplicas(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return has
	}
	reader, err := client.Connect(server.Directory+"/socket", "reader", "", "")
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if _, err := reader.Execute("SET @master_binlog_checksum = 'NONE', @mariadb_slave_capability = 4"); err != nil || hasReplicas() {
		t.Fatalf("a replica before the request, or %v", err)
	}
	reader.ResetSequence()
	const offset, serverID = 4, 2
	if err := reader.WritePacket([]byte{0, 0, 0, 0, mysql.COM_BINLOG_DUMP, offset, 0, 0, 0, 0, 0, serverID, 0, 0, 0}); err != nil {
		t.Fatal(err)
	}
	for !hasReplicas() { // the deadline ends the test
		time.Sleep(100 * time.Millisecond)
	}
	t.Log(server.Query(t, "SHOW STATUS LIKE 'Slaves_connected'"))
}
