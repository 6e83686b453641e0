//go:build lab

package cluster

import (
	"slices"
	"testing"

	"holdfast/tests/suite"
)

// row is a test of make test or make test-all. A routine case gets the cluster that it shares with other
// cases. All other tests get nil.
type row = suite.Row[func(*testing.T, *fixture)]

// table returns all tests. make test-all sorts the scenarios and the routine cases by their recorded duration.
// make test must stay below 25 minutes on two cores.
func table() []row {
	const quick, long = suite.Quick, suite.Long
	rows := []row{
		alone("linters", quick, command("tests/check", "linters")),
		alone("unit-tests", quick, command("tests/check", "unit-tests")),
		alone("packages", quick, command("packaging/build-deb")),

		scenario("promises", quick, testPromises),
		scenario("other-release", quick, testOtherRelease),
		scenario("failover", long, testFailover),
		scenario("mixed-faults", long, testMixedFaults),
		scenario("migrate-old-values", long, testMigrateOldValues),
		scenario("routed", long, testRouted),
		scenario("routed-operations", long, testRoutedOperations),
		scenario("production", long, testProduction),
		scenario("first-application", long, testFirstApplication),
		scenario("proxy-moves", long, testProxyMoves),
		scenario("proxy-moves-old-nodes", long, testProxyMovesOfOldNodes),
		scenario("administration", long, testAdministration),
		scenario("ra-tester", long, func(t *testing.T) { testScenarios(t, startLab(t)) }),
		scenario("crmbridge", long, testCrmbridge),
		scenario("chaos", long, testChaos),
		scenario("backup-parts", long, testBackupParts),
		scenario("interrupted-setup", long, testInterruptedSetup),
		scenario("ipv6", long, testIPv6Cluster),
	}
	for _, c := range routineCases() {
		rows = append(rows, row{Name: c.name, Tier: long, Kind: suite.Routine, Test: func(t *testing.T, f *fixture) { f.runCase(t, c) }})
	}
	return append(rows,
		alone("thorough", suite.ByName, goTest("-tags", "thorough", "./agents/galera", "./crmbridge/incident", "./cluster/change")),
		alone("lab", long, goTest("-tags", "lab", "./tests/lab/...")),
		alone("conformance-deb", long, command("make", "conformance-deb")),
		alone("repository", long, command("make", "repository-test")),
		alone("arm64", long, command("make", "arm64-test")),
		alone("conformance", long, command("make", "conformance")),
		alone("feast", long, command("make", "feast-test")),
		alone("recipes", long, command("make", "recipes-test")),
		alone("s3", long, command("make", "s3-test")),
		alone("load", long, testCrmbridgeUnderLoad),
		alone("false-alarms", long, testNoFalseAlarms),
		alone("killed-servers", long, testKilledServers),
		alone("sysbench", long, testSysbench),
		alone("records", long, testCrmbridgeAgainstChaos),
		alone("clients", long, testClients),
		alone("proxy-clients", long, testProxyClients),
		alone("proxy-drivers", long, command("make", "drivers-test")),
		alone("proxy-faults", long, testProxyFaults),
		alone("routed-faults", long, testRoutedFaults),
		alone("bench-proxy", suite.ByName, testProxyBench),
		alone("bench-routed", suite.ByName, testRoutedBench),
		alone("virtual-machines", suite.ByName, testVirtualMachines),
		alone("size", suite.ByName, testSize),
		alone("schema-size", suite.ByName, testSchemaSize),
		alone("clock", suite.ByName, goTest("-tags", "lab,clock", "-run", "^TestCrmbridgeClockSteps$", "./tests/cluster")),
	)
}

// alone returns the row of a test that needs the whole machine.
func alone(name string, tier suite.Tier, test func(*testing.T)) row {
	return row{Name: name, Tier: tier, Kind: suite.Alone, Test: func(t *testing.T, _ *fixture) { test(t) }}
}

// scenario returns the row of a test that starts its own lab, beside another one.
func scenario(name string, tier suite.Tier, test func(*testing.T)) row {
	r := alone(name, tier, test)
	r.Kind = suite.Scenario
	return r
}

// TestTableNames checks that each name in ONLY has one meaning, and that the essential cases exist.
func TestTableNames(t *testing.T) {
	names := append(suite.Names(table()), string(suite.Alone), string(suite.Scenario), string(suite.Routine))
	for i, name := range names {
		if slices.Contains(names[:i], name) {
			t.Errorf("%s is the name of two tests or kinds; rename one", name)
		}
	}
	if _, err := suite.Select(table(), suite.Quick, essentialCases); err != nil {
		t.Error(err)
	}
}
