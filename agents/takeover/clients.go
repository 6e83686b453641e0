package main

import (
	"context"
	"net/netip"

	"holdfast/agents/internal/floating"
)

// shareClients lets all nodes know the connections of these floating IPs. It does not wait.
func (s *service) shareClients(ctx context.Context, resources []floating.Resource) {
	var ips []netip.Addr
	for _, r := range resources {
		if r.IP.IsValid() {
			ips = append(ips, r.IP)
		}
	}
	s.clients.SetAddresses(ctx, ips)
}
