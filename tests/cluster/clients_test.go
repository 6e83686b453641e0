//go:build lab

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/chaos/fault"
	"holdfast/chaos/figures"
	"holdfast/chaos/result"
	"holdfast/tests/clients"
)

const (
	// The results of chaos in testClients, and the table that summarizes them.
	clientsDir   = "../../build/clients"
	clientsTable = "../../build/clients.md"
	// naiveClient is the only client that may get errors: it has one connection and no timeouts.
	naiveClient = "naive"
	// clientsLimit is the wait that no example client should exceed. The table marks the faults in which one
	// does. The test does not fail, because the machine may be busy.
	clientsLimit = 2500 * time.Millisecond
	// clientsInterval is the time between two writes of each client. With their default of 10 ms, the clients
	// of chaos itself and the examples together overload the servers on a slow machine, even without a fault.
	clientsInterval = 50 * time.Millisecond
)

// testClients injects single faults and a planned move while the example clients and a naive
// client write. It writes a table with the errors and the longest wait of each client. The
// environment variable FAULTS selects other faults.
func testClients(t *testing.T) {
	faults := testFaults(fault.SingleFaults(), "database-kill database-hang power-cut planned-move")
	commands, err := clients.Compile(t.Context(), "../../packaging/clients", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	names := []string{"pymysql", "mysqlclient", "sqlalchemy", "golang", "java", naiveClient}
	options := fmt.Sprintf(" --interval %v --direct %[1]v", clientsInterval)
	for _, name := range names {
		options += fmt.Sprintf(" --client '%s=%s'", name, strings.Join(commands[name], " "))
	}
	dir, err := filepath.Abs(clientsDir)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(dir); err != nil { // from an earlier run
		t.Fatal(err)
	}
	t.Setenv("GCACHE_SIZE", smallGCache)
	f := startLab(t)
	f.prioritizeNodes(t)
	command := withHighPriority(t) + " chaos run " + strings.Join(faults, " ") + options + " --out " + dir
	if err := newChaosDir(t, f).injectFaults(t, f, command); err != nil {
		t.Errorf("chaos ended with %v", err)
	}
	all, err := result.ReadRepetitions(dir, "*")
	if err != nil {
		t.Fatal(err)
	}
	if len(all) != len(faults) {
		t.Errorf("chaos measured %d faults, want %d", len(all), len(faults))
	}
	for _, repetition := range all {
		for _, name := range names {
			if name == naiveClient {
				continue
			}
			if _, failed := figures.ClientResult(all, repetition.Name, name); failed > 0 {
				t.Errorf("%s: the client %s got %d errors", repetition.Name, name, failed)
			}
		}
	}
	table := describeClientsTest(t, dir) + "\n" + figures.Clients(all, names, naiveClient, clientsLimit)
	if err := os.WriteFile(clientsTable, []byte(table), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Log(table)
}

// describeClientsTest returns the text above the table: the relevant settings of the lab, and when and
// with which versions chaos wrote the results in dir.
func describeClientsTest(t *testing.T, dir string) string {
	t.Helper()
	run, err := result.ReadHead(dir)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("All nodes shared one machine. So that they delay each other less, the running servers, Pacemaker and the clients\n"+
		"had a higher priority than a node that boots, and the servers had `GCACHE_SIZE=%s`.\n%s\n",
		smallGCache, figures.MeasuredWith(run.Started, run.Versions))
}
