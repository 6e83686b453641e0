package qb

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// largestFile is the maximum size of a mapped file. Rings are much smaller.
const largestFile = 1 << 30

// mapFile maps a whole file of the server into memory. It must be a regular file of at least
// minSize and at most largestFile bytes.
func mapFile(path string, minSize int) ([]byte, error) {
	// O_NONBLOCK, because the path may be a FIFO, and open must not hang.
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return nil, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	if st.Mode&unix.S_IFMT != unix.S_IFREG {
		return nil, fmt.Errorf("%w: %s is not a regular file", ErrMalformed, path)
	}
	if st.Size < int64(minSize) || st.Size > largestFile {
		return nil, fmt.Errorf("%w: the file %s has the invalid size of %d bytes", ErrMalformed, path, st.Size)
	}
	b, err := unix.Mmap(fd, 0, int(st.Size), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, &os.PathError{Op: "mmap", Path: path, Err: err}
	}
	return b, nil
}

// mapping is a ring whose two files are mapped into memory.
type mapping struct {
	*ring
	files [][]byte
	base  string
}

// mapRing maps the two files of a ring for messages of up to limit bytes, and adds this process to
// the users of the ring. ownPointer is the position that this side moves: offWrite or offRead. The
// name of the data file is derived from base, as in libqb, and not read from the untrusted header.
func mapRing(base string, limit, ownPointer int) (_ *mapping, err error) {
	m := &mapping{base: base}
	defer func() {
		if err != nil {
			m.unmap()
		}
	}()
	for _, f := range []struct {
		suffix string
		least  int
	}{{"-header", headerSize}, {"-data", limit + chunkMargin}} {
		b, err := mapFile(base+f.suffix, f.least)
		if err != nil {
			return nil, err
		}
		m.files = append(m.files, b)
	}
	err = catchFault(func() error {
		if m.ring, err = newRing(m.files[0], m.files[1], limit, ownPointer); err == nil {
			m.attach()
		}
		return err
	})
	return m, err
}

// unmap removes this process from the users of the ring, and unmaps the ring, which must not be
// used afterwards.
func (m *mapping) unmap() {
	if m.ring != nil {
		// If the server truncated the ring, there is no count to update.
		_ = catchFault(func() error { m.detach(); return nil })
	}
	for _, b := range m.files {
		_ = unix.Munmap(b) // only fails if the memory is not mapped
	}
	m.files = nil
}
