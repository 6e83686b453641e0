//go:build lab

package cluster

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/tests/lab"
	"holdfast/tests/lab/labd"
)

const firstGuide = "first-application.md"

// The blocks of commands in firstGuide.
const (
	firstPrepare = iota
	firstSetup
	firstStatus
	firstAccount
	firstProxy
	firstTable
	firstWrites
	firstCount
	firstRestore
	firstStaging
	firstStop
	firstPurge
	firstStandalone
	firstBlocks
)

// newUser follows firstGuide. The spare machine is the host of the application, and later the staging server.
type newUser struct {
	*fixture
	guide    []commandBlock
	host     string
	settings map[string]string // that differ from the guide, such as the timeouts of a busy machine
}

// testFirstApplication runs each block of commands in firstGuide, on machines that have no package of Holdfast yet.
func testFirstApplication(t *testing.T) {
	u := newUser{newFixture(t), readGuideBlocks(t, firstGuide, firstBlocks), lab.Spare().Name, clusterSettings()}
	u.options.State, u.options.Debs = labDirectory(t), nil
	must(t, u.startNodes(t.Context()))
	u.endWithTest(t)

	u.offerRepository(t, lab.NodeNames()...)
	for _, node := range lab.NodeNames() {
		u.follow(t, node, firstPrepare)
	}
	u.runOnEachNode(t, withoutPackageLists)
	u.follow(t, "db1", firstSetup)
	u.waitShownStatus(t, "db2", "healthy", 0)

	u.connect(t)
	u.cutPower(t)
	u.makeStagingCopy(t)
	u.removeHoldfast(t)
}

func (u newUser) connect(t *testing.T) {
	u.follow(t, "db1", firstAccount)
	must(t, u.CreateMachine(t.Context(), u.host))
	_, err := u.WaitBooted(t.Context(), u.host)
	must(t, err)
	u.run(t, u.host, "systemctl", "stop", "mariadb") // the image has a server, which would use the port of the proxy
	u.offerRepository(t, u.host)
	u.copyToHost(t, "db1", "ca.pem")
	u.follow(t, u.host, firstProxy)
	u.follow(t, u.host, firstTable)
}

func (u newUser) cutPower(t *testing.T) {
	// A node of the lab boots so fast that the test could miss the status without it.
	u.run(t, "db1", "pcs", "property", "set", "stonith-action=off")
	holder, successor, _ := u.waitSuccessor(t, vip)
	login, _, _ := strings.Cut(u.guide[firstTable].commands, "\n") // the user is still in the shell that has this variable
	ctx, cancel := context.WithTimeout(t.Context(), 2*defaultTimeout)
	defer cancel()
	var rows string
	done := make(chan error, 1)
	go func() {
		var err error
		rows, err = u.Exec(ctx, u.host, "bash", "-eo", "pipefail", "-c", login+"\n"+u.guide[firstWrites].commands)
		done <- err
	}()
	waitUntil(t, u.timeout, "the first rows of the client", func(context.Context) (string, bool) {
		return "fewer than 3 rows", len(done) > 0 || u.runSQL(t, successor, "SELECT COUNT(*) >= 3 FROM shop.orders") == "1"
	})
	u.powerOff(t, holder)
	u.waitShownStatus(t, successor, "without a node", 1)
	u.run(t, successor, "pcs", "property", "set", "stonith-action=reboot")
	u.powerOn(t, holder)

	must(t, <-done)
	if !strings.HasPrefix(rows, "1\t"+holder+"\n") || !regexp.MustCompile(`\n60\tdb\d\n$`).MatchString(rows) {
		t.Errorf("the client must begin on %s, and write 60 rows:\n%s", holder, rows)
	}
	checkNoMatch(t, rows, `\n60\t`+holder)
	u.checkExit(t, u.host, 0, login+"\n"+u.guide[firstCount].commands, `(?m)^60$`)
	u.waitShownStatus(t, successor, "healthy", 0)
	u.checkEverywhere(t, "SELECT COUNT(*) FROM shop.orders", "60")
}

func (u newUser) makeStagingCopy(t *testing.T) {
	// A run of a timer would make the restore refuse. So the test archives the logs in place of the timer.
	for _, node := range lab.NodeNames() {
		u.checkExit(t, node, 0, `systemctl stop holdfast-backup.timer holdfast-backup-logs.timer holdfast-backup.service
			systemctl start holdfast-backup-logs.service`)
	}
	_, others := u.holder(t)
	u.follow(t, others[0], firstRestore)
	u.copyToHost(t, others[0], "staging.tar.gz")
	u.run(t, u.host, "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "purge", "--yes", "holdfast-proxy")
	u.follow(t, u.host, firstStaging)
	u.checkStandalone(t, u.host)
}

func (u newUser) removeHoldfast(t *testing.T) {
	u.waitShownStatus(t, "db1", "healthy", 0)
	holder, _ := u.holder(t)
	u.follow(t, "db1", firstStop)
	for _, node := range lab.NodeNames() {
		u.follow(t, node, firstPurge)
	}
	u.follow(t, holder, firstStandalone)
	u.checkStandalone(t, holder)
	const leftovers = `SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables
		WHERE table_schema LIKE 'holdfast%' OR table_name LIKE 'holdfast%' UNION SELECT user FROM mysql.user WHERE user LIKE 'holdfast%'`
	if left := u.runSQL(t, holder, leftovers); left != "" {
		t.Errorf("the server still has objects of Holdfast:\n%s", left)
	}
}

// checkStandalone fails the test unless a server without Galera has the rows of the guide, and its account can add one.
func (u newUser) checkStandalone(t *testing.T, node string) {
	t.Helper()
	u.checkExit(t, node, 0, `mariadb --user=shop --password=password-of-shop --skip-column-names shop \
		-e 'INSERT INTO orders VALUES (61); SELECT @@wsrep_on + 0, COUNT(*) FROM orders'`, `(?m)^0\t61$`)
}

// follow runs a block of the guide on a machine, and types what its commands ask for. If a command fails, the test ends.
func (u newUser) follow(t *testing.T, node string, block int) {
	t.Helper()
	commands := strings.NewReplacer(
		"apt ", "DEBIAN_FRONTEND=noninteractive apt-get --yes ",
		"passwd hacluster", "echo hacluster:password-of-hacluster | chpasswd",
	).Replace(u.guide[block].commands)
	script := ""
	for line := range strings.Lines(commands) {
		file, isEditor := strings.CutPrefix(strings.TrimSpace(line), "editor ")
		if !isEditor {
			script += line
			continue
		}
		u.checkExit(t, node, 0, script)
		u.edit(t, node, file)
		script = ""
	}
	u.checkExit(t, node, 0, script)
}

// edit writes the lines that the guide shows for a file into it, in place of those with the same keys.
func (u newUser) edit(t *testing.T, node, file string) {
	t.Helper()
	typed := strings.ReplaceAll(readShownText(t, file), "/mnt/backup", labd.SharedDirectory)
	text := replaceSettings(u.run(t, node, "cat", file), typed)
	if file == settingsFile {
		for key, value := range u.settings {
			text = replaceSettings(text, key+"="+value+"\n")
		}
	}
	u.write(t, node, file, text)
}

// replaceSettings appends lines to a text, and removes its lines with the same keys.
func replaceSettings(text, lines string) string {
	kept := slices.DeleteFunc(slices.Collect(strings.Lines(text)), func(line string) bool {
		key, _, _ := strings.Cut(line, "=")
		return strings.Contains("\n"+lines, "\n"+key+"=")
	})
	return strings.Join(kept, "") + lines
}

// waitShownStatus waits until the status has this exit status, and each line that the guide shows under a label.
func (u newUser) waitShownStatus(t *testing.T, node, label string, exitStatus int) {
	t.Helper()
	want := statusShapes(readShownText(t, label))
	var out string
	waitUntil(t, u.timeout, "the status that the guide shows as "+label, func(ctx context.Context) (string, bool) {
		out, _ = u.Exec(ctx, node, "sh", "-c", u.guide[firstStatus].commands+"echo exit status $?") // after an error, lines are missing
		got := statusShapes(out)
		missing := slices.DeleteFunc(slices.Clone(want), func(line string) bool { return slices.Contains(got, line) })
		hasExitStatus := strings.HasSuffix(out, fmt.Sprintln("exit status", exitStatus))
		return fmt.Sprintf("%s\nwithout %q", out, missing), hasExitStatus && len(missing) == 0
	})
	t.Log(out)
}

// statusShapes returns the lines of a status without what differs between two runs: the numbers, which node has which role,
// and the texts about the last incident and the backup.
func statusShapes(status string) []string {
	status = regexp.MustCompile(`(?m)^(Last incident|Backup):.*`).ReplaceAllString(status, "$1")
	status = regexp.MustCompile(`\d[\w.+~-]*`).ReplaceAllString(status, "N")
	var shapes []string
	for line := range strings.Lines(status) {
		shapes = append(shapes, strings.Join(strings.Fields(line), " "))
	}
	return shapes
}

// readShownText returns the file or the output that the guide shows after the comment with a label.
func readShownText(t *testing.T, label string) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/" + firstGuide)
	must(t, err)
	found := regexp.MustCompile("(?s)<!-- " + regexp.QuoteMeta(label) + " -->\n```[a-z]+\n(.*?)```").FindSubmatch(guide)
	if found == nil {
		t.Fatalf("%s has no block with the comment %s; change this test with the guide", firstGuide, label)
	}
	return string(found[1])
}

// copyToHost copies a file of root's home directory from a node to the spare machine.
func (u newUser) copyToHost(t *testing.T, node, file string) {
	t.Helper()
	u.write(t, u.host, file, u.run(t, node, "cat", file))
}

// write replaces the content of a file, and keeps its owner and its mode.
func (u newUser) write(t *testing.T, node, file, content string) {
	t.Helper()
	_, err := u.ExecInput(t.Context(), node, strings.NewReader(content), "sh", "-c", `cat >"$0"`, file)
	must(t, err)
}
