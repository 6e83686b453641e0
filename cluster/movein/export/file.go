package export

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// progressInterval is the time between two lines about the progress.
const progressInterval = 10 * time.Second

// Result describes a dump.
type Result struct {
	File  string `json:"file"`
	Bytes int64  `json:"bytes"`
}

// DumpToFile is Dump into a file that only its owner can read. The file gets its name only when it is complete.
func (s Server) DumpToFile(ctx context.Context, databases []string, path string, progress io.Writer) (Result, error) {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() {
		return Result{}, fmt.Errorf("%s is not a regular file; give the name of a file, or - for standard output", path)
	}
	if login, err := os.Stat(s.Login); err == nil {
		if info, err := os.Stat(path); err == nil && os.SameFile(info, login) {
			return Result{}, fmt.Errorf("%s is the login; give another file for the dump", path)
		}
	}
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".part-")
	if err != nil {
		return Result{}, fmt.Errorf("create the dump: %w", err)
	}
	defer os.Remove(file.Name())
	defer file.Close()
	m := &meter{out: file, progress: progress, printed: time.Now()}
	if err := s.Dump(ctx, databases, m); err != nil {
		return Result{}, cmp.Or(m.err, err)
	}
	if err = file.Sync(); err == nil {
		err = os.Rename(file.Name(), path)
	}
	if err != nil {
		return Result{}, fmt.Errorf("store the dump: %w", err)
	}
	return Result{path, m.written}, nil
}

// meter prints how much has been written.
type meter struct {
	out, progress io.Writer
	written       int64
	printed       time.Time
	err           error // mariadb-dump would only report a broken pipe
}

// Write implements io.Writer.
func (m *meter) Write(data []byte) (n int, err error) {
	n, m.err = m.out.Write(data)
	if m.written += int64(n); time.Since(m.printed) >= progressInterval {
		m.printed = time.Now()
		fmt.Fprintf(m.progress, "dumped %d MB\n", m.written/1e6)
	}
	return n, m.err
}
