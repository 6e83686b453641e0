package main

import (
	"holdfast/agents/takeover/decide"
	"holdfast/agents/takeover/links"
	"holdfast/internal/rules/link"
	"holdfast/internal/rules/wsrep"
)

// longestMemberName is the length to which Galera cuts a name.
const longestMemberName = 31

// updateLinkTester passes the state of the server and of the CIB on.
func (s *service) updateLinkTester() {
	p, server := s.placement, s.saved.Server
	in := links.Input{Node: p.Own, Server: link.Server{
		Exists: s.saved.PID != 0, IsNonPrimary: server.State == decide.NonPrimary, IsManaged: !p.Maintenance(p.Own),
		Names: []string{server.Name, p.Own, wsrep.ArbitratorName + p.Own},
	}}
	for i, name := range in.Server.Names {
		in.Server.Names[i] = name[:min(len(name), longestMemberName)]
	}
	for _, r := range p.Primitives("holdfast", "galera") {
		in.ClusterAddress = p.ParametersOf(r.ID)["wsrep_cluster_address"]
	}
	view, err := s.system.readView(s.saved.PID)
	if err == nil && server.State == decide.Primary && !server.IsLate(view.Members) {
		in.Members = server.Members
	}
	s.links.Update(in)
}
