package qb

import "errors"

var (
	// ErrDisconnected means that the server ended the connection: it stopped, crashed, or
	// disconnected a client that did not read its events.
	ErrDisconnected = errors.New("the IPC server ended the connection")

	// ErrMalformed means that the server sent invalid data. The connection is unusable.
	ErrMalformed = errors.New("invalid data from the IPC server")

	// ErrUntrusted means that Dialer.Trust rejected the server.
	ErrUntrusted = errors.New("the IPC server is not trusted")

	// ErrTooLarge means that a request exceeds the agreed message size.
	ErrTooLarge = errors.New("the message is larger than the IPC server accepts")

	// ErrClosed means that Conn.Close was called.
	ErrClosed = errors.New("the connection was closed")

	// ErrAbandoned means that the context of an earlier Request ended before its response. The
	// connection is unusable, because the next response cannot be assigned to a request.
	ErrAbandoned = errors.New("an earlier request was cancelled before its response")
)
