package admission

import (
	"path/filepath"

	"holdfast/agents/internal/lease"
)

func admittedFile(resource string) string { return "admitted-" + filepath.Base(resource) }

// MarkAdmitted stores that the rules have allowed the address of a resource. begin is when their check began.
func (s Server) MarkAdmitted(resource string, begin lease.Moment) error {
	return s.writeFile(admittedFile(resource), int(begin))
}

// Admitted returns the last moment of [Server.MarkAdmitted] for the running server; 0 if there is none.
func (s Server) Admitted(resource string) lease.Moment {
	if begin, exists := s.readFile(admittedFile(resource)); exists {
		return lease.Moment(begin)
	}
	return 0
}
