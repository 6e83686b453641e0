package archive

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"holdfast/backup/catalog"
	"holdfast/backup/server"
	"holdfast/internal/system/binlog"
)

// header is what the begin of a binary log states.
type header struct {
	number       int
	from         catalog.GTID
	created      time.Time
	isFirst      bool // after a start of the server
	isUnreadable bool
}

// readHeaders returns the header of each file.
func readHeaders(files []string, domain uint32, keys ...[]byte) ([]header, error) {
	headers := make([]header, len(files))
	for i, file := range files {
		r, err := binlog.Open(file, domain, keys...)
		if headers[i] = (header{number: binlog.Number(file), isUnreadable: true}); errors.Is(err, binlog.ErrUnreadable) {
			continue
		}
		if err != nil {
			return nil, err
		}
		headers[i] = header{number: binlog.Number(file), from: r.From, created: r.Created, isFirst: r.IsFirst}
		_ = r.Close() // it was only read
	}
	return headers, nil
}

// firstUnbroken returns the first of the newest files in which the server has logged all transactions;
// len(headers) if there is none. unsuitable is when the server was last seen without suitable logs, or zero.
// If the first file follows that time, isAfterPause is true: its header still has the position from before.
func firstUnbroken(headers []header, unsuitable time.Time) (first int, isAfterPause bool) {
	for i, h := range headers {
		if h.isUnreadable {
			first = i + 1
		} else if i > 0 && h.number != headers[i-1].number+1 {
			first = i
		}
	}
	if unsuitable.IsZero() {
		return first, false
	}
	isLater := func(h header) bool { return !h.created.Before(unsuitable.Truncate(time.Second)) }
	if i := slices.IndexFunc(headers[first:], func(h header) bool { return h.isFirst && isLater(h) }); i >= 0 {
		return first + i, true
	}
	if first < len(headers) && isLater(headers[first]) { // the server has deleted its first file
		return first, false
	}
	return len(headers), false
}

// readRange returns which transactions the binary logs have without a break, and the first file with them.
// unsuitableSince is [catalog.Catalog.UnsuitableSince] for this node.
func readRange(ctx context.Context, files []string, state server.LogState, unsuitableSince func(catalog.GTID) time.Time) (l catalog.Logs, first int, err error) {
	key := state.Keys().LogKey()
	headers, err := readHeaders(files, state.Domain, key)
	if err != nil {
		return l, 0, err
	}
	first, isAfterPause := firstUnbroken(headers, unsuitableSince(headers[0].from))
	if first == len(files) {
		return l, 0, errors.New("the newest binary log is encrypted with an unknown key, or filtered; " +
			"start the server with suitable options, see BINARY LOGS in man holdfast-backup")
	}
	l = catalog.Logs{Cluster: state.Cluster, From: headers[first].from, To: headers[len(files)-1].from, Time: state.Time, Applied: state.Applied}
	if state.Logged.Seqno > l.To.Seqno {
		l.To = state.Logged
	}
	var oldest, newest binlog.Transaction
	var errs [2]error
	newest, l.Last, errs[0] = binlog.ReadLast(ctx, files[first:], state.Domain, math.MaxUint64, key)
	if l.Last.Seqno > 0 || isAfterPause || l.From.IsZero() {
		oldest, l.First, errs[1] = binlog.ReadFirst(ctx, files[first:], state.Domain, key)
	}
	if err := errors.Join(errs[:]...); err != nil {
		return l, 0, err
	}
	if l.Last.Seqno == 0 { // the server has written the first one meanwhile
		l.First = catalog.Position{}
	}
	if newest.GTID.Seqno > l.To.Seqno {
		l.To = newest.GTID
	}
	if l.Time.IsZero() && !newest.Time.After(time.Now()) {
		l.Time = newest.Time
	}
	switch {
	case l.To.IsZero():
		return l, 0, fmt.Errorf("the binary logs have no transaction with the GTID domain of the cluster (wsrep_gtid_domain_id=%d); if you have just enabled binary logs, run the command again after the next write to the cluster", state.Domain)
	case !isAfterPause && !l.From.IsZero():
	case newest.GTID.IsZero(): // the cluster may be far beyond the position in the header
		l.From, l.Time, l.Applied = l.To, time.Time{}, catalog.Position{}
	default:
		l.From = oldest.GTID.Before()
	}
	return l, first, nil
}

// LastPosition returns the last transaction with a seqno in the binary logs of this node, up to a GTID; zero if it cannot
// be read.
func LastPosition(ctx context.Context, l server.Layout, upTo catalog.GTID) catalog.Position {
	files, _ := listLogs(l) // the next archive reports the error
	_, last, _ := binlog.ReadLast(ctx, files, l.Domain, upTo.Seqno, l.Keys().LogKey())
	return last
}

// readLocalChanges returns which tables the node has changed only for itself, from a time on.
func readLocalChanges(ctx context.Context, files []string, l server.Layout, since time.Time) (catalog.LocalChanges, error) {
	changes, err := binlog.ReadLocalChanges(ctx, files, l.Domain, since, l.Keys().LogKey())
	if err != nil || len(changes) == 0 {
		return catalog.LocalChanges{}, err
	}
	slices.SortFunc(changes, func(a, b binlog.LocalChange) int { return a.Time.Compare(b.Time) })
	var tables []string
	for _, c := range changes {
		tables = append(tables, c.Table)
	}
	slices.Sort(tables)
	return catalog.LocalChanges{Tables: binlog.Printable(catalog.FormatList(slices.Compact(tables))), First: changes[0].Time, Last: changes[len(changes)-1].Time}, nil
}
