package replicas

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"path/filepath"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/gtid"
	"holdfast/internal/system/binlog"
	"holdfast/internal/system/mariadb/keyfile"
)

// Keeper compares the logs of the server with those of the holder, and repairs them. Its zero value is ready.
type Keeper struct {
	index     binlog.Index
	found     map[int64]gtid.Position // the results of index for the references, by seqno
	noted     uint64                  // the number of the transaction with which this node has last written a reference
	wasHolder bool
}

// Result is the outcome of [Keeper.Check].
type Result struct {
	HasNoReplicas bool
	Repair        string // why the node deletes binary logs; "" if it does not
}

// Check does what is due. In a cluster with replicas, call it each second.
func (k *Keeper) Check(ctx context.Context, socket string, isHolder bool) (Result, error) {
	var result Result
	s, err := open(ctx, socket)
	if err == nil {
		defer s.Close()
		result, err = k.check(ctx, s, isHolder)
	}
	if err != nil { // the server may come back with other files
		*k = Keeper{wasHolder: k.wasHolder}
	}
	return result, ignoreHarmless(err)
}

func (k *Keeper) check(ctx context.Context, s *session, isHolder bool) (Result, error) {
	references, err := s.references(ctx)
	if err != nil {
		return Result{}, err
	}
	if len(references) == 0 {
		if hasReplicas, err := s.hasReplicas(ctx); !hasReplicas {
			return Result{HasNoReplicas: err == nil}, err
		}
		if isHolder { // the first reference must have its numbers
			err = s.createTable(ctx)
		}
		return Result{}, err
	}
	var result Result
	if err := s.beginEpochAfterStart(ctx); err != nil {
		return result, err
	}
	// The agent has little time for the mark of a new holder, and may have failed.
	if err := s.shareLocalMark(ctx, isHolder && !k.wasHolder); err != nil {
		return result, err
	}
	k.wasHolder = isHolder
	repair, err := k.judge(ctx, s, references)
	switch result.Repair = repair.Reason; {
	case err != nil:
	case repair.NeedsEpoch:
		var epoch uint64
		if epoch, err = s.beginEpoch(ctx); err == nil {
			err = k.deleteLogs(ctx, s, epoch)
		}
	case repair.KeepFrom > 0:
		err = k.deleteLogs(ctx, s, repair.KeepFrom)
	}
	if err == nil && isHolder {
		err = k.writeReference(ctx, s)
	}
	return result, err
}

func (k *Keeper) loadIndex(s *session) error {
	keys, _ := keyfile.Read(s.values) // only encrypted logs need them, and their reader reports that
	k.index.Domain, k.index.Key = s.domain, keys.LogKey()
	return k.index.Load(s.values["log_bin_index"], s.values["datadir"])
}

func (k *Keeper) judge(ctx context.Context, s *session, references []gtid.Reference) (gtid.Repair, error) {
	if err := k.loadIndex(s); err != nil {
		return gtid.Repair{}, err
	}
	start, err := k.index.Start(0)
	first, withSeqno, firstErr := binlog.ReadFirst(ctx, k.index.Files, s.domain, k.index.Key)
	if err = cmp.Or(err, firstErr); err != nil {
		return gtid.Repair{}, err
	}
	found := map[int64]gtid.Position{}
	find := func(seqno int64) gtid.Position {
		p, isKnown := k.found[seqno]
		if !isKnown && err == nil {
			p, err = k.index.Find(ctx, seqno)
		}
		found[seqno] = p
		return p
	}
	repair := gtid.Judge(gtid.Logs{Cluster: s.cluster(), Start: start, First: first.GTID.Seqno, FirstSeqno: withSeqno.Seqno, Find: find}, references)
	if k.found = found; err != nil {
		return gtid.Repair{}, err
	}
	return repair, nil
}

// deleteLogs deletes the files that begin before a number. The server keeps a file that it still needs, so the next check
// may have to repeat this.
func (k *Keeper) deleteLogs(ctx context.Context, s *session, keepFrom uint64) error {
	kept, err := k.index.FirstFileFrom(keepFrom)
	if err != nil {
		return err
	}
	if kept == "" {
		if last, err := s.lastNumber(ctx, s.domain); last < keepFrom {
			return err
		}
		if err := cmp.Or(s.Exec(ctx, "FLUSH LOCAL BINARY LOGS"), k.loadIndex(s)); err != nil {
			return err
		}
		kept = k.index.Files[len(k.index.Files)-1]
	}
	return cmp.Or(s.Exec(ctx, "PURGE BINARY LOGS TO "+sqltext.QuoteText(filepath.Base(kept))), k.loadIndex(s))
}

// writeReference notes the last transaction of the logs in the row of its epoch, unless it is the last such note.
func (k *Keeper) writeReference(ctx context.Context, s *session) error {
	last, err := k.index.Find(ctx, math.MaxInt64)
	if err != nil || last.Seqno == 0 || last.Number == k.noted {
		return err
	}
	rows, err := s.Query(ctx, fmt.Sprintf("SELECT MAX(epoch) FROM %s WHERE epoch <= %d", gtid.Table, last.Number))
	if err != nil || rows[0][0] == "" {
		return err
	}
	err = s.Exec(ctx, fmt.Sprintf("UPDATE %s SET seqno = %d, number = %d WHERE epoch = %s", gtid.Table, last.Seqno, last.Number, rows[0][0]))
	if err == nil {
		k.found[last.Seqno] = last
		k.noted, err = s.readNumber(ctx, "last_gtid", s.domain)
	}
	return err
}
