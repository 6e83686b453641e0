// Package vote ends Galera's vote on failed DDL when the members change. holdfast-cluster.service begins the vote, and leaves
// a note for the server's wsrep_notify_cmd. Each server runs that command at the same position, and applies nothing
// meanwhile, so no statement finds the servers with different settings. See cluster/equal/DESIGN.md.
package vote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/equality"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/mariadb"
)

// File has the [Note]. It belongs to the user of the server, who cannot create or delete it.
const File = "/run/holdfast-vote.json"

// Off is the statement that ends the vote.
var Off = fmt.Sprint("SET GLOBAL wsrep_ignore_apply_errors = ", equality.VoteOff) //nolint:gochecknoglobals // a constant

// Note exists while Holdfast may have switched the vote on.
type Note struct {
	Socket    string    `json:"socket"`
	Listening time.Time `json:"listening"` // the time of the socket, which shows a restart of the server
	Members   []string  `json:"members"`   // their UUIDs, sorted
	Begin     int64     `json:"begin"`     // the seqno before the vote
	IsEnded   bool      `json:"ended"`
	// Where the vote has ended: the seqno, and the end of the binary log.
	Seqno  int64  `json:"seqno,omitempty"`
	Log    string `json:"log,omitempty"`
	Offset int64  `json:"offset,omitempty"`
}

// Read returns the note in a file.
func Read(file string) (n Note, err error) {
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &n)
	}
	return n, err
}

// Write stores the note. It pads the text instead of truncating the file, so a reader never finds an empty one.
func (n Note) Write(file string) error {
	text, _ := json.Marshal(n) // it has only plain values
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%-4096s", text)
	return errors.Join(err, f.Close())
}

// IsCurrent reports whether the server of the note still runs.
func (n Note) IsCurrent() bool {
	info, err := os.Stat(n.Socket)
	return err == nil && info.ModTime().Equal(n.Listening)
}

// EndAtView switches the vote off if a view has other members than the note. args are those of wsrep_notify_cmd.
func EndAtView(ctx context.Context, file string, args []string) error {
	n, err := Read(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil || n.IsEnded || !n.IsCurrent() || slices.Equal(n.Members, members(args)) {
		return err
	}
	n.IsEnded = true // first, because the service may be switching the vote on just now
	if err := n.Write(file); err != nil {
		return err
	}
	conn, err := mariadb.ConnectAsOwner(ctx, n.Socket, "SET SESSION wsrep_sync_wait = 0", Off)
	if err != nil {
		return err
	}
	defer conn.Close()
	// The position only explains the vote, so a failover does not wait for a binary log on a stalled disk.
	ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	rows, _ := conn.Query(ctx, "SHOW GLOBAL STATUS LIKE 'wsrep_last_committed'", "SHOW MASTER STATUS")
	if len(rows) == 0 {
		return nil
	}
	n.Seqno, _ = strconv.ParseInt(rows[0][1], 10, 64) // the server prints numbers
	if len(rows) > 1 {
		n.Log = rows[1][0]
		n.Offset, _ = strconv.ParseInt(rows[1][1], 10, 64)
	}
	return n.Write(file)
}

// members returns the sorted UUIDs in the option --members UUID/NAME/ADDRESS,...
func members(args []string) []string {
	var uuids []string
	if list := wsrep.NotifyOption(args, "--members"); list != "" {
		for member := range strings.SplitSeq(list, ",") {
			uuid, _, _ := strings.Cut(member, "/")
			uuids = append(uuids, uuid)
		}
	}
	slices.Sort(uuids)
	return uuids
}
