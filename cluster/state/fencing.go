package state

import (
	"cmp"
	"crypto/md5" //nolint:gosec // the checksum that Pacemaker requires
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/internal/rules/findings"
	"holdfast/internal/system/mariadb/options"
)

// FenceSecretDirectory has a directory for each fence device, with a file for each secret option. Only root can read them.
const FenceSecretDirectory = "/var/lib/pacemaker/lrm/secrets"

// Device is the fence device of a node, as the settings require it.
type Device struct {
	Parameters options.List // for the CIB; they have no secret
	Files      options.List // the path and the content of each file that the parameters need on every node
	// HasCachedSecret: Pacemaker reads one of the files, and not again until the resources in the CIB change.
	HasCachedSecret bool
}

// NewDevice returns the fence device of a node. A fence agent gets a password from a command at each run. It has no such
// option for other secrets, so these are Pacemaker's own (cibsecret(8)).
func NewDevice(s config.Settings, node string) Device {
	var d Device
	all := s.FenceOptions(node)
	if name := portOption(all); name != "" && !all.Has(hostArgument) {
		// Both names mean the same for an agent. Pacemaker would add the other one with the name of the node, and the last one counts.
		all = append(all, options.Option{Name: hostArgument, Value: name})
	}
	for _, o := range all {
		path := FenceSecretDirectory + "/" + FenceDevice(node) + "/" + o.Name
		switch script := scriptOption(o.Name); {
		case !config.IsFenceSecret(o):
			d.Parameters = append(d.Parameters, o)
		case script == "":
			value := strings.TrimRight(o.Value, " \t") // as Pacemaker reads it
			d.Parameters, d.HasCachedSecret = append(d.Parameters, options.Option{Name: o.Name, Value: config.StoredSecret}), true
			d.Files = append(d.Files, options.Option{Name: path, Value: value + "\n"}, options.Option{Name: path + ".sign", Value: fmt.Sprintf("%x\n", md5.Sum([]byte(value)))}) //nolint:gosec // see the import
		case !all.Has(script) && !all.Has(o.Name+"_script"): // an agent prefers the script of the operator
			d.Parameters = append(d.Parameters, options.Option{Name: script, Value: "/bin/cat " + path})
			// An agent removes these quotes from an option, but not from the output of a script.
			d.Files = append(d.Files, options.Option{Name: path, Value: quoted.ReplaceAllString(o.Value, "$1") + "\n"})
		}
	}
	return d
}

var quoted = regexp.MustCompile(`^"(.*)"$`)

const hostArgument = "pcmk_host_argument"

func scriptOption(name string) string {
	return map[string]string{"password": "password_script", "passwd": "password_script", "snmp_priv_passwd": "snmp_priv_passwd_script"}[name]
}

// portOption returns the option that names a node at its fence device, or "".
func portOption(all options.List) string {
	for _, name := range []string{"plug", "port"} {
		if all.Has(name) {
			return name
		}
	}
	return ""
}

// AgentOptions returns what Pacemaker passes to the fence agent for a node, with the secrets.
func AgentOptions(s config.Settings, node string) options.List {
	all := s.FenceOptions(node)
	var passed options.List
	// The name of the node at the fence device, such as db1:100;db2:101.
	ports := Submatches(`(?i)(?:^|[; ])`+regexp.QuoteMeta(node)+`[:=]([^; ]+)`, all.Get("pcmk_host_map"))
	if name := cmp.Or(all.Get(hostArgument), portOption(all), "port"); name != "none" && cmp.Or(all.Get(name), "dynamic") == "dynamic" {
		passed = append(passed, options.Option{Name: name, Value: append(ports, node)[0]})
	}
	for _, o := range all {
		if !strings.HasPrefix(o.Name, "pcmk_") && o.Name != "action" && !passed.Has(o.Name) {
			passed = append(passed, o)
		}
	}
	return passed
}

// FenceTimeout is how long a fence device may take to read a power state.
const FenceTimeout = 20 * time.Second

// ReadPower reports whether the fence device of a node shows it as on. This proves that this node can use the device.
func (o *Observation) ReadPower(s config.Settings, node string) (bool, error) {
	const isOff = 2 // also the status for wrong options
	request := strings.Join(append([]string{"action=status"}, AgentOptions(s, node).Strings()...), "\n") + "\n"
	r := once(o, "power "+s.FenceAgent+request, func() Result {
		return o.Run(Command{Args: []string{s.FenceAgent}, Stdin: request, Timeout: FenceTimeout})
	})
	switch {
	case r.OK():
		return true, nil
	case r.Status == isOff && (strings.Contains(r.Stdout, "Status: OFF") || strings.TrimSpace(r.Stdout+r.Stderr) == ""):
		return false, nil
	case r.Status == TimedOut:
		return false, fmt.Errorf("the fence device of %s does not answer within %.0f s; correct FENCE_OPTIONS", node, FenceTimeout.Seconds())
	}
	// The last error, without the time and without secrets.
	lines := slices.DeleteFunc(Submatches(`^(?:(?:[\d-]+ [\d:,]+ )?ERROR: )?(.+)`, r.Stdout+r.Stderr), func(line string) bool { return strings.HasPrefix(line, "Please use '-h'") })
	text, remedy := append([]string{""}, lines...)[len(lines)], "correct FENCE_OPTIONS"
	for _, option := range s.FenceOptions(node) {
		if config.IsSecret(option.String()) {
			text = strings.ReplaceAll(text, option.Value, "********")
		}
	}
	if strings.Contains(text, "CERTIFICATE_VERIFY_FAILED") {
		remedy = "copy the certificate of the device, or of its authority, to /usr/local/share/ca-certificates/NAME.crt on every node, and run update-ca-certificates there"
	}
	return false, fmt.Errorf("the fence device of %s reports an error: %s; %s", node, text, remedy)
}

// WrongMachine returns the message for a node that runs although its fence device shows it as off.
func WrongMachine(node string) string {
	return fmt.Sprintf("the fence device reports that %s is off, but the node runs, so the device switches another machine; correct FENCE_OPTIONS_%[1]s", node)
}

// FenceDevices returns the device of each node. One that the CIB lacks is stopped.
func (c Cluster) FenceDevices(nodes []string) []findings.Device {
	var devices []findings.Device
	for _, node := range nodes {
		id := FenceDevice(node)
		isStopped := c.Holder(id) == "" || c.SettingsOf(id)["target-role"] == "Stopped"
		devices = append(devices, findings.Device{ID: id, Target: node, IsStopped: isStopped, Failure: c.LastFailure(id, "")})
	}
	return devices
}

// FenceSecrets returns the fence devices of the nodes that have a secret in the CIB.
func (c CIB) FenceSecrets() []string {
	var devices []string
	for _, p := range c.Parameters {
		if config.IsFenceSecret(options.Option{Name: p.Name, Value: p.Value}) && p.Resource == FenceDevice(c.ParametersOf(p.Resource)["pcmk_host_list"]) {
			devices = append(devices, p.Resource)
		}
	}
	return slices.Compact(devices)
}

// OldCopiesWithSecrets returns the earlier versions of the CIB that Pacemaker keeps, and that have a secret of a fence
// device. It returns none while the saved CIB is missing, or has such a secret itself.
func (o *Observation) OldCopiesWithSecrets() []string {
	saved := o.Read(SavedCIBFile)
	hasSecrets := func(text string) bool {
		c, _ := ParseCIB(text) // Pacemaker writes its files atomically
		return len(c.FenceSecrets()) > 0
	}
	if saved == "" || hasSecrets(saved) {
		return nil
	}
	return slices.DeleteFunc(o.Glob("/var/lib/pacemaker/cib/cib-*.raw"), func(file string) bool { return !hasSecrets(o.Read(file)) })
}
