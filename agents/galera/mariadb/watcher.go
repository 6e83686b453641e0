package mariadb

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Watcher finds out whether the server has ended or is frozen. It needs no connection to the server:
// the server may have none left.
//
// It watches the process that the PID file names at its first call. A monitor calls it several times in
// a second, so its files stay open until Close.
type Watcher struct {
	PIDFile, Socket string

	process      *os.File // pidfd_open(2); nil before the first call, and if no server runs
	socketEvents *os.File // inotify(7); may be nil
	stat         *os.File // /proc/PID/stat; may be nil
	cgroupEvents *os.File // may be nil
}

// open opens the files of the server, unless they are open. It returns false if no server runs, or if
// its state is unknown.
func (w *Watcher) open() bool {
	if w.process != nil {
		return true
	}
	pid, ok := readPID(w.PIDFile)
	if !ok || !isServerAlive(pid) {
		return false
	}
	process, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return false
	}
	w.process = os.NewFile(uintptr(process), "pidfd")
	w.stat, _ = os.Open(statFile(pid))
	w.cgroupEvents, _ = os.Open(findCgroupEvents(pid))
	// Without inotify, for example if root has no instance left, AwaitEnd finds after its limit that the
	// socket is gone.
	if events, err := unix.InotifyInit1(unix.IN_CLOEXEC); err == nil {
		w.socketEvents = os.NewFile(uintptr(events), "inotify")
		// The deletion of a file changes its number of links, which is an event (inotify(7), IN_ATTRIB).
		_, _ = unix.InotifyAddWatch(events, w.Socket, unix.IN_ATTRIB)
	}
	return true
}

// AwaitEnd waits for the end of the server, but at most for limit. It returns true if the process has
// ended, or if the server has deleted its socket, as it does when it begins to stop. It also returns true
// if the state of the server is unknown.
func (w *Watcher) AwaitEnd(limit time.Duration) bool {
	if !w.open() || !exists(w.Socket) {
		return true
	}
	// For a nil file, Fd returns -1, which poll(2) ignores.
	events := []unix.PollFd{{Fd: int32(w.process.Fd()), Events: unix.POLLIN}, {Fd: int32(w.socketEvents.Fd()), Events: unix.POLLIN}}
	_, _ = unix.Poll(events, int(limit.Milliseconds())) // a signal can interrupt the call earlier
	if events[1].Revents != 0 {
		// Otherwise, after chmod of the socket, no later call would wait.
		_, _ = w.socketEvents.Read(make([]byte, 1024))
	}
	return events[0].Revents != 0 || !exists(w.Socket)
}

// IsFrozen reports whether a signal or the cgroup freezer has stopped the server; false if this is unknown.
func (w *Watcher) IsFrozen() bool {
	return w.open() && showsFrozen(readAgain(w.stat), readAgain(w.cgroupEvents))
}

// readAgain returns the present beginning of a file of the kernel; nothing after an error, or if f is nil.
func readAgain(f *os.File) []byte {
	content := make([]byte, 128)
	n, _ := f.ReadAt(content, 0)
	return content[:n]
}

// Close closes the files of the server. A further call would open them again.
func (w *Watcher) Close() error {
	var errs []error
	for _, f := range []*os.File{w.process, w.socketEvents, w.stat, w.cgroupEvents} {
		if f != nil {
			errs = append(errs, f.Close())
		}
	}
	*w = Watcher{PIDFile: w.PIDFile, Socket: w.Socket}
	return errors.Join(errs...)
}

// exists reports whether path exists.
func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
