package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/backup/archive"
	"holdfast/backup/catalog"
	"holdfast/backup/disk"
	"holdfast/backup/history"
	"holdfast/backup/node"
	"holdfast/backup/replay"
	"holdfast/backup/scratch"
	"holdfast/backup/shortfall"
	"holdfast/backup/transfer"
	"holdfast/internal/rules/gtid"
)

// Restorer restores data on a node.
type Restorer struct{ node.Host }

// Point is what an operator chooses to restore.
type Point struct {
	Backup      string       // id; "": the newest suitable one
	Time        time.Time    // the state just before this time, or
	Transaction catalog.GTID // just before this transaction; neither: the newest state
	Node        string       // in whose logs the transaction has this GTID; "": this node
	AcceptsLoss bool         // restore also if the result has shortfalls
}

// ParsePoint reads the value of --before: GTID, NODE:GTID, or a time, which is local if it has no
// zone. It ignores fractions of a second, which binary logs do not have.
func ParsePoint(text string) (p Point, err error) {
	for _, layout := range []string{"2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02T15:04:05"} {
		if at, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return Point{Time: at.Truncate(time.Second)}, nil
		}
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return Point{Time: at.Truncate(time.Second)}, nil
	}
	if _, err := time.Parse(time.DateOnly, text); err == nil {
		return p, fmt.Errorf("%s has no time of day; write for example \"%s 14:00:00\"", text, text)
	}
	name := text
	if node, rest, ok := strings.Cut(text, ":"); ok {
		p.Node, name = node, rest
	}
	if p.Transaction, err = gtid.Parse(name); err != nil {
		return p, fmt.Errorf("%q is neither a time, such as \"2026-12-31 14:00:00\", nor a GTID, such as 0-1-4711", text)
	}
	if p.Transaction.Before().IsZero() {
		return p, fmt.Errorf("there is no state before the transaction %s", text)
	}
	return p, nil
}

// String describes the point for a message.
func (p Point) String() string {
	switch {
	case !p.Time.IsZero():
		return "the state before " + catalog.FormatTime(p.Time)
	case !p.Transaction.IsZero():
		return "the state before the transaction " + p.Transaction.String()
	}
	return "the newest state"
}

// isNewest reports whether the point is the newest state.
func (p Point) isNewest() bool { return p.Time.IsZero() && p.Transaction.IsZero() }

// source is what has to be restored to reach a point.
type source struct {
	Point
	chain   []catalog.Backup
	catalog catalog.Catalog // with the binary logs to replay; the zero value replays none
	route   catalog.Route
	ledger  *shortfall.Ledger
}

// backup returns the last backup of the chain, which is the one to restore.
func (s source) backup() catalog.Backup { return s.chain[len(s.chain)-1] }

// newLedger returns the ledger of a restore to a point.
func (h Restorer) newLedger(p Point) *shortfall.Ledger {
	return &shortfall.Ledger{IsAccepted: p.AcceptsLoss, Printf: h.Printf}
}

// chooseSource archives the binary logs of this node, and returns the source for a point. It refuses the shortfalls that
// the catalog shows. isReplaced is true if the restored data replace those of the cluster.
func (h Restorer) chooseSource(ctx context.Context, p Point, ledger *shortfall.Ledger, isReplaced bool) (s source, err error) {
	var now present
	if p.isNewest() {
		if now, err = h.readPresent(ctx); err != nil {
			return s, err
		}
	}
	c, err := h.readNewest(ctx)
	if err = cmp.Or(err, ledger.Check(storeShortfalls(c)...)); err != nil {
		return s, err
	}
	if s, err = h.findSource(ctx, c, p); err != nil {
		return s, err
	}
	s.ledger = ledger
	found := backupShortfalls(s.backup())
	if p.isNewest() && len(s.catalog.Backups) > 0 {
		found = append(found, s.lagShortfalls(now, isReplaced)...)
	}
	return s, ledger.Check(found...)
}

// findSource returns the backup and the binary logs that lead to a point. It uses the backups of
// another cluster only if the operator has chosen one, or if the cluster of this node is new.
func (h Restorer) findSource(ctx context.Context, c catalog.Catalog, p Point) (source, error) {
	if p.Node != "" && !slices.ContainsFunc(c.Logs, func(l catalog.Logs) bool { return l.Node == p.Node }) &&
		!slices.ContainsFunc(c.Backups, func(b catalog.Backup) bool { return b.Node == p.Node }) {
		return source{}, fmt.Errorf("--before names the node %s, but the store has nothing from it; run holdfast-backup logs there, or omit the name", p.Node)
	}
	p.Node = cmp.Or(p.Node, h.Node)
	if p.Backup != "" {
		return findSource(c, p)
	}
	const remedy = "to choose a backup, add --backup with its name from: holdfast-backup list"
	cluster, clusters := h.OwnCluster(ctx), c.Clusters()
	switch {
	case cluster == "" && len(clusters) > 1:
		return source{}, errors.New("the store has backups of several clusters; " + remedy)
	case cluster == "" && len(clusters) == 1:
		cluster = clusters[0]
	case len(clusters) > 0 && !slices.Contains(clusters, cluster):
		return source{}, errors.New("the store has no backup of this cluster since it was created or restored, but has backups of another cluster; " + remedy)
	}
	return findSource(c.Of(cluster), p)
}

// findSource returns the backup and the binary logs that lead to a point. Without p.Backup, the
// catalog must be that of one cluster.
func findSource(c catalog.Catalog, p Point) (s source, err error) {
	s.Point = p
	b, found := c.Find(p.Backup)
	if p.Backup == "" {
		b, err = c.Choose(p.Time, p.Transaction)
	} else if !found {
		err = fmt.Errorf("the store has no backup %s; see holdfast-backup list", p.Backup)
	}
	if err != nil {
		return s, err
	}
	if !p.Time.IsZero() && (b.Time.IsZero() || !b.Time.Before(p.Time)) { // only possible with --backup
		return s, fmt.Errorf("the backup %s (%s) is not older than %s; choose an older backup from: holdfast-backup list", b.ID, catalog.FormatTime(b.Time), catalog.FormatTime(p.Time))
	}
	if s.chain, err = c.Chain(b); err != nil {
		return s, err
	}
	if p.Backup != "" && b.GTID.IsZero() && p.isNewest() { // no binary logs continue it, so its own state is the chosen point
		return s, nil
	}
	s.catalog = c
	s.route, err = c.Route(b, s.target())
	return s, err
}

// target returns the state to which the binary logs must lead.
func (s source) target() catalog.Target {
	return catalog.Target{To: catalog.Cursor{GTID: s.Transaction.Before()}, Node: s.Node, Before: s.Time, SkipGaps: s.AcceptsLoss}
}

// load restores the data of a source into a directory, and starts a server with them. It returns
// a description of the restored state. It reads the binary logs first, so that their shortfalls
// do not show only after hours.
func (h Restorer) load(ctx context.Context, s source, directory string) (*scratch.Server, string, error) {
	player := replay.Player{Host: h.Host}
	logs, err := player.Join(ctx, s.catalog, s.backup(), s.target())
	if err == nil {
		err = s.ledger.Check(append(logs.Shortfalls(), s.replayShortfalls(logs)...)...)
	}
	if err != nil {
		return nil, "", err
	}
	if s.isNewest() && len(s.catalog.Backups) > 0 {
		h.Printf("the store has the writes until %s", catalog.FormatTime(logs.Until))
	}
	restored, err := player.Load(ctx, s.chain, logs, directory)
	if failure := (*replay.Failure)(nil); errors.As(err, &failure) {
		err = fmt.Errorf("%w; the last safe point is: --backup %s --before %s; a later backup may have the later data", err, s.backup().ID, failure.Transaction.GTID.On(failure.Node, h.Node))
	}
	if err != nil {
		return nil, "", err
	}
	if err = h.checkData(ctx, s, restored, logs); err == nil && logs.Count > 0 {
		err = scratch.WritePosition(directory, logs.End)
	}
	if err != nil {
		return nil, "", cmp.Or(err, restored.Stop())
	}
	return restored, s.describe(logs), nil
}

// checkData corrects the sequences of restored data, and refuses the shortfalls that only these data show.
func (h Restorer) checkData(ctx context.Context, s source, restored *scratch.Server, logs history.Result) (err error) {
	var ofSequences, ofTables []shortfall.Shortfall
	if logs.Count > 0 {
		ofSequences, err = transfer.AdvanceSequences(ctx, restored.Client, h.Printf)
	}
	if err == nil && s.ledger.Covers == nil { // a transfer checks the tables that it reads
		ofTables, err = findTableShortfalls(ctx, restored.Client, s.backup())
	}
	if err != nil {
		return err
	}
	return s.ledger.Check(slices.Concat(restored.Shortfalls, ofSequences, ofTables)...)
}

// describe returns which state the data have after a replay of the logs.
func (s source) describe(logs history.Result) string {
	state := s.String()
	switch {
	case logs.Last.GTID.IsZero() || len(s.catalog.Backups) == 0:
		return "the state of the backup " + s.backup().ID
	case s.ledger.HasLoss():
		state = "an incomplete state, as the warnings describe"
	case s.isNewest():
		state = "the newest state in the store"
	}
	return fmt.Sprintf("%s; the last transaction is %s", state, logs.Last)
}

// readNewest archives the binary logs of this node if it can, so that the store has the last
// transactions, and returns the catalog.
func (h Restorer) readNewest(ctx context.Context) (catalog.Catalog, error) {
	return archive.Archiver{Host: h.Host}.Update(ctx)
}

// requireEmpty returns an error unless a directory is empty, or does not exist.
func requireEmpty(directory string) (isNew bool, err error) {
	entries, err := os.ReadDir(directory)
	isNew = errors.Is(err, fs.ErrNotExist)
	if !filepath.IsAbs(directory) || err != nil && !isNew || len(entries) > 0 {
		return false, fmt.Errorf("%s is not an empty or new directory with an absolute path; name a new one, such as /srv/restored", directory)
	}
	return isNew, nil
}

// restoreFiles restores the data into a directory, for any use. The files of mariadb-backup there describe the restored state.
func (h Restorer) restoreFiles(ctx context.Context, p Point, directory string) error {
	isNew, err := requireEmpty(directory)
	if err != nil {
		return err
	}
	s, err := h.chooseSource(ctx, p, h.newLedger(p), false)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(directory, 0o700); err != nil {
		return err
	}
	err = disk.WithSpace(ctx, directory, s.backup().Room(), func(ctx context.Context) error {
		restored, state, err := h.load(ctx, s, directory)
		if err == nil {
			err = restored.Stop()
		}
		if err == nil {
			h.Printf("restored to %s: %s", directory, state)
		}
		return err
	})
	if err != nil { // incomplete data must not look usable, and the command must be repeatable
		entries, _ := os.ReadDir(directory)
		for _, entry := range entries {
			err = cmp.Or(err, os.RemoveAll(filepath.Join(directory, entry.Name())))
		}
		if isNew {
			_ = os.Remove(directory) // the first error is the cause
		}
	}
	return err
}

// Options are the options of "restore".
type Options struct {
	Point
	As  string
	Yes bool
}
