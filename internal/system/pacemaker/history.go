package pacemaker

import (
	"slices"
	"strconv"
	"strings"
)

// history has the failcounts and the fencings in the output of crm_mon.
type history struct {
	NodeHistories []struct {
		Node      string `xml:"name,attr"`
		Resources []struct {
			ID        string `xml:"id,attr"`
			FailCount string `xml:"fail-count,attr"`
			Threshold string `xml:"migration-threshold,attr"`
		} `xml:"resource_history"`
	} `xml:"node_history>node"`
	Fencings []struct {
		Target    string `xml:"target,attr"`
		Status    string `xml:"status,attr"`
		Completed string `xml:"completed,attr"` // "" while it is pending
	} `xml:"fence_history>fence_event"`
}

// ParseScore returns the value of a score or a failcount. Like Pacemaker, it reads any other text as 0.
func ParseScore(text string) int {
	n, _ := strconv.Atoi(strings.Replace(text, "INFINITY", strconv.Itoa(-minusInfinity), 1))
	return n
}

// FailCount counts the failures of a resource on a node that have not expired.
type FailCount struct {
	Resource, Node string
	Count          string // a number, or INFINITY
	IsExhausted    bool   // it keeps the resource off the node
}

// FailCounts returns those that are not 0.
func (h history) FailCounts() (all []FailCount) {
	for _, n := range h.NodeHistories {
		for _, r := range n.Resources {
			if count, limit := ParseScore(r.FailCount), ParseScore(r.Threshold); count > 0 {
				id, _, _ := strings.Cut(r.ID, ":")
				all = append(all, FailCount{Resource: id, Node: n.Node, Count: r.FailCount, IsExhausted: limit > 0 && count >= limit})
			}
		}
	}
	return all
}

// IsExhausted reports whether its failcount keeps a resource off a node.
func (h history) IsExhausted(resource, node string) bool {
	return slices.ContainsFunc(h.FailCounts(), func(f FailCount) bool { return f.Resource == resource && f.Node == node && f.IsExhausted })
}

// HasFailedFencing reports whether the last finished attempt to fence a node has failed.
func (h history) HasFailedFencing(node string) (hasFailed bool) {
	last := ""
	for _, f := range h.Fencings {
		if f.Target == node && f.Completed > last { // the times begin with the year
			last, hasFailed = f.Completed, f.Status == "failed"
		}
	}
	return hasFailed
}

// unescapeReasons undoes the second escaping that crm_mon gives the reasons.
func unescapeReasons(failures []Failure) []Failure {
	for i, f := range failures {
		failures[i].Reason = strings.NewReplacer("&apos;", "'", "&quot;", `"`, "&lt;", "<", "&gt;", ">", "&amp;", "&").Replace(f.Reason)
	}
	return failures
}
