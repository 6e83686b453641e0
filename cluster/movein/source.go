package movein

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// progressInterval is the time between two lines about the progress.
const progressInterval = 10 * time.Second

// source is the file or the pipe with the dump.
type source struct {
	file     *os.File  // the dump, or the copy of the pipe
	size     int64     // of the file
	pipe     io.Reader // nil for a regular file, and after the first pass
	progress io.Writer
	opened   []*os.File
	failure  error // of the copy
}

// openSource opens the dump. The first pass copies a pipe into a file without a name, for the second pass.
func openSource(ctx context.Context, o Options) (*source, error) {
	s := &source{progress: o.Progress}
	pipe := o.Stdin
	if o.Path != "-" {
		info, err := os.Stat(o.Path)
		if err == nil && info.IsDir() {
			return nil, fmt.Errorf("%s is a directory; give the file that mariadb-dump has written", o.Path)
		}
		if err == nil {
			s.file, err = os.Open(o.Path)
		}
		if err != nil {
			return nil, fmt.Errorf("read the dump: %w", err)
		}
		if s.size, s.opened = info.Size(), []*os.File{s.file}; info.Mode().IsRegular() {
			return s, nil
		}
		pipe = s.file
	}
	if s.pipe, s.size = interruptible(ctx, pipe), 0; o.DryRun {
		return s, nil
	}
	var err error
	if s.file, err = os.CreateTemp(cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), "holdfast-import-"); err == nil {
		s.opened, err = append(s.opened, s.file), os.Remove(s.file.Name())
	}
	if err != nil {
		s.close()
		return nil, fmt.Errorf("store the pipe until it is checked: %w; %s", err, spoolRemedy)
	}
	s.pipe = io.TeeReader(s.pipe, s)
	return s, nil
}

const (
	spoolRemedy = "set TMPDIR to a directory with room for the dump, or import a file"
	// reservedSpace stays free, because the server can have its data on the same file system.
	reservedSpace = 256 << 20
)

// Write appends to the copy of the pipe.
func (s *source) Write(data []byte) (int, error) {
	var space unix.Statfs_t
	err := unix.Fstatfs(int(s.file.Fd()), &space)
	if err == nil && space.Bavail < reservedSpace/uint64(space.Bsize) {
		err = unix.ENOSPC
	}
	if err == nil {
		_, err = s.file.Write(data)
	}
	if err != nil {
		s.failure = fmt.Errorf("store the pipe in %s until it is checked: %w; %s", filepath.Dir(s.file.Name()), err, spoolRemedy)
		return 0, s.failure
	}
	s.size += int64(len(data))
	return len(data), nil
}

// interruptible returns a reader that ends with ctx, also while it waits for input.
func interruptible(ctx context.Context, in io.Reader) io.Reader {
	reader, writer := io.Pipe()
	stop := context.AfterFunc(ctx, func() { writer.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.Copy(writer, in)
		writer.CloseWithError(err)
	}()
	return reader
}

// close closes the files.
func (s *source) close() {
	for _, file := range s.opened {
		file.Close()
	}
}

// read calls pass with the text of the whole dump. verb describes the progress.
func (s *source) read(ctx context.Context, verb string, pass func(io.Reader) error) error {
	m := &meter{ctx: ctx, in: s.pipe, out: s.progress, verb: verb, printed: time.Now()}
	if s.pipe == nil {
		m.in, m.size = io.NewSectionReader(s.file, 0, s.size), s.size
	}
	s.pipe = nil
	text, err := decode(m)
	if err == nil {
		err = pass(text)
	}
	return cmp.Or(s.failure, err)
}

// meter prints how much of the source has been read, and ends with its context.
type meter struct {
	ctx        context.Context
	in         io.Reader
	out        io.Writer
	verb       string
	read, size int64 // size is 0 for a pipe
	printed    time.Time
}

// Read implements io.Reader.
func (m *meter) Read(data []byte) (int, error) {
	if err := m.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := m.in.Read(data)
	m.read += int64(n)
	if time.Since(m.printed) >= progressInterval {
		m.printed = time.Now()
		share := ""
		if m.size > 0 {
			share = fmt.Sprintf(" of %d MB (%d %%)", m.size/1e6, 100*m.read/m.size)
		}
		fmt.Fprintf(m.out, "%s %d MB%s\n", m.verb, m.read/1e6, share)
	}
	return n, err
}
