package oldserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

// Position is a place between two transactions of the binary log. A GTID would not do: it names no place after the
// definition of a CREATE TABLE ... SELECT, and an old server need not keep its GTIDs in order.
type Position struct {
	File   string `json:"file"`
	Offset uint32 `json:"offset"`
	// Created is the time at which the server began the file, or 0 if it is not known. It tells the file from one of
	// another server, or from one after RESET MASTER.
	Created uint32 `json:"created"`
	Node    Node   `json:"node,omitzero"`
}

// Start is what a dump says about following its server.
type Start struct {
	Position
	Versioned string `json:"versioned"` // one of the system-versioned tables
	// IsAfter2038 means that the server has times after 2038, and so marks the current version of a row with another one.
	IsAfter2038 bool   `json:"after_2038"`
	Cluster     string `json:"cluster,omitzero"` // the UUID of an old Galera cluster
}

// Check returns an error if a cluster cannot apply the rows of the log.
func (s Start) Check(isAfter2038 bool) error {
	if s.Versioned != "" && s.IsAfter2038 != isAfter2038 {
		return fmt.Errorf("system-versioned tables such as %s cannot be followed across MariaDB 11.5, which has changed their rows; "+
			"upgrade the older side first, or move with a pause and dump without --follow", s.Versioned)
	}
	return nil
}

// String returns the position for messages.
func (p Position) String() string { return fmt.Sprintf("%s:%d", p.File, p.Offset) }

// IsBefore reports whether a position comes earlier in the log than another one. The number of a file can get more digits.
func (p Position) IsBefore(other Position) bool {
	return cmp.Or(cmp.Compare(len(p.File), len(other.File)), strings.Compare(p.File, other.File), cmp.Compare(p.Offset, other.Offset)) < 0
}

// The statements whose rows have the position of a snapshot. Outside of a transaction, that is the end of the log.
const (
	BeginSnapshot = "START TRANSACTION WITH CONSISTENT SNAPSHOT"
	PositionQuery = "SHOW SESSION STATUS LIKE 'binlog\\_snapshot\\_%'"
)

// LockStatements make the writers of some tables wait, so that tables without a snapshot have the rows of its position.
// Writers also wait while the lock does.
func LockStatements(tables []sqltext.TableName) []string {
	statements := []string{"SET lock_wait_timeout = 10"}
	var locks []string
	for _, name := range tables {
		locks = append(locks, name.Quoted()+" READ")
	}
	if len(locks) > 0 {
		statements = append(statements, "LOCK TABLES "+strings.Join(locks, ", "))
	}
	return statements
}

// ParsePosition returns the position in the rows of PositionQuery.
func ParsePosition(rows [][]string) (Position, error) {
	if len(rows) != 2 || rows[0][1] == "" {
		return Position{}, errors.New("the old server has no binary log; add log_bin to its option file, restart it, and dump again")
	}
	offset, err := strconv.ParseUint(rows[1][1], 10, 32)
	if err != nil {
		return Position{}, fmt.Errorf("read the position in the binary log: %w; run FLUSH BINARY LOGS on the old server", err)
	}
	return Position{File: rows[0][1], Offset: uint32(offset)}, nil
}

// ReadPosition returns the position of a session's snapshot, or the end of the log if it has none.
func ReadPosition(ctx context.Context, conn *mariadb.Conn) (Position, error) {
	rows, err := conn.Query(ctx, PositionQuery)
	if err != nil {
		return Position{}, fmt.Errorf("read the position of the old server: %w", err)
	}
	return ParsePosition(rows)
}
