package plan

import (
	"cmp"
	"fmt"
	"net/netip"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// Conflict returns why the settings cannot be applied as they are, with the remedy, or "".
func Conflict(s config.Settings, o *state.Observation) string {
	return cmp.Or(skippedMigration(o.SavedCIB()), s.PauseConflict(Links(s, o.Corosync())), WrongPrefix(s, o), unusableAddress(s),
		shortPromotion(s))
}

// unusableAddress returns a message for a floating IP that no client can connect to, or "".
func unusableAddress(s config.Settings) string {
	if !s.HasFloatingIP() {
		return ""
	}
	for i, text := range append([]string{s.Address}, s.Readers...) {
		address, err := netip.ParseAddr(text)
		if err != nil { // it has a leading zero, which has a warning of its own
			continue
		}
		network, kind := netip.PrefixFrom(address, s.Prefix).Masked(), ""
		switch hasEnds := s.Prefix < address.BitLen()-1; { // RFC 3021
		case !address.IsGlobalUnicast() && !address.IsLinkLocalUnicast():
			kind = "no address of a machine"
		case hasEnds && address == network.Addr():
			kind = "the address of the network " + network.String()
		case hasEnds && address.Is4() && !network.Contains(address.Next()):
			kind = "the broadcast address of " + network.String()
		default:
			continue
		}
		return fmt.Sprintf("%s has %s, which is %s; set an unused IP address in the network of the clients",
			[]string{"ADDRESS", "READERS"}[min(i, 1)], text, kind)
	}
	return ""
}

// shortPromotion returns a message if Pacemaker would end each bootstrap, or "".
func shortPromotion(s config.Settings) string {
	const least = 60
	if s.PromoteTimeout >= least {
		return ""
	}
	return fmt.Sprintf("with PROMOTE_TIMEOUT=%d, no server has the time to start the cluster; "+
		"set %d or more (seconds), or delete the line",
		s.PromoteTimeout, least)
}

// WrongPrefix returns a message if the settings give no prefix length, and the default is not that of the network; or "".
func WrongPrefix(s config.Settings, o *state.Observation) string {
	if s.HasPrefix {
		return ""
	}
	longest := 0
	for _, target := range o.DirectRoutes(s.Address) {
		if network, err := netip.ParsePrefix(target); err == nil {
			longest = max(longest, network.Bits())
		}
	}
	if longest == 0 || longest == s.Prefix {
		return ""
	}
	return fmt.Sprintf("ADDRESS has no prefix length, and its network does not have the default, %d; set ADDRESS_PREFIX=%d on every node", s.Prefix, longest)
}

// skippedMigration returns a message for a configuration from before 0.3, or "". The defaults would silently replace the
// values that an operator has set in it with pcs. The preinst of the packages looks for the same parameter.
func skippedMigration(c state.CIB) string {
	if !c.Has(state.Galera) || c.ParametersOf(state.Galera)["fresh_reads"] != "" {
		return ""
	}
	return "the resource galera lacks the parameter fresh_reads, so it has the configuration of Holdfast 0.2; " +
		"first install Holdfast 0.3 on all nodes, and run its holdfast-cluster migrate; " +
		"if you have deleted the parameter, run: pcs resource update galera fresh_reads=true"
}
