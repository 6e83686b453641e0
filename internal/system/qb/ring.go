package qb

import (
	"errors"
	"fmt"
	"sync/atomic"
	"unsafe"
)

// The shared header of a ring: struct qb_ringbuffer_shared_s in lib/ringbuffer_int.h.
const (
	offWrite     = 0    // uint32, in words
	offRead      = 4    // uint32, in words
	offWords     = 8    // uint32, the ring's size
	offReference = 8204 // int32, after two paths of PATH_MAX
	offSemaphore = 8208 // sem_t
	offUser      = 8240 // int32: in the request ring, whether clients must pause
	headerSize   = 8248 // minimum size of a header file
)

// A chunk is a word with its length in bytes, a word with its state, and its bytes,
// padded to a word (lib/ringbuffer.c).
const (
	chunkHeader = 2
	chunkMargin = 4 * (chunkHeader + 1) // bytes that libqb always leaves free
	chunkReady  = 0xA1A1A1A1
	chunkDead   = 0xD0D0D0D0
	chunkAlloc  = 0xA110CED0
	// attached is the reference count of a ring with a server and its client.
	attached = 2
)

// errFull means that the ring has no space for the message now.
var errFull = errors.New("the ring is full")

// ring is one direction of a shared memory connection. The server can change head and data at any
// time to any value; only words, limit and at are reliable.
type ring struct {
	head, data []byte
	words      uint32
	limit      int    // largest message, in bytes
	at         uint32 // position of the next chunk that this side writes or reads
}

// newRing creates a ring from its mapped header and data, or returns ErrMalformed if the header is
// invalid. limit is the size of the largest message. ownPointer is the position that this side
// moves: offWrite or offRead.
func newRing(head, data []byte, limit, ownPointer int) (*ring, error) {
	if len(head) < headerSize {
		return nil, fmt.Errorf("%w: the header of the ring has only %d bytes", ErrMalformed, len(head))
	}
	r := &ring{head: head, data: data, limit: limit}
	r.words = atomic.LoadUint32(r.field(offWords))
	size := uint64(r.words) * 4
	if size > uint64(len(data)) || size < uint64(limit)+chunkMargin {
		return nil, fmt.Errorf("%w: the ring has an invalid size: %d words in %d bytes, for messages of up to %d bytes",
			ErrMalformed, r.words, len(data), limit)
	}
	at, err := r.readPointer(ownPointer)
	if err != nil {
		return nil, err
	}
	r.at = at
	return r, nil
}

// field returns the field of the shared header at an offset in bytes.
func (r *ring) field(offset int) *uint32 { return (*uint32)(unsafe.Pointer(&r.head[offset])) }

// word returns a word of the data; the index wraps around.
func (r *ring) word(i uint32) *uint32 { return (*uint32)(unsafe.Pointer(&r.data[i%r.words*4])) }

// semaphore returns the semaphore that counts the chunks.
func (r *ring) semaphore() semaphore {
	return semaphore{(*uint64)(unsafe.Pointer(&r.head[offSemaphore]))}
}

// readPointer reads a position from the shared header, and checks that it is in the ring.
func (r *ring) readPointer(offset int) (uint32, error) {
	p := atomic.LoadUint32(r.field(offset))
	if p >= r.words {
		return 0, fmt.Errorf("%w: a pointer refers to word %d, but the ring has only %d words", ErrMalformed, p, r.words)
	}
	return p, nil
}

// removeChunk removes and returns the next chunk. The caller must have decremented the semaphore
// before.
func (r *ring) removeChunk() ([]byte, error) {
	if state := atomic.LoadUint32(r.word(r.at + 1)); state != chunkReady {
		return nil, fmt.Errorf("%w: invalid state %#x of the chunk at word %d", ErrMalformed, state, r.at)
	}
	end, err := r.readPointer(offWrite)
	if err != nil {
		return nil, err
	}
	size := atomic.LoadUint32(r.word(r.at))
	span := chunkHeader + (uint64(size)+3)/4
	// Because of libqb's margin, a ring is never completely full: equal pointers mean an empty
	// ring.
	used := uint64((end + r.words - r.at) % r.words)
	if uint64(size) > uint64(r.limit) || span > used {
		return nil, fmt.Errorf("%w: invalid chunk of %d bytes: %d words of the ring are used, and a message has at most %d bytes",
			ErrMalformed, size, used, r.limit)
	}
	message := make([]byte, size)
	n := copy(message, r.data[(r.at+chunkHeader)%r.words*4:r.words*4])
	copy(message[n:], r.data)
	// Clear the header before the pointer moves, because the writer relies on this order.
	atomic.StoreUint32(r.word(r.at), 0)
	atomic.StoreUint32(r.word(r.at+1), chunkDead)
	r.at = uint32((uint64(r.at) + span) % uint64(r.words))
	atomic.StoreUint32(r.field(offRead), r.at)
	return message, nil
}

// appendChunk appends a message as a chunk, and increments the semaphore. It returns errFull if
// there is no space now, and ErrTooLarge if there never will be.
func (r *ring) appendChunk(message []byte) error {
	if len(message) > r.limit {
		return fmt.Errorf("%w: %d bytes, the limit is %d", ErrTooLarge, len(message), r.limit)
	}
	read, err := r.readPointer(offRead)
	if err != nil {
		return err
	}
	free := r.words // the ring is empty if the pointers are equal
	if read != r.at {
		free = (read+r.words-r.at)%r.words - 1
	}
	if uint64(len(message))+chunkMargin > uint64(free)*4 {
		return errFull
	}
	atomic.StoreUint32(r.word(r.at), 0)
	atomic.StoreUint32(r.word(r.at+1), chunkAlloc)
	n := copy(r.data[(r.at+chunkHeader)%r.words*4:r.words*4], message)
	copy(r.data, message[n:])
	atomic.StoreUint32(r.word(r.at), uint32(len(message)))
	next := (r.at + chunkHeader + uint32(len(message)+3)/4) % r.words
	atomic.StoreUint32(r.field(offWrite), next)
	atomic.StoreUint32(r.word(r.at+1), chunkReady)
	r.at = next
	return r.semaphore().post()
}

// attach adds this process to the users of the ring.
func (r *ring) attach() { r.reference(1) }

// detach removes this process from the users of the ring.
func (r *ring) detach() { r.reference(-1) }

// reference changes the reference count of the ring.
func (r *ring) reference(delta int32) {
	atomic.AddInt32((*int32)(unsafe.Pointer(r.field(offReference))), delta)
}

// isPaused reports whether the server asks its clients to pause their requests. It returns
// ErrDisconnected if the server no longer uses the ring (qb_ipc_shm_fc_get).
func (r *ring) isPaused() (bool, error) {
	if n := atomic.LoadUint32(r.field(offReference)); n != attached {
		return false, ErrDisconnected
	}
	return int32(atomic.LoadUint32(r.field(offUser))) > 0, nil
}
