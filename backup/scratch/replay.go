package scratch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"holdfast/backup/server"
	"holdfast/internal/system/mariadb"
)

// StatementError is a statement of a binary log that the server has refused.
type StatementError struct {
	File    string
	Offset  int64  // of the transaction
	Message string // the error of the server, in one line
	code    int
}

func (e *StatementError) Error() string {
	return fmt.Sprintf("the transaction at byte %d of %s failed: %s", e.Offset, e.File, e.Message)
}

// Replay applies whole binary logs in order. After each one it calls onFile, which may be nil, with the
// number of the files that are done. If the server refuses a statement, the error is a *StatementError,
// and the data are those after the transaction before it.
//
// The replication thread of the server applies the logs. The output of mariadb-binlog lacks the user who
// has sent a statement, so CURRENT_USER and the admin of a new role would be wrong, and a client may grant
// only its own roles.
func (s *Server) Replay(ctx context.Context, files []string, onFile func(done int)) error {
	err := s.WithSession(ctx, func(session *mariadb.Conn) error { return s.replay(ctx, session, files, onFile) })
	if err == nil {
		err = s.rebuildMovedTables(ctx)
	}
	if refused := (*StatementError)(nil); err == nil || errors.As(err, &refused) {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	select {
	case <-s.gone:
		err = s.endError(ctx)
	case <-time.After(time.Second): // a server that crashes closes its connections before it has ended
	}
	return fmt.Errorf("replay the binary logs: %w", err)
}

// player applies binary logs. It has one session for all of them, because they can remove the login.
type player struct {
	session *mariadb.Conn
	datadir string
	file    string // the binary log that is being applied
	columns columnCounts
}

// replay is Replay, without the cause of a lost connection.
func (s *Server) replay(ctx context.Context, session *mariadb.Conn, files []string, onFile func(done int)) error {
	p := player{session: session, datadir: s.datadir, columns: columnCounts{}}
	err := p.session.Exec(ctx, "SET @position = @@gtid_slave_pos")
	for i := 0; i < len(files) && err == nil; i++ {
		p.file = files[i]
		if err = p.applyFile(ctx); err == nil && onFile != nil {
			onFile(i + 1)
		}
	}
	if err == nil {
		s.Shortfalls, err = p.compareColumns(ctx)
	}
	return cmp.Or(err, p.session.Exec(ctx, "SET GLOBAL gtid_slave_pos = @position"), p.session.Exec(ctx, adoptRoles()...), p.session.Exec(ctx, loginStatements()...))
}

// adoptRoles returns statements that make root the admin of each new role that has none, and that no user could therefore grant. A
// node that applies CREATE ROLE for another node logs it without the user.
func adoptRoles() []string {
	return []string{
		"REPLACE INTO mysql.roles_mapping SELECT g.Host, g.User, m.Role, 'Y' FROM mysql.roles_mapping AS m, mysql.global_priv AS g" +
			" WHERE m.Host = '' AND m.User = '' AND g.Host = 'localhost' AND g.User = 'root'",
		"DELETE FROM mysql.roles_mapping WHERE Host = '' AND User = ''",
	}
}

// The replication connection of a replay, and its files in datadir.
const (
	connection = "'holdfast'"
	relayBase  = ownPrefix + "relay" // the server appends the name of the connection
	relayLog   = relayBase + "-holdfast.000001"
	relayIndex = relayBase + "-holdfast.index"
)

// applyFile applies p.file.
func (p player) applyFile(ctx context.Context) error {
	file, err := os.Open(p.file)
	if err != nil {
		return err
	}
	defer file.Close()
	log, err := newLogReader(file, p.columns)
	if err != nil {
		return fmt.Errorf("read %s: %w", p.file, err)
	}
	for {
		var r relay
		err := p.create(relayLog, func(output *os.File) (err error) {
			r, err = log.writeRelay(output)
			return err
		})
		if err != nil {
			return fmt.Errorf("copy transactions from %s: %w", p.file, err)
		}
		if len(r.starts) > 0 {
			err = p.applyRelay(ctx, r)
		}
		if err == nil && r.next != nil {
			err = p.applyEventStatement(ctx, r.next)
		}
		if err != nil || len(r.starts) == 0 && r.next == nil {
			return err
		}
	}
}

// create writes a new file for the server into datadir.
func (p player) create(name string, write func(*os.File) error) error {
	path := filepath.Join(p.datadir, name)
	account, err := server.Account()
	if err := cmp.Or(err, os.RemoveAll(path)); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(write(file), file.Chown(int(account.Uid), int(account.Gid)), file.Close())
}

// applyRelay applies the relay log. The thread that would connect to a primary is never started.
func (p player) applyRelay(ctx context.Context, r relay) error {
	err := p.create(relayIndex, func(index *os.File) error {
		_, err := index.WriteString("./" + relayLog + "\n")
		return err
	})
	if err == nil {
		err = p.session.Exec(ctx, "CHANGE MASTER "+connection+" TO MASTER_HOST = 'none.invalid', MASTER_USE_GTID = no, RELAY_LOG_FILE = '"+relayLog+"', RELAY_LOG_POS = 4")
	}
	if err != nil {
		return err
	}
	for {
		err = p.runThread(ctx, r)
		if refused := (*StatementError)(nil); errors.As(err, &refused) {
			if p.installPlugin(ctx, refused) {
				continue
			}
			if err = p.repeatWithSetting(ctx, r, refused); err == nil && refused.Offset < r.starts[len(r.starts)-1].inLog {
				continue
			}
		}
		return cmp.Or(err, p.session.Exec(ctx, "STOP SLAVE "+connection, "RESET SLAVE "+connection+" ALL"))
	}
}

// runThread starts the replication thread, and waits until it has applied the rest of the relay log.
func (p player) runThread(ctx context.Context, r relay) error {
	err := p.session.Exec(ctx, fmt.Sprintf("START SLAVE %s SQL_THREAD UNTIL RELAY_LOG_FILE = '%s', RELAY_LOG_POS = %d", connection, relayLog, r.size))
	if err != nil {
		return err
	}
	for pause := time.Millisecond; ; pause = min(2*pause, 50*time.Millisecond) {
		time.Sleep(pause)
		status, err := p.readStatus(ctx)
		if err != nil {
			return err
		}
		isIdle := strings.Contains(status["Slave_SQL_Running_State"], "has read all relay log")
		if status["Slave_SQL_Running"] == "Yes" && !isIdle {
			continue
		}
		position, _ := strconv.ParseInt(status["Relay_Log_Pos"], 10, 64) // 0 is not the end
		switch code, _ := strconv.Atoi(status["Last_SQL_Errno"]); {
		case status["Last_SQL_Error"] != "": // the code is 0 if only the source had an error
			return p.explain(&mariadb.Error{Number: code, Message: threadError(status["Last_SQL_Error"])}, r.logOffset(position))
		case isIdle || status["Relay_Log_File"] == relayLog && position < r.size:
			return fmt.Errorf("the transaction at byte %d of %s was not completed", r.logOffset(position), p.file)
		}
		return nil
	}
}

// readStatus returns the status of the replication thread by column.
func (p player) readStatus(ctx context.Context) (map[string]string, error) {
	status := map[string]string{}
	err := p.session.Each(ctx, "SHOW SLAVE "+connection+" STATUS", func(columns []string, values [][]byte) error {
		for i, name := range columns {
			status[name] = string(values[i])
		}
		return nil
	})
	if err == nil && len(status) == 0 {
		err = errors.New("the server has no status of its replication thread")
	}
	return status, err
}
