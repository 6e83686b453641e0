package host

import (
	"context"

	"holdfast/internal/binlog"
	"holdfast/internal/cluster/state"
	"holdfast/internal/gtid"
)

// FindTransaction implements [state.Source].
func (Machine) FindTransaction(logs state.LogFiles, seqno int64) (gtid.Position, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	index := binlog.Index{Domain: logs.Domain}
	if err := index.Load(logs.Index, logs.Datadir); err != nil {
		return gtid.Position{}, err
	}
	return index.Find(ctx, seqno)
}
