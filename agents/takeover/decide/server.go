package decide

import (
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/rules/wsrep"
)

// State is the state of the server of this node.
type State string

// The states.
const (
	Unknown    State = ""            // no server reports its views, or its name is not unique
	Primary    State = "primary"     // a member of the primary component
	NonPrimary State = "non-primary" // also while it receives the writes that it has missed
	Ended      State = "ended"       // for one decision; then Unknown
)

// Server is what the views of a server have shown.
type Server struct {
	State   State
	Name    string   // its wsrep_node_name; "" before its first primary view
	Members []string // the names in its last primary view
	UUIDs   []string // of these members, sorted
	// Exclusions counts the primary views that the other servers formed without this one, after it had been a member.
	Exclusions int
}

// WithView returns the server after a view. args are the arguments of wsrep_notify_cmd. A server that rejoins first
// reports the primary views that it has missed, with the index -1.
func (s Server) WithView(args []string) Server {
	var members, uuids []string
	for member := range strings.SplitSeq(wsrep.NotifyOption(args, "--members"), ",") {
		uuid, rest, _ := strings.Cut(member, "/") // UUID/NAME/ADDRESS
		name, _, _ := strings.Cut(rest, "/")
		members, uuids = append(members, name), append(uuids, uuid)
	}
	index, err := strconv.Atoi(wsrep.NotifyOption(args, "--index"))
	isMember := err == nil && index >= 0 && index < len(members)
	switch {
	case wsrep.NotifyOption(args, "--primary") != "yes":
		s.State = NonPrimary
	case isMember && slices.Contains(slices.Delete(slices.Clone(members), index, index+1), members[index]):
		s.State, s.Name = Unknown, "" // the other nodes could not see its exclusion
	case isMember:
		s.State, s.Name, s.Members, s.UUIDs = Primary, members[index], members, slices.Sorted(slices.Values(uuids))
	default:
		s.State = NonPrimary
		if s.Name != "" {
			s.Exclusions++
		}
	}
	return s
}

// IsLate reports whether the last primary view that the server has reported differs from Galera's present one, which has
// these UUIDs. A server reports a view only after it has applied all earlier writes.
func (s Server) IsLate(uuids []string) bool {
	return !slices.Equal(s.UUIDs, slices.Sorted(slices.Values(uuids)))
}
