package main

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"holdfast/agents/ipaddr2/plan"
	"holdfast/ocf"
)

// labelLimit is the kernel's IFNAMSIZ without the final zero.
const labelLimit = 15

// settings are the parsed parameters.
type settings struct {
	wanted         plan.Wanted
	label          string // without the name of the interface; "" for none
	options        addressOptions
	announce       announceSettings
	probeForHolder bool          // start checks whether another machine has the IPv4 address
	checkLink      bool          // monitor fails if the interface is down or has no carrier
	namespace      string        // "" for the namespace of the agent
	lvsRealServer  bool          // without the floating IP, the node has this address on a loopback interface; only for IPv4
	addressLabel   bool          // start adds an IPv6 address label (ip-addrlabel(8))
	labelValue     uint32        // of the address label
	endConnections bool          // stop resets the TCP connections of the address
	drain          time.Duration // the longest wait of stop for open transactions; 0 for none
	catchUp        time.Duration // the longest wait of start for the server; 0 for none
}

// announceSettings configure the announcements.
type announceSettings struct {
	count            int // after start
	refresh          int // at each monitor
	interval         time.Duration
	secondBurstDelay time.Duration // 0 for no second burst
	peers            []netip.Addr  // each also gets the announcements directly
}

// parseSettings parses the parameters. With an error, it still returns the valid settings, because
// a stop needs only ip. If ip itself is invalid, the settings are empty.
func parseSettings(v ocf.Values, meta ocf.Meta) (settings, error) {
	ip, err := instanceAddress(v, meta)
	if err != nil {
		return settings{}, err
	}
	bits, _ := parsePrefixLength(v.String("cidr_netmask"))   // ocf.ParseValues has reported errors
	preferred, _ := parseLifetime(v.String("preferred_lft")) // likewise
	peers, _ := parsePeers(v.String("arp_peers"))            // likewise
	nic, oldLabel, _ := strings.Cut(v.String("nic"), ":")    // nic=eth0:label
	s := settings{
		wanted: plan.Wanted{IP: ip, Link: nic, Bits: bits, Broadcast: v.String("broadcast")},
		label:  v.String("iflabel"),
		options: addressOptions{
			noDAD: v.Bool("nodad"), noPrefixRoute: v.Bool("noprefixroute"), preferred: preferred,
			metric: uint32(v.Int("metric")), proto: uint8(v.Int("proto")),
		},
		announce: announceSettings{
			count: v.Int("arp_count"), refresh: v.Int("arp_count_refresh"), interval: v.Milliseconds("arp_interval"),
			secondBurstDelay: time.Duration(v.Int("arp_late")) * time.Second, peers: peers,
		},
		probeForHolder: v.Bool("run_arping") || v.Problem("run_arping") != nil, // in doubt, check
		checkLink:      v.Bool("check_link_status"),
		namespace:      v.String("network_namespace"),
		lvsRealServer:  v.Bool("lvs_support") && ip.Is4() && meta.CloneMax() <= 1,
		addressLabel:   v.Bool("lvs_ipv6_addrlabel") && ip.Is6(),
		labelValue:     uint32(v.Int("lvs_ipv6_addrlabel_value")),
		endConnections: v.Bool("end_connections"),
		catchUp:        v.Milliseconds("catch_up_timeout"),
	}
	if s.namespace == "" { // otherwise the agent has no connection to Pacemaker
		s.drain = v.Milliseconds("drain_timeout")
	}
	if oldLabel != "" { // as in the heartbeat agent, it overrides iflabel
		s.label = oldLabel
	}
	if bits > ip.BitLen() {
		return s, ocf.Errorf(ocf.ErrConfigured, "cidr_netmask=%s is too large for %s; set 1 to %d", v.String("cidr_netmask"), ip, ip.BitLen())
	}
	return s, checkClone(meta, v.Bool("unique_clone_address"))
}

// instanceAddress returns the parameter ip. With unique_clone_address, it adds the number of this
// clone instance.
func instanceAddress(v ocf.Values, meta ocf.Meta) (netip.Addr, error) {
	ip, err := parseIP(v.String("ip"))
	if err != nil {
		return ip, &ocf.Error{Code: ocf.ErrConfigured, Reason: "ip is missing or invalid: " + err.Error(), Err: err}
	}
	if !v.Bool("unique_clone_address") || meta.Clone() == 0 {
		return ip, nil
	}
	own, ok := plan.AddOffset(ip, meta.Clone())
	if !ok {
		return netip.Addr{}, ocf.Errorf(ocf.ErrConfigured, "ip=%s plus the clone number %d is not an IP address; set a lower address", ip, meta.Clone())
	}
	return own, nil
}

// checkClone returns an error if unique_clone_address (uniqueAddress) does not fit the clone. It
// must be true for several instances, and then the clone must be globally unique.
func checkClone(meta ocf.Meta, uniqueAddress bool) error {
	switch {
	case uniqueAddress && !meta.GloballyUnique():
		return ocf.Errorf(ocf.ErrConfigured, "unique_clone_address=true needs a globally unique clone; set the clone's globally-unique=true")
	case !uniqueAddress && meta.CloneMax() > 1:
		return ocf.Errorf(ocf.ErrConfigured, "a cloned address needs CLUSTERIP, which Linux no longer supports; remove the clone, or set unique_clone_address=true")
	}
	return nil
}

// checkIgnoredParameters returns the error of the first invalid parameter that the agent ignores,
// because the address also works without it; nil if there is none. link is the interface of the
// address.
func (s settings) checkIgnoredParameters(req *ocf.Request, link string) error {
	if len(req.InvalidParameters) > 0 {
		return req.InvalidParameters[0]
	}
	if err := s.checkLVS(req.Params); err != nil {
		return err
	}
	_, err := s.fullLabel(link)
	return err
}

// checkLVS returns an error if lvs_support or lvs_ipv6_addrlabel is true, but has no effect: it is
// for the other IP version, or lvs_support is used with a clone.
func (s settings) checkLVS(v ocf.Values) error {
	ip := s.wanted.IP
	switch {
	case v.Bool("lvs_support") && ip.Is6():
		return ocf.Errorf(ocf.ErrConfigured, "lvs_support=true is for IPv4, and %s is IPv6; use lvs_ipv6_addrlabel", ip)
	case v.Bool("lvs_support") && !s.lvsRealServer:
		return ocf.Errorf(ocf.ErrConfigured, "lvs_support=true does not work with a clone; remove the clone or lvs_support")
	case v.Bool("lvs_ipv6_addrlabel") && ip.Is4():
		return ocf.Errorf(ocf.ErrConfigured, "lvs_ipv6_addrlabel=true is for IPv6, and %s is IPv4; use lvs_support", ip)
	}
	return nil
}

// fullLabel returns the interface label of an IPv4 address: the name of the interface, a colon and
// iflabel. It returns "" if iflabel is not set, and for an IPv6 address, which cannot have an
// interface label. It returns an error if the label is too long. This may be so on one node only,
// because interface names differ.
func (s settings) fullLabel(link string) (string, error) {
	if s.label == "" || s.wanted.IP.Is6() {
		return "", nil
	}
	full := link + ":" + s.label
	if len(full) <= labelLimit {
		return full, nil
	}
	return "", ocf.Errorf(ocf.ErrConfigured, "iflabel=%s gives the label %s, which is longer than %d characters; shorten it", s.label, full, labelLimit)
}

// parseIP parses the address of a host. A multicast or unspecified address is an error, and so is a
// zone. The errors have no address and no parameter; the caller adds them.
func parseIP(s string) (netip.Addr, error) {
	ip, err := netip.ParseAddr(s)
	if err != nil || ip.Zone() != "" {
		return netip.Addr{}, errors.New("not an IP address; set one like 192.168.205.70 or fd00::70")
	}
	ip = ip.Unmap()
	if ip.IsUnspecified() || ip.Is4() && ip.As4()[0] == 0 || ip.IsMulticast() {
		return netip.Addr{}, errors.New("not a host address; set one like 192.168.205.70 or fd00::70")
	}
	return ip, nil
}

// parsePrefixLength parses a prefix length from 1 to 128, or an IPv4 netmask. It returns 0 for "".
func parsePrefixLength(s string) (int, error) {
	wrong := errors.New("not a prefix length; set one like 24")
	if s == "" {
		return 0, nil
	}
	if n, err := strconv.Atoi(s); err == nil {
		if n < 1 || n > 128 {
			return 0, wrong
		}
		return n, nil
	}
	mask, err := netip.ParseAddr(s)
	if err != nil || !mask.Is4() {
		return 0, wrong
	}
	ones, size := net.IPMask(mask.AsSlice()).Size()
	if size == 0 || ones == 0 {
		return 0, wrong
	}
	return ones, nil
}

// checkBroadcast returns an error if s is neither an IPv4 address nor "+" or "-".
func checkBroadcast(s string) error {
	if s == "+" || s == "-" {
		return nil
	}
	if b, err := netip.ParseAddr(s); err != nil || !b.Is4() {
		return errors.New("not an IPv4 address; set an IPv4 address, + or -")
	}
	return nil
}

// parseLifetime parses a number of seconds, or "forever", for which the kernel uses the highest
// number.
func parseLifetime(s string) (uint32, error) {
	if s == "forever" {
		return math.MaxUint32, nil
	}
	n, err := strconv.ParseUint(s, 10, 32)
	if err != nil {
		return 0, fmt.Errorf("not a lifetime; set a number of seconds, or forever")
	}
	return uint32(n), nil
}
