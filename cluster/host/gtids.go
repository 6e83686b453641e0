package host

import (
	"context"

	"holdfast/cluster/state"
	"holdfast/internal/rules/gtid"
	"holdfast/internal/system/binlog"
	"holdfast/internal/system/mariadb/keyfile"
)

// FindTransaction implements [state.Source].
func (Machine) FindTransaction(logs state.LogFiles, seqno int64) (gtid.Position, error) {
	ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
	defer cancel()
	keys, _ := keyfile.Read(logs.KeyVariables) // only encrypted logs need them, and their reader reports that
	index := binlog.Index{Domain: logs.Domain, Key: keys.LogKey()}
	if err := index.Load(logs.Index, logs.Datadir); err != nil {
		return gtid.Position{}, err
	}
	return index.Find(ctx, seqno)
}
