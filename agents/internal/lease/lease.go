// Package lease has what the programs that move a floating IP agree on: notify, which the server runs for each
// view; takeover, the service that decides; and ocf:holdfast:IPaddr2, which changes the addresses.
// agents/takeover/DESIGN.md explains how they work together.
package lease

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Directory has the files of the agents, which are valid until the next reboot.
const Directory = "/run/holdfast"

// The hidden actions of the agent that the service runs.
const (
	TakeAction    = "take-lease" // adds the address for Lifetime, or renews it
	EndAction     = "end-lease"  // removes a leased address
	ReleaseAction = "release"    // removes the address that Pacemaker has started, and creates the ReleaseFile
	RestoreAction = "restore"    // adds an address that is released or waits, if the rules allow it
)

// Lifetime is the time after which the kernel removes a leased address that the service has not renewed.
const Lifetime = 3 * time.Second

// Patience is the age of the ReleaseFile at which the monitor fails. A server that has rejoined gives Pacemaker this
// time to move the resource to the node with the lease.
const Patience = 5 * time.Second

// StartFile returns the path of an empty file that exists while Pacemaker runs a resource on this node that follows
// a server. The address itself can be missing: some network managers remove it when the carrier is lost.
func StartFile(directory, resource string) string {
	return filepath.Join(directory, "IPaddr2-"+filepath.Base(resource)+".started")
}

// ReleaseFile returns the path of an empty file that exists while Pacemaker runs a resource on this node, but the node
// has given the address up. The service sets its modification time while the server is non-primary.
func ReleaseFile(directory, resource string) string {
	return filepath.Join(directory, "IPaddr2-"+filepath.Base(resource)+".released")
}

// WaitFile returns the path of a file that exists while Pacemaker runs a resource on this node, but the rules do not
// allow its address yet. It has the reason. Its modification time is when another machine last answered for the address.
func WaitFile(directory, resource string) string {
	return filepath.Join(directory, "IPaddr2-"+filepath.Base(resource)+".waiting")
}

// FollowsFile returns the path of an empty file that the service keeps for each resource that follows a server. The agent
// needs it if it cannot read the CIB.
func FollowsFile(directory, resource string) string {
	return filepath.Join(directory, "IPaddr2-"+filepath.Base(resource)+".follows")
}

// Resources returns the resources that have a kind of file, such as [StartFile].
func Resources(directory string, file func(directory, resource string) string) (resources []string) {
	prefix, suffix, _ := strings.Cut(file(directory, "*"), "*")
	paths, _ := filepath.Glob(prefix + "*" + suffix) // the pattern is valid
	for _, path := range paths {
		resources = append(resources, strings.TrimSuffix(strings.TrimPrefix(path, prefix), suffix))
	}
	return resources
}

// ServersFile returns the path of a JSON object, in which the service remembers the name of the server of each node.
func ServersFile(directory string) string { return filepath.Join(directory, "servers.json") }

// ReadServers returns the content of the ServersFile. Without the service, it is empty.
func ReadServers(directory string) (servers map[string]string) {
	if text, err := os.ReadFile(ServersFile(directory)); err == nil {
		_ = json.Unmarshal(text, &servers) // the service replaces the file atomically
	}
	return servers
}
