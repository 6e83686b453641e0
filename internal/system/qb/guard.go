package qb

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// catchFault runs f, and returns ErrMalformed if it causes a memory fault. This happens when the
// server truncates a mapped file; libqb truncates rings that it cannot unlink
// (qb_sys_unlink_or_truncate in lib/unix.c).
func catchFault(f func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		switch r := recover().(type) {
		case nil:
		case interface { // a fault, and nothing else, has an address
			runtime.Error
			Addr() uintptr
		}:
			err = fmt.Errorf("%w: the IPC server truncated its shared memory (%w)", ErrMalformed, r)
		default:
			panic(r)
		}
	}()
	return f()
}
