package share

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/mdlayher/socket"
	"golang.org/x/net/bpf"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"holdfast/agents/internal/clients"
)

const (
	// etherType is the first one that IEEE 802 reserves for local use. A frame has the floating IP in 16 bytes, and one record.
	etherType = 0x88b5
	// peerTimeout ends the frames to a node that is off: a switch would send them to all its ports.
	peerTimeout = 3 * roundInterval
)

type hardwareAddr [6]byte

// findLink returns the interface that has ip, or else nic, or without nic one in the network of ip, or else the zero value.
// It ignores loopback interfaces: with lvs_support, the other nodes have ip there.
func findLink(ip netip.Addr, nic string) (link net.Interface, hasIP bool, err error) {
	links, err := net.Interfaces()
	for _, l := range links {
		if l.Flags&net.FlagLoopback != 0 {
			continue
		}
		if l.Name == nic {
			link = l
		}
		addresses, _ := l.Addrs() // the interface may have been deleted
		for _, a := range addresses {
			network, err := netip.ParsePrefix(a.String())
			if err == nil && network.Addr() == ip {
				return l, true, nil
			} else if err == nil && nic == "" && network.Contains(ip) {
				link = l
			}
		}
	}
	return link, false, err
}

// setLink sets the interface for the frames, and removes the peers that are silent.
func (a *address) setLink(link net.Interface) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.link = link
	maps.DeleteFunc(a.peers, func(_ hardwareAddr, last time.Time) bool { return time.Since(last) > peerTimeout })
}

// addPeer stores that a node receives frames at this address, unless it is this node.
func (a *address) addPeer(peer hardwareAddr) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !bytes.Equal(peer[:], a.link.HardwareAddr) {
		a.peers[peer] = time.Now()
	}
}

// runFrames sends each new connection to the peers, and adds theirs to the list, until ctx ends or a socket fails.
func (a *address) runFrames(ctx context.Context) error {
	requests, err := listenForSYN(a.ip)
	if err != nil {
		return fmt.Errorf("watch for new connections: %w", err)
	}
	defer requests.Close()
	header := a.ip.As16()
	frames, err := listen(unix.AF_PACKET, unix.SOCK_DGRAM, int(frameProtocol()),
		binary.BigEndian.Uint32(header[12:]), bpf.LoadAbsolute{Off: 12, Size: 4})
	if err != nil {
		return fmt.Errorf("receive frames: %w", err)
	}
	defer frames.Close()
	a.mu.Lock()
	a.frames = frames
	a.mu.Unlock()
	// A context for each read would cost a goroutine for each connection.
	parts, ctx := errgroup.WithContext(ctx)
	parts.Go(func() error { return a.sendFrames(requests) })
	parts.Go(func() error { return a.receiveFrames(frames) })
	<-ctx.Done()
	requests.Close()
	frames.Close()
	return parts.Wait()
}

// sendFrames sends a frame to each peer for each SYN, and passes the connection on to the group.
func (a *address) sendFrames(requests *socket.Conn) error {
	buffer := make([]byte, 128)
	for {
		n, from, err := requests.Recvfrom(context.Background(), buffer, 0)
		if err != nil {
			return err
		}
		c, ok := parseSYN(a.ip, buffer[:n], from)
		if !ok || c.Client.Addr() == a.ip { // such a client ends with this node
			continue
		}
		a.sendFrame(c.Append(nil)) // the group repeats it
		select {
		case a.opened <- c:
		default:
		}
	}
}

// sendFrame sends a frame with the floating IP and this content to each peer. A frame can be lost, so it has no error.
func (a *address) sendFrame(content []byte) {
	a.mu.Lock()
	frames, link, peers := a.frames, a.link.Index, slices.Collect(maps.Keys(a.peers))
	a.mu.Unlock()
	if frames == nil {
		return
	}
	header := a.ip.As16()
	for _, peer := range peers {
		to := &unix.SockaddrLinklayer{Protocol: frameProtocol(), Ifindex: link, Halen: uint8(len(peer))}
		copy(to.Addr[:], peer[:])
		_ = frames.Sendto(context.Background(), slices.Concat(header[:], content), unix.MSG_DONTWAIT, to)
	}
}

// receiveFrames adds the connection of each frame to the list, and passes leases on.
func (a *address) receiveFrames(frames *socket.Conn) error {
	header, size, buffer := a.ip.As16(), clients.RecordSize(a.ip), make([]byte, 128)
	for {
		n, err := frames.Read(buffer)
		if err != nil {
			return err
		}
		content, ok := bytes.CutPrefix(buffer[:n], header[:])
		if holder, isLease := bytes.CutPrefix(content, make([]byte, size)); ok && isLease {
			select {
			case a.leases <- Lease{a.ip, string(bytes.TrimRight(holder, "\x00"))}: // Ethernet pads a short frame
			default:
			}
		} else if ok && len(content) >= size {
			a.add(content[:size], false)
		}
	}
}

// frameProtocol returns etherType in the byte order of the network.
func frameProtocol() uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, etherType))
}
