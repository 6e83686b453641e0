// Package serverlog reads why the server has failed from its log, and reports its failures to crmbridge.
package serverlog

import (
	"context"
	"iter"
	"os"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/base/program"
	"holdfast/internal/base/stall"
)

// The part of the log in which the agent searches for the error of a failed start. Such a start
// writes about 200 lines.
const (
	tailLines = "500"
	tailBytes = 64 << 10
)

// journalSyncTimeout limits the wait for a journal that does not answer. Entries can be read
// without the synchronisation.
const journalSyncTimeout = 400 * time.Millisecond

// Log is the log of the server.
type Log struct {
	File    string                          // "": only the journal
	Started func(context.Context) time.Time // when the last server was started; zero: never
}

// StartError returns the first error that the server logged since its start; "" if there is none, or if the log cannot
// be read.
func (l Log) StartError(ctx context.Context) string {
	for log := range l.logs(ctx, l.Started(ctx)) {
		if cause := FirstError(log); cause != "" {
			return cause
		}
	}
	return ""
}

// HasLoggedIOError reports whether the last server has logged the error number of a failed or full disk.
func (l Log) HasLoggedIOError(ctx context.Context) bool { return l.hasLogged(ctx, hasIOError) }

// HasLoggedLostVote reports whether the last server has logged that the other nodes outvoted it.
func (l Log) HasLoggedLostVote(ctx context.Context) bool { return l.hasLogged(ctx, hasLostVote) }

// HasLoggedLostVoteOnDDL reports whether they did so for DDL, and not because its rows were different.
func (l Log) HasLoggedLostVoteOnDDL(ctx context.Context) bool {
	return l.hasLogged(ctx, hasLostVoteOnDDL)
}

// OrderErrorOfLostVote returns the error on which they voted, if a wrong order of write-sets can cause it; otherwise 0.
func (l Log) OrderErrorOfLostVote(ctx context.Context) int {
	for log := range l.logs(ctx, time.Unix(0, 0)) {
		if code := orderErrorOfLostVote(sinceLastStart(log)); code != 0 {
			return code
		}
	}
	return 0
}

// hasLogged reports whether the last lines of the last server meet a condition, also after a reboot.
func (l Log) hasLogged(ctx context.Context, condition func(log string) bool) bool {
	for log := range l.logs(ctx, time.Unix(0, 0)) {
		if condition(sinceLastStart(log)) {
			return true
		}
	}
	return false
}

// logs returns the end of what the server has logged since its start: to its file, and then to the journal.
func (l Log) logs(ctx context.Context, started time.Time) iter.Seq[string] {
	return func(yield func(string) bool) {
		if l.File != "" {
			tail, err := stall.Get(ctx, l.File, func() (string, error) { return readLastStart(l.File), nil })
			if err == nil && !yield(tail) {
				return
			}
		}
		yield(readJournal(ctx, started))
	}
}

// readJournal returns the last lines of the server in the journal; "" after an error.
func readJournal(ctx context.Context, started time.Time) string {
	if started.IsZero() {
		return ""
	}
	// The journal's library needs cgo, so the agent runs journalctl, but only after a failure. The
	// last messages of the server may not be in the journal yet.
	syncing, cancel := context.WithTimeout(ctx, journalSyncTimeout)
	_, _ = program.Tool("journalctl", "--sync").Run(syncing) // journalctl(1); after an error, the entries that exist are searched
	cancel()
	out, _ := program.Tool("journalctl", "--unit", "mariadb.service", "--no-pager", "--output=cat",
		"--lines", tailLines, "--since=@"+strconv.FormatInt(started.Unix(), 10)).Run(ctx)
	return out
}

// readLastStart returns what the server has logged to the file since its last start, but at most
// tailBytes; "" if the file cannot be read.
func readLastStart(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return ""
	}
	start := max(0, info.Size()-tailBytes)
	buf := make([]byte, info.Size()-start)
	n, _ := f.ReadAt(buf, start)
	return sinceLastStart(string(buf[:n]))
}

// sinceLastStart returns the part of a log that the last server has written.
func sinceLastStart(log string) string {
	return log[max(0, strings.LastIndex(log, "Starting MariaDB")):]
}
