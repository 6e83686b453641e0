package crm

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"strings"

	"github.com/beevik/etree"
)

// Triggers returns a text for each fact in the CIB to which Pacemaker reacts with a failover or a move. If a later result
// has a new text, Pacemaker has aborted its transition, and waits for the actions that still run. The facts of the
// resource on node do not count, because its own action changes them. It runs no tool.
func (c *Cluster) Triggers(ctx context.Context, node, resource string) ([]string, error) {
	root, err := readCIB(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the CIB: %w", err)
	}
	return findTriggers(root, node, resource), nil
}

func findTriggers(root *etree.Element, node, resource string) []string {
	configuration := fnv.New64a()
	for _, path := range []string{"crm_config", "resources", "constraints", "nodes//nvpair[@name='standby']"} {
		for _, e := range root.FindElements("./configuration/" + path) {
			writeElement(configuration, e)
		}
	}
	triggers := []string{fmt.Sprintf("configuration %x", configuration.Sum64())}
	for _, state := range root.FindElements("./status/node_state") {
		if !isSet(state, "crmd") || !isSet(state, "in_ccm") {
			triggers = append(triggers, state.SelectAttrValue("uname", "")+" is offline")
		}
	}
	for name, attributes := range transientAttributes(root) {
		for attribute, value := range attributes {
			isOwn := name == node && (!strings.HasPrefix(attribute, "fail-count-") || strings.HasPrefix(attribute, "fail-count-"+resource+"#"))
			if !isOwn && (strings.HasPrefix(attribute, "fail-count-") || attribute == resource+"-unfit" || attribute == PromotionScoreAttribute(resource)) {
				triggers = append(triggers, name+" "+attribute+"="+value)
			}
		}
	}
	return triggers
}

// writeElement writes the values in an element and below it.
func writeElement(w io.Writer, e *etree.Element) {
	for _, a := range e.Attr {
		fmt.Fprint(w, a.Key, "=", a.Value, " ")
	}
	for _, child := range e.ChildElements() {
		writeElement(w, child)
	}
}
