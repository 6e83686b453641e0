//go:build lab

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/tests/lab"
)

// followedServerScript starts a standalone server with TLS, and with the GTID domain and the number of the cluster's servers.
// Its application has all privileges, so read_only does not stop it. $0 is the address of the machine.
const followedServerScript = `dir=/var/tmp/old-server
mariadb-install-db --no-defaults --datadir=$dir --user=mysql --skip-test-db >/dev/null
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=old -addext subjectAltName=IP:$0 -keyout $dir/key.pem -out $dir/old.crt 2>/dev/null
chown mysql $dir/key.pem
systemd-run --quiet --unit=old-server mariadbd --no-defaults --datadir=$dir --user=mysql --socket=$dir/socket --port=3307 --skip-name-resolve \
	--ssl-cert=$dir/old.crt --ssl-key=$dir/key.pem --log-bin=old --binlog-format=ROW --server-id=1 --event-scheduler
until mariadb --socket=$dir/socket -e 'DO 1' 2>/dev/null; do sleep 0.2; done
mariadb --socket=$dir/socket <<'SQL'
GRANT ALL ON *.* TO admin@'%' IDENTIFIED BY 'the password';
GRANT ALL ON *.* TO app@'%' IDENTIFIED BY 'secret';
CREATE DATABASE shop;
USE shop;
CREATE TABLE archive (id INT PRIMARY KEY, note CHAR(64));
INSERT INTO archive SELECT seq, SHA2(seq, 256) FROM seq_1_to_600000;
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, placed TIMESTAMP(6));
CREATE TABLE items (id INT AUTO_INCREMENT PRIMARY KEY, parent INT, FOREIGN KEY (parent) REFERENCES orders (id) ON DELETE CASCADE);
CREATE TRIGGER ordered AFTER INSERT ON orders FOR EACH ROW INSERT INTO items (parent) VALUES (NEW.id);
CREATE TABLE visits (name CHAR(36)) ENGINE=MyISAM;
CREATE TABLE payments (amount INT);
CREATE EVENT cleanup ON SCHEDULE EVERY 1 SECOND DO DELETE FROM orders WHERE @@port = 3307 ORDER BY id LIMIT 3;
DELIMITER //
CREATE PROCEDURE buy() BEGIN
  START TRANSACTION;
  INSERT INTO orders (placed) VALUES (SYSDATE(6));
  UPDATE archive SET note = UUID() WHERE id = LAST_INSERT_ID();
  INSERT INTO visits VALUES (UUID());
  INSERT INTO payments VALUES (1);
  COMMIT;
END//
SQL`

// applicationScript writes to the old server until its first error, and then to the floating IP, as soon as the command
// of --then has created its table there. It prints the time of each acknowledged write.
const applicationScript = `client="mariadb --no-defaults --user=app --password=secret --skip-ssl --skip-reconnect --unbuffered -N"
now='SELECT UNIX_TIMESTAMP(SYSDATE(6));'
while echo "CALL shop.buy(); $now"; do sleep 0.02; done | $client --host=127.0.0.1 --port=3307 >/root/old-writes
until $client --host=` + lab.FloatingIP + ` -e "INSERT INTO moved.writes VALUES (1); $now" >/root/new-write 2>/dev/null; do sleep 0.05; done`

// followStatus is the output of holdfast-cluster follow status.
type followStatus struct {
	Position, Node string
	Nodes          []string
	Lag            float64 `json:"lag_seconds"`
}

// testFollowing runs the commands of the guide moving-in.md against a server on another machine.
func testFollowing(t *testing.T, f *fixture) {
	old, guide := lab.Spare(), readGuideBlocks(t, "moving-in.md", 8)
	shell := func(node, commands string) string {
		t.Helper()
		return f.runWithTimeout(t, 4*defaultTimeout, node, "bash", "-o", "pipefail", "-ec", "exec 2>&1\n"+commands, old.Address)
	}
	if err := f.CreateMachine(t.Context(), old.Name); err != nil {
		t.Fatal(err)
	}
	if _, err := f.WaitBooted(t.Context(), old.Name); err != nil {
		t.Fatal(err)
	}
	shell(old.Name, followedServerScript)
	shell(old.Name, "cat >/root/application <<'END'\n"+applicationScript+"\nEND\nsystemd-run --quiet --unit=shop bash /root/application")
	const oldServer = "mariadb --socket=/var/tmp/old-server/socket -N shop -e "
	login := strings.NewReplacer("= old-server", "= "+old.Address, "3306", "3307\nssl-ca = /root/old.crt").Replace(guide[0].commands)
	for _, node := range lab.NodeNames() {
		shell(node, login+"cat >/root/old.crt <<END\n"+shell(old.Name, "cat /var/tmp/old-server/old.crt")+"\nEND")
	}
	f.checkImportFails(t, strings.TrimSpace(guide[3].commands), "follows no server")
	t.Log(shell("db1", guide[1].commands+guide[2].commands))
	f.checkImportFails(t, "holdfast-cluster follow status", "no node follows")

	holder, others := f.holder(t)
	for _, node := range append([]string{holder}, others...) {
		t.Log(shell(node, guide[3].commands))
	}
	f.waitFollowing(t, holder, func(s followStatus) bool { return s.Node == holder && len(s.Nodes) == 3 })
	if out := shell(holder, "stat -c %a /etc/holdfast/old-server.cnf; { cibadmin -Q; ps axww; journalctl; mariadb-dump --all-databases --skip-lock-tables --ignore-database=shop; } |"+
		" grep -c 'the [p]assword$\\|=the [p]assword\\|\"the [p]assword' || true"); strings.Join(strings.Fields(out), " ") != "600 0" {
		t.Errorf("the mode of the login, and the number of lines with its password: %q", out)
	}

	const hasRunEvents = "SELECT VARIABLE_VALUE > 0 FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME = 'EXECUTED_EVENTS'"
	f.checkEverywhere(t, hasRunEvents, "0")
	f.killServer(t, holder)
	shell(old.Name, oldServer+`"SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci; ALTER TABLE orders ADD state INT DEFAULT 1; CREATE USER late IDENTIFIED BY 'a'"`)
	f.waitFollowing(t, others[0], func(followStatus) bool { return true })
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	status := f.waitFollowing(t, others[0], func(s followStatus) bool { return len(s.Nodes) == 3 })
	if now, _ := f.holder(t); now != status.Node {
		f.moveFloatingIPTo(t, status.Node)
	}
	holder, others = f.holder(t)
	f.powerOff(t, holder)
	f.waitLost(t, others[0], holder) // first, because fencing boots the node again
	f.waitFollowing(t, others[0], func(s followStatus) bool { return s.Node != holder })
	f.powerOn(t, holder)
	f.waitHealthy(t, others[0])
	f.waitSynced(t)
	f.waitFollowing(t, holder, func(s followStatus) bool { return slices.Contains(s.Nodes, holder) })
	f.checkEverywhere(t, hasRunEvents, "0")

	t.Log(shell(holder, strings.Replace(guide[4].commands, "echo point the applications to the floating IP",
		`mariadb -e "CREATE DATABASE moved; CREATE TABLE moved.writes (id INT PRIMARY KEY)"`, 1)))
	var last, first float64
	var acknowledged int
	out := shell(old.Name, "until [ -s /root/new-write ]; do sleep 0.1; done; tail -n 1 /root/old-writes; cat /root/new-write; wc -l </root/old-writes")
	if _, err := fmt.Sscan(out, &last, &first, &acknowledged); err != nil {
		t.Fatalf("the application has written %q: %v", out, err)
	}
	t.Logf("the application has paused for %.2f s, after %d writes", first-last, acknowledged)
	t.Log("its longest wait before:", shell(old.Name, `awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most, "s" }' /root/old-writes`))

	eventNode, idle := f.holder(t)
	f.waitSQL(t, eventNode, hasRunEvents, "1")
	for _, node := range idle {
		f.waitSQL(t, node, hasRunEvents, "0")
	}

	checksum := shell(old.Name, strings.Replace(guide[6].commands, "mariadb-dump", "mariadb-dump --socket=/var/tmp/old-server/socket", 1))
	gtids := map[string]bool{}
	for _, node := range lab.NodeNames() {
		payments, _ := strconv.Atoi(f.runSQL(t, node, "SET wsrep_sync_wait = 1; SELECT COUNT(*) FROM shop.payments"))
		if payments < acknowledged || payments > acknowledged+1 {
			t.Errorf("%s has %d payments, and %d were acknowledged", node, payments, acknowledged)
		}
		if got := shell(node, guide[6].commands); got != checksum {
			t.Errorf("%s has the checksum %s, the old server %s", node, got, checksum)
		}
		gtids[f.runSQL(t, node, "SET wsrep_sync_wait = 1; SELECT REGEXP_SUBSTR(@@gtid_binlog_pos, '^0-1-[0-9]+'), COUNT(*) FROM mysql.event")] = true
		waitUntil(t, f.timeout, "the end of the service on "+node, func(ctx context.Context) (string, bool) {
			out, err := f.Exec(ctx, node, "sh", "-c", "test ! -e /etc/holdfast/old-server.cnf && ! systemctl is-active holdfast-follow.service")
			return out, err == nil
		})
		shell(node, guide[5].commands)
	}
	if t.Log(gtids); len(gtids) != 1 {
		t.Errorf("the nodes have different GTIDs or events: %v", gtids)
	}
	if out := shell(old.Name, "mariadb --host=127.0.0.1 --port=3307 --skip-ssl --user=app --password=secret -e 'CALL shop.buy()' || true"); !strings.Contains(out, "locked") {
		t.Errorf("the old server answers the application with %q", out)
	}
	f.checkImportFails(t, "holdfast-cluster follow status", "follows no server")
}

// waitFollowing waits until the cluster follows without an error, has caught up, and has a status.
func (f *fixture) waitFollowing(t *testing.T, node string, want func(followStatus) bool) (s followStatus) {
	t.Helper()
	first := ""
	waitUntil(t, f.timeout, "the cluster to follow", func(ctx context.Context) (string, bool) {
		out, err := f.Exec(ctx, node, "holdfast-cluster", "follow", "status", "--output", "json")
		if err != nil || json.Unmarshal([]byte(out), &s) != nil {
			return fmt.Sprint(out, err), false
		}
		if first == "" {
			first = s.Position
		}
		return out, s.Position != first && s.Lag < 3 && want(s)
	})
	return s
}
