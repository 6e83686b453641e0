package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"holdfast/chaos/client"
	"holdfast/internal/base/cli"
)

// options are the checked options of all subcommands.
type options struct {
	address      string
	user         string
	passwordFile string
	password     string // the first line of passwordFile, or CHAOS_PASSWORD
	database     string
	tls          bool
	nodeValues   []string // of --node
	nodes        []nodeOption
	ledger       string
	output       string // text or json
	verifyWait   time.Duration

	// chaos run
	interval        time.Duration
	timeout         time.Duration
	threshold       time.Duration
	before          time.Duration
	after           time.Duration
	limit           time.Duration
	duration        time.Duration
	maxInterruption time.Duration
	noVerify        bool
	insertsOnly     bool
	faults          []string // names of faults, or
	command         []string // a command that causes a fault
	clientValues    []string // of --client
	programs        []client.Program

	campaign            campaignOptions
	direct              time.Duration
	sample              time.Duration
	arp                 time.Duration
	heal                time.Duration
	maxDuplicateAddress time.Duration
	resource            string
	outDir              string
	undoFile            string
	objective           string
	window              string

	// chaos verify
	runName string
}

// nodeOption is one --node NAME=ADDRESS.
type nodeOption struct{ name, address string }

// addRunOptions defines the options of chaos run.
func (o *options) addRunOptions(flags *pflag.FlagSet) {
	o.addNodeOptions(flags)
	o.addScheduleOptions(flags, 10*time.Millisecond, 100*time.Millisecond)
	flags.DurationVar(&o.before, "before", 3*time.Second, "The `TIME` for which there must be no interruption before a fault is injected.")
	flags.DurationVar(&o.after, "after", 5*time.Second, "The `TIME` for which there must be no interruption after a fault, before the "+
		"measurement ends. If a fault takes effect with a delay, set --after to a longer time than this delay.")
	flags.DurationVar(&o.limit, "limit", time.Minute, "The longest `TIME` that chaos waits for the end of an interruption, before and "+
		"after a fault. A COMMAND that runs for longer is terminated.")
	flags.BoolVar(&o.noVerify, "no-verify", false, "Do not compare the rows of the nodes with the acknowledged writes. Then chaos cannot "+
		"detect lost writes. You cannot combine --no-verify with --target, or with more than one repetition: a node may still be down "+
		"when chaos injects the next fault.")
	flags.BoolVar(&o.insertsOnly, "inserts-only", false, "Do not run the application clients, see APPLICATION CLIENTS in chaos(8). Then chaos "+
		"cannot detect old reads, late writes, and a lock that two clients get at once.")
	flags.StringArrayVar(&o.clientValues, "client", nil, "A program that writes through the floating IP beside the other clients, as "+
		"`NAME=COMMAND`: see CLIENTS in chaos(8). May be repeated.")
	o.addFaultOptions(flags)
	o.addResultOptions(flags)
}

// completeRun checks the options of chaos run, and reads the files that they name. args are the other words of the
// command line, of which the first dash words stand before "--"; dash is -1 without "--".
func (o *options) completeRun(args []string, dash int, getenv func(string) string) error {
	o.faults = args
	if dash >= 0 {
		o.faults, o.command = args[:dash], args[dash:]
	}
	for _, value := range o.clientValues {
		if err := o.addProgram(value); err != nil {
			return cli.Usagef("--client %s: %w", value, err)
		}
	}
	if err := o.completeNodes(); err != nil {
		return err
	}
	if err := o.checkSchedule(); err != nil {
		return err
	}
	if err := o.checkCampaign(); err != nil {
		return err
	}
	return o.readPassword(getenv)
}

// addProgram adds the program of one --client NAME=COMMAND.
func (o *options) addProgram(value string) error {
	name, command, _ := strings.Cut(value, "=")
	words := strings.Fields(command)
	if !isHostname(name) || len(words) == 0 {
		return errors.New("use NAME=COMMAND, like shop=./shop-client")
	}
	if slices.ContainsFunc(o.programs, func(p client.Program) bool { return p.Name == name }) {
		return fmt.Errorf("the name %s was given twice", name)
	}
	if _, err := exec.LookPath(words[0]); err != nil {
		return err
	}
	o.programs = append(o.programs, client.Program{Name: name, Command: words})
	return nil
}

// injectsNoFault reports whether chaos run injects no fault.
func (o options) injectsNoFault() bool { return len(o.faults)+len(o.command) == 0 }

// addScheduleOptions defines the options of the commands that write through the floating IP. interval and
// threshold are the defaults of --interval and --threshold.
func (o *options) addScheduleOptions(flags *pflag.FlagSet, interval, threshold time.Duration) {
	o.addAddressOption(flags)
	flags.DurationVar(&o.interval, "interval", interval, "The `TIME` between the starts of two writes. Interruptions cannot be measured "+
		"more precisely than this.")
	flags.DurationVar(&o.timeout, "timeout", 250*time.Millisecond, "The `TIME` after which a write has failed, including the time to connect.")
	flags.DurationVar(&o.threshold, "threshold", threshold, "The shortest `TIME` without an acknowledged write that counts as an "+
		"interruption. Two interruptions count as one if the time between them is shorter than this.")
	flags.DurationVar(&o.duration, "duration", 0, "Stop after this `TIME`. Only for a measurement without a fault. Without this option, chaos measures until a "+
		"signal stops it.")
	flags.DurationVar(&o.maxInterruption, "max-interruption", 0, "The longest `TIME` that is allowed for an interruption. If an "+
		"interruption is longer, the exit status is not 0: see EXIT STATUS in chaos(8).")
}

// addAddressOption defines --address.
func (o *options) addAddressOption(flags *pflag.FlagSet) {
	flags.StringVar(&o.address, "address", "", "The floating IP of the cluster, as `HOST[:PORT]`. The default port is 3306.")
}

// addLoginOptions defines the options for the login to a server.
func (o *options) addLoginOptions(flags *pflag.FlagSet) {
	flags.StringVar(&o.user, "user", "chaos", "The `NAME` of the database user. For all commands except chaos watch, this user needs all "+
		"privileges on the database.")
	flags.StringVar(&o.database, "database", "chaos", "The `NAME` of the database in which chaos has its tables.")
	flags.StringVar(&o.passwordFile, "password-file", "", "A `FILE` with the password of the database user in its first line. Without this "+
		"option, chaos uses the password in the environment variable CHAOS_PASSWORD.")
	flags.BoolVar(&o.tls, "tls", false, "Encrypt the connections to the servers. Use this option if the servers, or the database user, require "+
		"TLS. chaos does not verify the certificates of the servers.")
}

// addNodeOptions defines the options of the commands that connect to each node, and not only to the
// floating IP.
func (o *options) addNodeOptions(flags *pflag.FlagSet) {
	flags.StringArrayVar(&o.nodeValues, "node", nil, "The hostname of a node, and the address of this node, not the floating IP, as "+
		"`NAME=HOST[:PORT]`. Give this option once for each node.")
	flags.StringVar(&o.ledger, "ledger", "", "The ledger: a `FILE` with one JSON object for each write. chaos run appends its writes to the "+
		"ledger, and chaos verify reads it.")
	flags.DurationVar(&o.verifyWait, "verify-wait", 3*time.Minute, "The longest `TIME` that chaos waits after the run until all nodes are "+
		"synced. If a node is not synced in time, chaos cannot compare the rows of this node, and the run fails.")
	o.addOutputOption(flags)
	o.addLoginOptions(flags)
}

// addOutputOption defines --output.
func (o *options) addOutputOption(flags *pflag.FlagSet) {
	cli.AddOutput(flags, &o.output, "The format of the result. With json, chaos prints the result as one JSON object to standard output, "+
		"and the log to standard error: see JSON OUTPUT in chaos(8).")
}

// parseNode parses NAME=HOST[:PORT]. The default port is 3306.
func parseNode(value string) (nodeOption, error) {
	name, address, found := strings.Cut(value, "=")
	if !found || !isHostname(name) || address == "" {
		return nodeOption{}, errors.New("use NAME=HOST[:PORT], like db1=192.168.205.71")
	}
	address, err := withPort(address)
	return nodeOption{name: name, address: address}, err
}

// withPort adds MariaDB's port to an address without one. It returns an error if the host or the
// port is not valid.
func withPort(address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.TrimSuffix(strings.TrimPrefix(address, "["), "]"), "3306"
	}
	_, noIP := netip.ParseAddr(host)
	_, noPort := strconv.ParseUint(port, 10, 16)
	if noIP != nil && !isHostname(host) || noPort != nil {
		return "", fmt.Errorf("%q is not HOST[:PORT]", address)
	}
	return net.JoinHostPort(host, port), nil
}

// isHostname reports whether name has only the characters of a hostname (RFC 1123), so that it can safely
// replace {node} in a command.
func isHostname(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"
	return name != "" && strings.Trim(name, allowed) == "" && !strings.HasPrefix(name, "-")
}

// checkAddress checks --address and adds the default port.
func (o *options) checkAddress() error {
	if o.address == "" {
		return cli.Usagef("--address is missing: give the floating IP, like --address 192.168.205.70")
	}
	address, err := withPort(o.address)
	if err != nil {
		return cli.Usagef("--address: %w", err)
	}
	o.address = address
	return nil
}

// checkSchedule checks the options for times. It also checks --address, to which it adds the default port, and
// that there are nodes to verify.
func (o *options) checkSchedule() error {
	if err := o.checkAddress(); err != nil {
		return err
	}
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"interval", o.interval}, {"timeout", o.timeout}, {"threshold", o.threshold},
		{"before", o.before}, {"after", o.after}, {"limit", o.limit},
	} {
		if d.value <= 0 {
			return cli.Usagef("--%s is %v: give a duration above zero, like 250ms or 5s", d.name, d.value)
		}
	}
	switch {
	case o.interval < time.Millisecond:
		return cli.Usagef("--interval is %v: give at least 1ms, because each write opens a new connection", o.interval)
	case o.threshold < 2*o.interval:
		return cli.Usagef("--threshold is %v: give at least %v, which is two times --interval", o.threshold, 2*o.interval)
	case o.duration < 0 || o.maxInterruption < 0:
		return cli.Usagef("--duration and --max-interruption cannot be negative")
	case o.duration > 0 && len(o.command) > 0:
		return cli.Usagef("--duration is only for a run without a fault: for a command, use --before, --after and --limit")
	case o.limit <= max(o.before, o.after):
		return cli.Usagef("--limit is %v: give more than %v, which is the longer one of --before and --after", o.limit, max(o.before, o.after))
	case len(o.nodes) == 0 && !o.noVerify:
		return cli.Usagef("--node is missing: give --node NAME=ADDRESS once for every node, or --no-verify")
	}
	return nil
}

// completeNodes parses --node, and checks --verify-wait.
func (o *options) completeNodes() error {
	seen := map[string]bool{}
	for _, value := range o.nodeValues {
		n, err := parseNode(value)
		if err != nil {
			return cli.Usagef("--node %s: %w", value, err)
		}
		if seen[n.name] || seen[n.address] {
			return cli.Usagef("--node %s: an earlier --node has the same name or address; give each node once", value)
		}
		seen[n.name], seen[n.address] = true, true
		o.nodes = append(o.nodes, n)
	}
	if o.verifyWait <= 0 {
		return cli.Usagef("--verify-wait is %v: give a duration above zero, like 180s", o.verifyWait)
	}
	return nil
}

// readPassword checks the name of the database and reads the password. It is the first line of --password-file
// or, without this option, the value of CHAOS_PASSWORD, which must not be empty.
func (o *options) readPassword(getenv func(string) string) error {
	if o.database == "" || strings.ContainsAny(o.database, "`\x00") {
		return cli.Usagef("--database is %q: give a plain database name, like chaos", o.database)
	}
	if o.passwordFile == "" {
		if o.password = getenv("CHAOS_PASSWORD"); o.password == "" {
			return cli.Usagef("no password: give --password-file FILE or set CHAOS_PASSWORD")
		}
		return nil
	}
	content, err := os.ReadFile(o.passwordFile)
	if err != nil {
		return cli.Usagef("--password-file: %w", err)
	}
	o.password, _, _ = strings.Cut(string(content), "\n")
	return nil
}
