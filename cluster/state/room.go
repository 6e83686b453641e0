package state

import "slices"

// FullDirectories returns those directories without room in which Pacemaker, Corosync, systemd and the agents create files.
func (o *Observation) FullDirectories() []string {
	return slices.DeleteFunc([]string{"/run", "/dev/shm", "/tmp", "/var/lib/pacemaker"}, func(path string) bool { return !o.IsFull(path) })
}
