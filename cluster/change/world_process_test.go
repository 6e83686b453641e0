package change

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
)

var errKilled = errors.New("killed")

// process carries out a plan like host.Runner, but one step at a time.
type process struct {
	machine *machine
	command string
	task    Task
	plan    step.Plan
	then    func() // chooses the next plan when this one has ended

	hasLock, hasEnded, hasChanged bool
	err                           error
	waiting                       string
	waitsSince                    int // the version of the world at the last wait
	output, scripts               []string
}

func (p *process) kill() {
	if !p.hasEnded {
		p.hasEnded, p.err = true, errKilled
	}
}

// start runs a command line of holdfast-cluster on a node.
func (w *world) start(node, command string) *process {
	words := strings.Fields(command)
	has := func(option string) bool { return slices.Contains(words, option) }
	t := Task{Settings: w.settings, Node: node, Action: words[0], Work: "/tmp/work",
		DryRun: has("--dry-run"), AllowReadOnly: has("--allow-read-only"), Force: has("--force"), Reboot: has("--reboot"),
		Confirmed: has("--yes"), HasOtherBackup: has("--other-backup")}
	p := &process{machine: w.node(node), command: command, task: t}
	switch {
	case has("--all"):
		p.plan = t.All()
	case t.Action == "migrate":
		p.plan = t.Migrate()
	case t.Action == "abort":
		p.plan = t.Abort()
	case t.Action == "prepare":
		p.plan = t.Prepare()
	case t.Action == "setup":
		p.plan = t.Setup()
	case t.Action == "renew":
		p.plan = t.Renew()
	case has("--release"):
		p.plan, p.hasLock = t.UpgradeRelease(), !t.DryRun
	case slices.Contains([]string{"add", "replace", "remove"}, t.Action):
		p.plan, p.hasLock = t.ChangeNode(t.Action, words[1]), !t.DryRun
	default:
		p.plan, p.hasLock = step.Sequence(t.Rolling(), t.Conclude(nodestate.Done)), !t.DryRun
	}
	if p.hasLock && p.machine.IsLocked(state.LockFile) {
		w.t.Fatalf("%s cannot run on %s, which is locked\n%s", command, node, w.transcript())
	}
	p.then = func() {
		if p.then = nil; p.err != nil && p.hasLock {
			p.plan = t.Leave()
		}
	}
	w.processes = append(w.processes, p)
	return p
}

// serve starts a worker like holdfast-cluster.service.
func (m *machine) serve() {
	if m.isOff || !m.units[state.Service].IsActive() || m.IsLocked(state.LockFile) ||
		m.hasPacemaker() && m.property(nodestate.RequestNodePrefix+m.name) != string(nodestate.Pending) {
		return
	}
	request := m.observe().SavedCIB().Request()
	if request.Nodes[m.name] != nodestate.Pending {
		return
	}
	t := Task{Settings: m.settings, Node: m.name, Work: "/tmp/work"}.For(request)
	p := &process{machine: m, command: "work", task: t, plan: t.Worker(), hasLock: true}
	p.publish(func(progress *state.Progress) { progress.Outcome, progress.Error = nodestate.Pending, "" })
	p.then = func() {
		outcome := nodestate.Done
		if p.then = nil; errors.Is(p.err, ErrWithdrawn) {
			p.plan = t.Leave()
			return
		} else if p.err != nil {
			outcome = nodestate.Failed
		}
		p.publish(func(progress *state.Progress) { progress.Outcome, progress.Error = outcome, fmt.Sprint(p.err) })
		p.plan = step.Sequence(step.If(p.err != nil, t.Leave()), t.Conclude(outcome))
	}
	m.processes = append(m.processes, p)
}

func (p *process) publish(edit func(*state.Progress)) {
	if p.task.Request == "" {
		return
	}
	var progress state.Progress
	if _ = json.Unmarshal([]byte(p.machine.Read(state.ProgressFile)), &progress); progress.Request != p.task.Request {
		progress = state.Progress{Request: p.task.Request}
	}
	edit(&progress)
	progress.HasChanged = progress.HasChanged || p.hasChanged
	text, _ := json.Marshal(progress)
	p.machine.write(state.ProgressFile, string(text))
}

func (p *process) addMessage(message string) {
	p.output = append(p.output, message)
	p.publish(func(progress *state.Progress) {
		progress.Count, progress.Messages = progress.Count+1, []string{message}
	})
}

// next carries out one step. It returns false for a wait.
func (p *process) next() bool {
	m := p.machine
	s, rest := p.plan.Next(m.observe())
	wasSilent := m.silence > 0
	p.plan, m.silence = rest, max(0, m.silence-1)
	switch {
	case s == nil:
		p.end(nil)
	case s.Err != nil:
		p.end(s.Err)
	case s.Waiting != "" && p.task.DryRun:
		p.end(errors.New("the action would have to wait: " + s.Waiting))
	case s.Waiting != "":
		if s.Waiting != p.waiting {
			p.addMessage("waiting: " + s.Waiting)
		}
		p.waiting = s.Waiting
		return wasSilent && m.silence == 0
	default:
		p.apply(*s)
	}
	p.waiting = ""
	return true
}

func (p *process) end(err error) {
	if p.plan, p.err = nil, errors.Join(p.err, err); p.then != nil {
		p.then()
	}
	p.hasEnded = p.plan == nil
}

func (p *process) apply(s step.Step) {
	m, script := p.machine, s.Script()
	p.hasChanged = p.hasChanged || s.IsChange
	if script != "" {
		if p.scripts = append(p.scripts, script); p.task.DryRun {
			return
		}
		m.now = m.now.Add(time.Second)
	}
	if args := list(s.Command.Args); strings.Contains(args, "swordfish") || strings.Contains(args, "a&b") {
		m.t.Errorf("other users can read a password in: %s", args)
	}
	if s.Write != nil {
		if m.write(s.Write.Path, s.Write.Text); !s.Write.Modified.IsZero() {
			m.files[s.Write.Path] = file{s.Write.Text, s.Write.Modified, m.now}
		}
	} else if script != "" {
		if result := m.execute(s.Command); !result.OK() && !s.MayFail {
			p.end(fmt.Errorf("%s failed: %s\n%s", script, result.Tail(20), s.Remedy))
			return
		}
	}
	if text := s.Message + s.Warning + s.Summary; text != "" {
		p.addMessage(text + reasonIf(s.Summary != "" && !p.hasChanged, ": nothing to do"))
	}
	if script == "" {
		return
	}
	if m.checkSafety(); m.afterStep != nil {
		m.afterStep(p, script)
	}
}

// run lets the processes take turns, until all of them have ended or wait for something that does not happen.
func (w *world) run() {
	w.t.Helper()
	for round, version, idle := 0, 1, 0; idle < 3; round++ {
		if round > 2000 {
			w.t.Fatalf("the actions do not end\n%s", w.transcript())
		}
		before := version
		if w.tick() {
			version++
		}
		w.onAll((*machine).serve)
		for _, p := range slices.Clone(w.processes) {
			// To save time, a process that waits looks again only in some rounds.
			mayRun := p.waiting == "" || p.waitsSince == 0 || idle > 0 || round%8 == 0 && p.waitsSince != version
			if p.hasEnded || !mayRun {
				continue
			}
			if p.next() {
				version++
			}
			p.waitsSince = version
		}
		if idle++; version != before {
			idle = 0
		} else {
			w.now = w.now.Add(6 * time.Second)
		}
	}
}

// pass lets time pass, and the processes notice it.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	w.now = w.now.Add(d)
	w.run()
}

// do runs a command on one node after another. It returns the last process.
func (w *world) do(nodes, command string) (p *process) {
	w.t.Helper()
	for node := range strings.FieldsSeq(nodes) {
		if p != nil {
			p.succeeds()
		}
		p = w.start(node, command)
		w.run()
	}
	return p
}

// doAtOnce runs a command on all nodes at the same time.
func (w *world) doAtOnce(command string) []*process {
	w.t.Helper()
	var all []*process
	for _, node := range w.settings.Names() {
		all = append(all, w.start(node, command))
	}
	w.run()
	return all
}

func (w *world) transcript() string {
	text := strings.Join(w.log, ", ") + "\n"
	for _, p := range w.processes {
		text += fmt.Sprintf("%s: %s: %q; error: %v\n", p.machine.name, p.command, p.output, p.err)
	}
	return text
}

func (p *process) expect(isRight bool, want string) *process {
	if p.machine.t.Helper(); !isRight {
		p.machine.t.Fatalf("%s on %s: want %s\n%s%q", p.command, p.machine.name, want, p.machine.transcript(), p.scripts)
	}
	return p
}

func (p *process) succeeds() *process {
	p.machine.t.Helper()
	return p.expect(p.hasEnded && p.err == nil, "success")
}

func (p *process) changesNothing() *process {
	p.machine.t.Helper()
	return p.succeeds().expect(!p.hasChanged, "no change")
}

func (p *process) hasError(text string) bool {
	return p.err != nil && strings.Contains(p.err.Error(), text)
}

func (p *process) fails(text string) *process {
	p.machine.t.Helper()
	return p.expect(p.hasEnded && p.hasError(text), "the error "+text)
}

func (p *process) waits(text string) *process {
	p.machine.t.Helper()
	return p.expect(!p.hasEnded && strings.Contains(p.waiting, text), "a wait for "+text)
}

func (p *process) prints(text string) *process {
	p.machine.t.Helper()
	return p.expect(strings.Contains(strings.Join(p.output, "\n"), text), "the message "+text)
}

// runs expects commands that contain the parts, in this order.
func (p *process) runs(parts ...string) *process {
	p.machine.t.Helper()
	rest := strings.Join(p.scripts, "\n")
	for _, part := range parts {
		var found bool
		_, rest, found = strings.Cut(rest, part)
		p.expect(found, "the command "+part)
	}
	return p
}

// after calls do once, after the first command that contains a text.
func (w *world) after(text string, do func(*process)) {
	w.afterStep = func(p *process, command string) {
		if strings.Contains(command, text) {
			w.afterStep = nil
			do(p)
		}
	}
}
