package check_test

import "testing"

func TestWriterPort(t *testing.T) {
	const none = "ADDRESS=none"
	with := func(change func(*machine)) func(*machine) {
		return func(m *machine) {
			m.RemoveFloatingIP()
			change(m)
		}
	}
	for _, subject := range []string{"service", "interface", "settings", "takeover", "server"} {
		checkRows(t, subject, []row{{"healthy", none, (*machine).RemoveFloatingIP, ""}})
	}
	checkRows(t, "service", []row{
		{"no rules", none, with(fails("nft list table", "")), "nftables has no rules for the writer port 3316 on db1"},
		{"closed", none, with(func(m *machine) { clear(m.Greetings) }), "no server answers on 192.168.205.72 port 3316"},
	})
	checkRows(t, "interface", []row{{"no bridge", none, with(fails("ip link show dev holdfast0", "")), "has no bridge holdfast0"}})
}
