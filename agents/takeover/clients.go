package main

import (
	"context"
	"net/netip"
)

// shareClients lets all nodes know the connections of these floating IPs. It does not wait.
func (s *service) shareClients(ctx context.Context, resources []resource) {
	var ips []netip.Addr
	for _, r := range resources {
		ips = append(ips, r.ip)
	}
	s.clients.SetAddresses(ctx, ips)
}
