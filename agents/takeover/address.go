package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lan"
	"holdfast/agents/internal/lease"
	"holdfast/agents/takeover/decide"
	"holdfast/internal/base/program"
)

const (
	agentPath = "/usr/lib/ocf/resource.d/holdfast/IPaddr2"
	// actionTimeout is the time that an action of the agent gets. It normally takes some milliseconds.
	actionTimeout = 2 * time.Second
)

// observeAddress returns the state of the address of a resource on this node, and its interface.
func observeAddress(r floating.Resource) (decide.Address, *net.Interface, error) {
	addresses, err := listAddresses()
	if err != nil {
		return 0, nil, fmt.Errorf("list the addresses: %w", err)
	}
	for _, a := range addresses {
		if ip, _ := netip.AddrFromSlice(a.IP); ip.Unmap() != r.IP {
			continue
		}
		link, err := net.InterfaceByIndex(a.LinkIndex)
		switch {
		case err != nil:
			return 0, nil, err
		case link.Flags&net.FlagLoopback != 0: // of the real server of a load balancer
		case a.Flags&unix.IFA_F_PERMANENT != 0:
			return decide.Started, link, nil
		default:
			return decide.Leased, link, nil
		}
	}
	if _, err := os.Stat(lease.ReleaseFile(lease.Directory, r.ID)); err == nil {
		return decide.Released, nil, nil
	}
	if _, err := os.Stat(lease.WaitFile(lease.Directory, r.ID)); err == nil {
		return decide.Waiting, nil, nil
	}
	if _, err := os.Stat(lease.StartFile(lease.Directory, r.ID)); err == nil {
		return decide.Started, nil, nil
	}
	return decide.Absent, nil, nil
}

// runAgent runs an action of the agent with the parameters of a resource, as Pacemaker does. It returns the messages of
// the agent.
func (*machine) runAgent(ctx context.Context, action string, r floating.Resource, node string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, actionTimeout)
	defer cancel()
	environment := []string{
		"PATH=" + os.Getenv("PATH"), "OCF_RESOURCE_INSTANCE=" + r.ID, "OCF_RESKEY_CRM_meta_on_node=" + node,
		fmt.Sprint("OCF_RESKEY_CRM_meta_timeout=", actionTimeout.Milliseconds()),
	}
	for name, value := range r.Parameters {
		environment = append(environment, "OCF_RESKEY_"+name+"="+value)
	}
	var output strings.Builder
	_, err := program.Program{Command: []string{agentPath, action}, Env: environment, OnlyEnv: true, Stdout: &output, Stderr: &output}.Run(ctx)
	return strings.Join(strings.Fields(output.String()), " "), err
}

// conflictInterval is the time between two searches for another machine with a leased address.
const conflictInterval = 200 * time.Millisecond

// defend announces a leased IPv4 address whenever another machine sends ARP packets for it, until ctx ends. The old node
// does so after a pause, and while its server hangs. A switch passes its replies only to the client that has asked, so
// defend asks, too.
func (*machine) defend(ctx context.Context, link *net.Interface, ip netip.Addr) {
	for ctx.Err() == nil {
		other, err := lan.FindHolder(link.Name, ip, conflictInterval)
		if other != "" && ctx.Err() == nil {
			if frames, err := lan.ARPAnnouncement(link.HardwareAddr, ip, nil); err == nil {
				_ = lan.Send(link.Index, frames) // each renewal announces the address too, and logs errors
			}
		}
		if other != "" || err != nil {
			time.Sleep(conflictInterval)
		}
	}
}
