package main

import (
	"net/netip"
	"slices"
	"testing"

	"holdfast/agents/ipaddr2/plan"
)

func TestParseSessions(t *testing.T) {
	row := func(id, host, command, state string) []string {
		return []string{id, "app", host, "", command, "0", state, "", "0.000"}
	}
	processes := [][]string{
		row("1", "", "Sleep", "wsrep applier idle"),
		row("2", "localhost", "Query", "starting"),
		row("3", "192.0.2.7:40000", "Sleep", ""),
		row("4", "2001:db8::7:40000", "Query", "Updating"),
		row("5", "web1.example.org:40000", "Killed", "Rollback"),
		row("6", "192.0.2.7:40001", "Killed", "Commit"),
		row("7", "192.0.2.7:40002", "Binlog Dump", ""),
	}
	const status = `LATEST DETECTED DEADLOCK
TRANSACTION 9, ACTIVE 1 sec
MariaDB thread id 7, OS thread handle 1, query id 1
LIST OF TRANSACTIONS FOR EACH SESSION:
---TRANSACTION (0x7f01), not started
0 lock struct(s), heap size 1128, 0 row lock(s)
---TRANSACTION (0x7f02), ACTIVE 2 sec
0 lock struct(s), heap size 1128, 0 row lock(s)
MariaDB thread id 3, OS thread handle 1, query id 2
---TRANSACTION 42, ACTIVE 0 sec starting index read
MariaDB thread id 4, OS thread handle 1, query id 3
`
	at := netip.MustParseAddrPort
	want := []plan.Session{
		{ID: 3, Client: at("192.0.2.7:40000"), InTransaction: true},
		{ID: 4, Client: at("[2001:db8::7]:40000"), Running: true, InTransaction: true, Transaction: 42},
		{ID: 5, Client: netip.AddrPortFrom(netip.Addr{}, 40000), Running: true, Killed: true},
		{ID: 6, Client: at("192.0.2.7:40001"), Running: true},
		{ID: 7, Client: at("192.0.2.7:40002")},
	}
	if got := parseSessions(processes, status); !slices.Equal(got, want) {
		t.Errorf("got\n%+v, want\n%+v", got, want)
	}
	for _, s := range parseSessions(processes, "TRANSACTIONS\n... truncated...\n") {
		if !s.InTransaction {
			t.Errorf("with a truncated status, the session %d has no transaction", s.ID)
		}
	}
}
