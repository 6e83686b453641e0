package main

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"holdfast/internal/base/program"
	"holdfast/internal/rules/writerport"
)

// drainTable returns the name of the nftables table, of the family inet, that RefuseConnections adds for ip.
func drainTable(ip netip.Addr) string { return "drain-" + strings.ReplaceAll(ip.String(), ":", "-") }

// RefuseConnections adds rules of nftables that reset each new TCP connection to ip. If the first packet were
// dropped, the client would repeat it only after a second. The rules have no effect after lifetime.
//
// For IPv4, the rules also drop all other resets from ip. So the client of an ended connection waits until another
// node has the address, as it does after the removal of the address (endConnections). The clients of the inner address
// are reset at once, because the writer port loses no first packet.
func (netlinkKernel) RefuseConnections(ctx context.Context, ip netip.Addr, lifetime time.Duration) error {
	// Only the reset of a first packet has the sequence number 0.
	protocol, addressType, output := "ip", "ipv4_addr", "ip saddr @address tcp flags & rst == rst tcp sequence != 0 drop"
	if ip.Is6() {
		protocol, addressType, output = "ip6", "ipv6_addr", ""
	} else if writerport.IsInner(ip) {
		output = ""
	}
	const table = `table inet %[1]s
delete table inet %[1]s
table inet %[1]s {
	set address { type %[2]s; flags timeout; elements = { %[3]s timeout %[4]ds }; }
	chain input {
		type filter hook input priority filter - 1
		%[5]s daddr @address tcp flags & (syn | ack) == syn reject with tcp reset
	}
	chain output {
		type filter hook output priority filter - 1
		%[6]s
	}
}
`
	return runNft(ctx, fmt.Sprintf(table, drainTable(ip), addressType, ip, int(lifetime.Seconds()), protocol, output))
}

// AdmitConnections undoes RefuseConnections. If there are no rules, it does not need nftables.
func (netlinkKernel) AdmitConnections(ctx context.Context, ip netip.Addr) error {
	if !hasTable(drainTable(ip)) {
		return nil
	}
	return runNft(ctx, "delete table inet "+drainTable(ip)+"\n")
}

// runNft runs commands of nftables as one transaction.
func runNft(ctx context.Context, commands string) error {
	nft := program.Tool("nft", "--file", "-")
	nft.Stdin = strings.NewReader(commands)
	if _, err := nft.Run(ctx); err != nil {
		return fmt.Errorf("change the rules of nftables: %w", err)
	}
	return nil
}

// hasTable reports whether nftables has a table of the family inet.
func hasTable(name string) bool {
	request := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|unix.NFT_MSG_GETTABLE, 0)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: unix.NFPROTO_INET, Version: nl.NFNETLINK_V0})
	request.AddData(nl.NewRtAttr(unix.NFTA_TABLE_NAME, nl.ZeroTerminated(name)))
	_, err := request.Execute(unix.NETLINK_NETFILTER, 0)
	return err == nil
}
