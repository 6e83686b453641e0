package alter

import (
	"cmp"
	"slices"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
)

// action is what the holder does for a job, before it stores the job.
type action int

const (
	store  action = iota // nothing else
	admit                // check the privileges of its owner, and read its table
	pin                  // keep the server from dropping the index of a foreign key
	finish               // send its last statement
	drop                 // drop the indexes that are left
	end                  // remove what else it has created
	remove               // delete its row
)

// step is an action, with the job as it is afterwards.
type step struct {
	action    action
	job       schemachange.Job
	leftovers []sqltext.TableName
}

// situation is all that the holder decides by.
type situation struct {
	Round
	cluster string // Galera's UUID
	// hasWaitedForAppliers: one applier has been ordered for long enough. A node that does not follow must not hold up a migration.
	hasWaitedForAppliers bool
}

const interrupted = 1317 // ER_QUERY_INTERRUPTED

// decide returns the order for all nodes, and a step for each job. One job works at a time.
func (s situation) decide(jobs []schemachange.Job) (order schemachange.Order, steps []step) {
	for _, j := range jobs {
		// A restore brings back the job of that time. It may be the very change that the operator wants to be rid of.
		j.IsExpired = j.IsExpired || cmp.Or(j.Details.Cluster, s.cluster) != s.cluster
		next := step{job: j}
		switch {
		case j.IsExpired && !isWorkingOn(j, j.Table):
			next.action = remove
		case j.State == schemachange.Requested:
			next.action = admit
		case j.State == schemachange.Ended:
		case j.Kind != schemachange.Prepare && order.Job.ID == "":
			isOneApplier := order.IsOneApplier
			order, next = s.advance(j)
			order.IsOneApplier = order.IsOneApplier || isOneApplier
		case j.Kind != schemachange.Prepare,
			j.State == schemachange.Working && slices.ContainsFunc(jobs, func(o schemachange.Job) bool { return isWorkingOn(o, j.Table) }):
			next.job.Progress = "waiting for another schema change"
		default:
			if order.IsOneApplier = true; s.hasOneApplier() {
				next.job.State, next.job.Progress = schemachange.Ready, ""
			}
		}
		steps = append(steps, next)
	}
	return order, steps
}

// isWorkingOn reports whether a job may have created something for a table.
func isWorkingOn(j schemachange.Job, table sqltext.TableName) bool {
	return j.Table == table && j.Kind != schemachange.Prepare && j.State != schemachange.Requested && j.State != schemachange.Ended
}

// hasOneApplier leaves out the holder, whose appliers have no work, and so never notice their limit.
func (s situation) hasOneApplier() bool {
	return s.hasWaitedForAppliers || s.find(func(name string, m Member) bool {
		return name != s.Holder && m.IsSynced && m.Part.Appliers != 1
	}) == ""
}

// advance decides for the job whose turn it is.
func (s situation) advance(j schemachange.Job) (schemachange.Order, step) {
	isCurrent := func(m Member) bool { return m.Part.Job == j.ID && m.Part.State == j.State }
	silent := s.find(func(_ string, m Member) bool { return !isCurrent(m) })
	busy := s.find(func(_ string, m Member) bool { return m.Part.Activity != "" })
	failed := s.find(func(_ string, m Member) bool { return isCurrent(m) && m.Part.Failure.Number != 0 })
	unbuilt := s.find(func(name string, m Member) bool { return !m.Part.IsBuilt && (j.IsLocal() || name == s.Holder) })

	// The replicated DDL of a job comes at its end, and can come at its beginning.
	isBuilding := j.IsLocal() && !j.Details.MayReplaceKey && (unbuilt != "" || silent != "")
	isBetweenDDL := j.State == schemachange.Working && (isBuilding || s.Members[s.Holder].Part.IsCopying)
	order := schemachange.Order{Job: j, IsOneApplier: j.Details.HasRelations && !isBetweenDDL}
	next := step{job: j}
	enter := func(state schemachange.State, failure schemachange.Failure) {
		next.job.State, next.job.Failure, next.job.Progress = state, failure, ""
	}
	switch {
	case j.IsExpired && j.State == schemachange.Ready && j.IsOwned: // only the nodes can tell whether its last statement has run
		enter(schemachange.Cleaning, schemachange.Failure{})
	case j.IsExpired && j.State != schemachange.Cleaning:
		enter(schemachange.Cleaning, schemachange.Failure{Number: interrupted, Text: "the change was aborted"})
	case failed != "" && j.State == schemachange.Working:
		enter(schemachange.Cleaning, s.Members[failed].Part.Failure)
	case j.State == schemachange.Ready:
		if !j.IsOwned && busy == "" && (!order.IsOneApplier || s.hasOneApplier()) {
			next.action = finish
		}
	case busy != "":
		next.job.Progress = busy + " " + s.Members[busy].Part.Activity
		if isCurrent(s.Members[busy]) && j.State == schemachange.Working && s.whyNoBuild(j, busy) == "" {
			order.Builder = busy
		}
	case silent != "":
		if s.Members[silent].Part.Job != j.ID {
			next.job.Progress = "waiting for holdfast-cluster.service and the server on " + silent
		}
	case order.IsOneApplier && !s.hasOneApplier():
	case j.State == schemachange.Cleaning:
		for _, m := range s.Members {
			next.leftovers = append(next.leftovers, m.Part.Leftovers...)
		}
		if next.action = drop; len(next.leftovers) == 0 {
			next.action, next.job.State, next.job.Progress = end, schemachange.Ended, ""
		}
	case unbuilt == "":
		enter(schemachange.Ready, schemachange.Failure{})
	case j.Details.MayReplaceKey:
		next.action = pin
	default:
		if reason := cmp.Or(s.whyNoBuild(j, unbuilt), s.whyNoStart()); reason != "" {
			next.job.Progress = "waiting: " + reason
			break
		}
		// A copy begins by dropping the last one. So the row must first show that no former holder can still declare that one ready.
		if next.job.Progress = unbuilt + " begins"; j.IsLocal() || next.job.Progress == j.Progress {
			order.Builder = unbuilt
		}
	}
	return order, next
}

// whyNoBuild returns why a node must not build, or go on building; or "". Except on the holder, a build applies no writes. So
// more than half of all nodes must store them, and one of those can take the floating IP over.
func (s situation) whyNoBuild(j schemachange.Job, node string) string {
	others := 0
	for name, m := range s.Members {
		if name != node && m.IsStaying {
			others++
		}
	}
	switch {
	case !s.Members[node].IsStaying:
		return node + " is joining or leaving"
	case node == s.Holder:
		return ""
	case !j.IsLocal():
		return node + " has lost the floating IP"
	case 2*others <= s.Count:
		return "too few other nodes are in the cluster to do without " + node
	}
	return ""
}

// whyNoStart returns what delays a build, but does not end one; or "".
func (s situation) whyNoStart() string {
	if node := s.find(func(_ string, m Member) bool { return !m.IsSynced }); node != "" {
		return "the server of " + node + " is not synced"
	}
	if node := s.find(func(_ string, m Member) bool { return m.Part.Obstacle != "" }); node != "" {
		return s.Members[node].Part.Obstacle + " on " + node
	}
	return ""
}
