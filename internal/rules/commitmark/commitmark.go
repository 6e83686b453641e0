// Package commitmark has the table and the procedures with which holdfast-proxy finds out whether an interrupted
// commit has happened. It only builds SQL. proxy/DESIGN.md has the argument.
//
// A mark is one row, which one session uses at a time. A writing transaction sets the row's number, but only if the
// row still has the session's turn. A fence raises the turn and reads the number. Both write the row, so Galera orders
// them: either the fence reads the number of the transaction, or that transaction can never commit.
package commitmark

import (
	"crypto/rand"
	"fmt"
	"time"
)

const (
	// Database has the table and the routines, and nothing else.
	Database = "holdfast_proxy"
	// Definer is the locked account that the routines run as. Outside of Database, it only reads routines and triggers, and
	// requests jobs that change tables.
	Definer = "'holdfast_proxy'@'localhost'"
	// Lifetime is the age at which a row is deleted. A mark without a row lets no transaction commit.
	Lifetime = 7 * 24 * time.Hour
	// RefusedState is the SQLSTATE of Mark.Set if the row is missing, or has another turn.
	RefusedState = "45HF1"
)

// InstalledQuery returns 1 if Statements have run to their end, and otherwise 0. Only an administrator can run it.
const InstalledQuery = "SELECT COUNT(*) = 5 AND EXISTS (SELECT 1 FROM information_schema.tables WHERE table_schema = '" + Database +
	"' AND table_name = 'marks') FROM mysql.procs_priv p JOIN mysql.proc r ON r.db = p.Db AND r.name = p.Routine_name COLLATE utf8mb3_bin" +
	" WHERE p.Db = '" + Database + "' AND p.User = 'PUBLIC' AND r.name NOT LIKE '%job%'"

// Caller is the name with which the client has logged in. CURRENT_USER would be the definer.
const Caller = "CAST(LEFT(USER(), CHAR_LENGTH(USER()) - LOCATE('@', REVERSE(USER()))) AS BINARY)"

// Now does not follow SET timestamp, with which an account could expire the rows of others.
const Now = "UNIX_TIMESTAMP(SYSDATE())"

const table = `CREATE TABLE IF NOT EXISTS ` + Database + `.marks (
  id BINARY(16) NOT NULL PRIMARY KEY,
  account VARBINARY(512) NOT NULL,
  created BIGINT NOT NULL,
  turn BIGINT UNSIGNED NOT NULL,
  done BIGINT UNSIGNED NOT NULL,
  KEY (created)
) ENGINE=InnoDB COMMENT='The last commit of each session of holdfast-proxy'`

// Each new row deletes some expired ones, so the table needs no event scheduler. Neither procedure takes a gap lock.
const openBody = `(mark_id BINARY(16)) MODIFIES SQL DATA
BEGIN
  DECLARE oldest BIGINT DEFAULT ` + Now + ` - %d;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK AND NO CHAIN NO RELEASE; RESIGNAL; END;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION READ WRITE;
  FOR expired IN (SELECT id FROM marks WHERE created < oldest ORDER BY created LIMIT 20 FOR UPDATE SKIP LOCKED) DO
    DELETE FROM marks WHERE id = expired.id;
  END FOR;
  INSERT INTO marks VALUES (mark_id, ` + Caller + `, ` + Now + `, 0, 0);
  COMMIT AND NO CHAIN NO RELEASE;
END`

const fenceBody = `(mark_id BINARY(16), new_turn BIGINT UNSIGNED) MODIFIES SQL DATA
BEGIN
  DECLARE last_done BIGINT UNSIGNED;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK AND NO CHAIN NO RELEASE; RESIGNAL; END;
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION READ WRITE;
  UPDATE marks SET turn = new_turn WHERE id = mark_id AND account = ` + Caller + ` AND turn < new_turn;
  IF ROW_COUNT() = 1 THEN
    SELECT done INTO last_done FROM marks WHERE id = mark_id LIMIT 1 FOR UPDATE;
  END IF;
  COMMIT AND NO CHAIN NO RELEASE;
  SELECT last_done LIMIT 1;
END`

const setBody = `(mark_id BINARY(16), own_turn BIGINT UNSIGNED, new_done BIGINT UNSIGNED, begins BOOL) MODIFIES SQL DATA
BEGIN
  IF begins THEN
    START TRANSACTION;
  END IF;
  UPDATE marks SET done = new_done WHERE id = mark_id AND account = ` + Caller + ` AND turn = own_turn AND done < new_done;
  IF ROW_COUNT() <> 1 THEN
    SIGNAL SQLSTATE '` + RefusedState + `' SET MESSAGE_TEXT = 'the mark of this session of holdfast-proxy is missing or fenced';
  END IF;
END`

// After a CALL, ROW_COUNT() is the sum for all statements in it. These use no table, so the warnings stay, and they are
// in a function, so FOUND_ROWS() stays.
const (
	countBody = `(n BIGINT UNSIGNED) RETURNS INT DETERMINISTIC NO SQL
BEGIN
  DECLARE one INT;
  WHILE n > 0 DO
    SELECT 1 INTO one LIMIT 1;
    SET n = n - 1;
  END WHILE;
  RETURN 0;
END`
	rowCountBody = `(n BIGINT UNSIGNED) NO SQL DO count_rows(n)`
)

// Statements returns the SQL that creates what the proxy needs. An administrator runs it on one node, one statement at
// a time: some contain semicolons. It can run again, also while proxies serve, and then changes nothing. So a routine
// that changes in a later release needs a new name.
func Statements() []string {
	statements := []string{
		"CREATE DATABASE IF NOT EXISTS " + Database,
		table,
		"CREATE USER IF NOT EXISTS " + Definer + " IDENTIFIED VIA mysql_native_password USING 'invalid' ACCOUNT LOCK",
		"GRANT SELECT, INSERT, UPDATE, DELETE, EXECUTE ON `holdfast\\_proxy`.* TO " + Definer,
		"GRANT SELECT ON mysql.proc TO " + Definer,
		"GRANT TRIGGER ON *.* TO " + Definer, // no smaller privilege shows them
		create + "FUNCTION IF NOT EXISTS " + Database + ".count_rows" + countBody,
	}
	for _, p := range []struct{ name, body string }{
		{"open_mark", fmt.Sprintf(openBody, int(Lifetime.Seconds()))},
		{"fence_mark", fenceBody},
		{"set_mark", setBody},
		{"set_row_count", rowCountBody},
		{"list_routines", listRoutinesBody()},
	} {
		statements = append(statements, CreateProcedure(p.name, p.body)...)
	}
	return statements
}

const create = "CREATE DEFINER=" + Definer + " "

// CreateProcedure returns the statements that create a procedure in [Database], which any account can call.
func CreateProcedure(name, body string) []string {
	name = Database + "." + name
	return []string{create + "PROCEDURE IF NOT EXISTS " + name + body, "GRANT EXECUTE ON PROCEDURE " + name + " TO PUBLIC"}
}

// Mark is what the proxy keeps of a row. Turn and Number only grow, also if a statement fails, so none is used twice.
type Mark struct {
	ID     [16]byte
	Turn   uint64
	Number uint64
}

// New returns a mark with a random ID, and the statement that creates its row. It must run outside of a transaction.
func New() (m Mark, open string) {
	rand.Read(m.ID[:])
	return m, fmt.Sprintf("CALL %s.open_mark(X'%x')", Database, m.ID)
}

// Set returns the statement that writes the next number in the open transaction, or in a new one if begins is true.
func (m *Mark) Set(begins bool) string {
	m.Number++
	return fmt.Sprintf("CALL %s.set_mark(X'%x',%d,%d,%t)", Database, m.ID, m.Turn, m.Number, begins)
}

// Fence returns the statement that begins the next turn. It must run outside of a transaction. Its result is the last
// number that was committed, or NULL without a row.
func (m *Mark) Fence() string {
	m.Turn++
	return fmt.Sprintf("CALL %s.fence_mark(X'%x',%d)", Database, m.ID, m.Turn)
}

// SetRowCount returns a statement after which ROW_COUNT() is n. It takes some microseconds for each row.
func SetRowCount(n uint64) string { return fmt.Sprintf("CALL %s.set_row_count(%d)", Database, n) }
