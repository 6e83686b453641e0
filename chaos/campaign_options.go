package main

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"holdfast/chaos/fault"
	"holdfast/chaos/sla"
	"holdfast/chaos/target"
	"holdfast/internal/base/cli"
	"holdfast/internal/rules/slo"
)

// campaignOptions are the options for faults and for the target.
type campaignOptions struct {
	repeat        int           // repetitions of each fault
	target        string        // lab, ssh, or empty with a command or without a fault
	inventory     string        // file with the logins for ssh
	labctl        string        // labctl with its options
	yes           bool          // do not ask for confirmation
	continueRun   bool          // continue the interrupted run in --out
	catalogueFile string        // file with the user's faults
	catalogue     []fault.Fault // built-in faults and those of catalogueFile
}

// addFaultOptions defines the options of chaos run for faults, the target and samples.
func (o *options) addFaultOptions(flags *pflag.FlagSet) {
	c := &o.campaign
	flags.IntVar(&c.repeat, "repeat", 1, "The `NUMBER` of repetitions of each fault. chaos injects every fault once before it repeats the first one.")
	cli.AddChoice(flags, &c.target, "target", "How chaos reaches the nodes: lab for the lab in the source tree, or ssh for real machines with "+
		"ssh(1). With ssh, run chaos on a machine that is not a node of the cluster: a fault may switch off any node, and chaos must be able "+
		"to undo the fault. You can omit --target only if you give a COMMAND or no fault.", "lab", "ssh")
	flags.StringVar(&c.inventory, "inventory", "", "For ssh: a `FILE` with the logins and commands for the machines, see INVENTORY in chaos(8).")
	flags.StringVar(&c.labctl, "labctl", "labctl", "For lab: the `PATH` of labctl and its options.")
	flags.BoolVar(&c.yes, "yes", false, "Do not ask for confirmation before the first fault on real machines. If standard input is not a "+
		"terminal, faults on real machines are only injected with --yes.")
	flags.BoolVar(&c.continueRun, "continue", false, "Continue the interrupted run whose results are in the directory --out. Finished "+
		"repetitions are not repeated, and their rows are not compared again. The versions of the programs, the settings of the cluster and "+
		"the list of nodes must not have changed since the interrupted run. If the directory contains no run, chaos starts a new one.")
	flags.StringVar(&c.catalogueFile, "catalogue", "", "A `FILE` with your own faults, see YOUR OWN FAULTS in chaos(8).")
	flags.StringVar(&o.resource, "address-resource", "vip", "The `ID` of the floating IP's resource in Pacemaker.")
	flags.DurationVar(&o.direct, "direct", 50*time.Millisecond, "The `TIME` between two writes of a client that writes to a single node "+
		"(direct and stale-arp), of an application client, or of a program that you give with --client. An interruption of such a client "+
		"counts only if it lasts two times this long.")
	flags.DurationVar(&o.sample, "sample", 20*time.Millisecond, "The `TIME` between two queries of the Galera state of a node.")
	flags.DurationVar(&o.arp, "arp", 10*time.Millisecond, "The `TIME` between two ARP requests for the floating IP.")
	flags.DurationVar(&o.heal, "heal", defaultHeal, "The longest `TIME` that chaos waits after a fault until the cluster is healthy. It also "+
		"limits the time for the undo of the fault. If your nodes need several minutes to boot, set --heal to a longer time: a fault on a fenced "+
		"node can only be undone when the node has booted.")
	flags.DurationVar(&o.maxDuplicateAddress, "max-duplicate", 5*time.Second, "The longest `TIME` for which two nodes are allowed to reply to "+
		"ARP requests for the floating IP. A longer time is a violation.")
	o.addUndoFileOption(flags)
}

// addUndoFileOption defines --undo-file.
func (o *options) addUndoFileOption(flags *pflag.FlagSet) {
	flags.StringVar(&o.undoFile, "undo-file", "", "The `FILE` in which chaos saves how to undo the injected fault. Only one run at a time can use "+
		"the same undo file. Without this option, it is "+rootUndoFile+" for root, and ~/"+userUndoFile+" for other users.")
}

const (
	defaultHeal   = 4 * time.Minute // of --heal
	defaultWindow = "30d"           // of --window
	rootUndoFile  = "/var/lib/holdfast-chaos/undo.json"
	userUndoFile  = ".local/state/holdfast-chaos/undo.json" // in the home directory
)

// addResultOptions defines the options for the report, and for the objective with which it compares the availability.
func (o *options) addResultOptions(flags *pflag.FlagSet) {
	flags.StringVar(&o.outDir, "out", "", "Write the results to this `DIRECTORY`, see FILES in chaos(8).")
	flags.StringVar(&o.objective, "objective", "", "The required `AVAILABILITY` of the cluster, for example 99.95%.")
	flags.StringVar(&o.window, "window", "", "The `PERIOD` for which the availability is required. For example, an availability of "+
		"99.95% in 30 days allows interruptions of 21m36s in total. The default is "+defaultWindow+", or for watch the time of the measurement if that is shorter.")
}

// undoPath returns the path of --undo-file. The default is in a directory that only this user can write to, because
// chaos undo executes the commands in the file. Without a home directory, it is in the working directory.
func (o *options) undoPath() string {
	if o.undoFile != "" {
		return o.undoFile
	}
	if os.Geteuid() == 0 {
		return rootUndoFile
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "undo.json"
	}
	return filepath.Join(home, userUndoFile)
}

// terms parses --objective and --window, and adds --max-interruption. All of them are optional.
func (o *options) terms() (sla.Terms, error) {
	terms := sla.Terms{MaxInterruption: o.maxInterruption}
	if o.objective == "" {
		if o.window != "" {
			return terms, cli.Usagef("--window %s needs --objective: give the required availability, like 99.95%%", o.window)
		}
		return terms, nil
	}
	var err error
	if terms.Objective, err = slo.ParseObjective(o.objective); err != nil {
		return terms, cli.Usagef("--objective: %w", err)
	}
	if terms.Window, err = slo.ParseWindow(cmp.Or(o.window, defaultWindow)); err != nil {
		return terms, cli.Usagef("--window: %w", err)
	}
	return terms, nil
}

// checkCampaign checks the options of addFaultOptions and addResultOptions. If faults are named, it also checks the names,
// and sets o.campaign.catalogue to all known faults.
func (o *options) checkCampaign() error {
	if _, err := o.terms(); err != nil {
		return err
	}
	if len(o.faults) > 0 {
		if err := o.checkNamedFaults(); err != nil {
			return err
		}
	}
	c := o.campaign
	needsTarget := len(o.faults) > 0 || c.target != ""
	switch {
	case c.repeat < 1:
		return cli.Usagef("--repeat is %d: give 1 or more", c.repeat)
	case c.continueRun && o.outDir == "":
		return cli.Usagef("--continue needs --out: give the directory of the interrupted run")
	case needsTarget && o.noVerify:
		return cli.Usagef("--no-verify does not work with --target")
	case c.repeat > 1 && o.noVerify:
		return cli.Usagef("--no-verify does not work with --repeat %d: a node may still be down when the next fault is injected", c.repeat)
	case needsTarget && c.target == "":
		return cli.Usagef("--target is missing: give lab or ssh")
	case c.target == "ssh" && c.inventory == "":
		return cli.Usagef("--inventory is missing: give the file described in chaos(8), section INVENTORY")
	}
	for name, d := range map[string]time.Duration{"direct": o.direct, "sample": o.sample, "arp": o.arp, "heal": o.heal, "max-duplicate": o.maxDuplicateAddress} {
		if d < time.Millisecond {
			return cli.Usagef("--%s is %v: give a duration of 1ms or more", name, d)
		}
	}
	return nil
}

// checkNamedFaults reads the catalogue, and checks that the named faults exist and that the other options work with them.
func (o *options) checkNamedFaults() error {
	if err := o.campaign.readCatalogue(); err != nil {
		return err
	}
	if _, err := fault.Find(o.campaign.catalogue, o.faults); err != nil {
		return cli.Usagef("%w", err)
	}
	switch {
	case len(o.command) > 0:
		return cli.Usagef("the fault %q does not work with a command: give either names of faults, or -- and a command", o.faults[0])
	case o.duration > 0:
		return cli.Usagef("--duration is only for a run without a fault: for a fault, use --before, --after and --limit")
	case len(o.nodes) < 3:
		return cli.Usagef("--node was given %d times: faults need at least three nodes", len(o.nodes))
	}
	return nil
}

// readCatalogue sets c.catalogue to the built-in faults and those of --catalogue. It returns an
// error if two have the same name.
func (c *campaignOptions) readCatalogue() error {
	c.catalogue = fault.Catalogue()
	if c.catalogueFile == "" {
		return nil
	}
	file, err := os.Open(c.catalogueFile)
	if err != nil {
		return cli.Usagef("--catalogue: %w", err)
	}
	defer file.Close()
	own, err := fault.Parse(file)
	if err != nil {
		return cli.Usagef("--catalogue %s: %w", c.catalogueFile, err)
	}
	for _, f := range own {
		if slices.Contains(fault.Names(c.catalogue), f.Name) {
			return cli.Usagef("--catalogue %s: the fault %q exists already; use another name", c.catalogueFile, f.Name)
		}
		c.catalogue = append(c.catalogue, f)
	}
	return nil
}

// newTarget returns the target and the settings with which chaos undo can open it again. --target
// must be given.
func (o *options) newTarget() (target.Target, target.Injected, error) {
	injected := target.Injected{Target: o.campaign.target}
	// The paths are absolute, because chaos undo may run in another directory.
	if injected.Target == "lab" {
		labctl := strings.Fields(o.campaign.labctl)
		if len(labctl) == 0 {
			return target.Target{}, injected, cli.Usagef("--labctl is empty: give the path of labctl")
		}
		if path, err := filepath.Abs(labctl[0]); err == nil && strings.Contains(labctl[0], "/") {
			labctl[0] = path
		}
		injected.Labctl = labctl
	} else {
		path, err := filepath.Abs(o.campaign.inventory)
		if err != nil {
			return target.Target{}, injected, cli.Usagef("--inventory: %w", err)
		}
		injected.Inventory = path
	}
	t, err := openTarget(injected, nodeNames(o.nodes))
	return t, injected, err
}

// openTarget returns the target that an undo file describes. For ssh it reads the inventory, which
// must have a login for each of the nodes; it does not connect.
func openTarget(i target.Injected, nodes []string) (target.Target, error) {
	if i.Target == "lab" {
		return target.Lab(i.Labctl...), nil
	}
	file, err := os.Open(i.Inventory)
	if err != nil {
		return target.Target{}, cli.Usagef("--inventory: %w", err)
	}
	defer file.Close()
	inv, err := target.ParseInventory(file, nodes)
	if err != nil {
		return target.Target{}, cli.Usagef("--inventory %s: %w", i.Inventory, err)
	}
	return target.SSH(inv), nil
}
