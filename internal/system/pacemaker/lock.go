package pacemaker

import (
	"encoding/xml"
	"fmt"
	"strings"

	"holdfast/cib"
	"holdfast/internal/rules/nodestate"
)

// Lock is a set of cluster properties that names the node that has created it. Pacemaker refuses to create an element
// whose ID exists, so only one node can have the lock. The methods return command lines, because a dry run prints them.
//
// The two locks exclude each other: a program looks for the other lock before it claims its own, and again afterwards.
// So at least one of two programs yields. Only a CIB that was read shows that a lock is free.
type Lock string

// The locks.
const (
	Turn       Lock = nodestate.TurnSet   // of holdfast-cluster
	BackupLock Lock = nodestate.BackupSet // of holdfast-backup
)

// Holder returns the node that has the lock, or "".
func (l Lock) Holder(s cib.State) string { return s.Property(string(l), "") }

// Claim returns the command that gives the lock to a node. It fails if a node has the lock.
func (l Lock) Claim(node string, more ...nodestate.Pair) []string {
	return CreateProperties(string(l), append([]nodestate.Pair{{ID: string(l) + "-node", Name: string(l), Value: node}}, more...))
}

// Set returns the command that stores a value until the lock is released.
func (l Lock) Set(name, value string) []string {
	return []string{"crm_attribute", "--type", "crm_config", "--set-name", string(l), "--name", name, "--update", value}
}

// Release returns the command that deletes the lock if the node still has it: another node may have taken it over.
func (l Lock) Release(node string) []string { return DeleteProperties(string(l), string(l), node) }

// CreateProperties returns the command that creates a set of cluster properties. It fails if the set exists.
func CreateProperties(set string, pairs []nodestate.Pair) []string {
	return []string{"cibadmin", "--create", "--scope", "crm_config", "--xml-text", `<cluster_property_set id="` + set + `">` + formatPairs(pairs...) + `</cluster_property_set>`}
}

// ModifyProperty returns the command that changes a cluster property. It fails if no element has the ID of the pair.
func ModifyProperty(pair nodestate.Pair) []string {
	return []string{"cibadmin", "--modify", "--scope", "crm_config", "--xml-text", formatPairs(pair)}
}

// DeleteProperties returns the command that deletes a set of cluster properties if one of them has a value.
func DeleteProperties(set, name, value string) []string {
	return []string{"cibadmin", "--delete", "--xpath", fmt.Sprintf("//cluster_property_set[@id='%s'][nvpair[@name='%s']/@value='%s']", set, name, value)}
}

func formatPairs(pairs ...nodestate.Pair) string {
	var text strings.Builder
	for _, p := range pairs {
		fmt.Fprintf(&text, `<nvpair id="%s" name="%s" value="`, p.ID, p.Name)
		_ = xml.EscapeText(&text, []byte(p.Value)) // writing to a Builder cannot fail
		text.WriteString(`"/>`)
	}
	return text.String()
}
