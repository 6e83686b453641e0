package bootstrap

import (
	"fmt"
	"strconv"
	"strings"
)

// zeroUUID is Galera's WSREP_UUID_UNDEFINED.
const zeroUUID = "00000000-0000-0000-0000-000000000000"

// undefinedSeqno is WSREP_SEQNO_UNDEFINED.
const undefinedSeqno = -1

// Position identifies the last transaction of a node's data: the UUID of the cluster's history, and
// the seqno in it. Positions with different UUIDs cannot be compared.
type Position struct {
	UUID  string // lower case
	Seqno int64  // -1: not known
}

// NoPosition returns the position of a node that was never in a cluster.
func NoPosition() Position { return Position{UUID: zeroUUID, Seqno: undefinedSeqno} }

// StandalonePosition returns the position of databases that were never in a cluster: those of a
// single server.
func StandalonePosition() Position { return Position{UUID: zeroUUID, Seqno: 0} }

// ParsePosition reads "uuid:seqno". If other text follows the seqno, as in "uuid:10,0-0-0", it
// returns an error: a wrong seqno would elect the wrong node.
func ParsePosition(s string) (Position, error) {
	uuid, seqno, ok := strings.Cut(s, ":")
	if !ok {
		return Position{}, fmt.Errorf("position %q has no colon; it must be uuid:seqno", s)
	}
	u, err := ParseUUID(uuid)
	if err != nil {
		return Position{}, fmt.Errorf("position %q: %w", s, err)
	}
	n, err := ParseSeqno(seqno)
	if err != nil {
		return Position{}, fmt.Errorf("position %q: %w", s, err)
	}
	return Position{UUID: u, Seqno: n}, nil
}

// ParseUUID reads a UUID of the form 8-4-4-4-12 and returns it in lower case.
func ParseUUID(s string) (string, error) {
	if len(s) != len(zeroUUID) {
		return "", invalidUUID(s)
	}
	for i := range len(s) {
		switch c := s[i]; {
		case i == 8 || i == 13 || i == 18 || i == 23:
			if c != '-' {
				return "", invalidUUID(s)
			}
		case c >= '0' && c <= '9', c >= 'a' && c <= 'f', c >= 'A' && c <= 'F':
		default:
			return "", invalidUUID(s)
		}
	}
	return strings.ToLower(s), nil
}

func invalidUUID(s string) error {
	return fmt.Errorf("uuid %q is not valid: a UUID has 32 hexadecimal digits in groups of 8-4-4-4-12", s)
}

// ParseSeqno reads a decimal seqno of -1 or more.
func ParseSeqno(s string) (int64, error) {
	// -1 as some versions of Galera print it, through an unsigned type.
	if s == "18446744073709551615" {
		return undefinedSeqno, nil
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < undefinedSeqno || strconv.FormatInt(n, 10) != s {
		return 0, fmt.Errorf("seqno %q is not valid: Galera writes only -1, 0, 1, 2 and so on", s)
	}
	return n, nil
}

// String returns the text that [ParsePosition] reads.
func (p Position) String() string { return p.UUID + ":" + strconv.FormatInt(p.Seqno, 10) }

// IsKnown reports whether both the UUID and the seqno are known.
func (p Position) IsKnown() bool { return p.UUID != zeroUUID && p.UUID != "" && p.Seqno >= 0 }

// IsNone reports whether the position has no cluster UUID, as on a new node or during an SST.
func (p Position) IsNone() bool { return p.UUID == zeroUUID || p.UUID == "" }
