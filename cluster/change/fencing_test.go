package change

import (
	"cmp"
	"strings"
	"testing"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// askFenceDevice simulates the fence agent.
func (m *machine) askFenceDevice(c state.Command) state.Result {
	switch {
	case strings.Contains(c.Stdin, "\nplug=unused\n"):
		return state.Result{Status: 2, Stdout: "Status: OFF\n"}
	case strings.Contains(c.Stdin, "\npassword_script=/root/right\n"):
	case c.Stdin != "" && !strings.Contains(c.Stdin, "\npassword="+cmp.Or(m.fencePassword, "a&b<c")+"\n"):
		return failure("ERROR: Unable to login")
	}
	return state.Result{}
}

// storeOnOthers does what the services of the other nodes do for [StoreCommand].
func (m *machine) storeOnOthers(targets []string) {
	for _, other := range m.machines {
		if other == m || !other.isOnline() || !other.units[state.Service].IsActive() {
			continue
		}
		task := Task{Settings: other.observe().NodeSettings(), Node: other.name}
		for s, rest := task.WriteFenceSecrets(targets).Next(other.observe()); s != nil; s, rest = rest.Next(other.observe()) {
			if s.Write != nil {
				other.write(s.Write.Path, s.Write.Text)
			}
		}
	}
}

// expectFenceSecret checks what the fence agent of db2 gets on each node, and that the CIB has no secret.
func (w *world) expectFenceSecret(want string) {
	w.t.Helper()
	file := strings.TrimPrefix(w.resources["fence-db2"].parameters["password_script"], "/bin/cat ")
	for _, m := range w.machines {
		if got := m.Read(file); got != want+"\n" || strings.Contains(w.cib(), `"password"`) {
			w.t.Errorf("%s has the password %q in %q, want %q, and none in the CIB:\n%s", m.name, got, file, want, w.cib())
		}
	}
}

func editSettings(m *machine, from, to string) {
	m.write(config.File, strings.Replace(m.Read(config.File), from, to, 1))
}

func TestFencePasswordChanges(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name    string
		onDB3   func(*machine)
		failure string
	}{
		{"on all nodes", func(*machine) {}, ""},
		{"old password", func(m *machine) { editSettings(m, "=xyzzy", "=old") }, "db3 could not fence db1 with the options in its /etc/holdfast/cluster.conf: the fence device of db1 reports an error: Unable to login"},
		{"other options", func(m *machine) { editSettings(m, "192.0.2.99", "192.0.2.98") }, "on db3 is missing, not valid, or has other fence options for db1 than db1"},
		{"no settings", func(m *machine) { m.write(config.File, "") }, "on db3 is missing"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			w := newCluster(t, threeNodes, withFences)
			w.fencePassword = "xyzzy"
			w.configure(threeNodes, strings.Replace(withFences, "a&b<c", "xyzzy", 1))
			w.do("db2", "prepare").succeeds()
			w.expectFenceSecret("a&b<c")
			test.onDB3(w.node("db3"))
			p := w.do("db1", "setup")
			p.expect(!strings.Contains(list(p.scripts), "xyzzy"), "no password in a command")
			if test.failure != "" {
				p.fails(test.failure)
				w.expectFenceSecret("a&b<c")
				return
			}
			p.succeeds()
			w.expectFenceSecret("xyzzy")
			w.do("db3", "setup").changesNothing()
		})
	}
}

func TestFencePasswordLeavesTheCIBOnlyIfEveryNodeCanFence(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withFences)
	for _, node := range w.members {
		parameters := w.resources[state.FenceDevice(node)].parameters
		parameters["password"] = "a&b<c"
		delete(parameters, "password_script")
	}
	w.onAll(func(m *machine) { delete(m.files, state.FenceSecretDirectory+"/fence-db2/password") })
	editSettings(w.node("db2"), "a&b<c", "wrong")
	w.do("db1", "migrate").fails("db2 could not fence db1")
	w.do("db1", "setup").fails("db2 could not fence db1")
	w.expectEvents("push", "")
	editSettings(w.node("db2"), "wrong", "a&b<c")
	w.do("db1", "migrate").succeeds()
	w.expectFenceSecret("a&b<c")
}

func TestMachineWithAWrongFencePasswordDoesNotJoin(t *testing.T) {
	t.Parallel()
	w := changedCluster(t, threeNodes, fourNodes)
	w.fencePassword = "another"
	w.do("db4", "add db4").fails("db4 could not fence any other node")
}

func withScript(name string) string {
	return strings.Replace(withFences, "password=a&b<c", "password_script=/root/"+name, 1)
}

func TestChangedFenceDeviceIsTested(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ name, from, to, failure string }{
		{"wrong script", withScript("right"), withScript("wrong"), "db1 could not fence db2"},
		{"first device", "", withScript("wrong"), "db1 could not fence db2"},
		{"wrong plug", withFences, withFences + "FENCE_OPTIONS_db2=plug=unused\n", "db2 is off, but the node runs"},
		{"wrong plug of this node", withScript("right"), withScript("right") + "FENCE_OPTIONS_db1=plug=unused\n", "db1 is off, but the node runs"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			w := newCluster(t, threeNodes, test.from)
			w.configure(threeNodes, test.to)
			w.do("db1", "setup").fails(test.failure)
			if test.from != "" { // migrate needs devices that run
				w.do("db1", "migrate").fails(test.failure)
			}
			w.expectEvents("push", "")
		})
	}
}

func TestUnchangedFenceDeviceIsNotTested(t *testing.T) {
	t.Parallel()
	newCluster(t, threeNodes, withScript("wrong")).do("db1", "setup").succeeds()
}

func TestFencePasswordLeavesTheCIBForAScript(t *testing.T) {
	t.Parallel()
	w := newCluster(t, threeNodes, withScript("right"))
	parameters := w.resources["fence-db2"].parameters
	parameters["password"] = "a&b<c"
	delete(parameters, "password_script")
	p := w.do("db1", "setup")
	p.succeeds()
	p.prints("so set new ones")
}
