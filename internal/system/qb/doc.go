// Package qb is a client of libqb's IPC, which Corosync and Pacemaker use. It is written in pure
// Go.
//
// A libqb service listens on an abstract stream socket. After a handshake, messages use one of two
// transports, which the server chooses:
//
//   - [SharedMemory]: three rings in /dev/shm, for requests, responses and events. One byte on the
//     stream socket announces a request or an event; a semaphore in the ring announces a response.
//   - [Socket]: datagrams on two pairs of abstract sockets.
//
// A [Dialer] connects. A [Conn] sends requests, and receives responses and events. Every call ends
// when its context ends. Nothing is polled, with one exception: libqb does not announce when an
// overloaded server accepts requests again ([Conn.Send]).
//
// # Untrusted servers
//
// Any process can listen on an abstract socket, so [Dialer.Trust] checks the server before anything
// is sent. The server can change the rings at any time. So every number in them is read once and
// checked before use. An invalid number ends the connection with [ErrMalformed], and so does a ring
// that is truncated while it is mapped.
//
// # Slow readers
//
// A goroutine of the Conn reads events immediately, and queues up to [Dialer.QueueBytes] of them
// for [Conn.Event]. If the queue is full, the events stay in the ring. Pacemaker disconnects a
// client with more than 500 unread messages. Events are never dropped without an error.
//
// # Sources
//
// libqb 2.0.6: lib/ipc_setup.c (handshake), lib/ipcc.c (client), lib/ipc_shm.c and lib/ringbuffer.c
// (rings), lib/ipc_socket.c (datagrams), include/qb/qbipc_common.h (headers). The semaphore is
// glibc's for 64-bit machines (sysdeps/nptl/internaltypes.h, nptl/sem_waitcommon.c).
package qb
