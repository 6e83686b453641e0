package admission

import (
	"context"
	"errors"
	"fmt"
	"strconv"
)

// waitsForAll is the wsrep_sync_wait for reads, updates, deletions and insertions.
const waitsForAll = 7

// A change can fail at any step, and the server can carry a statement out after its timeout. So there are two files.
const (
	ownValueFile = "own-sync-wait" // has the operator's wsrep_sync_wait while the server may have another one
	waitsFile    = "waits"         // exists only while new sessions wait
)

const tenureFile = "tenure"

// CatchUp returns when the server has applied all that the cluster had committed before the call.
func (s Server) CatchUp(ctx context.Context) error {
	conn, err := s.logIn(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Query("SET SESSION wsrep_sync_wait=1, wsrep_dirty_reads=OFF, max_statement_time=0", "SELECT 1")
	return err
}

// HasWaits reports whether [Conn.SetWaits] has made the new sessions of the running server wait. It needs no session.
func (s Server) HasWaits() bool {
	_, exists := s.readFile(waitsFile)
	return exists
}

// Tenure returns a number that changes whenever the node gets an address for writing while it lags. A causal read that began
// in an earlier tenure does not cover the writes of the holder in between.
func (s Server) Tenure() int {
	tenure, _ := s.readFile(tenureFile) // 0 before the first one
	return tenure
}

// BeginTenure changes the result of [Server.Tenure]. The caller must have the lock.
func (s Server) BeginTenure() error { return s.writeFile(tenureFile, s.Tenure()+1) }

// SetWaits sets whether each statement of a new session first waits until the server has caught up. Without the waits,
// the server has the operator's wsrep_sync_wait. Open sessions keep theirs. The caller must have the lock.
func (c *Conn) SetWaits(mustWait bool) error {
	text, err := c.Value("SELECT @@global.wsrep_sync_wait")
	if err != nil {
		return fmt.Errorf("read wsrep_sync_wait: %w", err)
	}
	present, err := strconv.Atoi(text)
	if err != nil {
		return fmt.Errorf("read wsrep_sync_wait: %w", err)
	}
	s := c.server
	own, isChanged := s.readFile(ownValueFile)
	if isChanged = isChanged && present == own|waitsForAll; !isChanged { // an operator can set it at any time
		own = present
	}
	switch {
	case mustWait && isChanged && s.HasWaits():
		return nil
	case mustWait:
		// Sessions must also wait if /run is full.
		saveErr := s.writeFile(ownValueFile, own)
		if err := c.setSyncWait(own | waitsForAll); err != nil {
			return err
		}
		return errors.Join(saveErr, s.writeFile(waitsFile, 0))
	}
	if err := s.removeFile(waitsFile); err != nil {
		return err
	}
	if own != present {
		if err := c.setSyncWait(own); IsRefusal(err) { // the sessions still wait
			return errors.Join(err, s.writeFile(waitsFile, 0))
		} else if err != nil {
			return err
		}
	}
	return s.removeFile(ownValueFile)
}

func (c *Conn) setSyncWait(value int) error {
	if _, err := c.Query(fmt.Sprint("SET GLOBAL wsrep_sync_wait=", value)); err != nil {
		return fmt.Errorf("set wsrep_sync_wait: %w", err)
	}
	return nil
}
