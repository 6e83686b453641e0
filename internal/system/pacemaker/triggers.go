package pacemaker

import (
	"context"
	"fmt"
	"hash/fnv"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
)

// Triggers returns a text for each fact in the CIB to which Pacemaker reacts with a failover or a move. If a later result
// has a new text, Pacemaker has aborted its transition, and waits for the actions that still run. The facts of the
// resource on node do not count, because its own action changes them. It runs no tool.
func (c *Cluster) Triggers(ctx context.Context, node, resource string) ([]string, error) {
	state, err := readCIB(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the CIB: %w", err)
	}
	return findTriggers(state, node, resource), nil
}

func findTriggers(s cib.State, node, resource string) []string {
	configuration := fnv.New64a()
	fmt.Fprint(configuration, s.Properties, s.Resources, s.Parameters, s.Schedules, s.Settings, s.Relations)
	triggers := []string{fmt.Sprintf("configuration %x", configuration.Sum64())}
	for node, attributes := range s.Permanent() {
		triggers = append(triggers, node+" standby="+attributes["standby"])
	}
	for _, n := range s.NodeStates {
		if !n.Online || !n.Member {
			triggers = append(triggers, n.Name+" is offline")
		}
	}
	for name, attributes := range s.Transient() {
		for attribute, value := range attributes {
			isOwn := name == node && (!strings.HasPrefix(attribute, "fail-count-") || strings.HasPrefix(attribute, "fail-count-"+resource+"#"))
			if !isOwn && (strings.HasPrefix(attribute, "fail-count-") || attribute == nodestate.Name(resource, nodestate.Unfit) || attribute == nodestate.ScoreName(resource)) {
				triggers = append(triggers, name+" "+attribute+"="+value)
			}
		}
	}
	return triggers
}
