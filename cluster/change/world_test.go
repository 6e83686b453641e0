package change

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb/options"
)

const (
	threeNodes = "db1 db2 db3"
	fourNodes  = "db1 db2 db3 db4"
	fiveNodes  = "db1 db2 db3 db4 db5"
	floatingIP = "192.0.2.10"
	datadir    = "/var/lib/mysql"
	localFile  = "/etc/mysql/mariadb.conf.d/80-local.cnf"
	sources    = "/etc/apt/sources.list"
	kernel     = "/boot/vmlinuz-6.1"
	oldSecret  = "the old secret, of more than 32 bytes"
	newSecret  = "the new secret, of more than 32 bytes"
	usedData   = "uuid:    6f9619ff-8b86-d011-b42d-00c04fc964ff\n"
	withFences = "FENCE_AGENT=fence_ipmilan\nFENCE_OPTIONS=\"ip=192.0.2.99 password=a&b<c\"\n"
)

// world is a simulated cluster. It reports an error as soon as it gets into a state that no action may cause.
type world struct {
	t            *testing.T
	now          time.Time
	settings     config.Settings
	settingsText string       // of the file on each machine
	totem        options.List // of Corosync; nil for those of the settings
	machines     []*machine

	members     []string                        // of Corosync
	attributes  map[string]map[string]string    // the nodes in the CIB, with their permanent attributes
	sets        map[string]map[string][2]string // the property sets: the name and the value for each ID
	resources   map[string]*resource
	constraints map[string]bool
	vip         string

	hasProxyObjects bool
	fencePassword   string // that the devices accept; "" is that of withFences

	processes []*process
	log       []string // what the actions have done
	afterStep func(p *process, command string)
}

type file struct {
	text              string
	modified, changed time.Time
}

// machine is the [state.Source] of a node.
type machine struct {
	*world
	name      string
	files     map[string]file
	units     map[string]state.Unit
	transient map[string]string
	answers   map[string]state.Result // replace the commands that contain the key
	booted    time.Time
	server    server
	failures  int // of the start of the server, as Pacemaker counts them

	silence                                                int // the number of observations without an answer of Pacemaker
	isOff, isUnclean, isCutOff, isBroken, isAuthenticated  bool
	isOlder, lacksSingleWriter, hasLocalTable, lacksPort   bool
	hasUpdates, hasKernelUpdate, isHalfInstalled           bool
	usesOldLibraries, hasOldTables, isBackingUp, isLacking bool
}

// server is what a running server has read, and its state.
type server struct {
	encryption, certificate, trusted  string
	files                             []string
	mode                              string
	ids                               state.IDs
	isReadOnly, isDesynced, hasNotify bool
	variables                         map[string]string
	cacheMegabytes                    int
	rate                              int64 // bytes per second
}

func address(node string) string { return "192.0.2." + strings.TrimPrefix(node, "db") }

func (w *world) configure(nodes, more string) {
	w.t.Helper()
	var words []string
	for node := range strings.FieldsSeq(nodes) {
		if !strings.Contains(node, "=") {
			node += "=" + address(node)
		}
		words = append(words, node)
	}
	if !strings.Contains(more, "FENCE_AGENT") {
		more += "FENCE_AGENT=none\nALLOW_NO_FENCING=yes\n"
	}
	var err error
	text := fmt.Sprintf("CLUSTER_NAME=shop\nNODES=%q\nADDRESS=%s\nADDRESS_PREFIX=24\nHACLUSTER_PASSWORD=swordfish\n%s", list(words), floatingIP, more)
	if strings.Contains(more, withoutAddress) {
		text = strings.Replace(text, "ADDRESS="+floatingIP+"\n", "", 1)
	}
	if !strings.Contains(more, "BACKUP_STORE=") {
		text += "\nBACKUP_STORE=none\n"
	}
	w.settingsText = text
	if w.settings, err = config.Parse(config.File, text, "db1"); err != nil {
		w.t.Fatal(err)
	}
}

// newMachines returns machines on which Debian has just installed the packages.
func newMachines(t *testing.T, nodes, settings string) *world {
	t.Helper()
	w := &world{
		t: t, now: time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC), attributes: map[string]map[string]string{},
		sets: map[string]map[string][2]string{}, resources: map[string]*resource{}, constraints: map[string]bool{},
	}
	w.configure(nodes, settings)
	for _, name := range w.settings.Names() {
		w.install(name)
	}
	return w
}

// install adds a new machine, instead of one with the same name.
func (w *world) install(name string) *machine {
	m := &machine{world: w, name: name, files: map[string]file{}, transient: map[string]string{}, answers: map[string]state.Result{}}
	m.units = map[string]state.Unit{
		state.MariaDB: {State: "active", FileState: "enabled"}, state.Service: {State: "active"},
	}
	m.server.cacheMegabytes, m.hasOldTables = 256, true
	for path, text := range map[string]string{
		"/etc/mysql/my.cnf": "!includedir /etc/mysql/mariadb.conf.d/\n", state.OSReleaseFile: "VERSION_CODENAME=bookworm\n",
		sources: "deb http://deb.debian.org/debian bookworm main\n", kernel: "", datadir: "", datadir + "/mysql": "", state.SecretFile: oldSecret,
		state.CorosyncFile: "cluster_name: debian\nnode {\nname: node1\nring0_addr: 127.0.0.1\n}\n",
	} {
		m.write(path, text)
	}
	w.now = w.now.Add(time.Minute)
	m.booted = w.now
	w.machines = append(slices.DeleteFunc(w.machines, func(old *machine) bool { return old.name == name }), m)
	return m
}

// newCluster returns a running cluster whose floating IP is on db1.
func newCluster(t *testing.T, nodes, settings string) *world {
	t.Helper()
	w := newMachines(t, nodes, settings)
	w.members, w.hasProxyObjects = w.settings.Names(), true
	// The other resources make each observation slower, and only a change of the nodes reads them.
	w.resources[state.Galera] = &resource{parameters: map[string]string{"fresh_reads": "true"}, meta: map[string]string{}}
	if w.settings.HasFencing() {
		for _, edit := range plan.Pacemaker(w.settings, state.CIB{}) {
			w.edit(edit.Args)
		}
	}
	for _, m := range w.machines {
		m.write(state.OptionFile, plan.OptionFile(w.settings, m.observe(), cmp.Or(w.settings.Encryption, plan.Encrypted)))
		m.write(state.CorosyncFile, w.corosync())
		m.write(datadir+"/grastate.dat", usedData)
		m.issueCertificate()
		for _, node := range w.members {
			for _, f := range state.NewDevice(w.settings, node).Files {
				m.write(f.Name, f.Value)
			}
		}
		m.isAuthenticated, m.units[state.MariaDB] = true, state.Unit{}
		m.units["pcsd.service"], m.units[state.Pacemaker] = state.Unit{State: "active", FileState: "enabled"}, state.Unit{FileState: "enabled"}
		m.startPacemaker()
	}
	w.run()
	w.log = nil
	return w
}

func (w *world) node(name string) *machine {
	for _, m := range w.machines {
		if m.name == name {
			return m
		}
	}
	return &machine{world: w, name: name, isOff: true}
}

func (w *world) corosync() string {
	text := "cluster_name: shop\n"
	totem := w.totem
	if totem == nil {
		totem = plan.Totem(w.settings)
	}
	for _, option := range totem {
		text += option.Name + ": " + option.Value + "\n"
	}
	for _, option := range plan.LinkOptions(w.settings, "") {
		text += "knet_" + option.Name + ": " + option.Value + "\n"
	}
	for _, name := range w.members {
		text += fmt.Sprintf("node {\nname: %s\nring0_addr: %s\n}\n", name, address(name))
	}
	return text
}

func (m *machine) write(path, text string) {
	m.now = m.now.Add(time.Millisecond)
	m.files[path] = file{text, m.now, m.now}
}

func (m *machine) record(event string) { m.log = append(m.log, m.name+" "+event) }

func (m *machine) setState(unit, value string) {
	u := m.units[unit]
	u.State = value
	m.units[unit] = u
}

func (m *machine) setFileState(unit, value string) {
	u := m.units[unit]
	u.FileState = value
	m.units[unit] = u
}

func (m *machine) hasPacemaker() bool { return m.units[state.Pacemaker].IsActive() }

func (m *machine) isOnline() bool {
	return m.hasPacemaker() && !m.isCutOff && slices.Contains(m.members, m.name)
}

func (m *machine) isInStandby() bool { return m.attributes[m.name]["standby"] == "on" }

func (m *machine) isPromoted() bool { return m.isOnline() && m.units[state.MariaDB].IsActive() }

func (m *machine) startPacemaker() {
	if m.units[state.Pacemaker].FileState == "masked" {
		m.t.Errorf("Pacemaker is started on %s while it is masked", m.name)
	}
	m.setState(state.Pacemaker, "active")
	if m.attributes[m.name] == nil && m.isOnline() {
		m.attributes[m.name] = map[string]string{}
	}
}

func (m *machine) stopPacemaker() {
	if m.hasPacemaker() {
		m.write(state.SavedCIBFile, m.cib())
	}
	m.setState(state.Pacemaker, "inactive")
	m.setState(state.MariaDB, "inactive")
	m.usesOldLibraries = false
}

func (m *machine) switchOff() {
	m.stopPacemaker()
	for _, p := range m.processes {
		if p.machine == m {
			p.kill()
		}
	}
	delete(m.files, state.ProgressFile)
	m.setState("holdfast-tables.service", "inactive")
	m.isOff = true
}

func (m *machine) reboot() {
	m.switchOff()
	m.now = m.now.Add(time.Minute)
	if m.booted, m.isOff = m.now, false; m.units[state.Pacemaker].IsEnabled() {
		m.startPacemaker()
	}
}

// tick lets Pacemaker act. A start and a stop each take two ticks, so that an action that does not wait is noticed.
func (w *world) tick() (hasActed bool) {
	for _, m := range w.machines {
		if !m.hasPacemaker() {
			continue
		}
		unit := m.units[state.MariaDB]
		isWanted := m.isOnline() && !m.isInStandby() && !m.isBroken && m.failures < 3 && w.resources[state.Galera] != nil
		switch {
		case unit.State == "deactivating":
			m.setState(state.MariaDB, "inactive")
		case unit.State == "activating":
			m.setState(state.MariaDB, "active")
		case unit.IsActive() && !isWanted:
			m.setState(state.MariaDB, "deactivating")
		case !unit.IsActive() && isWanted:
			m.startServer()
		default:
			continue
		}
		hasActed = true
	}
	if holder := w.node(w.vip); !holder.isPromoted() {
		w.vip = ""
		if i := slices.IndexFunc(w.machines, (*machine).isPromoted); i >= 0 {
			w.vip, hasActed = w.machines[i].name, true
		}
	}
	return hasActed
}

func (m *machine) startServer() {
	m.now = m.now.Add(time.Second)
	m.units[state.MariaDB] = state.Unit{State: "activating", FileState: m.units[state.MariaDB].FileState, Started: m.now}
	_, encryption, _ := strings.Cut(m.Read(state.OptionFile), "# encryption: ")
	m.server.encryption, _, _ = strings.Cut(encryption, "\n")
	m.server.trusted, m.server.files = "", m.Glob("/etc/mysql/mariadb.conf.d/*.cnf")
	if m.server.encryption == plan.Encrypted {
		m.issueCertificate()
	}
	ids := map[string]string{}
	for name, absent := range map[string]string{state.IDControl: "ON", state.IDStep: "3", state.IDOffset: "1"} {
		ids[name] = append(state.Submatches(`^`+name+` *= (.*)`, m.Read(state.OptionFile)), absent)[0]
	}
	m.server.ids = state.NewIDs(ids)
	m.server.mode = strings.Join(state.Submatches(`^wsrep_mode *= (.*)`, m.Read(state.OptionFile)), "")
	m.server.hasNotify = strings.Contains(m.Read(state.OptionFile), "\nwsrep_notify_cmd")
	m.reloadCertificate()
	m.server.variables = variablesOf(m.Read(state.SharedOptionFile) + m.Read(localFile))
	if m.server.variables["default_time_zone"] == noZone {
		m.setState(state.MariaDB, "failed")
		m.failures++
		m.record("exit")
		return
	}
	m.record("start")
	if m.isHalfInstalled {
		m.t.Errorf("the server of %s starts while its packages are incomplete", m.name)
	}
}

func (w *world) setProperty(set, name, value string) {
	if w.sets[set] == nil {
		w.sets[set] = map[string][2]string{}
	}
	w.sets[set][set+"-"+name] = [2]string{name, value}
}

func (w *world) property(name string) string {
	for _, pairs := range w.sets {
		for _, p := range pairs {
			if p[0] == name {
				return p[1]
			}
		}
	}
	return ""
}

// setTurn creates a turn without running a command.
func (w *world) setTurn(node, change string) {
	w.setProperty("holdfast-turn", "holdfast-turn", node)
	w.setProperty("holdfast-turn", "holdfast-change", change)
}

func (w *world) onAll(do func(*machine)) {
	for _, m := range w.machines {
		do(m)
	}
}
