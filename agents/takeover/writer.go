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
	isReleasing := slices.ContainsFunc(slices.Collect(maps.Values(decisions)), func(d decision) bool { return d.action == decide.Release })
	w := decide.Writer{
		Addresses: addresses, Server: s.saved.Server.State, HasMark: s.database.HasWriter(), HasCIB: s.placement.Own != "",
		IsMaintenance: s.placement.Maintenance(s.placement.Own), IsReleasing: isReleasing,
	}
	switch w.Repair() {
	case decide.RenewMark:
		_ = s.database.MarkWriter(s.system.now())
	case decide.RestoreMark:
		_ = s.database.MarkWriter(0)
	case decide.EndMark:
		_ = s.database.MarkFormerWriter()
	case decide.NoRepair:
	}
}
