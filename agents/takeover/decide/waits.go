package decide

import "slices"

// IsHolder reports whether a node has one of the addresses for writing, which are in these states there.
func IsHolder(addresses []Address) bool {
	return slices.Contains(addresses, Started) || slices.Contains(addresses, Leased)
}

// MustWait reports whether the statements of new sessions must wait until the server has caught up. addresses are the
// states of the addresses for writing. mayLag is true from the beginning of the waits until a causal read of the holder.
//
// The holder has all writes, so its clients need no wait. An address that waits needs the waits also without fresh reads,
// because the agent may find no free connection to set them.
func MustWait(addresses []Address, hasFreshReads, mayLag bool) bool {
	if IsHolder(addresses) {
		return mayLag
	}
	return hasFreshReads || slices.Contains(addresses, Waiting)
}
