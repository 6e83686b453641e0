package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"holdfast/cib"
	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// Conflict returns why the settings cannot be applied as they are, with the remedy, or "".
func Conflict(s config.Settings, o *state.Observation) string {
	return cmp.Or(s.PauseConflict(Links(s, o.Corosync())), WrongPrefix(s, o), unusableAddress(s), shortPromotion(s),
		unwrittenValue(s, o.SavedCIB()))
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

// unwrittenValue returns a message for a value that an operator has set with pcs, and that a default would replace; or "".
// Earlier releases kept such a value. Only in their configurations does the server lack parameters.
func unwrittenValue(s config.Settings, c state.CIB) string {
	const message = "the resource %s has %s, but the settings have no %s, whose default is %s; to keep or replace the value, set %[3]s on every node"
	server := c.ParametersOf(state.Galera)
	if server["fresh_reads"] != "" && server["restart_after"] != "" {
		return ""
	}
	for _, id := range []string{state.Galera, state.VIP} {
		for _, word := range agentParameters(s, serverParameters+" "+floatingIPParameters) {
			name, wanted, _ := strings.Cut(word, "=")
			key, value := strings.ToUpper(name), c.ParametersOf(id)[name]
			isSame := value == wanted || wanted == "true" && cib.IsTrue(value) || wanted == "false" && !cib.IsTrue(value)
			if value != "" && !isSame && !s.IsSet(key) {
				return fmt.Sprintf(message, id, name+"="+value, key, s.Value(key))
			}
		}
	}
	for _, op := range c.SchedulesOf(state.Galera) {
		if (op.Action == "stop" || op.Action == "demote") && op.Timeout != seconds(s.StopTimeout) && !s.IsSet("STOP_TIMEOUT") {
			return fmt.Sprintf(message, state.Galera, "the "+op.Action+" timeout "+formatDuration(op.Timeout), "STOP_TIMEOUT", s.Value("STOP_TIMEOUT"))
		}
	}
	return ""
}
