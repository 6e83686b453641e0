//go:build lab

package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// The ports between the servers.
const (
	sstPort         = 4444
	replicationPort = 4567
	istPort         = 4568
)

// searchedWord is in the rows that the tests search for in the captured traffic.
const searchedWord = "platypus-on-the-wire"

// captureProgram is a Python program that saves the TCP traffic of a node, in a file for each port
// in its arguments. After SIGTERM, it saves the packets that it has not read yet, and the number of
// packets that the kernel has dropped (packet(7)).
const captureProgram = `
import signal, socket, struct, sys
SO_RCVBUFFORCE, SOL_PACKET, PACKET_STATISTICS, ETH_P_ALL = 33, 263, 6, 3
wire = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(ETH_P_ALL))
wire.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 28)
received, total, dropped = 0, float("inf"), 0
def stop(*_):
    global total, dropped
    total, dropped = struct.unpack("II", wire.getsockopt(SOL_PACKET, PACKET_STATISTICS, 8))
signal.signal(signal.SIGTERM, stop)
files = {int(port): open("/var/tmp/traffic." + port, "wb", 0) for port in sys.argv[1:]}
while received + dropped < total:
    packet = wire.recv(1 << 18)
    received += 1
    if packet[0] >> 4 != 4 or packet[9] != socket.IPPROTO_TCP:
        continue
    tcp = packet[(packet[0] & 15) * 4:]
    for port in struct.unpack("!HH", tcp[:4]):
        if port in files:
            files[port].write(tcp[(tcp[12] >> 4) * 4:])
with open("/var/tmp/traffic.dropped", "w") as file:
    print(dropped, file=file)
`

// transfer is a way in which rows reach db3.
type transfer struct {
	name    string
	port    int
	minimum int // of the bytes on the port
	run     func()
}

// captureTransfer saves the traffic of db3 during a transfer, and returns the ports on which
// searchedWord was readable. If the capture is not complete, it fails the test.
func (f *fixture) captureTransfer(t *testing.T, tr transfer) (readable []int) {
	t.Helper()
	const remove = "systemctl stop capture; rm -f /var/tmp/traffic.*"
	f.changeNode(t, "db3", fmt.Sprintf(`systemd-run --unit=capture python3 -c '%s' %d %d %d
		until [ -e /var/tmp/traffic.%[4]d ]; do systemctl is-active --quiet capture; sleep 0.1; done`, captureProgram, sstPort, replicationPort, istPort), remove)
	tr.run()
	f.run(t, "db3", "systemctl", "stop", "capture")
	if dropped := strings.TrimSpace(f.run(t, "db3", "cat", "/var/tmp/traffic.dropped")); dropped != "0" {
		t.Errorf("%s: the capture lacks %s packets", tr.name, dropped)
	}
	for _, port := range []int{sstPort, replicationPort, istPort} {
		file := fmt.Sprint("/var/tmp/traffic.", port)
		size, _ := strconv.Atoi(strings.TrimSpace(f.run(t, "db3", "stat", "--format=%s", file)))
		if port == tr.port && size < tr.minimum {
			t.Errorf("%s: only %d bytes were captured on port %d", tr.name, size, port)
		}
		// grep has the exit status 1 if it finds nothing.
		found := strings.TrimSpace(f.run(t, "db3", "sh", "-c", `grep -caF "$0" "$1" || [ $? = 1 ]`, searchedWord, file))
		t.Logf("%s: port %d had %d bytes, and the word in %s lines", tr.name, port, size, found)
		if found != "0" {
			readable = append(readable, port)
		}
	}
	f.run(t, "db3", "sh", "-c", remove)
	return readable
}

// transfers returns all ways in which rows reach db3. Each writes a row with searchedWord. They must
// run in this order, because the last one changes the method of the SST.
func (f *fixture) transfers(t *testing.T) []transfer {
	t.Helper()
	f.runSQL(t, "db1", "CREATE TABLE IF NOT EXISTS chaos.words (n INT AUTO_INCREMENT PRIMARY KEY, word TEXT)")
	write := func() { f.runSQL(t, "db1", "INSERT INTO chaos.words (word) VALUES ('"+searchedWord+"')") }
	rejoin := func(whileStopped string) {
		f.putInStandby(t, "db3")
		write()
		f.run(t, "db3", "sh", "-c", whileStopped)
		f.run(t, "db1", "pcs", "node", "unstandby", "db3")
		f.waitHealthy(t, "db1")
		f.waitSynced(t)
	}
	receiveAllData := func(method string) {
		rejoin("rm -rf /var/lib/mysql/*")
		if log := f.lastStartLog(t, "db3"); !strings.Contains(log, method+" SST completed on joiner") {
			t.Errorf("db3 has not received its data with %s:\n%s", method, log)
		}
	}
	return []transfer{
		{"replication", replicationPort, 100, func() {
			write()
			f.runSQL(t, "db3", "SET wsrep_sync_wait=1; SELECT COUNT(*) FROM chaos.words") // waits for the row
		}},
		{"IST", istPort, 100, func() {
			rejoin("true")
			f.checkIST(t, "db3")
		}},
		{"SST with mariadb-backup", sstPort, 1 << 20, func() { receiveAllData("mariabackup") }},
		{"SST with rsync", sstPort, 1 << 20, func() {
			f.useRsync(t, "db3")
			receiveAllData("rsync")
		}},
	}
}

// testEncryptedTraffic captures each transfer. No row may be readable on any port between the servers.
func testEncryptedTraffic(t *testing.T, f *fixture) {
	for _, tr := range f.transfers(t) {
		if readable := f.captureTransfer(t, tr); len(readable) > 0 {
			t.Errorf("%s: a row is readable on the ports %v", tr.name, readable)
		}
	}
	if log := f.lastStartLog(t, "db3"); !strings.Contains(log, "Using stunnel") {
		t.Errorf("db3 has not received its data through stunnel:\n%s", log)
	}
	f.putInStandby(t, "db3")
	f.checkJoinNeedsCertificate(t, "db3")
	f.undoAllChanges(t) // before the start, or db3 would keep rsync, and the next case would find a pending restart
	f.run(t, "db1", "pcs", "node", "unstandby", "db3")
	f.waitHealthy(t, "db1")
	f.waitSynced(t)
}

// checkPlainTraffic checks the captures themselves: in a cluster without encryption, each must contain a row.
// Otherwise testEncryptedTraffic would prove nothing.
func (f *fixture) checkPlainTraffic(t *testing.T) {
	t.Helper()
	for _, tr := range f.transfers(t) {
		if readable := f.captureTransfer(t, tr); !slices.Contains(readable, tr.port) {
			t.Errorf("%s: no row is readable on port %d, only on %v", tr.name, tr.port, readable)
		}
	}
	f.undoAllChanges(t)
}

// useRsync sets SST_METHOD=rsync on a node, whose server must be started again. With encryption, the
// joiner and the donor need stunnel.
func (f *fixture) useRsync(t *testing.T, node string) {
	t.Helper()
	f.downloadPackages(t, "netbase", "stunnel4")
	const install = "DEBIAN_FRONTEND=noninteractive dpkg -i /var/tmp/netbase.deb /var/tmp/stunnel4.deb"
	if err := f.runOnAllNodes(t.Context(), "sh", "-c", install); err != nil {
		t.Fatal(err)
	}
	const setMethod = "sed -i 's/^SST_METHOD=.*/SST_METHOD=%s/' /etc/holdfast/cluster.conf; holdfast-cluster prepare"
	f.changeNode(t, node, fmt.Sprintf(setMethod, "rsync"), fmt.Sprintf(setMethod, "mariabackup"))
}
