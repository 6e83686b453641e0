package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"holdfast/agents/internal/admission"
	"holdfast/agents/ipaddr2/plan"
)

// readSessions returns the sessions of TCP clients with their transactions.
func (a *agent) readSessions(ctx context.Context) ([]plan.Session, error) {
	conn, err := a.admission.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	// The transactions come first: a session that is idle after its transaction has ended has also answered the
	// COMMIT. The table INNODB_TRX is not used, because InnoDB refreshes it only after 0.1 s without a reader.
	rows, err := conn.Query("SHOW ENGINE INNODB STATUS")
	if err != nil {
		return nil, fmt.Errorf("list the transactions: %w", err)
	}
	var status strings.Builder
	for _, row := range rows {
		status.WriteString(row[len(row)-1])
	}
	processes, err := conn.Query("SHOW PROCESSLIST")
	if err != nil {
		return nil, fmt.Errorf("list the sessions: %w", err)
	}
	return parseSessions(processes, status.String()), nil
}

// parseSessions returns the sessions of TCP clients in the results of SHOW PROCESSLIST and SHOW ENGINE INNODB STATUS.
func parseSessions(processes [][]string, status string) []plan.Session {
	const id, host, command, seconds, state = 0, 2, 4, 5, 6 // columns
	transactions := parseTransactions(status)
	// InnoDB omits transactions from a status of more than 1 MiB. Then each session may have one.
	isTruncated := strings.Contains(status, "... truncated...\n")
	var sessions []plan.Session
	for _, row := range processes {
		if len(row) <= state {
			continue
		}
		client, isTCP := admission.ParseClient(row[host])
		if !isTCP {
			continue
		}
		s := plan.Session{
			Client:   client,
			Running:  row[command] != "Sleep" && row[command] != "Binlog Dump",
			IsUnused: row[command] == "Sleep" && row[seconds] != "0",
			Killed:   row[command] == "Killed" && !strings.EqualFold(row[state], "commit"),
		}
		s.ID, _ = strconv.ParseUint(row[id], 10, 64)
		s.Transaction, s.InTransaction = transactions[s.ID]
		s.InTransaction = s.InTransaction || isTruncated
		sessions = append(sessions, s)
	}
	return sessions
}

// parseTransactions returns the IDs of the active transactions in InnoDB's status, by the ID of their session. A
// transaction that has only read has the ID 0.
func parseTransactions(status string) map[uint64]uint64 {
	transactions := map[uint64]uint64{}
	for _, entry := range strings.Split(status, "\n---TRANSACTION ")[1:] {
		id, rest, _ := strings.Cut(entry, ", ")
		_, thread, _ := strings.Cut(rest, "\nMariaDB thread id ")
		thread, _, _ = strings.Cut(thread, ",")
		if session, err := strconv.ParseUint(thread, 10, 64); err == nil && strings.HasPrefix(rest, "ACTIVE") {
			transactions[session], _ = strconv.ParseUint(id, 10, 64)
		}
	}
	return transactions
}
