package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"log"
	"maps"
	"os"
	"path/filepath"
	"time"

	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
	"holdfast/internal/base/atomicfile"
)

// savedState is what a restarted service needs, because the server reports each view only once.
type savedState struct {
	PID      int // of the server; 0 without one
	Server   decide.Server
	KeepOut  decide.KeepOut
	Memories map[string]decide.Memory // by resource
	LastView int                      // the Number of the last view in Server
	Absence  *absence                 // nil if the decisions have seen each one

	file    string
	written []byte
}

// loadState returns the saved state. Without one, the node takes part from the next view on.
func loadState(directory string) savedState {
	var s savedState
	file := filepath.Join(directory, "takeover.json")
	text, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(text, &s)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Printf("ignoring %s: %v", file, err)
		s = savedState{}
	}
	if s.file = file; s.Memories == nil {
		s.Memories = map[string]decide.Memory{}
	}
	return s
}

// save writes the state if it has changed.
func (s *savedState) save() {
	text, err := json.Marshal(s)
	if err == nil && !bytes.Equal(text, s.written) {
		s.written = text
		err = errors.Join(os.MkdirAll(filepath.Dir(s.file), 0o755), atomicfile.ReplaceWithoutSync(s.file, text, 0o644))
	}
	if err != nil {
		log.Printf("could not save the state for a restart of this service: %v", err)
	}
}

// rememberServers saves the names of the servers, which the agent needs for a lost node. A node that has withdrawn its name
// is forgotten only in a calm cluster, because Pacemaker can delete the attributes of a lost node before it marks the node.
func (s *service) rememberServers() {
	p := s.current()
	p.Remembered = maps.Clone(s.servers)
	if p.isSettled() && time.Since(s.changed) >= quietTime {
		maps.DeleteFunc(p.Remembered, func(node, _ string) bool { return p.IsOnline(node) })
	}
	if maps.Equal(p.Servers(), s.servers) {
		return
	}
	s.servers = p.Servers()
	text, err := json.Marshal(s.servers)
	if err == nil {
		err = atomicfile.ReplaceWithoutSync(lease.ServersFile(s.directory), text, 0o644)
	}
	if err != nil {
		log.Printf("could not save the names of the servers: %v", err)
	}
}

// markFollowing keeps a [lease.FollowsFile] for exactly the resources that follow a server.
func markFollowing(directory string, c floating.Configuration) {
	errs := []error{os.MkdirAll(directory, 0o755)}
	for _, id := range lease.Resources(directory, lease.FollowsFile) {
		if _, follows := c.Find(id); !follows {
			errs = append(errs, os.Remove(lease.FollowsFile(directory, id)))
		}
	}
	for _, r := range c.Resources {
		errs = append(errs, os.WriteFile(lease.FollowsFile(directory, r.ID), nil, 0o644))
	}
	if err := errors.Join(errs...); err != nil {
		log.Printf("could not mark the floating IPs of the servers: %v", err)
	}
}
