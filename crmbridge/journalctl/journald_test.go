package journalctl

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"holdfast/tests/journald"
)

// Arguments with which TestWithJournald runs the test binary in its mount namespace, and the
// MESSAGE_ID of the entries that the test writes.
const (
	checkArgument = "check"
	writeArgument = "write"
	messageID     = "0123456789abcdef0123456789abcdef"
)

// TestMain runs the tests. But with checkArgument, it calls checkJournalctl, and with writeArgument
// and a message, it writes an entry to the journal.
func TestMain(m *testing.M) {
	var err error
	switch {
	case len(os.Args) == 2 && os.Args[1] == checkArgument:
		err = checkJournalctl(context.Background())
	case len(os.Args) == 3 && os.Args[1] == writeArgument:
		err = journal.Send(os.Args[2], journal.PriNotice, map[string]string{
			"MESSAGE_ID": messageID, "SYSLOG_IDENTIFIER": "corosync", "HOLDFAST_PROBE_ANSWER": "bad", "OTHER": "x",
		})
	default:
		os.Exit(m.Run())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// TestWithJournald reads the journal of a real journald. Entries from outside the units are only selected
// if root wrote them.
func TestWithJournald(t *testing.T) { journald.Run(t, checkArgument, "") }

// checkJournalctl follows the journal, and writes entries until Follow returns one.
func checkJournalctl(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	received := make(chan Entry, 100)
	ended := make(chan error, 1)
	f := Filter{Units: []string{"mariadb.service"}, Identifiers: []string{"mariadbd"}, Messages: []string{messageID}, Fields: []string{"HOLDFAST_PROBE_ANSWER"}}
	go func() {
		ended <- Follow(ctx, f, func() {}, func(l Entry) { received <- l })
	}()
	for {
		// journalctl does not follow the journal at once, so write until an entry arrives.
		if err := errors.Join(write(ctx, "nobody", "written by nobody"), write(ctx, "root", "written by root")); err != nil {
			return err
		}
		select {
		case l := <-received:
			if l.Message != "written by root" || l.MessageID != messageID || len(l.Fields) != 1 || l.Fields["HOLDFAST_PROBE_ANSWER"] != "bad" {
				return fmt.Errorf("received %+v", l)
			}
			return errors.Join(checkOldEntries(ctx, f), checkRootIdentifiers(ctx))
		case err := <-ended:
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// checkOldEntries checks that Newest and NewestBefore find entries that were written before the call.
func checkOldEntries(ctx context.Context, f Filter) error {
	l, found, err := Newest(ctx, f, "written by")
	if err != nil || !found || l.Message != "written by root" {
		return fmt.Errorf("the newest entry is %+v (%v), %w", l, found, err)
	}
	if l, found, err := Newest(ctx, f, "written.by"); err != nil || found {
		return fmt.Errorf("an entry without the text is %+v (%v), %w", l, found, err)
	}
	now := time.Now()
	if err := write(ctx, "root", "written later"); err != nil {
		return err
	}
	if l, found, err := NewestBefore(ctx, now); err != nil || !found || l.At.After(now) || l.Message == "written later" {
		return fmt.Errorf("the newest entry before %v is %+v (%v), %w", now, l, found, err)
	}
	if l, found, err := NewestBefore(ctx, now.Add(-24*time.Hour)); err != nil || found {
		return fmt.Errorf("the newest entry of yesterday is %+v (%v), %w", l, found, err)
	}
	return nil
}

// checkRootIdentifiers checks which entries from outside the unit an identifier selects.
func checkRootIdentifiers(ctx context.Context) error {
	for _, c := range []struct {
		identifier, text string
		want             bool
	}{
		{"corosync", "written by root", true},
		{"corosync", "written by nobody", false},
		{"another", "written by root", false},
	} {
		f := Filter{Units: []string{"corosync.service"}, Identifiers: []string{"corosync"}, RootIdentifiers: []string{c.identifier}}
		_, found, err := Newest(ctx, f, c.text)
		if err != nil {
			return err
		}
		if found != c.want {
			return fmt.Errorf("%+v selects %q: %t, want %t", f, c.text, found, c.want)
		}
	}
	return nil
}

// write writes a journal entry as a user.
func write(ctx context.Context, user, message string) error {
	out, err := exec.CommandContext(ctx, "setpriv", "--reuid="+user, "--clear-groups", "--regid=nogroup", journald.Program, writeArgument, message).CombinedOutput()
	if err != nil {
		return fmt.Errorf("write %q as %s: %w: %s", message, user, err, out)
	}
	return nil
}
