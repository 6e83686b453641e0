package history

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"holdfast/internal/system/binlog"
)

// fileSize is the size from which the next transaction begins a new file. A file is a step of the progress.
const fileSize = 64 << 20

// origin is the node from whose logs the transactions in a file are, from an offset on.
type origin struct {
	path, node string
	offset     int64
}

// output writes the joined transactions into numbered binary logs.
type output struct {
	directory string
	paths     []string
	origins   []origin
	file      *os.File
	writer    *binlog.Writer
}

// write appends a transaction.
func (o *output) write(from *source, t binlog.Transaction) error {
	if o.file == nil || o.writer.Size() > fileSize {
		if err := o.close(); err != nil {
			return err
		}
		path := filepath.Join(o.directory, fmt.Sprintf("joined.%06d", len(o.paths)+1))
		file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		o.paths, o.file, o.writer = append(o.paths, path), file, binlog.NewWriter(file)
	}
	now := origin{path: o.file.Name(), node: from.logs.Node, offset: o.writer.Size()}
	if n := len(o.origins); n == 0 || o.origins[n-1].path != now.path || o.origins[n-1].node != now.node {
		o.origins = append(o.origins, now)
	}
	return o.writer.Copy(from.reader, t)
}

// close completes the current file, if there is one.
func (o *output) close() error {
	if o.file == nil {
		return nil
	}
	err := errors.Join(o.writer.Flush(), o.file.Close())
	o.file = nil
	return err
}
