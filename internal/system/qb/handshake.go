package qb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
)

// Mode is the transport of messages. The server chooses it.
type Mode int32

// The transports of enum qb_ipc_type that libqb still has.
const (
	Socket       Mode = 0
	SharedMemory Mode = 1
)

// String returns the name of the transport.
func (m Mode) String() string {
	switch m {
	case Socket:
		return "socket"
	case SharedMemory:
		return "shared memory"
	}
	return fmt.Sprintf("mode %d", int32(m))
}

// Sizes and offsets of struct qb_ipc_connection_request and _response
// (lib/ipc_int.h) on a machine with 64 bits.
const (
	idAuthenticate = -1
	idDisconnect   = -3
	requestSize    = 24
	responseSize   = 12328
	pathSize       = 4096
	// minMessage is a request header: int32 id at 0 and int32 size at 8.
	minMessage = 16
)

// handshakeResponse is the server's answer to the handshake.
type handshakeResponse struct {
	mode                     Mode
	limit                    int    // largest message, in bytes
	request, response, event string // paths of the rings; or of control file and sockets
}

// handshakeRequest returns the message that requests a connection for messages of up to limit
// bytes.
func handshakeRequest(limit int) []byte {
	b := make([]byte, requestSize)
	id := int32(idAuthenticate)
	binary.NativeEndian.PutUint32(b[0:], uint32(id))
	binary.NativeEndian.PutUint32(b[8:], requestSize)
	binary.NativeEndian.PutUint32(b[16:], uint32(limit))
	return b
}

// parseHandshake parses the server's answer to the handshake. If the server rejects the client, it
// returns the server's syscall.Errno. A message size above ceiling is an error.
func parseHandshake(b []byte, ceiling int) (handshakeResponse, error) {
	if len(b) != responseSize {
		return handshakeResponse{}, fmt.Errorf("%w: the answer to the handshake has %d bytes", ErrMalformed, len(b))
	}
	number := func(offset int) int32 { return int32(binary.NativeEndian.Uint32(b[offset:])) }
	if refusal := number(16); refusal != 0 {
		return handshakeResponse{}, fmt.Errorf("the IPC server refused the connection: %w", refusalError(refusal))
	}
	if id, size := number(0), number(8); id != idAuthenticate || size != responseSize {
		return handshakeResponse{}, fmt.Errorf("%w: the answer to the handshake has the ID %d and the size %d", ErrMalformed, id, size)
	}
	g := handshakeResponse{mode: Mode(number(24)), limit: int(binary.NativeEndian.Uint32(b[28:]))}
	if g.mode != Socket && g.mode != SharedMemory {
		return handshakeResponse{}, fmt.Errorf("the IPC server requests the transport %v, but crmbridge supports only sockets and shared memory: %w", g.mode, errors.ErrUnsupported)
	}
	if g.limit < minMessage || g.limit > ceiling {
		return handshakeResponse{}, fmt.Errorf("%w: the IPC server requests a message size of %d bytes; the maximum is %d", ErrMalformed, g.limit, ceiling)
	}
	paths := []*string{&g.request, &g.response, &g.event}
	if g.mode == Socket { // has no third name
		paths = paths[:2]
	}
	for i, p := range paths {
		var err error
		if *p, err = readPath(b[40+i*pathSize:][:pathSize]); err != nil {
			return handshakeResponse{}, err
		}
	}
	return g, nil
}

// refusalError converts the error code of a rejected connection; libqb sends it as a negative
// number.
func refusalError(code int32) error {
	if code > 0 || code < -4095 {
		return fmt.Errorf("%w: the error code %d is out of range", ErrMalformed, code)
	}
	return syscall.Errno(-code)
}

// readPath reads a path that ends with a NUL. It must be absolute and clean, because the file at
// this path will be opened.
func readPath(b []byte) (string, error) {
	before, _, ok := bytes.Cut(b, []byte{0})
	if !ok {
		return "", fmt.Errorf("%w: the path does not end with a NUL byte", ErrMalformed)
	}
	path := string(before)
	if !filepath.IsAbs(path) || filepath.Clean(path) != path {
		return "", fmt.Errorf("%w: the path %q is not absolute or not normalised", ErrMalformed, path)
	}
	return path, nil
}

// checkMessage checks the size in the header of a message, and returns the message without trailing
// bytes.
func checkMessage(b []byte) ([]byte, error) {
	if len(b) < minMessage {
		return nil, fmt.Errorf("%w: the message has only %d bytes", ErrMalformed, len(b))
	}
	size := int32(binary.NativeEndian.Uint32(b[8:]))
	if size < minMessage || int(size) > len(b) {
		return nil, fmt.Errorf("%w: the header states a message size of %d bytes, but %d bytes arrived", ErrMalformed, size, len(b))
	}
	return b[:size], nil
}
