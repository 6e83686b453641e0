package change

import (
	"encoding/xml"
	"fmt"
	"html"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/state"
)

// resource is a resource in the CIB.
type resource struct {
	agent, operations string
	parameters, meta  map[string]string
}

// execute carries out the command of a step.
func (m *machine) execute(c state.Command) state.Result {
	args, line := c.Args, list(c.Args)
	if result, found := m.prepared(line); found {
		return result
	}
	last := args[len(args)-1]
	after := func(option string) string { return args[slices.Index(args, option)+1] }
	switch program := args[0]; {
	case (program == "cibadmin" || program == "crm_attribute") && !m.hasPacemaker():
		return failure("could not connect")
	case program == "cibadmin":
		return m.changeProperties(args[1], last)
	case program == "crm_attribute" && args[1] == "--type" && !slices.Contains(args, "--set-name"):
		m.setProperty("cib-bootstrap-options", after("--name"), last)
	case program == "crm_attribute" && args[1] == "--type":
		if m.sets[after("--set-name")] == nil {
			m.t.Errorf("%s creates a turn without a node: %s", m.name, line)
		}
		m.setProperty(after("--set-name"), after("--name"), last)
	case program == "crm_attribute" && last == "--delete":
		delete(m.attributes[args[2]], after("--name"))
	case program == "crm_attribute":
		m.attributes[args[2]][after("--name")] = last
	case program == "pcs":
		return m.pcs(c)
	case program == "systemctl":
		m.systemctl(args[1], args[2:])
	case strings.Contains(line, "apt-get") || strings.Contains(line, " dpkg "):
		m.apt(line)
	case strings.HasPrefix(last, "--execute=DELIMITER") && m.isPromoted():
		m.hasProxyObjects = true
	case line == "mariadb" && strings.Contains(c.Stdin, "SET GLOBAL `"):
		return m.setVariables(c.Stdin)
	case program == "holdfast-cluster" && args[1] == SendCommand:
		m.sendFiles(args[2:], c.Stdin)
	case strings.HasPrefix(line, "crm_resource --cleanup"):
		m.node(last).failures = 0
	case program == "mariadb" || program == "runuser":
		if mode, found := strings.CutPrefix(last, "--execute=SET GLOBAL wsrep_mode="); found {
			m.server.mode = strings.Trim(mode, "'")
		}
		const setIDs = "--execute=SET GLOBAL auto_increment_increment=%d, GLOBAL auto_increment_offset=%d, GLOBAL " +
			"wsrep_auto_increment_control=OFF"
		if ids := (state.IDs{}); strings.Contains(last, "SET GLOBAL auto_increment") {
			if _, err := fmt.Sscanf(last, setIDs, &ids.Step, &ids.Offset); err != nil {
				return failure(err.Error())
			}
			m.server.ids = ids
			return state.Result{}
		}
		m.record(strings.TrimPrefix(last, "--execute=SET GLOBAL wsrep_provider_options="))
		return m.query(last)
	case program == "holdfast-cluster" && args[1] == StoreCommand:
		m.storeOnOthers(args[2:])
	case line == issuer:
		m.issueCertificate()
	case program == issuer && args[1] == "trust":
		m.write(state.AuthoritiesFile, certificateOf(m.Read(last))+certificateOf(m.Read(state.SecretFile)))
	case program == issuer:
		m.record("renew")
	case strings.Contains(line, "--wsrep-recover"):
		m.requireStopped(line)
		m.record("recover")
	case program == "systemd-run":
		if m.requireStopped(line); m.units["holdfast-tables.service"].IsActive() {
			return failure("the unit exists")
		}
		m.setState("holdfast-tables.service", "active")
	case program == "mariadb-upgrade":
		m.hasOldTables = false
	case strings.Contains(line, "crm_node --force --remove"):
		delete(m.attributes, last)
	default:
		return m.changeFiles(c)
	}
	return state.Result{}
}

func (m *machine) requireStopped(line string) {
	if s := m.units[state.MariaDB].State; s != "" && s != "inactive" {
		m.t.Errorf("the server of %s is %s during: %s", m.name, s, line)
	}
}

func (m *machine) changeFiles(c state.Command) state.Result {
	args := c.Args
	from, last := path.Join(c.Dir, args[len(args)-2]), path.Join(c.Dir, args[len(args)-1])
	move := func(from, to string, isMoved func(name string) bool) {
		for _, name := range where(slices.Collect(maps.Keys(m.files)), isMoved) {
			m.files[to+strings.TrimPrefix(name, from)] = m.files[name]
			delete(m.files, name)
		}
	}
	isIn := func(name, directory string) bool { return name == directory || strings.HasPrefix(name, directory+"/") }
	switch program := args[0]; program {
	case "cp", "mv":
		if !m.Stat(from).Exists {
			return failure(from + " does not exist")
		}
		if program == "cp" {
			m.write(last, m.Read(from))
			break
		}
		if isIn(from, datadir) {
			m.requireStopped(list(args))
		}
		move(from, last, func(name string) bool { return isIn(name, from) })
	case "find":
		m.requireStopped(list(args))
		move(datadir, datadir+"/removed.part", func(name string) bool {
			return strings.HasPrefix(name, datadir+"/") && !strings.HasPrefix(name, datadir+"/removed")
		})
	case "rm":
		maps.DeleteFunc(m.files, func(name string, _ file) bool {
			return slices.ContainsFunc(args[1:], func(arg string) bool { return isIn(name, arg) })
		})
	case "sed":
		text := m.Read(last)
		for _, arg := range args {
			if parts := strings.Split(arg, "/"); parts[0] == "s" {
				text = regexp.MustCompile(parts[1]).ReplaceAllString(text, parts[2])
			}
		}
		m.write(last, text)
	case "install", "mkdir", "touch":
		m.write(last, "")
	case "chown", "chmod", "sync":
	default:
		m.t.Errorf("%s runs an unknown command: %v", m.name, args)
	}
	return state.Result{}
}

var deletedSet = regexp.MustCompile(`@id='(.*?)'.*@name='(.*?)'\]/@value='(.*?)'`)

func (m *machine) changeProperties(verb, text string) state.Result {
	if verb == "--delete" {
		if match := deletedSet.FindStringSubmatch(text); m.property(match[2]) == match[3] {
			delete(m.sets, match[1])
		}
		return state.Result{}
	}
	type element struct {
		ID    string    `xml:"id,attr"`
		Name  string    `xml:"name,attr"`
		Value string    `xml:"value,attr"`
		Pairs []element `xml:"nvpair"`
	}
	var e element
	if err := xml.Unmarshal([]byte(text), &e); err != nil {
		m.t.Fatal(err)
	}
	if verb == "--modify" {
		for _, pairs := range m.sets {
			if _, found := pairs[e.ID]; found {
				pairs[e.ID] = [2]string{e.Name, e.Value}
				return state.Result{}
			}
		}
		return failure("no such object")
	}
	if m.sets[e.ID] != nil {
		return failure("file exists")
	}
	m.sets[e.ID] = map[string][2]string{}
	for _, p := range e.Pairs {
		m.sets[e.ID][p.ID] = [2]string{p.Name, p.Value}
	}
	return state.Result{}
}

func (m *machine) systemctl(verb string, args []string) {
	switch last := args[len(args)-1]; {
	case verb == "reboot":
		m.record("reboot")
		m.reboot()
	case last == certificateUnit:
		if m.issueCertificate(); m.units[state.MariaDB].IsActive() {
			m.reloadCertificate()
		}
	case verb == "stop":
		m.setState(last, "inactive")
	case verb == "enable":
		m.units[last] = state.Unit{State: "active", FileState: "enabled"}
	case verb == "disable":
		m.setFileState(last, "disabled")
	case verb == "mask":
		m.setFileState(args[0], "masked")
	case verb == "unmask":
		if m.setFileState(args[0], "enabled"); m.isHalfInstalled || m.hasOldTables {
			m.t.Errorf("Pacemaker can start on %s before its upgrade is complete", m.name)
		}
	default:
		m.t.Errorf("%s runs an unknown command: systemctl %s %v", m.name, verb, args)
	}
}

func (m *machine) apt(line string) {
	switch {
	case strings.Contains(line, staging), strings.HasSuffix(line, " update"), strings.HasSuffix(line, "--pending"), strings.Contains(line, " download "):
		return
	case strings.Contains(line, "--unpack"):
		m.record("unpack")
	case strings.HasSuffix(line, "--fix-broken install"):
		m.isHalfInstalled = false
	case m.isHalfInstalled:
		m.t.Errorf("%s has not finished an interrupted installation before: %s", m.name, line)
	case strings.HasSuffix(line, "--with-new-pkgs upgrade") && m.hasUpdates:
		m.record("install")
		if m.hasUpdates, m.usesOldLibraries = false, true; m.hasKernelUpdate {
			m.write(kernel, "")
		}
	case strings.HasSuffix(line, "full-upgrade") && strings.Contains(m.Read(sources), NewRelease) && strings.Contains(m.Read(state.OSReleaseFile), oldRelease):
		if m.record("install"); m.hasPacemaker() || m.units[state.Pacemaker].FileState != "masked" {
			m.t.Errorf("Pacemaker can run on %s during: %s", m.name, line)
		}
		m.write(state.OSReleaseFile, "VERSION_CODENAME="+NewRelease+"\n")
	}
	m.requireStopped(line)
}

func (m *machine) pcs(c state.Command) state.Result {
	args, line := c.Args, list(c.Args[1:])
	is := func(prefix string) bool { return strings.HasPrefix(line, prefix) }
	targets := func(do func(*machine)) {
		switch {
		case len(args) == 3:
			do(m)
		case args[3] == "--all":
			m.onMembers(do)
		default:
			do(m.node(args[3]))
		}
	}
	sync := func() { m.onMembers(func(n *machine) { n.write(state.CorosyncFile, m.corosync()) }) }
	enable := func(n *machine) { n.setFileState(state.Pacemaker, "enabled") }
	switch {
	case is("node standby"):
		m.attributes[args[3]]["standby"] = "on"
		m.node(args[3]).record("standby")
	case is("node unstandby"):
		delete(m.attributes[args[3]], "standby")
	case is("cluster stop"):
		m.stopPacemaker()
	case is("cluster start"):
		targets((*machine).startPacemaker)
	case is("cluster enable"):
		targets(enable)
	case is("cluster destroy"):
		delete(m.files, state.CorosyncFile)
	case is("host auth"):
		for _, n := range m.machines {
			n.isAuthenticated = n.isAuthenticated || slices.Contains(args, n.name) && c.Stdin == "swordfish\n"
		}
	case is("cluster setup"):
		m.members = m.settings.Names()
		m.record("setup")
		sync()
		m.onMembers(enable)
		m.onMembers((*machine).startPacemaker)
	case is("cluster sync"):
		sync()
	case is("cluster config update"):
		if m.totem != nil && (!m.constraints["vip-on-successor"] || slices.ContainsFunc(m.machines, func(n *machine) bool { return !n.server.hasNotify })) {
			m.t.Error("Corosync gets longer timeouts before the early takeover works")
		}
		m.totem = nil
		sync()
	case is("cluster reload"), is("cluster link add"):
	case is("cluster node add"):
		n := m.node(args[4])
		if n.Stat(state.CorosyncFile).Exists || slices.Contains(m.members, n.name) {
			return failure("the host seems to be in a cluster already")
		}
		if !strings.Contains(m.resources[state.Galera].parameters["cluster_host_map"], n.name) {
			m.t.Errorf("%s is added before the other servers expect it", n.name)
		}
		m.members = append(m.members, n.name)
		n.record("added")
		sync()
	case is("cluster node remove"): // Pacemaker keeps the node, as after an interruption of pcs
		n := m.node(args[4])
		if n.isOnline() {
			n.requireStopped(line)
		}
		if m.members = where(m.members, func(name string) bool { return name != n.name }); !n.isOff {
			n.stopPacemaker()
			delete(n.files, state.CorosyncFile)
		}
		n.record("removed")
		sync()
	case is("cluster cib "):
		m.write(c.Dir+"/old.xml", "")
	case is("-f new.xml"): // the copy has one edit in each line, with values in quotes as in XML
		words := slices.Clone(args[3:])
		for i, word := range words {
			if name, value, found := strings.Cut(word, "="); found {
				words[i] = name + `="` + html.EscapeString(value) + `"`
			}
		}
		m.write(c.Dir+"/new.xml", m.Read(c.Dir+"/new.xml")+strings.Join(words, "\t")+"\n")
	case is("cluster cib-push"):
		for edit := range strings.Lines(m.Read(c.Dir + "/new.xml")) {
			m.edit(strings.Split(html.UnescapeString(strings.ReplaceAll(strings.TrimSpace(edit), `"`, "")), "\t"))
		}
		m.record("push")
	default:
		m.t.Errorf("%s runs an unknown command: pcs %s", m.name, line)
	}
	return state.Result{}
}

func (w *world) onMembers(do func(*machine)) {
	for _, name := range w.members {
		if m := w.node(name); !m.isOff {
			do(m)
		}
	}
}

// edit applies a command of pcs to the configuration.
func (w *world) edit(args []string) {
	switch line := list(args); {
	case args[0] == "property" || args[1] == "defaults":
		for _, word := range args {
			if name, value, found := strings.Cut(word, "="); found {
				w.setProperty(args[1], name, value)
			}
		}
	case strings.Contains(line, " avoids "):
		w.constraints["location-"+args[2]+"-"+args[4]+"--INFINITY"] = true
	case args[0] == "constraint" && args[1] == "delete":
		delete(w.constraints, args[2])
	case args[0] == "constraint":
		ids := state.Submatches(`id=(\S+)`, line)
		w.constraints[ids[len(ids)-1]] = true
	case args[1] == "delete":
		delete(w.resources, args[2])
	case args[1] == "meta":
		w.editResource(args[2], args[1:])
	case args[1] == "create":
		w.editResource(args[2], args[4:]).agent = args[3]
	default:
		w.editResource(args[2], args[3:])
	}
}

func (w *world) editResource(id string, words []string) *resource {
	r := w.resources[id]
	if r == nil || r.parameters == nil {
		r = &resource{parameters: map[string]string{}, meta: map[string]string{}}
		w.resources[id] = r
	}
	values, operations := r.parameters, ""
	for i, word := range words {
		name, value, isPair := strings.Cut(word, "=")
		switch {
		case word == "op":
			values, operations = nil, operations+`/><op name="`+words[i+1]+`"`
		case word == "meta":
			values = r.meta
		case word == "promotable":
			values = w.editResource(id+"-clone", nil).meta
		case isPair && values == nil:
			operations += " " + name + `="` + value + `"`
		case isPair && value == "":
			delete(values, name)
		case isPair:
			values[name] = value
		}
	}
	if operations != "" {
		r.operations = "<operations>" + operations[2:] + "/></operations>"
	}
	return r
}
