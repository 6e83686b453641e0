package serverlog

import (
	"context"
	"strconv"
	"time"

	"github.com/coreos/go-systemd/v22/journal"

	"holdfast/internal/base/stall"
)

// The journal entries that crmbridge reads (crmbridge(8), SERVERS). Only the agent can find out
// when a failed server last worked.
const (
	serverEventID = "6cfcde015b694d59850ab7985e94aa99" // MESSAGE_ID

	EventHangs     = "hangs"      // the server has not answered clients since the given time
	EventLastWrite = "last-write" // the server has ended; the time is that of its last write
)

// journalTimeout limits the writing of an entry. journald may wait for the same stalled disk as the
// server.
const journalTimeout = 100 * time.Millisecond

// Journal writes failures of the server to systemd's journal.
type Journal struct{}

// Report writes a failure of the server to the journal, where crmbridge reads it. event is
// EventHangs or EventLastWrite, and at is its time. It waits for at most journalTimeout.
func (Journal) Report(ctx context.Context, event string, at time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	text := "mariadb.service hangs: no answer to clients since "
	if event == EventLastWrite {
		text = "mariadb.service has ended; last write at "
	}
	fields := map[string]string{
		"MESSAGE_ID": serverEventID, "HOLDFAST_SERVER_EVENT": event,
		"HOLDFAST_SERVER_AT_USEC": strconv.FormatInt(at.UnixMicro(), 10),
	}
	return stall.Do(ctx, "/run/systemd/journal", func() error {
		return journal.Send(text+at.UTC().Format(time.RFC3339Nano), journal.PriInfo, fields)
	})
}
