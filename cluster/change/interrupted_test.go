package change

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/rules/nodestate"
)

// A fault hits a process after one of its commands.
type fault func(p *process, command string)

func kill(p *process, _ string) { p.kill() }

func silence(p *process, _ string) { p.machine.silence = 3 }

// cutPower hits an installation before its end.
func cutPower(p *process, command string) {
	m := p.machine
	m.isHalfInstalled = m.isHalfInstalled || strings.Contains(command, "--yes") && strings.HasSuffix(command, "upgrade") && !strings.Contains(command, staging)
	m.reboot()
}

// atEachStep runs a scenario without a fault, and then with one after each command of a node; see faultStride. The
// scenario calls arm when its preparations are complete.
func atEachStep(t *testing.T, node string, hit fault, least int, scenario func(t *testing.T, arm func(*world))) {
	t.Helper()
	count := 0
	if !t.Run("no fault", func(t *testing.T) {
		scenario(t, func(w *world) {
			w.afterStep = func(p *process, _ string) {
				if p.machine.name == node {
					count++
				}
			}
		})
	}) {
		return
	}
	if count < least {
		t.Fatalf("%s has run only %d commands", node, count)
	}
	for at := 1 + len(t.Name())%faultStride; at <= count; at += faultStride { // the name varies the commands between tests
		t.Run(fmt.Sprint("after command ", at), func(t *testing.T) {
			t.Parallel()
			left := at
			scenario(t, func(w *world) {
				w.afterStep = func(p *process, command string) {
					if p.machine.name != node {
						return
					}
					if left--; left == 0 {
						t.Log(command)
						hit(p, command)
					}
				}
			})
			if left > 0 {
				t.Error("the fault did not happen")
			}
		})
	}
}

// operate is an operator who repeats each command that was killed, or that asks for this, until all have succeeded.
func (w *world) operate(processes ...*process) {
	w.t.Helper()
	for range 12 {
		w.run()
		hasRepeated := false
		for i, p := range processes {
			if p.hasError("must be rebooted") {
				p.machine.record("reboot")
				p.machine.reboot()
			}
			if p.hasError("killed") || p.hasError("must be rebooted") {
				processes[i], hasRepeated = w.start(p.machine.name, p.command), true
			}
		}
		if hasRepeated {
			continue
		}
		for i, p := range processes {
			if p.hasError("and then repeat this one") {
				processes[i], hasRepeated = w.start(p.machine.name, p.command), true
			}
		}
		if !hasRepeated {
			break
		}
	}
	for _, p := range processes {
		p.succeeds()
	}
}

// wasRepeatedAfterItsTurn reports whether a command was killed after it had marked its node. Its repetition cannot see
// that the last node has deleted the marks, so it can leave some, which expire.
func (w *world) wasRepeatedAfterItsTurn() bool {
	return slices.ContainsFunc(w.processes, func(p *process) bool {
		return p.hasError("killed") && strings.Contains(list(p.scripts), "--update finished")
	})
}

// rollingChange is an action that restarts one server after another.
type rollingChange struct {
	name, command, settings string
	prepare                 func(*machine)
	rounds                  int
	isApplied               func(*machine) bool
}

func changeOptions(m *machine) { m.write(localFile, "max_connections=77") }

func offerUpdates(m *machine) { m.hasUpdates = true }

func offerKernel(m *machine) { m.hasUpdates, m.hasKernelUpdate = true, true }

func offerSecret(m *machine) { m.write(state.NewSecretFile, newSecret) }

func rollingChanges() []rollingChange {
	isUpgraded := func(m *machine) bool {
		return !needsUpgrade(m.observe()) && m.attributes[m.name]["holdfast-packages"] == "10.11.6-MariaDB/"
	}
	return []rollingChange{
		{"restart", "restart", "", changeOptions, 1, func(m *machine) bool { return slices.Contains(m.server.files, localFile) }},
		{"forced restart", "restart --force", "", func(*machine) {}, 1, func(m *machine) bool { return strings.Contains(m.events("start"), m.name) }},
		{"upgrade", "upgrade", "", offerUpdates, 1, isUpgraded},
		{"upgrade with a reboot", "upgrade", "", offerKernel, 1, isUpgraded},
		{"encrypt", "encrypt", "ENCRYPTION=no\n", func(m *machine) { delete(m.files, state.CertificateFile) }, 2, func(m *machine) bool {
			o := m.observe()
			return plan.EncryptionStep(m.settings, o) == plan.Encrypted && o.ChangedOptionFile() == "" && m.server.certificate != "" &&
				(m.server.encryption == plan.Required || m.server.encryption == plan.Encrypted)
		}},
		{"rekey", "rekey", "", offerSecret, 1, func(m *machine) bool {
			return m.Read(state.SecretFile) == newSecret && m.server.certificate == certificateOf(newSecret) &&
				!strings.Contains(m.server.trusted, certificateOf(oldSecret)) && !m.Stat(state.AuthoritiesFile).Exists
		}},
	}
}

func (c rollingChange) begin(t *testing.T) *world {
	w := newCluster(t, threeNodes, c.settings)
	w.configure(threeNodes, "")
	w.onAll(c.prepare)
	return w
}

func (c rollingChange) expectApplied(w *world) {
	w.t.Helper()
	for _, m := range w.machines {
		if !c.isApplied(m) {
			w.t.Fatalf("%s has had no effect on %s\n%s", c.command, m.name, w.transcript())
		}
	}
}

// expectRounds expects that each server was restarted once in each round, and that of the floating IP last.
func (c rollingChange) expectRounds(w *world) {
	w.t.Helper()
	order := strings.Fields(w.events("standby"))
	if len(order) != 3*c.rounds || w.events("start") != list(order) {
		w.t.Fatalf("want %d restarts of each server\n%s", c.rounds, w.transcript())
	}
	holder := "db1"
	for round := range slices.Chunk(order, 3) {
		if list(slices.Sorted(slices.Values(round))) != threeNodes || round[2] != holder {
			w.t.Fatalf("want each node once, and %s last\n%s", holder, w.transcript())
		}
		holder = "db2"
	}
}

// db1 has the floating IP, and so is also the node that cleans up.
func TestRollingChangeIsKilledAfterEachStep(t *testing.T) {
	t.Parallel()
	for _, c := range rollingChanges() {
		for _, node := range []string{"db1", "db2"} {
			t.Run(c.name+" on "+node, func(t *testing.T) {
				t.Parallel()
				atEachStep(t, node, kill, 6, func(t *testing.T, arm func(*world)) {
					w := c.begin(t)
					arm(w)
					all := w.doAtOnce(c.command)
					if killed := all[slices.Index(w.members, node)]; c.command == "restart --force" && w.wasRepeatedAfterItsTurn() && w.property("holdfast-turn") != node {
						// It has finished, so --force would rightly restart its server again.
						killed.command = "restart"
					}
					w.operate(all...)
					c.expectApplied(w)
					c.expectRounds(w)
					if w.wasRepeatedAfterItsTurn() {
						w.expectClean("holdfast-restart", nodestate.Mark(all[0].task.Action))
					} else {
						w.expectClean()
					}
				})
			})
		}
	}
}

func TestRollingChangeOutlastsSilenceAfterEachStep(t *testing.T) {
	t.Parallel()
	for _, c := range rollingChanges() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			atEachStep(t, "db1", silence, 6, func(t *testing.T, arm func(*world)) {
				w := c.begin(t)
				arm(w)
				w.operate(w.doAtOnce(c.command)...)
				c.expectApplied(w)
				c.expectRounds(w)
				w.expectClean()
			})
		})
	}
}

// After its start on db3, --all needs no operator.
func TestWorkerIsInterruptedAfterEachStep(t *testing.T) {
	t.Parallel()
	for _, c := range rollingChanges() {
		for name, f := range map[string]struct {
			node string
			hit  fault
		}{"kill": {"db1", kill}, "power cut": {"db2", cutPower}} {
			t.Run(c.name+" with a "+name, func(t *testing.T) {
				t.Parallel()
				atEachStep(t, f.node, f.hit, 6, func(t *testing.T, arm func(*world)) {
					w := c.begin(t)
					arm(w)
					w.request("db3", c.command+reasonIf(c.command == "upgrade", " --reboot"))
					w.run()
					c.expectApplied(w)
					if r := w.node("db3").observe().SavedCIB().Request(); r.ID != "" && !r.IsOpen() {
						// The last worker has ended before it could delete the request, which the next command does.
						w.do("db3", r.Action+" --all").changesNothing()
					}
					w.expectClean()
					if name == "kill" {
						c.expectRounds(w)
					}
				})
			})
		}
	}
}

func TestSecondRunChangesNothing(t *testing.T) {
	t.Parallel()
	for _, c := range rollingChanges() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			w := c.begin(t)
			dry := w.do("db2", c.command+" --dry-run").succeeds().runs("cibadmin --create", "pcs node standby db2", "pcs node unstandby db2", "cibadmin --delete")
			dry.expect(dry.hasChanged, "a change")
			w.operate(w.doAtOnce(c.command)...)
			again := strings.TrimSuffix(c.command, " --force")
			dry = w.do("db2", again+" --dry-run").changesNothing()
			dry.expect(len(where(dry.scripts, func(s string) bool { return !strings.HasSuffix(s, " update") })) == 0, "no command")
			for _, p := range w.doAtOnce(again) {
				p.changesNothing()
			}
			w.do("db3", again+" --all").changesNothing().prints("nothing to do")
			w.do("db1", "restart --all").changesNothing()
			c.expectRounds(w)
			w.expectClean()
		})
	}
}

// request starts a command with --all, and closes its terminal.
func (w *world) request(node, command string) {
	w.t.Helper()
	p := w.start(node, command+" --all")
	for !p.hasEnded && len(p.output) == 0 {
		p.next()
	}
	p.prints("this goes on if you close the terminal").kill()
}
