package pacemaker

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Simulate returns the resources as Pacemaker would run them after the failure of a node, or without a failure if
// node is "". It changes nothing in the cluster.
func (*Cluster) Simulate(ctx context.Context, node string) (*Status, error) {
	return SimulateWith(node, func(input string, args ...string) (string, error) {
		out, err := runWithInput(ctx, strings.NewReader(input), args[0], args[1:]...)
		return string(out), err
	})
}

// SimulateWith is [Cluster.Simulate] with a function that runs a command line and returns its standard output.
//
// The XML output of Pacemaker 3.0.0 ends after the report of an injected failure. So one run only prints the CIB with the
// failure, and a second one simulates the transition for that CIB.
func SimulateWith(node string, run func(input string, args ...string) (string, error)) (*Status, error) {
	inject := []string{"crm_simulate", "--live-check", "--quiet", "--save-input=/dev/stdout"}
	if node != "" {
		inject = append(inject, "--node-fail="+node)
	}
	cib, err := run("", inject...)
	if err != nil {
		return nil, fmt.Errorf("prepare the CIB for a simulation: %w", err)
	}
	out, err := run(cib, "crm_simulate", "--xml-pipe", "--simulate", "--output-as=xml")
	if err != nil {
		return nil, fmt.Errorf("simulate a transition: %w", err)
	}
	return parseSimulation([]byte(out))
}

// parseSimulation parses the XML output of crm_simulate. The result has only the resources after the transition.
func parseSimulation(data []byte) (*Status, error) {
	var r struct {
		Resources *xmlResources `xml:"revised_cluster_status>resources"`
	}
	if err := xml.Unmarshal(data, &r); err != nil {
		return nil, fmt.Errorf("parse the output of crm_simulate: %w", err)
	}
	if r.Resources == nil {
		return nil, errors.New("the output of crm_simulate has no revised_cluster_status")
	}
	s := &Status{}
	s.addResources(*r.Resources, nil)
	return s, nil
}

// IsUnmanaged reports whether Pacemaker leaves a resource alone, whether it is active or not.
func (s *Status) IsUnmanaged(resource string) bool { return slices.Contains(s.Unmanaged, resource) }
