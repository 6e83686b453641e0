package admission

import (
	"errors"
	"os"

	"holdfast/agents/internal/lease"
)

// writerFile exists from when the node admits the clients of an address for writing until their sessions are killed. It has the
// last moment at which no other node could be the writer.
const writerFile = "writer"

// MarkWriter stores that the server may have the sessions of a writer, and that no other node can have been the writer before a moment.
func (s Server) MarkWriter(at lease.Moment) error {
	// notify reads it as the user of the server. The modes would depend on the umask of the program that comes first.
	return errors.Join(s.writeFile(writerFile, int(at)), os.Chmod(s.path(writerFile), 0o644), os.Chmod(s.Directory, 0o755))
}

// HasWriter reports whether the running server may have sessions from a time as the holder.
func (s Server) HasWriter() bool {
	_, exists := s.readFile(writerFile)
	return exists
}

// HasWriterFromBefore is [Server.HasWriter] for sessions that are older than a moment.
func (s Server) HasWriterFromBefore(at lease.Moment) bool {
	since, exists := s.readFile(writerFile)
	return exists && lease.Moment(since) < at
}
