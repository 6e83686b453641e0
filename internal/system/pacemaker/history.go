package pacemaker

import (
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

// IsExhausted reports whether its failcount keeps a resource off a node.
func (h history) IsExhausted(resource, node string) bool {
	for _, n := range h.NodeHistories {
		for _, r := range n.Resources {
			if id, _, _ := strings.Cut(r.ID, ":"); n.Node == node && id == resource && ParseScore(r.Threshold) > 0 && ParseScore(r.FailCount) >= ParseScore(r.Threshold) {
				return true
			}
		}
	}
	return false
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
