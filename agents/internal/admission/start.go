package admission

import (
	"errors"
	"fmt"
	"os"

	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/mariadb"
)

// nextServer is the start time in a file that is written before the server starts.
const nextServer = -1

// Closure is what a server must not do until its node has the floating IP.
type Closure struct {
	MustWait   bool // read without the writes of the other nodes
	IsReadOnly bool // accept the writes of applications
}

// StartFiles returns the files that [Server.StartClosed] writes. They must be deleted when that server ends, or does not start.
func (s Server) StartFiles() []string {
	return []string{s.path(waitsFile), s.path(ownValueFile), s.path(nodestate.ReadOnlyMark), s.path(wishFile)}
}

// StartClosed returns the options with which a server starts as if another node had the floating IP. So it is safe also if
// no program looks after it. own has the operator's values, which apply when the node gets the address.
func (s Server) StartClosed(c Closure, own mariadb.Config) (options []string, err error) {
	write := func(name string, content int) {
		err = errors.Join(err, os.MkdirAll(s.Directory, 0o755), os.WriteFile(s.path(name), fmt.Appendln(nil, nextServer, content), 0o644))
	}
	if c.MustWait {
		options = append(options, fmt.Sprint("--wsrep-sync-wait=", own.SyncWait|waitsForAll))
		write(ownValueFile, own.SyncWait)
		write(waitsFile, 0)
	}
	if c.IsReadOnly && !own.IsReadOnly {
		options = append(options, "--read-only=ON")
		write(nodestate.ReadOnlyMark, 0)
	}
	if own.HasScheduler {
		options = append(options, "--event-scheduler=OFF")
		write(wishFile, int(OnByOption))
	}
	return options, err
}
