package share

import (
	"net/netip"

	"holdfast/agents/internal/clients"
)

// Lease means that another node is about to take a floating IP from its holder, which Galera has excluded.
type Lease struct {
	IP     netip.Addr
	Holder string
}

// AnnounceLease sends a lease to the peers. The frame has an empty record, and then the name of the holder.
func (s *Service) AnnounceLease(l Lease) {
	if a := s.addresses[l.IP]; a != nil {
		a.announceLease(l.Holder)
	}
}

func (a *address) announceLease(holder string) {
	a.sendFrame(append(make([]byte, clients.RecordSize(a.ip)), holder...))
}
