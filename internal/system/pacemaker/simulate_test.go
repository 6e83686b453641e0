package pacemaker

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
)

// recordedSimulation stands for crm_simulate with a sample, in which db3 has the floating IP and fails.
func recordedSimulation(t *testing.T, sample string) func(string, ...string) (string, error) {
	const cib = "<cib>db3 has failed</cib>"
	return func(input string, args ...string) (string, error) {
		hasFailure, isXML := slices.Contains(args, "--node-fail=db3"), slices.Contains(args, "--output-as=xml")
		switch {
		case hasFailure && isXML:
			sample = "simulation-3.0.0-node-fail.xml"
		case hasFailure:
			return cib, nil
		case input != cib:
			t.Errorf("%s has the input %q, want the CIB with the failure", args, input)
		}
		out, err := os.ReadFile("testdata/" + sample)
		return string(out), err
	}
}

func TestSimulate(t *testing.T) {
	for _, sample := range []string{"simulation-2.1.5.xml", "simulation-3.0.0.xml"} {
		s, err := SimulateWith("db3", recordedSimulation(t, sample))
		if err != nil {
			t.Fatalf("%s: %v", sample, err)
		}
		if active := s.Active("vip"); len(active) != 1 || active[0].Node != "db2" || s.IsUnmanaged("vip") {
			t.Errorf("%s: vip would run as %+v, want it managed on db2", sample, active)
		}
	}
}

func TestSimulationWithoutResult(t *testing.T) {
	_, err := SimulateWith("db3", recordedSimulation(t, "simulation-3.0.0-node-fail.xml"))
	if err == nil || !strings.Contains(err.Error(), "no revised_cluster_status") {
		t.Errorf("an output that ends early has the error %v", err)
	}
	failure := errors.New("not connected")
	if _, err := SimulateWith("db3", func(string, ...string) (string, error) { return "", failure }); !errors.Is(err, failure) {
		t.Errorf("a failed crm_simulate has the error %v", err)
	}
}
