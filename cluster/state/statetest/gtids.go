package statetest

import (
	"holdfast/cluster/state"
	"holdfast/internal/rules/gtid"
)

// FindTransaction implements [state.Source]. The logs end with the seqno 900, and have the numbers from 1 for those from 101.
func (*Machine) FindTransaction(_ state.LogFiles, seqno int64) (gtid.Position, error) {
	seqno = min(seqno, 900)
	return gtid.Position{Seqno: seqno, Number: uint64(seqno - 100)}, nil
}
