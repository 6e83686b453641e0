package admission

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"holdfast/internal/rules/nodestate"
)

const (
	singleWriterFile = "single-writer"
	refuseWrites     = "SET GLOBAL read_only=ON"
)

// IsSingleWriter returns what [Server.SetSingleWriter] has stored; false by default.
func (s Server) IsSingleWriter() bool {
	_, err := os.Stat(s.path(singleWriterFile))
	return err == nil
}

// SetSingleWriter stores the parameter single_writer for the actions that must work without the CIB.
func (s Server) SetSingleWriter(isOn bool) error {
	switch {
	case isOn == s.IsSingleWriter():
		return nil
	case isOn:
		return s.writeFile(singleWriterFile, 0)
	}
	return s.removeFile(singleWriterFile)
}

// RefusesWrites reports whether Holdfast may have made the server read-only. It needs no session.
func (s Server) RefusesWrites() bool {
	_, err := os.Stat(s.path(nodestate.ReadOnlyMark))
	return err == nil
}

// RefuseWrites makes the server read-only, unless the operator has done so. The server first waits for running writes,
// and applies nothing meanwhile; patience limits that. The caller must have the lock, and must have ended the sessions of a
// former writer: holdfast-proxy hides the end of a session, but no error in it.
func (c *Conn) RefuseWrites(patience time.Duration) error {
	value, err := c.Value("SELECT CONCAT(@@global.read_only) IN ('0', 'OFF')")
	if err != nil || value == "0" {
		return err
	}
	// Without the mark, the node would count as unfit, and would stay read-only as the holder. If /run is full, it is empty.
	if err := c.server.writeFile(nodestate.ReadOnlyMark, 0); !c.server.RefusesWrites() {
		return err
	}
	if _, err := c.Query(fmt.Sprint("SET SESSION max_statement_time=", patience.Seconds())); err != nil {
		return err
	}
	if err = c.runWithin(patience+stallPatience, refuseWrites); err == nil || IsRefusal(err) {
		_, _ = c.Query("SET SESSION max_statement_time=0") // the next statement reports a lost session
	}
	if IsDenied(err) { // with the mark, the floating IP would wait for an end of read_only that is denied too
		err = errors.Join(err, c.server.removeFile(nodestate.ReadOnlyMark))
	}
	if err != nil {
		return fmt.Errorf("make the server read-only: %w", err)
	}
	return nil
}

// AcceptWrites undoes [Conn.RefuseWrites]. The caller must have the lock.
func (c *Conn) AcceptWrites() error {
	if !c.server.RefusesWrites() {
		return nil
	}
	// A statement that a stalled disk has held can still take effect. The mark then stays for the next call.
	// The table PROCESSLIST would need room for a temporary file.
	sessions, err := c.Query("SHOW PROCESSLIST")
	if err == nil {
		_, err = c.Query("SET GLOBAL read_only=OFF")
	}
	if err != nil {
		return fmt.Errorf("let the server accept writes: %w", err)
	}
	if slices.ContainsFunc(sessions, func(row []string) bool { return row[infoColumn] == refuseWrites }) {
		return nil
	}
	return c.server.removeFile(nodestate.ReadOnlyMark)
}
