package pacemaker

import (
	"errors"
	"regexp"
	"strings"
)

// These functions return command lines, for programs that run them in their own way, or print them in a dry run.

// QueryCIB returns the command that prints the CIB.
func QueryCIB() []string { return []string{"cibadmin", "--query"} }

// QueryStatus returns the command that prints the whole status, for [ParseStatus].
func QueryStatus() []string { return []string{"crm_mon", "--one-shot", "--output-as=xml"} }

// AwaitIdle returns the command that fails unless Pacemaker has finished its actions within five seconds.
func AwaitIdle() []string { return []string{"crm_resource", "--wait", "--timeout=5s"} }

// SetAttribute returns the command that sets a permanent attribute of a node.
func SetAttribute(node, name, value string) []string {
	return []string{"crm_attribute", "--node", node, "--name", name, "--update", value}
}

// DeleteAttribute returns the command that deletes a permanent attribute of a node.
func DeleteAttribute(node, name string) []string {
	return []string{"crm_attribute", "--node", node, "--name", name, "--delete"}
}

// SetMetaAttribute returns the command that sets a meta-attribute of a resource.
func SetMetaAttribute(resource, name, value string) []string {
	return []string{"crm_resource", "--resource", resource, "--meta", "--set-parameter", name, "--parameter-value", value}
}

// CleanUp returns the command that deletes the failures of a resource on a node.
func CleanUp(resource, node string) []string {
	return []string{"crm_resource", "--cleanup", "--resource", resource, "--node", node}
}

// Restart returns the command that restarts a clone on a node. The tool bans the node until the instance has stopped, and the
// lifetime ends that ban if the tool is killed.
func Restart(clone, node string) []string {
	return []string{"crm_resource", "--restart", "--resource", clone, "--node", node, "--lifetime", "PT2M", "--timeout", "24h"}
}

// ListNodes returns the command that prints the nodes in the memory of the controller, for [ParseNodes].
func ListNodes() []string { return []string{"crm_node", "--list"} }

// ParseNodes returns the names in the output of [ListNodes].
func ParseNodes(output string) (names []string) {
	for _, m := range regexp.MustCompile(`(?m)^\d+ (\S+)`).FindAllStringSubmatch(output, -1) {
		names = append(names, m[1])
	}
	return names
}

// RemoveNode returns the command that deletes a node from the CIB and from the memory of the daemons.
//
// Pacemaker 2.1.5 loses the request if crm_node closes the connection before the controller has read it. With the
// lowest priority, crm_node is nearly always slower, also on a busy machine.
func RemoveNode(node string) []string {
	return []string{"chrt", "--idle", "0", "crm_node", "--force", "--remove", node}
}

// SimulateFile returns the command that prints the transition for the CIB in a file, for [HasRestart].
func SimulateFile(path string) []string {
	return []string{"crm_simulate", "--simulate", "--xml-file", path, "--output-as=xml"}
}

// HasRestart reports whether the output of [SimulateFile] restarts an instance of a resource.
func HasRestart(output, resource string) (bool, error) {
	if !strings.Contains(output, "<cluster_status") {
		return false, errors.New("crm_simulate failed")
	}
	return regexp.MustCompile(`<rsc_action action="restart" resource="` + regexp.QuoteMeta(resource) + `[:"]`).MatchString(output), nil
}
