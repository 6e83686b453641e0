package labd

import (
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// RouterPortName returns the name of the router's interface in the subnet of a node.
func RouterPortName(node string) string { return "to-" + node }

// bridgeOf returns the name of the bridge to which a node is connected.
func (c Config) bridgeOf(node string) string {
	if c.Router == nil {
		return bridgeName
	}
	return "br-" + node
}

// makeRouter gives each node a bridge of its own, and routes between them. It does nothing in a lab without a router.
func makeRouter(config Config) error {
	if config.Router == nil {
		return nil
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0); err != nil { // each network namespace has its own
		return fmt.Errorf("turn forwarding on in the lab's network: %w", err)
	}
	for _, nc := range slices.Concat(config.Nodes, config.Spare) {
		if err := makeSubnet(config, nc); err != nil {
			return fmt.Errorf("create the subnet of %s: %w", nc.Name, err)
		}
	}
	return nil
}

// makeSubnet connects the router to the bridge of a node. The bridge cannot be the router's interface: it would lose its
// carrier with the node, and so the router would notice a power cut at once.
func makeSubnet(config Config, nc NodeConfig) error {
	bridge := &netlink.Bridge{LinkAttrs: namedLink(config.bridgeOf(nc.Name))}
	routerName, uplinkName := RouterPortName(nc.Name), "up-"+nc.Name
	if err := errors.Join(netlink.LinkAdd(bridge), makeCable(routerName, uplinkName, config.Router.Delay/2)); err != nil {
		return err
	}
	router, routerErr := netlink.LinkByName(routerName)
	uplink, uplinkErr := netlink.LinkByName(uplinkName)
	if err := errors.Join(routerErr, uplinkErr); err != nil {
		return err
	}
	return errors.Join(
		netlink.LinkSetARPOff(bridge), // it would answer for the router, and packets would bypass the delay and the filters
		netlink.LinkSetMaster(uplink, bridge), netlink.LinkSetUp(bridge), netlink.LinkSetUp(uplink), netlink.LinkSetUp(router),
		netlink.AddrAdd(router, &netlink.Addr{IPNet: netlink.NewIPNet(net.ParseIP(config.Router.Address))}),
		netlink.RouteAdd(&netlink.Route{
			LinkIndex: router.Attrs().Index, Scope: netlink.SCOPE_LINK,
			Dst: netlink.NewIPNet(net.ParseIP(nc.Address)), Src: net.ParseIP(config.Switch.Address),
		}),
	)
}

func namedLink(name string) netlink.LinkAttrs {
	attributes := netlink.NewLinkAttrs()
	attributes.Name = name
	return attributes
}

// makeCable creates two interfaces, each of which receives what the other has sent, after a delay. Not every kernel has
// netem, so this process carries delayed frames itself.
func makeCable(first, second string, delay time.Duration) error {
	if delay == 0 {
		return netlink.LinkAdd(&netlink.Veth{LinkAttrs: namedLink(first), PeerName: second})
	}
	var ends []*os.File
	for _, name := range []string{first, second} {
		tap := &netlink.Tuntap{LinkAttrs: namedLink(name), Mode: netlink.TUNTAP_MODE_TAP, Flags: netlink.TUNTAP_NO_PI, Queues: 1}
		if err := netlink.LinkAdd(tap); err != nil {
			return fmt.Errorf("create a tap device for the delay: %w; run modprobe tun, or start the lab without a delay", err)
		}
		ends = append(ends, tap.Fds[0])
	}
	go carryFrames(ends[0], ends[1], delay)
	go carryFrames(ends[1], ends[0], delay)
	return nil
}

const (
	maxFrameSize      = 2048 // above the MTU; a tap without offloads passes no larger segments
	maxFramesInFlight = 4096
)

// carryFrames copies frames from one tap device to another, each after a delay, until the lab ends.
func carryFrames(from, to *os.File, delay time.Duration) {
	type frame struct {
		content []byte
		due     time.Time
	}
	inFlight := make(chan frame, maxFramesInFlight)
	defer close(inFlight)
	go func() {
		for f := range inFlight {
			for left := time.Until(f.due); left > 0; left = time.Until(f.due) {
				_ = unix.Nanosleep(new(unix.NsecToTimespec(int64(left))), nil) // time.Sleep rounds up to a millisecond
			}
			_, _ = to.Write(f.content) // an interface that is down loses the frame
		}
	}()
	for buffer := make([]byte, maxFrameSize); ; {
		n, err := from.Read(buffer)
		if err != nil {
			log.Printf("read a frame from a tap device of the router: %v", err)
			return
		}
		inFlight <- frame{slices.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}
