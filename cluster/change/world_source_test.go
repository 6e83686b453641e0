package change

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"html"
	"maps"
	"math/big"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
	"holdfast/internal/rules/commitmark"
	"holdfast/internal/rules/gtid"
	"holdfast/internal/rules/link"
)

func (m *machine) observe() *state.Observation {
	return &state.Observation{Source: m, Node: m.name, IsRoot: true}
}

func (m *machine) Now() time.Time { return m.now }

func (m *machine) Stat(name string) state.File {
	name = path.Clean(name)
	f, exists := m.files[name]
	return state.File{Path: name, Exists: exists, Mode: 0o750, UID: 100, GID: 101, Modified: f.modified, Changed: f.changed}
}

func (m *machine) Read(name string) string {
	if name == state.SavedCIBFile && m.hasPacemaker() {
		return m.cib()
	}
	if _, isWritten := m.files[name]; name == config.File && !isWritten && m.hasPacemaker() {
		return m.settingsText
	}
	if name == "/proc/1/maps" && m.usesOldLibraries {
		return "/usr/lib/libssl.so.3 (deleted)\n"
	}
	return m.files[name].text
}

func (m *machine) Glob(pattern string) []string {
	return where(slices.Sorted(maps.Keys(m.files)), func(name string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}

func (m *machine) HasProgram(string) bool { return !m.isLacking }

func (*machine) LogInAsOwner(string, time.Duration) (string, error) { return "mysql", nil }

func (m *machine) IsLocked(name string) bool {
	if name == state.BackupLockFile {
		return m.isBackingUp
	}
	return slices.ContainsFunc(m.processes, func(p *process) bool { return p.machine == m && p.hasLock && !p.hasEnded })
}

func (m *machine) version() string {
	if strings.Contains(m.Read(state.OSReleaseFile), oldRelease) {
		return "10.11.6-MariaDB"
	}
	return "11.8.2-MariaDB"
}

func (m *machine) Connect(to string, port, _ int) (string, error) {
	for _, other := range m.machines {
		isMeant := address(other.name) == to || to == floatingIP && other.name == m.vip
		if isMeant && !other.isOff && (port == state.PcsdPort && other.units["pcsd.service"].IsActive() || port == 3306 && other.isPromoted()) {
			return "\x00\x00\x00\x00\n" + other.version(), nil
		}
	}
	return "", errors.New("connection refused")
}

func (*machine) FindTransaction(state.LogFiles, int64) (gtid.Position, error) {
	return gtid.Position{}, nil
}

func (*machine) SampleTables(int, int) (map[string]string, bool, error) { return nil, false, nil }

func (*machine) SampleColumns(string) (map[string]string, error) { return map[string]string{}, nil }

func (*machine) TestLink(string) (link.Quality, int, error) { return link.Good, 1500, nil }

func (*machine) IsCorosyncSilent() bool { return false }

func (*machine) IsFull(string) bool { return false }

func (*machine) Addresses() []netip.Addr { return nil }

func (m *machine) Ask(question string) [][]byte {
	var answers [][]byte
	for _, other := range m.machines {
		if other != m && m.isOnline() && other.isOnline() && other.units[state.Service].IsActive() {
			report := plan.Report(other.observe(), state.Question(question))
			report.CanRefuseWrites, report.CanOpenPort = !other.lacksSingleWriter, !other.lacksPort
			if other.isOlder {
				report.Judgement = nil
			}
			answer, _ := json.Marshal(report)
			answers = append(answers, answer)
		}
	}
	return answers
}

func (m *machine) prepared(line string) (state.Result, bool) {
	for part, result := range m.answers {
		if strings.Contains(line, part) {
			return result, true
		}
	}
	return state.Result{}, false
}

func failure(text string) state.Result { return state.Result{Stderr: text, Status: 1} }

// Run has only the commands that change nothing, so a plan that changes something while it decides fails.
func (m *machine) Run(c state.Command) state.Result {
	line := list(c.Args)
	if result, found := m.prepared(line); found {
		return result
	}
	has := func(part string) bool { return strings.Contains(line, part) }
	var out string
	switch program := c.Args[0]; {
	case (program == "cibadmin" || strings.HasPrefix(program, "crm_") && program != "crm_simulate") && (m.silence > 0 || !m.hasPacemaker()):
		return failure("could not connect")
	case line == "cibadmin --query":
		out = m.cib()
	case program == "crm_mon":
		out = m.status()
	case has("systemctl show --timestamp"):
		out = m.showUnit(c.Args[3])
	case has("systemctl show"): // the server has no arguments
	case has("nproc"), has("--output=size"): // the server gets the smallest sizes
	case has("my_print_defaults") && has("--defaults-file=") && !has(state.OptionFile):
	case has("my_print_defaults") && has("--mysqld"): // the plans read no other options in this way
		for _, option := range state.Submatches(`^((?:wsrep_)?auto_increment.*)`, m.Read(state.OptionFile)) {
			out += "--" + strings.ReplaceAll(option, " ", "") + "\n"
		}
	case has("crm_resource --wait"), has("my_print_defaults"), has("apt-mark showhold"), has("dpkg-query --show --showformat=${db:"), has("crm_node --list"), line == "holdfast-backup status":
	case program == "fence_ipmilan":
		return m.askFenceDevice(c)
	case program == "crm_simulate":
		out = "<cluster_status/>"
	case program == "mariadb" || program == "runuser":
		return m.query(line)
	case has("mariadbd --version"):
		out = m.version()
	case has("--defaults-file=/dev/stdin"):
		return evaluate(c.Stdin)
	case program == "journalctl":
		out = reasonIf(m.failures > 0, "2027-01-05 12:00:00 0 [ERROR] Illegal or unknown default time zone\n"+
			"mariadb.service: Failed with result 'exit-code'.\n")
	case has("--verbose --help"):
		out = "Variables\n-----\ndatadir " + datadir + "/\nport 3306\n"
	case line == "dpkg --audit":
		out = reasonIf(m.isHalfInstalled, "pacemaker is only unpacked")
	case program == "dpkg-query":
		out = m.version() + reasonIf(m.hasUpdates, "~old") + "/"
	case has("--simulate full-upgrade"):
		out = "Inst base-files 13\nInst mariadb-server 11\nInst pacemaker 3\nInst corosync 3\nRemv libold 1\n"
	case has("apt-get --simulate"):
		out = reasonIf(m.hasUpdates, "Inst pacemaker 2\n")
	case has("--assume-no"):
		out = "After this operation, 2.5 GB of additional disk space will be used.\n"
	case program == "df":
		out = "Avail\n 9000\n"
	case program == "pidof":
		out = reasonIf(m.usesOldLibraries, "1")
	case program == "grep":
		out = strings.Join(where(m.Glob(c.Args[len(c.Args)-1]+"/*.list"), func(name string) bool { return strings.Contains(m.Read(name), oldRelease) }), "\n")
	case program == "mountpoint":
		return failure("")
	case program == "corosync-quorumtool":
		out = reasonIf(m.hasPacemaker(), fmt.Sprintf("Total votes: %d\nQuorum: %d\n", m.votes(), len(m.members)/2+1))
	case program == "corosync-cmapctl":
		for _, option := range state.Submatches(`^(knet_.*)`, m.corosync()) {
			out += "totem.interface.0." + strings.Replace(option, ":", " (u32) =", 1) + "\n"
		}
	case has("pcs pcsd status"):
		for _, node := range c.Args[3:] {
			out += node + ": " + cmp.Or(reasonIf(m.node(node).isAuthenticated && !m.node(node).isOff, "Online"), "Unable to authenticate") + "\n"
		}
	case has("pcs cluster corosync"):
		out = m.node(c.Args[3]).Read(state.CorosyncFile)
	default:
		m.t.Errorf("an observation of %s runs: %s", m.name, line)
	}
	return state.Result{Stdout: out}
}

func (m *machine) showUnit(name string) string {
	format := func(t time.Time) string { return reasonIf(!t.IsZero(), t.Format("Mon 2006-01-02 15:04:05.000000 MST")) }
	unit := m.units[name]
	if name == state.Worker && slices.ContainsFunc(m.processes, func(p *process) bool { return p.machine == m && p.task.Request != "" && !p.hasEnded }) {
		unit.State = "active"
	}
	return fmt.Sprintf("ActiveState=%s\nUnitFileState=%s\nExecMainStartTimestamp=%s\nUserspaceTimestamp=%s\n",
		cmp.Or(unit.State, "inactive"), unit.FileState, format(unit.Started), format(m.booted))
}

func (m *machine) RunQuery(q state.Query) ([][]string, error) { return statetest.AsCommand(q, m.Run) }

func (m *machine) query(statement string) state.Result {
	s, unit := m.server, m.units[state.MariaDB]
	switch {
	case !unit.IsActive():
		return failure("ERROR 2002 (HY000): Can't connect")
	case strings.Contains(statement, commitmark.InstalledQuery):
		return state.Result{Stdout: cmp.Or(reasonIf(m.hasProxyObjects, "1\n"), "0\n")}
	case strings.Contains(statement, state.VariablesQuery):
		return m.listVariables()
	case strings.Contains(statement, "Show_create_routine_priv"):
		return state.Result{Stdout: cmp.Or(reasonIf(m.hasOldTables, "0\n"), "1\n")}
	case strings.Contains(statement, state.ReplicaQuery):
		return state.Result{Stdout: "variable\twsrep_mode\t" + s.mode + "\n" + reasonIf(m.hasLocalTable, "engine\tshop.log\tMyISAM\n")}
	case !strings.Contains(statement, "SHOW GLOBAL STATUS"):
		return state.Result{}
	}
	uptime := int64(m.now.Sub(unit.Started).Seconds())
	out := fmt.Sprintf("wsrep_ready\tON\nwsrep_local_state_comment\t%s\nread_only\t%s\nUptime\t%d\nwsrep_received_bytes\t%d\nwsrep_provider_options\tgcache.size = %dM\n",
		cmp.Or(reasonIf(s.isDesynced, "Donor/Desynced"), "Synced"), cmp.Or(reasonIf(s.isReadOnly, "ON"), "OFF"), uptime, uptime*s.rate, s.cacheMegabytes)
	out += "wsrep_mode\t" + s.mode + "\n"
	out += fmt.Sprintf("%s\t%d\n%s\t%d\n%s\t%s\n",
		state.IDStep, s.ids.Step, state.IDOffset, s.ids.Offset, state.IDControl, reasonIf(s.ids.IsAutomatic, "ON"))
	for _, name := range s.files {
		out += "file\t" + name + "\n"
	}
	return state.Result{Stdout: out}
}

func (m *machine) votes() int {
	if !m.isOnline() {
		return 1
	}
	return len(where(m.members, func(name string) bool { return m.node(name).isOnline() }))
}

func pairsXML(element string, values map[string]string) string {
	if len(values) == 0 {
		return ""
	}
	text := "<" + element + ">"
	for name, value := range values {
		text += `<nvpair name="` + name + `" value="` + html.EscapeString(value) + `"/>`
	}
	return text + "</" + element + ">"
}

func (w *world) cib() string {
	var properties, defaults, nodes, resources, constraints string
	for id, pairs := range w.sets {
		values := map[string]string{}
		for _, p := range pairs {
			values[p[0]] = p[1]
		}
		if id == "defaults" {
			defaults = "<rsc_defaults>" + pairsXML("meta_attributes", values) + "</rsc_defaults>"
		} else {
			properties += pairsXML("cluster_property_set", values)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(w.attributes)) {
		nodes += `<node uname="` + name + `">` + pairsXML("instance_attributes", w.attributes[name]) + "</node>"
	}
	for id, r := range w.resources {
		resources += fmt.Sprintf(`<primitive id="%s" type="%s">%s%s%s</primitive>`, id, r.agent, pairsXML("instance_attributes", r.parameters), pairsXML("meta_attributes", r.meta), r.operations)
	}
	for id := range w.constraints {
		constraints += `<any id="` + id + `" kind="Optional"/>`
	}
	return "<cib><configuration><crm_config>" + properties + "</crm_config>" + defaults + "<nodes>" + nodes + "</nodes><resources>" + resources +
		"</resources><constraints>" + constraints + "</constraints></configuration></cib>"
}

func (m *machine) status() string {
	var nodes, resources, attributes, failures string
	add := func(id, role, node string) {
		resources += fmt.Sprintf(`<resource id="%s" role="%s" active="true"><node name="%s"/></resource>`, id, role, node)
	}
	for name := range m.attributes {
		n := m.node(name)
		nodes += fmt.Sprintf(`<node name="%s" online="%t" standby="%t" unclean="%t"/>`, name, n.isOnline(), n.isInStandby(), n.isUnclean)
		if n.isPromoted() {
			add(state.Galera, "Promoted", name)
		} else if n.isOnline() && strings.HasSuffix(n.units[state.MariaDB].State, "activating") {
			add(state.Galera, "Unpromoted", name)
		}
		failures += reasonIf(n.failures > 0, `<failure op_key="galera_promote_0" node="`+name+`"/>`)
		transient := map[string]string{}
		if maps.Copy(transient, n.transient); n.isPromoted() && n.server.hasNotify {
			transient["holdfast-member"], transient["vip-takeover"] = name, reasonIf(m.constraints["vip-on-successor"], "1")
		}
		if len(transient) > 0 {
			attributes += `<node name="` + name + `">` + strings.ReplaceAll(strings.NewReplacer("<a>", "", "</a>", "").Replace(pairsXML("a", transient)), "nvpair", "attribute") + "</node>"
		}
	}
	for id := range m.resources {
		if strings.HasPrefix(id, "fence-") {
			add(id, "Started", m.name)
		}
	}
	if m.node(m.vip).isPromoted() {
		add(state.VIP, "Started", m.vip)
	}
	return fmt.Sprintf(`<pacemaker-result><summary><current_dc present="true" with_quorum="%t"/></summary><nodes>%s</nodes>`+
		`<resources>%s</resources><node_attributes>%s</node_attributes><failures>%s</failures></pacemaker-result>`,
		2*m.votes() > len(m.members), nodes, resources, attributes, failures)
}

var certificates sync.Map

// certificateOf stands for both the authority of a secret and the certificates that it signs.
func certificateOf(secret string) string {
	if text, found := certificates.Load(secret); found {
		return fmt.Sprint(text)
	}
	seed := sha256.Sum256([]byte(secret))
	key := ed25519.NewKeyFromSeed(seed[:])
	template := &x509.Certificate{SerialNumber: big.NewInt(1), SubjectKeyId: seed[:4], AuthorityKeyId: seed[:4]}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err)
	}
	text, _ := certificates.LoadOrStore(secret, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
	return fmt.Sprint(text)
}

func (m *machine) issueCertificate() {
	if text := certificateOf(m.Read(state.SecretFile)) + m.Read(state.AuthoritiesFile); text != m.Read(state.CertificateFile) {
		m.write(state.CertificateFile, text)
	}
}

// reloadCertificate adds authorities, but removes none, like Galera.
func (m *machine) reloadCertificate() {
	text := m.Read(state.CertificateFile)
	m.server.certificate, m.server.trusted = strings.SplitAfter(text, "-----END CERTIFICATE-----\n")[0], m.server.trusted+text
}
