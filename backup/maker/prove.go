package maker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"holdfast/backup/archive"
	"holdfast/backup/catalog"
	"holdfast/backup/compare"
	"holdfast/backup/disk"
	"holdfast/backup/node"
	"holdfast/backup/replay"
	"holdfast/backup/scratch"
	"holdfast/backup/shortfall"
	"holdfast/internal/base/cli"
)

// verdict is a problem that a proof has found, and has written to the store.
type verdict string

func (v verdict) Error() string { return string(v) }

// Verify proves a backup again, and replays the binary logs that lead to it.
func (h Maker) Verify(ctx context.Context, id string) error { return h.prove(ctx, id, true) }

// prove tests a backup, and then the binary logs that lead to it, and writes both results to the store. If one
// has found a problem, the error is a verdict. With isForced, the replay need not be due.
func (h Maker) prove(ctx context.Context, id string, isForced bool) error {
	c, err := h.Store.Read(ctx)
	if err != nil {
		return err
	}
	b, ok := c.Find(id)
	if !ok {
		return fmt.Errorf("the store has no backup %s; see holdfast-backup list", id)
	}
	chain, err := c.Chain(b)
	if err != nil {
		return fmt.Errorf("the backup %s cannot be restored: %w", id, err)
	}
	base, obstacle := c.ReplayBase(b, h.Policy, isForced)
	var want compare.Summary
	var readError error
	err = h.proveCopy(ctx, chain, func(ctx context.Context, s *scratch.Server) {
		if obstacle == "" {
			h.Printf("reading the data of %s, to compare them with a replay", id)
			want, readError = compare.Read(ctx, s.Client, h.CompareBytes)
		}
	})
	if err != nil {
		return err
	}
	if c, err = (archive.Archiver{Host: h.Host}).Update(ctx); err != nil {
		return verdict(fmt.Sprintf("%s, but the binary logs were not replayed: %v", passed(b), err))
	}
	r := catalog.Replay{Outcome: catalog.Skipped, From: base.ID, Detail: obstacle}
	if obstacle != "" { // the status derives this from the store, too
		if !b.GTID.IsZero() {
			h.Printf("%s", r.Describe(id))
		}
		return nil
	}
	cause := readError
	if cause == nil {
		r.Transactions, cause = h.proveLogs(ctx, c, base, b, want)
	}
	if r = judge(r, cause); cause == nil {
		r.Detail = "equal in " + want.String()
	}
	if err := h.saveReplay(ctx, b, r); err != nil {
		return err
	}
	// A run has done its job if there are no logs to test: the gap has its own alarm, and stops a restore.
	if r.Outcome == catalog.Skipped && (isForced || errors.Is(cause, disk.ErrNoRoom)) {
		untested := verdict(passed(b) + ", but the binary logs that lead to it are not tested: " + r.Detail)
		return &cli.Failure{Status: shortfall.ExitIncomplete, Err: untested}
	}
	return nil
}

// proveCopy restores the last backup of a chain into a scratch server, compares the data with what the cluster
// had, and writes the result to the store. If the data are right, it calls use with the server.
func (h Maker) proveCopy(ctx context.Context, chain []catalog.Backup, use func(context.Context, *scratch.Server)) error {
	b, dir := chain[len(chain)-1], h.Directory(node.RestoredDirectory)
	h.Printf("restoring %s into a scratch server", b.ID)
	var s *scratch.Server
	var proof catalog.Proof
	// The server outlives WithSpace, and ends with the context of the caller.
	serverContext, endServer := context.WithCancelCause(ctx)
	defer endServer(nil)
	err := disk.WithSpace(ctx, h.Work, b.Room(), func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { endServer(context.Cause(ctx)) })()
		// Only the keys in the store outlive the nodes, so the proof uses no others.
		keys, err := scratch.LoadKeys(ctx, h.Store, b, h.Work)
		if err != nil {
			return err
		}
		m, err := scratch.RestoreChain(ctx, h.Store, chain, dir, keys)
		if err == nil {
			s, err = scratch.Start(serverContext, h.Runner, dir)
		}
		if err == nil {
			proof, err = s.Check(ctx, m, b.ID)
		}
		return err
	})
	if err != nil {
		err = fmt.Errorf("the backup %s is in the store, but not proven, because it could not be restored here: %w", b.ID, err)
	} else if err = h.saveProof(ctx, b, proof); err == nil {
		use(ctx, s)
	}
	if s != nil {
		_ = s.Stop() // its data are not used any more
	}
	return cmp.Or(err, os.RemoveAll(dir))
}

// saveProof writes a proof to the store, and returns its problem as a verdict.
func (h Maker) saveProof(ctx context.Context, b catalog.Backup, proof catalog.Proof) error {
	if err := h.Store.SaveRecord(ctx, "proof.json", proof, h.Node, proof.Tags(b.ID)); err != nil {
		return err
	}
	if proof.Problem != "" {
		return verdict(fmt.Sprintf("the backup %s cannot be used: %s; the next run makes a full backup", b.ID, proof.Problem))
	}
	h.Printf("%s: counted %d of %d tables", passed(b), proof.Counted, proof.Tables)
	if problem := b.KeyProblem(); problem != "" {
		h.Printf("%s is not proven, because %s", b.ID, problem)
	}
	return nil
}

// passed begins a sentence about a backup whose test has found no problem.
func passed(b catalog.Backup) string {
	if b.KeyProblem() != "" {
		return b.ID + " is tested"
	}
	return b.ID + " is proven"
}

// proveLogs replays the archived binary logs from base to b, and compares the result with want, the data of b. It
// returns the number of the transactions.
func (h Maker) proveLogs(ctx context.Context, c catalog.Catalog, base, b catalog.Backup, want compare.Summary) (int64, error) {
	player, dir := replay.Player{Host: h.Host}, h.Directory(node.RestoredDirectory)
	chain, err := c.Chain(base)
	if err != nil {
		return 0, err
	}
	logs, err := player.Join(ctx, c, base, catalog.Target{To: b.Cursor()})
	if err != nil {
		return 0, err
	}
	return logs.Count, disk.WithSpace(ctx, h.Work, max(base.Room(), b.Room()), func(ctx context.Context) error {
		s, err := player.Load(ctx, chain, logs, dir)
		if err != nil {
			return err
		}
		difference, err := want.Check(ctx, s.Client)
		_ = s.Stop() // its data are not used any more
		if err == nil && difference != "" {
			return errors.New(difference)
		}
		return err
	})
}

// judge returns a replay with the outcome that its error means. What would fail a restore fails it, except a lack of room,
// logs that may still come, and a gap whose cause has an alarm of its own.
func judge(r catalog.Replay, err error) catalog.Replay {
	if r.Outcome = catalog.Passed; err == nil {
		return r
	}
	r.Outcome, r.Detail = catalog.Failed, err.Error()
	var gap catalog.GapError
	if errors.As(err, &gap) {
		r.Detail = gap.Fact()
	}
	if gap.IsRecorded || gap.MayClose || errors.Is(err, disk.ErrNoRoom) || errors.Is(err, catalog.ErrNotArchived) {
		r.Outcome = catalog.Skipped
	}
	return r
}

// saveReplay writes a replay to the store, and returns its failure as a verdict.
func (h Maker) saveReplay(ctx context.Context, b catalog.Backup, r catalog.Replay) error {
	id := b.ID
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err := h.Store.SaveRecord(ctx, "replay.json", r, h.Node, r.Tags(id)); err != nil {
		return verdict(fmt.Sprintf("%s, but the result of the replay is not saved: %v", passed(b), err))
	}
	if r.Outcome == catalog.Failed {
		return verdict(fmt.Sprintf("%s. Both backups can be restored, but the points in time between them may not", r.Describe(id)))
	}
	h.Printf("%s", r.Describe(id))
	return nil
}
