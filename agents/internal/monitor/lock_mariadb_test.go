//go:build mariadb

package monitor

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/agents/internal/disk"
	"holdfast/agents/internal/process"
	"holdfast/internal/rules/fitness"
	"holdfast/internal/system/mariadb"
	"holdfast/tests/mariadbtest"
)

type lonelyNode struct{}

func (lonelyNode) Peers(context.Context) []fitness.Peer                           { return nil }
func (lonelyNode) Publish(context.Context, fitness.Verdict, fitness.Memory) error { return nil }

func TestLockOfAClient(t *testing.T) {
	server := mariadbtest.Start(t, "skip_name_resolve = 1")
	server.Query(t, `CREATE DATABASE app; CREATE TABLE app.t (id UUID PRIMARY KEY); CREATE USER shop, debezium, admin;
		GRANT ALL ON app.* TO shop; GRANT RELOAD ON *.* TO shop; GRANT ALL ON *.* TO admin;
		GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO debezium`)
	owner, err := mariadb.OwnerLogin(server.Directory + "/socket")
	if err != nil {
		t.Fatal(err)
	}
	local := &mariadb.Local{Socket: owner.Socket, PIDFile: server.Query(t, "SELECT @@pid_file"), ServerUser: owner.User}
	pid, _ := os.ReadFile(local.PIDFile) // without it, the clients fail
	client := func(ctx context.Context, user string, args ...string) *exec.Cmd {
		command := []string{"--net", "--target", strings.TrimSpace(string(pid)), "mariadb", "--no-defaults", "-Nnh127.0.0.1", "-u" + user}
		return exec.CommandContext(ctx, "nsenter", append(command, args...)...)
	}
	datadir := server.Query(t, "SELECT @@datadir")
	for _, test := range []struct {
		user                    string
		isHolder, becomesLocked bool
	}{{"debezium", true, false}, {"debezium", false, true}, {"admin", true, true}} {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		locker := client(ctx, test.user)
		input, _ := locker.StdinPipe() // Start returns these errors
		output, _ := locker.StdoutPipe()
		if err := locker.Start(); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(input, "FLUSH TABLES WITH READ LOCK; SELECT 1;")
		if _, err := output.Read([]byte{0}); err != nil {
			t.Fatalf("%s has not got the lock: %v", test.user, err)
		}
		written := make(chan error, 1)
		go func() { written <- client(ctx, "shop", "-e", "INSERT INTO app.t VALUES (UUID())").Run() }()
		m := Monitor{
			Database: local, Disk: disk.Disk{Datadir: datadir, RedoLogDir: datadir}, Clock: SystemClock{}, Node: lonelyNode{},
			BlockedThreads: func() (none process.BlockedThreads) { return none }, Nodes: 1, Memory: &fitness.Memory{},
			EndLockers: func(ctx context.Context) bool {
				users, err := local.EndLockers(ctx, func() bool { return test.isHolder })
				if err != nil || slices.Contains(users, "shop") {
					t.Errorf("%+v: ended the sessions of %q, %v", test, users, err)
				}
				return len(users) > 0
			},
		}
		var v fitness.Verdict
		for ; len(written) == 0 && v.Cause != fitness.Locked; time.Sleep(RecheckInterval) {
			if r, err := m.Query(ctx); err == nil {
				v, _ = m.Judge(ctx, r) // lonelyNode returns no error
			}
		}
		input.Close()
		_ = locker.Wait() // its session may have been ended
		if err := <-written; err != nil || (v.Cause == fitness.Locked) != test.becomesLocked {
			t.Errorf("%+v: the verdict is %+v, and the write has the error %v", test, v, err)
		}
	}
}
