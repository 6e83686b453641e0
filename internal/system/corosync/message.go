package corosync

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"holdfast/internal/system/qb"
)

// maxMessage is the message size of Corosync's own clients (IPC_REQUEST_SIZE).
const maxMessage = 1 << 20

// Header sizes: int32 id at 0, int32 size at 8, and in responses and events int32
// error at 16.
const (
	requestHeader  = 16
	responseHeader = 24
)

// ErrMalformed means that a message does not have the format of Corosync 3.1.
var ErrMalformed = errors.New("invalid message from corosync")

// conn is the part of a libqb connection that this package uses.
type conn interface {
	Request(ctx context.Context, message []byte) ([]byte, error)
	Event(ctx context.Context) (qb.Event, error)
}

var _ conn = (*qb.Conn)(nil)

// NewDialer creates a dialer for Corosync's services "quorum" and "cmap". It only accepts a server
// that runs as root.
func NewDialer() *qb.Dialer {
	return &qb.Dialer{Trust: qb.TrustUIDs(0), MaxMessage: maxMessage}
}

// Error is an error code of Corosync (cs_error_t).
type Error int32

// Error codes that callers may need to distinguish.
const (
	csOK                Error = 1
	ErrTryAgain         Error = 6
	ErrInvalidParameter Error = 7
	ErrAccess           Error = 11
	ErrNotExist         Error = 12
	errNoSections       Error = 27
)

func (e Error) Error() string {
	switch e { //nolint:exhaustive // csOK is no error
	case ErrTryAgain:
		return "corosync is busy: try again (CS_ERR_TRY_AGAIN)"
	case ErrInvalidParameter:
		return "corosync rejected a parameter (CS_ERR_INVALID_PARAM)"
	case ErrAccess:
		return "corosync denied access: run the command as root or with the primary group haclient (CS_ERR_ACCESS)"
	case ErrNotExist:
		return "key does not exist in corosync (CS_ERR_NOT_EXIST)"
	case errNoSections:
		return "end of the list (CS_ERR_NO_SECTIONS)"
	}
	return fmt.Sprintf("corosync returned error %d", int32(e))
}

// newRequest creates a request with an empty body of the given size.
func newRequest(id uint32, bodySize int) []byte {
	b := make([]byte, requestHeader+bodySize)
	binary.NativeEndian.PutUint32(b[0:], id)
	binary.NativeEndian.PutUint32(b[8:], uint32(len(b)))
	return b
}

// sendRequest sends a request and returns the response. The response must have the ID responseID,
// report success, and have at least minSize bytes. An error code of Corosync is returned as an
// Error.
func sendRequest(ctx context.Context, c conn, message []byte, responseID uint32, minSize int) ([]byte, error) {
	b, err := c.Request(ctx, message)
	if err != nil {
		return nil, err
	}
	if len(b) < responseHeader {
		return nil, fmt.Errorf("%w: the response has only %d bytes", ErrMalformed, len(b))
	}
	if got := binary.NativeEndian.Uint32(b); got != responseID {
		return nil, fmt.Errorf("%w: the response has the ID %d instead of %d", ErrMalformed, got, responseID)
	}
	if e := Error(binary.NativeEndian.Uint32(b[16:])); e != csOK {
		return nil, e
	}
	if len(b) < minSize {
		return nil, fmt.Errorf("%w: response %d has only %d bytes", ErrMalformed, responseID, len(b))
	}
	return b, nil
}
