package alter

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/internal/base/sqltext"
	"holdfast/internal/rules/schemachange"
)

// scene is a healthy cluster with the holder db1, whose nodes have all seen one job.
type scene struct {
	situation
	jobs []schemachange.Job
}

func newScene(state schemachange.State) *scene {
	s := &scene{Count: 3, Holder: "db1", Members: map[string]Member{}, cluster: "uuid"}
	s.jobs = []schemachange.Job{{
		ID: "1", Kind: schemachange.AddIndexes, Table: sqltext.TableName{Database: "shop", Table: "orders"}, State: state,
		Details: schemachange.Details{Cluster: "uuid"},
	}}
	s.set("db1 db2 db3", func(m *Member) {
		m.IsStaying, m.IsSynced, m.Part = true, true, schemachange.Part{Job: "1", State: state}
	})
	return s
}

func (s *scene) set(nodes string, change func(*Member)) {
	for node := range strings.FieldsSeq(nodes) {
		m := s.Members[node]
		change(&m)
		s.Members[node] = m
	}
}

func (s *scene) add(kind schemachange.Kind, table string) {
	j := s.jobs[0]
	j.ID, j.Kind, j.Table.Table, j.State = "2", kind, table, schemachange.Working
	s.jobs = append(s.jobs, j)
}

// summary has the order, and the action and the state of the last job.
func (s *scene) summary() string {
	order, steps := s.decide(s.jobs)
	last := steps[len(steps)-1]
	text := fmt.Sprint([]string{"", "admit", "pin", "finish", "drop", "end", "remove"}[last.action], " ", last.job.State)
	if order.Builder != "" {
		text += " on " + order.Builder
	}
	if order.IsOneApplier {
		text += " one-applier"
	}
	if last.job.Failure.Number != 0 {
		text += fmt.Sprint(" error ", last.job.Failure.Number)
	}
	return strings.TrimSpace(text)
}

func TestDecide(t *testing.T) {
	const working, ready, cleaning = schemachange.Working, schemachange.Ready, schemachange.Cleaning
	built := func(m *Member) { m.Part.IsBuilt = true }
	building := func(m *Member) { m.IsSynced, m.Part.Activity = false, "builds" }
	full := func(m *Member) { m.Part.Failure.Number = diskFull }
	for name, c := range map[string]struct {
		state  schemachange.State
		change func(*scene)
		want   string
	}{
		"a request is checked first":            {schemachange.Requested, func(*scene) {}, "admit requested"},
		"the holder is not first":               {working, func(*scene) {}, "working on db2"},
		"the holder is last":                    {working, func(s *scene) { s.set("db2 db3", built) }, "working on db1"},
		"all have built":                        {working, func(s *scene) { s.set("db1 db2 db3", built) }, "ready"},
		"a node has not looked at its disk yet": {working, func(s *scene) { s.set("db3", func(m *Member) { m.Part.Job = "" }) }, "working"},
		"a backup delays a build":               {working, func(s *scene) { s.set("db3", func(m *Member) { m.Part.Obstacle = "backup" }) }, "working"},
		"a donor delays a build":                {working, func(s *scene) { s.set("db3", func(m *Member) { m.IsSynced = false }) }, "working"},
		"a donor ends no build": {working, func(s *scene) {
			s.set("db2", building)
			s.set("db3", func(m *Member) { m.IsSynced = false })
		}, "working on db2"},
		"a lost node ends a build":   {working, func(s *scene) { s.set("db2", building); delete(s.Members, "db3") }, "working"},
		"but not that of the holder": {working, func(s *scene) { s.set("db1", building); delete(s.Members, "db3") }, "working on db1"},
		"five nodes can spare two": {working, func(s *scene) {
			s.Count, s.Members["db4"] = 5, s.Members["db3"]
			s.set("db2", building)
		}, "working on db2"},
		"standby ends a build":             {working, func(s *scene) { s.set("db2", func(m *Member) { building(m); m.IsStaying = false }) }, "working"},
		"a node that is away builds later": {working, func(s *scene) { s.set("db1 db2", built); delete(s.Members, "db3") }, "ready"},
		"a full disk undoes the job":       {working, func(s *scene) { s.set("db2", building); s.set("db3", full) }, "cleaning error 1114"},
		"an abort undoes the job":          {working, func(s *scene) { s.jobs[0].IsExpired = true }, "cleaning error 1317"},
		"a restore undoes the job":         {ready, func(s *scene) { s.cluster = "new" }, "cleaning error 1317"},
		"a report from before the last statement does not count": {cleaning, func(s *scene) {
			s.set("db2", func(m *Member) { m.Part.State, m.Part.Leftovers = ready, []sqltext.TableName{s.jobs[0].Table} })
		}, "cleaning"},
		"the service finishes a job of root": {ready, func(*scene) {}, "finish ready"},
		"a client finishes its own":          {ready, func(s *scene) { s.jobs[0].IsOwned = true }, "ready"},
		"and releases it":                    {ready, func(s *scene) { s.jobs[0].IsOwned, s.jobs[0].IsExpired = true, true }, "cleaning"},
		"leftovers are dropped": {cleaning, func(s *scene) {
			s.set("db3", func(m *Member) { m.Part.Leftovers = []sqltext.TableName{s.jobs[0].Table} })
		}, "drop cleaning"},
		"a build that still runs delays the end": {cleaning, func(s *scene) { s.set("db2", building) }, "cleaning"},
		"the end":                                {cleaning, func(*scene) {}, "end ended"},
		"a released result is removed":           {schemachange.Ended, func(s *scene) { s.jobs[0].IsExpired = true }, "remove ended"},
		"foreign keys do not slow down a build":  {working, func(s *scene) { s.jobs[0].Details.HasRelations = true }, "working on db2"},
		"the last statement waits for one applier": {working, func(s *scene) {
			s.jobs[0].Details.HasRelations = true
			s.set("db1 db2 db3", built)
		}, "working one-applier"},
		"a copy is announced in the row first": {working, func(s *scene) { s.jobs[0].Kind = schemachange.CopyTable }, "working"},
		"only the holder copies":               {working, func(s *scene) { s.jobs[0].Kind, s.jobs[0].Progress = schemachange.CopyTable, "db1 begins" }, "working on db1"},
		"no copy is swapped in while one runs": {ready, func(s *scene) { s.jobs[0].Kind = schemachange.CopyTable; s.set("db2", building) }, "ready"},
		"the index of a foreign key is pinned before any build": {working, func(s *scene) {
			s.jobs[0].Details.HasRelations, s.jobs[0].Details.MayReplaceKey, s.hasWaitedForAppliers = true, true, true
		}, "pin working one-applier"},
		"a copy ends with a move":            {working, func(s *scene) { s.jobs[0].Kind = schemachange.CopyTable; s.set("db2", building) }, "working"},
		"a second job waits":                 {working, func(s *scene) { s.set("db1 db2 db3", built); s.add(schemachange.Rebuild, "items") }, "working"},
		"DDL waits for the job of its table": {working, func(s *scene) { s.add(schemachange.Prepare, "orders") }, "working on db2"},
		"and for no other": {working, func(s *scene) {
			s.add(schemachange.Prepare, "items")
			s.set("db2 db3", func(m *Member) { m.Part.Appliers = 1 })
		}, "ready on db2 one-applier"},
	} {
		s := newScene(c.state)
		if c.change(s); s.summary() != c.want {
			t.Errorf("%s: got %q, want %q", name, s.summary(), c.want)
		}
	}
}

// TestLateReports: a busy machine does not end a build, but a service that stays silent does.
func TestLateReports(t *testing.T) {
	begin := time.Now()
	order := schemachange.Pulse{Order: &schemachange.Order{Builder: "db2"}}
	first := Round{Time: begin, Count: 3, Holder: "db1", Members: map[string]Member{"db1": {Reported: begin, Pulse: order}}}
	for _, late := range []Round{{}, {Count: 3, Holder: "db1", Members: map[string]Member{"db1": {}}}} {
		for r, age := first, time.Second; age < 2*patience; age += time.Second {
			late.Time = begin.Add(age)
			if r = late.after(r); (r.order() != nil) != (age < patience) {
				t.Errorf("after %v, the order is %v", age, r.order())
			}
		}
	}
}
