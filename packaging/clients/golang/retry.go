package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// ErrCommitUnknown means that the result of COMMIT is unknown: read the data to find out whether they
// were written.
var ErrCommitUnknown = errors.New("the result of COMMIT is unknown")

// Open returns a pool whose connections notice a failover. It replaces the timeouts in config. If
// a query can take longer than the read timeout of 2 s, increase this timeout below.
func Open(config *mysql.Config) (*sql.DB, error) {
	config.Timeout, config.ReadTimeout, config.WriteTimeout = time.Second, 2*time.Second, 2*time.Second
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}
	db := sql.OpenDB(connector)
	db.SetConnMaxLifetime(5 * time.Minute)
	return db, nil
}

// Transaction runs work and COMMIT. After a failover, or a conflict with another transaction, it
// runs the whole transaction again, until ctx ends; so ctx needs a deadline. Set repeatable to false
// if the transaction must not be committed twice, such as a payment: it is then not repeated if the
// result of COMMIT is unknown, which is an ErrCommitUnknown.
func Transaction(ctx context.Context, db *sql.DB, repeatable bool, work func(*sql.Tx) error) error {
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		committing, err := attempt(ctx, db, work)
		switch {
		case err == nil:
			return nil
		case committing && !isNotCommitted(err) && !repeatable:
			return fmt.Errorf("%w: %w", ErrCommitUnknown, err)
		case !isNotCommitted(err) && !isLost(err):
			return err
		}
		select {
		case <-time.After(pause/2 + rand.N(pause/2)):
		case <-ctx.Done():
			return err
		}
	}
}

// attempt runs the transaction once. It returns whether COMMIT was sent. After an error, it closes
// the connection, because the next one may reach a better node.
func attempt(ctx context.Context, db *sql.DB, work func(*sql.Tx) error) (committing bool, err error) {
	conn, err := db.Conn(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	if committing, err = workAndCommit(ctx, conn, work); err != nil {
		_ = conn.Raw(func(any) error { return driver.ErrBadConn })
	}
	return committing, err
}

// workAndCommit runs the transaction on a connection. It returns whether COMMIT was sent.
func workAndCommit(ctx context.Context, conn *sql.Conn, work func(*sql.Tx) error) (committing bool, err error) {
	tx, err := conn.BeginTx(ctx, nil)
	if err != nil {
		return false, err
	}
	defer func() { _ = tx.Rollback() }() // also if work panics; after COMMIT, it does nothing
	if err := work(tx); err != nil {
		return false, err
	}
	return true, tx.Commit()
}

// isNotCommitted reports whether the server has not committed the transaction: it refused the login
// or a statement, or rolled the transaction back. After any other error of COMMIT, the server may have
// committed.
func isNotCommitted(err error) bool {
	var server *mysql.MySQLError
	return errors.As(err, &server) && slices.Contains([]uint16{1020, 1021, 1040, 1047, 1114, 1205, 1213, 1290, 1836}, server.Number)
}

// isLost reports whether the connection has ended, or ends.
func isLost(err error) bool {
	if server, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return slices.Contains([]uint16{1053, 1158, 1159, 1160, 1161, 1180, 1927}, server.Number)
	}
	// The driver does not export its error for a login or a COMMIT that it could not send.
	isNotSent := strings.HasSuffix(err.Error(), "bad connection")
	var network net.Error
	return isNotSent || errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn) || errors.As(err, &network)
}
