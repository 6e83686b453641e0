package wsrep

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"holdfast/internal/rules/bootstrap"
)

// ErrNoPosition means that the server ran with --wsrep-recover, but printed no position.
var ErrNoPosition = errors.New("the server printed no recovered position")

// ErrReplicationOff means that the server has no position, because its configuration disables
// replication.
var ErrReplicationOff = errors.New("wsrep_on=OFF disables replication; set wsrep_on=ON in the server's configuration")

// Recovered is the position that a server with --wsrep-recover found in its data.
type Recovered struct {
	Position bootstrap.Position
	// Text is the position as the server printed it, as value for --wsrep-start-position. With
	// wsrep_gtid_mode=ON it includes the GTID.
	Text string
}

// recoveredPrefix precedes the position in the server's log.
const recoveredPrefix = "WSREP: Recovered position:"

// ParseRecovered returns the last position in the log of a server with --wsrep-recover. If there is
// none, the error is ErrNoPosition or ErrReplicationOff.
func ParseRecovered(log string) (Recovered, error) {
	at := strings.LastIndex(log, recoveredPrefix)
	if at < 0 {
		if strings.Contains(log, "skipping position recovery") {
			return Recovered{}, ErrReplicationOff
		}
		return Recovered{}, ErrNoPosition
	}
	text, _, whole := strings.Cut(log[at+len(recoveredPrefix):], "\n")
	if !whole { // a truncated line could contain a wrong seqno
		return Recovered{}, fmt.Errorf("%w: the log ends in the line %q", ErrNoPosition, strings.TrimSpace(text))
	}
	return ParseRecoveredText(strings.TrimSpace(text))
}

// ParseRecoveredText reads "uuid:seqno". With wsrep_gtid_mode=ON the text is "uuid:seqno,gtid" or,
// in some versions, "uuid:gtid,seqno".
func ParseRecoveredText(text string) (Recovered, error) {
	uuid, rest, ok := strings.Cut(text, ":")
	if !ok {
		return Recovered{}, fmt.Errorf("recovered position %q has no colon", text)
	}
	seqno, second, both := strings.Cut(rest, ",")
	if both {
		if isGTID(seqno) {
			seqno, second = second, seqno
		}
		if !isGTID(second) {
			return Recovered{}, fmt.Errorf("recovered position %q: %q is not a GTID", text, second)
		}
	}
	p, err := bootstrap.ParsePosition(uuid + ":" + seqno)
	if err != nil {
		return Recovered{}, fmt.Errorf("recovered %w", err)
	}
	return Recovered{Position: p, Text: text}, nil
}

// isGTID reports whether s has the form of a GTID in MariaDB: domain-server-sequence.
func isGTID(s string) bool {
	parts := strings.Split(s, "-")
	if len(parts) != 3 {
		return false
	}
	for _, p := range parts {
		if _, err := strconv.ParseUint(p, 10, 64); err != nil {
			return false
		}
	}
	return true
}
