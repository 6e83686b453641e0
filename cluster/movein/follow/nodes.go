package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast/internal/base/clock"
	"holdfast/internal/base/sqltext"
	"holdfast/internal/system/mariadb"
)

const (
	// interval is the time between two signs of life of a follower.
	interval = time.Second
	// absence is the time without such a sign after which another follower takes over. Too short a time only wastes work.
	absence = 5 * time.Second
)

// Announce shows the others that this follower is there, until ctx ends. It has a session of its own, because one
// transaction of the old server can take minutes.
func (f Follower) Announce(ctx context.Context) {
	for ; ctx.Err() == nil; _ = clock.Sleep(ctx, interval) {
		_ = withSession(ctx, f.Cluster, func(conn *mariadb.Conn) (err error) { // the next attempt follows
			for ; err == nil; _ = clock.Sleep(ctx, interval) {
				err = conn.Exec(ctx, "REPLACE INTO "+nodesTable+" VALUES ("+sqltext.QuoteText(f.Name)+", UNIX_TIMESTAMP(NOW(3)))")
			}
			return err
		})
	}
}

// Serve follows whenever no other follower does. It returns nil when the following has ended, and otherwise only with ctx.
func (f Follower) Serve(ctx context.Context, log io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go f.Announce(ctx)
	for last := ""; ; {
		err := f.followIfFree(ctx, log)
		if errors.Is(err, ErrNotFollowing) {
			return nil
		}
		pause := interval
		if err != nil && ctx.Err() == nil {
			if pause = 3 * interval; err.Error() != last { // a node with more luck comes first
				fmt.Fprintln(log, err)
			}
			last = err.Error()
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// followIfFree has one turn, unless another follower has it.
func (f Follower) followIfFree(ctx context.Context, log io.Writer) error {
	status, err := ReadStatus(ctx, f.Cluster)
	isFree := func(node string) bool {
		return node == "" || node == f.Name || node == status.holder && status.Node == ""
	}
	// After a stall of the whole cluster, all signs are old, also that of this follower.
	if err != nil || status.IsStopped || !isFree(status.holder) || !slices.Contains(status.Nodes, f.Name) {
		return err
	}
	t, err := f.Take(ctx, isFree)
	if err != nil {
		return err
	}
	fmt.Fprintf(log, "following %s from %s\n", f.Old, t.Position)
	err = t.Apply(ctx, nil)
	t.Release(ctx, err)
	return err
}

// Status is what an operator sees of the following.
type Status struct {
	Position  string   `json:"position"`
	Lag       *float64 `json:"lag_seconds"` // null before the first event
	Node      string   `json:"node"`        // that follows now
	Nodes     []string `json:"nodes"`       // that can follow
	Error     string   `json:"error"`
	IsStopped bool     `json:"stopped"` // no node tries again by itself
	holder    string   // of the turn, also if it is absent
}

// ReadStatus reads the status on any node.
func ReadStatus(ctx context.Context, cluster mariadb.Client) (s Status, err error) {
	err = withSession(ctx, cluster, func(conn *mariadb.Conn) error {
		r, err := readRow(ctx, conn, "")
		if err != nil {
			return err
		}
		s = Status{Position: r.Position.String(), Nodes: []string{}, Error: r.Error, IsStopped: r.IsStopped, holder: r.Node}
		if !r.Time.IsZero() {
			s.Lag = new(max(0, time.Since(r.Time)).Round(time.Second / 10).Seconds())
		}
		rows, err := conn.Query(ctx, fmt.Sprintf("SELECT name FROM %s WHERE seen > UNIX_TIMESTAMP(NOW(3)) - %.0f ORDER BY name", nodesTable, absence.Seconds()))
		for _, row := range rows {
			if s.Nodes = append(s.Nodes, row[0]); row[0] == r.Node {
				s.Node = r.Node
			}
		}
		return err
	})
	return s, err
}

// Err returns why the cluster does not get the writes of the old server now, or nil.
func (s Status) Err() error {
	switch {
	case s.IsStopped:
		return errors.New("the following has stopped: " + s.Error)
	case len(s.Nodes) == 0:
		return errors.New("no node follows; run holdfast-cluster follow start --login LOGIN on every node")
	case s.Error != "":
		return errors.New("the nodes try again after an error: " + s.Error)
	case s.Node == "":
		return errors.New("no node follows at this moment; one takes over within some seconds")
	}
	return nil
}

// Print prints the status without its error.
func (s Status) Print(out io.Writer) {
	lag := "unknown"
	if s.Lag != nil {
		lag = fmt.Sprintf("%.1f s", *s.Lag)
	}
	fmt.Fprintf(out, "position:   %s\nlag:        %s\nfollows:    %s\ncan follow: %s\n", s.Position, lag, cmp.Or(s.Node, "none"), cmp.Or(strings.Join(s.Nodes, ", "), "none"))
}
