package main

import (
	"context"
	"strings"

	"holdfast/agents/internal/floating"
	"holdfast/agents/takeover/share"
	"holdfast/internal/rules/writerport"
)

// shareClients lets all nodes know the connections of these floating IPs. It does not wait.
func (s *service) shareClients(ctx context.Context, resources []floating.Resource) {
	var ips []share.FloatingIP
	for _, r := range resources {
		if r.IP.IsValid() && !writerport.IsInner(r.IP) { // no frame leaves the bridge of the inner address
			nic, _, _ := strings.Cut(r.Parameters["nic"], ":") // nic=eth0:label
			ips = append(ips, share.FloatingIP{IP: r.IP, NIC: nic})
		}
	}
	s.clients.SetAddresses(ctx, ips)
}
