package main

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"runtime"

	"github.com/vishvananda/netlink/nl"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// EnterNamespace moves the agent to a network namespace of ip-netns(8) for the rest of its life. It
// returns errNoNamespace if the namespace does not exist. It locks the goroutine to its thread,
// because only the thread enters the namespace.
func (netlinkKernel) EnterNamespace(namespace string) error {
	handle, err := netns.GetFromName(namespace)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("network_namespace=%s: %w", namespace, errNoNamespace)
	} else if err != nil {
		return fmt.Errorf("open the network namespace %s: %w", namespace, err)
	}
	defer handle.Close()
	runtime.LockOSThread()
	err = netns.Set(handle)
	if errors.Is(err, unix.EINVAL) { // a file without a mounted namespace
		return fmt.Errorf("network_namespace=%s: %w", namespace, errNoNamespace)
	} else if err != nil {
		return fmt.Errorf("enter the network namespace %s: %w", namespace, err)
	}
	return nil
}

// The attributes of the kernel's struct ifaddrlblmsg (linux/if_addrlabel.h). The library lacks
// them.
const (
	labelAddress = 1 // IFAL_ADDRESS
	labelValue   = 2 // IFAL_LABEL
)

// labelMessage is the kernel's struct ifaddrlblmsg, with the prefix length of the address.
type labelMessage struct{ bits uint8 }

// Len returns the size of struct ifaddrlblmsg in bytes.
func (labelMessage) Len() int { return 12 }

// Serialize returns the message in the form that the kernel reads.
func (m labelMessage) Serialize() []byte {
	raw := make([]byte, m.Len())
	raw[0], raw[2] = unix.AF_INET6, m.bits
	return raw
}

// AddAddressLabel adds an address label (ip-addrlabel(8)), by which the kernel selects the source
// address of IPv6 connections. It returns no error if the address already has a label.
func (netlinkKernel) AddAddressLabel(ip netip.Addr, value uint32) error {
	err := changeAddressLabel(unix.RTM_NEWADDRLABEL, unix.NLM_F_CREATE|unix.NLM_F_EXCL, ip, value)
	if err != nil && !errors.Is(err, unix.EEXIST) {
		return fmt.Errorf("add the address label %[2]d for %[1]s: %[3]w", ip, value, err)
	}
	return nil
}

// RemoveAddressLabel undoes AddAddressLabel. It returns no error if the address has no address
// label.
func (netlinkKernel) RemoveAddressLabel(ip netip.Addr, value uint32) error {
	err := changeAddressLabel(unix.RTM_DELADDRLABEL, 0, ip, value)
	if err != nil && !errors.Is(err, unix.ESRCH) && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("remove the address label %d of %s: %w", value, ip, err)
	}
	return nil
}

// changeAddressLabel sends a request to add or delete an address label. message is RTM_NEWADDRLABEL
// or RTM_DELADDRLABEL.
func changeAddressLabel(message, flags int, ip netip.Addr, value uint32) error {
	request := nl.NewNetlinkRequest(message, flags|unix.NLM_F_ACK)
	request.AddData(labelMessage{bits: uint8(ip.BitLen())})
	request.AddData(nl.NewRtAttr(labelAddress, ip.AsSlice()))
	request.AddData(nl.NewRtAttr(labelValue, nl.Uint32Attr(value)))
	_, err := request.Execute(unix.NETLINK_ROUTE, 0)
	return err
}
