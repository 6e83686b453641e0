package catalog

import (
	"errors"
	"fmt"
	"time"
)

// Choose returns the newest proven backup that is from before a time or from before a transaction.
// The caller sets at most one of the two arguments. If both are zero, every proven backup is
// suitable. The catalog must be that of one cluster; see [Catalog.Of].
//
// No binary logs continue a backup that has no GTID. So an older backup is better if its logs lead further.
func (c Catalog) Choose(before time.Time, transaction GTID) (Backup, error) {
	isSuitable := func(b Backup) bool {
		switch {
		case !before.IsZero():
			return !b.Time.IsZero() && b.Time.Before(before)
		case !transaction.IsZero():
			return !b.GTID.IsZero() && b.GTID.Seqno < transaction.Seqno
		}
		return true
	}
	b, ok := c.newestTested(isSuitable)
	if ok && b.GTID.IsZero() {
		older, ok := c.newestTested(func(b Backup) bool { return isSuitable(b) && !b.GTID.IsZero() })
		if ok && c.RecoverableUntil(older).After(b.Time) {
			return older, nil
		}
	}
	switch {
	case ok:
		return b, nil
	case len(c.Backups) == 0:
		return b, errors.New("the store has no backup of this cluster; to make one, run: holdfast-backup run")
	case before.IsZero() && transaction.IsZero():
		return b, fmt.Errorf("no backup in the store is proven; to restore the newest one into a scratch server, run: holdfast-backup verify %s", c.last().ID)
	}
	return b, errors.New("the store has no proven backup (tested by a restore) of this cluster from before the chosen time or transaction; to use an untested backup, or one of another cluster, add --backup with its name from: holdfast-backup list")
}
