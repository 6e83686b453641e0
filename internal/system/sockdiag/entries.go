package sockdiag

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The kernel's interface for the state of sockets: sock_diag(7), linux/sock_diag.h and linux/inet_diag.h.
const (
	destroyedTCPGroups = 1<<0 | 1<<2 // SKNLGRP_INET_TCP_DESTROY and SKNLGRP_INET6_TCP_DESTROY
	infoAttribute      = 2           // INET_DIAG_INFO, a struct tcp_info

	messageSize, idOffset, queueOffset, uidOffset, inodeOffset = 72, 4, 60, 64, 68 // of struct inet_diag_msg
	// struct inet_diag_sockid begins with the local port, and that of the peer.
	idSize, localOffset, peerOffset, cookieOffset = 48, 4, 20, 40
)

// The states of a socket that matter here (linux/tcp_states.h).
const (
	Established = 1
	SynSent     = 2
	FinWait2    = 5
	TimeWait    = 6
	Closed      = 7
	CloseWait   = 8
	Listen      = 10
	// AllStates has the bit 1<<state for each state.
	AllStates = 1<<13 - 1
)

// errUnsupported means that the kernel has refused a list.
var errUnsupported = errors.New("the kernel does not list TCP connections; load the module tcp_diag")

// Entry is a TCP socket of any process.
type Entry struct {
	Local, Peer netip.AddrPort
	State       byte
	UID         uint32
	Inode       uint32        // 0 if its process has closed it
	Queued      uint32        // the bytes that were written, and are not yet acknowledged
	Info        *unix.TCPInfo // nil if it was not requested

	family byte
	id     [idSize]byte // its cookie distinguishes the socket from a later one with the same addresses
}

// Filter selects sockets.
type Filter struct {
	States  uint32      // the bit 1<<state for each one; the kernel omits the others
	Local   *netip.Addr // nil selects all
	HasInfo bool
}

// Find returns sockets of the calling thread's network namespace. Those that change meanwhile may be missing.
func Find(f Filter) ([]Entry, error) {
	s, _, err := openDiagSocket()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	var found []Entry
	for _, family := range []byte{unix.AF_INET, unix.AF_INET6} { // a server that listens on [::] has its IPv4 connections in the second
		if family == unix.AF_INET && f.Local != nil && f.Local.Is6() {
			continue
		}
		err := s.list(listRequest(family, f.States, f.HasInfo), func(e Entry) {
			if f.Local == nil || e.Local.Addr() == *f.Local {
				found = append(found, e)
			}
		})
		if err != nil {
			return nil, fmt.Errorf("list the TCP connections: %w", err)
		}
	}
	return found, nil
}

// End ends connections, so that their processes get an error. It returns those that had not ended by themselves. After an error
// with one connection, it continues with the others.
func End(entries []Entry) (ended []Entry, err error) {
	s, _, err := openDiagSocket()
	if err != nil {
		return nil, err
	}
	defer s.Close()
	var problems []error
	for _, e := range entries {
		r := request{kind: unix.SOCK_DESTROY, flags: unix.NLM_F_ACK, family: e.family, states: AllStates, id: e.id}
		if err := s.call(r); err == nil {
			ended = append(ended, e)
		} else if !errors.Is(err, unix.ENOENT) {
			problems = append(problems, fmt.Errorf("end the connection of %s with %s: %w", e.Local, e.Peer, err))
		}
	}
	return ended, errors.Join(problems...)
}

// request is a netlink header, and a struct inet_diag_req_v2.
type request struct {
	length                          uint32
	kind, flags                     uint16
	_, _                            uint32
	family, protocol, attributes, _ byte
	states                          uint32
	id                              [idSize]byte
}

func listRequest(family byte, states uint32, hasInfo bool) request {
	r := request{kind: unix.SOCK_DIAG_BY_FAMILY, flags: unix.NLM_F_DUMP, family: family, states: states}
	if hasInfo {
		r.attributes = 1 << (infoAttribute - 1)
	}
	return r
}

// Socket is a netlink socket of sock_diag. It does not block, so that Go's network poller waits for it.
type Socket struct {
	*os.File
	buffer []byte
}

func openDiagSocket() (Socket, int, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return Socket{}, 0, fmt.Errorf("open a socket for sock_diag: %w", err)
	}
	return Socket{os.NewFile(uintptr(fd), "sock_diag"), make([]byte, 8192)}, fd, nil
}

// send returns after the kernel has queued its answer, so the next read does not wait.
func (s Socket) send(r request) error {
	r.length, r.flags, r.protocol = uint32(binary.Size(r)), r.flags|unix.NLM_F_REQUEST, unix.IPPROTO_TCP
	return binary.Write(s, binary.NativeEndian, r)
}

// call sends a request whose answer has only the number of an error.
func (s Socket) call(r request) error {
	if err := s.send(r); err != nil {
		return err
	}
	if _, err := s.Read(s.buffer); err != nil {
		return err
	}
	if number := int32(binary.NativeEndian.Uint32(s.buffer[unix.NLMSG_HDRLEN:])); number != 0 {
		return unix.Errno(-number)
	}
	return nil
}

func (s Socket) list(r request, use func(Entry)) error {
	err := s.send(r)
	for isLast := false; err == nil && !isLast; {
		isLast, err = s.receive(use)
	}
	return err
}

// receive waits for the next packet, and calls use with its sockets. isLast is true at the end of a list.
func (s Socket) receive(use func(Entry)) (isLast bool, err error) {
	size, err := s.Read(s.buffer)
	if err != nil {
		return false, err
	}
	messages, err := syscall.ParseNetlinkMessage(s.buffer[:size])
	for _, m := range messages {
		isLast = m.Header.Type == unix.NLMSG_DONE
		hasErrorNumber := isLast && len(m.Data) >= 4 && binary.NativeEndian.Uint32(m.Data) != 0
		if m.Header.Type == unix.NLMSG_ERROR || hasErrorNumber {
			return false, errUnsupported
		}
		if len(m.Data) >= messageSize {
			use(parseEntry(m.Data))
		}
	}
	return isLast, err
}

// parseEntry reads a struct inet_diag_msg and its attributes.
func parseEntry(data []byte) Entry {
	number := binary.NativeEndian
	e := Entry{
		family: data[0], State: data[1], id: [idSize]byte(data[idOffset:]),
		UID: number.Uint32(data[uidOffset:]), Inode: number.Uint32(data[inodeOffset:]), Queued: number.Uint32(data[queueOffset:]),
	}
	e.Local, e.Peer = e.address(localOffset, 0), e.address(peerOffset, 2)
	for rest := data[messageSize:]; len(rest) >= unix.SizeofRtAttr; {
		size, kind := int(number.Uint16(rest)), number.Uint16(rest[2:])
		if size < unix.SizeofRtAttr || size > len(rest) {
			break
		}
		if kind == infoAttribute { // its size depends on the kernel
			e.Info = &unix.TCPInfo{}
			copy(unsafe.Slice((*byte)(unsafe.Pointer(e.Info)), unix.SizeofTCPInfo), rest[unix.SizeofRtAttr:size])
		}
		rest = rest[min((size+3)&^3, len(rest)):]
	}
	return e
}

func (e *Entry) address(ipOffset, portOffset int) netip.AddrPort {
	ip := netip.AddrFrom16([16]byte(e.id[ipOffset:])).Unmap()
	if e.family == unix.AF_INET {
		ip = netip.AddrFrom4([4]byte(e.id[ipOffset:]))
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(e.id[portOffset:]))
}
