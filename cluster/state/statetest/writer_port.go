package statetest

import (
	"net/netip"

	"holdfast/internal/rules/writerport"
)

// RemoveFloatingIP turns the healthy cluster into one with ADDRESS=none. db2 stays the holder.
func (m *Machine) RemoveFloatingIP() {
	inner := writerport.Inner(false)
	m.WriteSettings("ADDRESS=none")
	m.Replace(&m.CIB, pairs("ip=192.168.205.70 cidr_netmask=24"),
		pairs("ip="+inner.String()+" cidr_netmask=32 check_link_status=false nic="+writerport.Bridge))
	m.Replace(&m.CIB, pairs("failure-timeout=60s"), pairs("failure-timeout=60s "+writerport.Attribute+"=3316"))
	delete(m.Greetings, "192.168.205.70 3306")
	m.Greetings["192.168.205.72 3316"] = Greeting
	m.Peers["db2"].Addresses = []netip.Addr{inner}
	m.Print("nft list table", writerport.Port{Number: writerport.Default, Target: inner}.Rules(3306))
	m.Print("ip link show dev "+writerport.Bridge, "")
}
