package main

import (
	"maps"
	"slices"

	"holdfast/agents/takeover/decide"
)

// adjustWriter repairs the file for which a server waits after an exclusion; see the rule 2 of agents/ipaddr2/DESIGN.md. The agent
// writes and removes it, but an action can fail or be killed. It ignores errors, because the next step tries again.
func (s *service) adjustWriter(decisions map[*floatingIP]decision) {
	addresses, err := observeAddresses(s.placement.Writers(), s.system.observeAddress)
	if err != nil {
		return
	}
	isHolder, isMarked := decide.IsHolder(addresses), s.database.HasWriter()
	isReleasing := slices.ContainsFunc(slices.Collect(maps.Values(decisions)), func(d decision) bool { return d.action == decide.Release })
	switch {
	case isHolder && s.placement.Maintenance(s.placement.Own) && !isReleasing: // no other node can have become the writer
		_ = s.database.MarkWriter(s.system.now())
	case isHolder && !isMarked:
		_ = s.database.MarkWriter(0)
	case !isHolder && isMarked && s.placement.Own != "" && s.saved.Server.State == decide.NonPrimary:
		_ = s.database.MarkFormerWriter()
	}
}
