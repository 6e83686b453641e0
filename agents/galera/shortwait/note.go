package shortwait

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"holdfast/internal/base/flock"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

// note is a file with the lowered and the usual timeout, for as long as the server may have the lowered one.
// Otherwise it is empty. Only the note distinguishes a value that the agent left behind from one of an operator.
type note struct{ *os.File }

// lockNote opens a note. It returns flock.ErrLocked while another caller has it open; the kernel ends the lock
// of a killed agent.
func lockNote(path string) (note, error) {
	f, err := flock.Open(path, 0)
	return note{f}, err
}

// write fills an empty note.
func (n note) write(lowered, usual time.Duration) error {
	_, err := n.WriteAt(fmt.Appendln(nil, formatPeriod(lowered), formatPeriod(usual)), 0)
	return err
}

// read returns the values of write; false if the note is empty or damaged.
func (n note) read() (lowered, usual time.Duration, ok bool) {
	content := make([]byte, 64)
	size, _ := n.ReadAt(content, 0)
	var first, second string
	_, _ = fmt.Sscan(string(content[:size]), &first, &second) // options.ParsePeriod rejects a missing word
	lowered, hasLowered := options.ParsePeriod(first)
	usual, hasUsual := options.ParsePeriod(second)
	return lowered, usual, hasLowered && hasUsual
}

// settle restores the usual timeout if the server still has the lowered one, and then empties the note. It
// returns the value that it has restored, or "".
func (n note) settle(session mariadb.Session) (restored string, err error) {
	if lowered, usual, ok := n.read(); ok {
		timers, err := readTimers(session)
		if err != nil {
			return "", err
		}
		if (timers.Suspect - lowered).Abs() < time.Millisecond/2 { // Galera may round
			if err := session.Exec(setStatement(usual)); err != nil {
				return "", err
			}
			restored = formatPeriod(usual)
		}
	}
	return restored, n.Truncate(0)
}

// repairTimeout limits Repair, which delays a monitor.
const repairTimeout = time.Second

// Repair restores a timeout that a killed agent or session has left lowered, and returns the restored value,
// or "". In normal operation it costs one system call.
func (s *Shortener) Repair(ctx context.Context) (restored string, err error) {
	if info, err := os.Stat(s.NoteFile); err != nil || info.Size() == 0 {
		return "", nil //nolint:nilerr // without a note, the timeout was not lowered
	}
	n, err := lockNote(s.NoteFile)
	if errors.Is(err, flock.ErrLocked) { // the timeout is meant to be low at this moment
		return "", nil
	}
	if err != nil {
		return "", err
	}
	defer n.Close()
	ctx, cancel := context.WithTimeout(ctx, repairTimeout)
	defer cancel()
	err = s.Server.Administer(ctx, func(session mariadb.Session) error {
		restored, err = n.settle(session)
		return err
	})
	return restored, err
}
