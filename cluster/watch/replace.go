package watch

import (
	"bytes"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// reservedSize is room for the verdict of a large cluster with many warnings.
const reservedSize = 64 << 10

// replaceJSON replaces a file atomically, also on a file system that has become full. So it never gives a block back: it
// overwrites the file before the present one, fills the rest with blanks, and exchanges the two names.
func replaceJSON(path string, text []byte) error {
	spare := path + ".spare"
	f, err := os.OpenFile(spare, os.O_WRONLY|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_ = unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, 0, reservedSize) // the text may fit without it
	info, err := f.Stat()
	if err == nil {
		_, err = f.Write(append(text, bytes.Repeat([]byte(" "), max(0, int(info.Size())-len(text)))...))
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if unix.Renameat2(unix.AT_FDCWD, spare, unix.AT_FDCWD, path, unix.RENAME_EXCHANGE) != nil { // there is no file yet
		return os.Rename(spare, path)
	}
	return nil
}
