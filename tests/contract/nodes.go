package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

//go:embed ocft/galera
var galeraConfig string //nolint:gochecknoglobals // go:embed needs a variable

const (
	agentDirectory = "/usr/lib/ocf/resource.d/"
	ocftConfigs    = "/usr/share/resource-agents/ocft/configs/"
	ownConfigs     = "/var/tmp/ocft" // in the node
	toolTimeout    = 20 * time.Minute
)

// runner runs the tools on the nodes of the lab.
type runner struct {
	lab      *lab.Lab
	provider string
	logs     string
	progress io.Writer
}

// runAll runs all checks, on three nodes at once, because ocft waits for seconds at each call of an
// agent. The results are in the order of the report.
func runAll(ctx context.Context, b runner) ([]check, error) {
	var database, addresses, more []check
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() (err error) { database, err = b.runDatabaseChecks(ctx); return err })
	group.Go(func() (err error) {
		addresses, err = b.runAddressChecks(ctx, "db2", true, "IPaddr2", "IPaddr2v6")
		return err
	})
	group.Go(func() (err error) { more, err = b.runAddressChecks(ctx, "db3", false, "IPaddr2v4"); return err })
	err := group.Wait()
	return append(append(database, addresses...), more...), err
}

// runDatabaseChecks prepares the database's node and runs the checks of galera.
func (b runner) runDatabaseChecks(ctx context.Context) ([]check, error) {
	if err := testbed.AddDatabase(ctx, b.lab); err != nil {
		return nil, err
	}
	node := testbed.Database
	tester, err := b.runTester(ctx, node, "galera", "galera",
		[]string{"OCF_RESKEY_CRM_meta_promotable=true", "OCF_RESKEY_CRM_meta_on_node=" + node, "OCF_RESKEY_crm_feature_set=3.16.1"},
		"wsrep_cluster_address=gcomm://"+node)
	if err != nil {
		return nil, err
	}
	cases, err := b.runOcft(ctx, node, "galera", galeraConfig, "galera")
	return []check{tester, {name: "ocft galera", cases: cases, ownCases: true}}, err
}

// runAddressChecks adds interfaces to a node and runs these ocft configurations for IPaddr2. It
// returns one check for each configuration, with all its cases. With tester, it first runs
// ocf-tester. Call it only once for a node, because the interfaces stay.
func (b runner) runAddressChecks(ctx context.Context, node string, tester bool, suites ...string) ([]check, error) {
	if err := testbed.AddInterfaces(ctx, b.lab, node); err != nil {
		return nil, err
	}
	var checks []check
	if tester {
		testers, err := b.runAddressTesters(ctx, node)
		if err != nil {
			return nil, err
		}
		checks = testers
	}
	for _, suite := range suites {
		config, err := b.lab.Exec(ctx, node, "cat", ocftConfigs+suite)
		if err != nil {
			return nil, fmt.Errorf("read ocft's own cases: %w", err)
		}
		cases, err := b.runOcft(ctx, node, suite, config, "IPaddr2")
		if err != nil {
			return nil, err
		}
		checks = append(checks, check{name: "ocft " + suite, cases: cases})
	}
	return checks, nil
}

// runAddressTesters runs ocf-tester for an IPv4 and an IPv6 address. Meanwhile, the node has addresses
// in the same networks.
func (b runner) runAddressTesters(ctx context.Context, node string) ([]check, error) {
	if err := testbed.AddAddresses(ctx, b.lab, node); err != nil {
		return nil, err
	}
	v4, err := b.runTester(ctx, node, "IPaddr2", "IPaddr2 IPv4", nil, "ip=192.168.144.2", "cidr_netmask=24", "nic=eth0")
	if err != nil {
		return nil, err
	}
	v6, err := b.runTester(ctx, node, "IPaddr2", "IPaddr2 IPv6", nil, "ip=2001:db8:1234::2", "cidr_netmask=64", "nic=eth0")
	if err != nil {
		return nil, err
	}
	return []check{v4, v6}, testbed.RemoveAddresses(ctx, b.lab, node)
}

// runTester runs ocf-tester with an agent. name is the name in the report. If ocf-tester fails or
// does not end within toolTimeout, that is a result and not an error.
func (b runner) runTester(ctx context.Context, node, agent, name string, env []string, params ...string) (check, error) {
	args := append([]string{"env"}, env...)
	args = append(args, "ocf-tester", "-v", "-n", "tester")
	for _, p := range params {
		args = append(args, "-o", p)
	}
	out, err := b.runTool(ctx, node, "ocf-tester "+name, append(args, agentDirectory+b.provider+"/"+agent)...)
	c := check{name: "ocf-tester " + name}
	if exit := (*lab.ExecError)(nil); errors.As(err, &exit) {
		c.failed, err = testerFailures(out), nil
	}
	return c, err
}

// testerFailures returns the failures in the output of ocf-tester, in one line.
func testerFailures(out string) string {
	var said []string
	for line := range strings.Lines(out) {
		if text, ok := strings.CutPrefix(line, "* rc="); ok {
			said = append(said, "rc="+strings.TrimSpace(text))
		}
	}
	if len(said) == 0 {
		return "unknown reason; see the log"
	}
	return strings.Join(said, "; ")
}

// runOcft runs one ocft configuration with an agent and returns its cases with their results. A
// failed case is no error, and neither is a timeout of "ocft test": the case that was running then
// counts as failed.
func (b runner) runOcft(ctx context.Context, node, suite, config, agent string) ([]ocftCase, error) {
	file := ownConfigs + "/" + suite
	put := `mkdir -p "$(dirname "$1")" && cat > "$1"`
	if _, err := b.lab.ExecInput(ctx, node, strings.NewReader(setAgent(config, b.provider, agent)), "sh", "-c", put, "sh", file); err != nil {
		return nil, fmt.Errorf("write ocft's configuration on %s: %w", node, err)
	}
	made, err := b.runTool(ctx, node, "ocft make "+suite, "ocft", "make", "-d", ownConfigs, suite)
	if err != nil {
		return nil, err
	}
	cases := parseCases(suite, made)
	if len(cases) == 0 {
		return nil, fmt.Errorf("ocft found no cases in %s:\n%s", suite, made)
	}
	out, err := b.runTool(ctx, node, "ocft test "+suite, "ocft", "test", "-v", suite)
	if exit := (*lab.ExecError)(nil); errors.As(err, &exit) {
		err = nil // its cases say what failed
	}
	return addResults(cases, out), err
}

// runTool runs a tool on a node and returns its standard output and error in one text. It also
// writes them to a log file, whose name comes from name.
func (b runner) runTool(ctx context.Context, node, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	beginTime := time.Now()
	fmt.Fprintf(b.progress, "%s: %s ...\n", node, name)
	out, err := b.lab.Exec(ctx, node, append([]string{"sh", "-c", `exec "$@" 2>&1`, "sh"}, args...)...)
	fmt.Fprintf(b.progress, "%s: %s: %.0f s\n", node, name, time.Since(beginTime).Seconds())
	file := filepath.Join(b.logs, strings.ReplaceAll(name, " ", "-")+".log")
	return out, errors.Join(err, os.WriteFile(file, []byte(out), 0o644))
}
