package alter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/mariadb"
)

const (
	// stepTime ends the session of a step whose server hangs. Each step can be repeated.
	stepTime = 10 * time.Minute
	// applierWait is how long a statement waits for nodes that still have several appliers.
	applierWait = 8 * time.Second
	// reportTime is how long the reports of the nodes need to show the effect of a statement.
	reportTime = 2 * time.Second
)

// leader carries out the decisions on the holder. It remembers nothing about a job, so any node can go on with it.
type leader struct {
	*Service
	hasOrder        bool
	oneApplierSince time.Time
	nextDrop        time.Time
}

func (l *leader) step(ctx context.Context, r Round) error {
	if _, isMember := r.Members[l.Name]; r.Holder != l.Name || !isMember {
		l.publish(schemachange.Order{})
		return nil
	}
	if !r.HasJobs && !l.hasOrder {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	return l.Server.withSession(ctx, func(conn *mariadb.Conn) error {
		cluster, err := readCluster(ctx, conn)
		if err != nil {
			return err
		}
		jobs, err := readJobs(ctx, conn)
		if err != nil && mariadb.Number(err) != mariadb.NoSuchTable {
			return err
		}
		s := situation{r, cluster, !l.oneApplierSince.IsZero() && time.Since(l.oneApplierSince) > applierWait}
		order, steps := s.decide(jobs)
		l.publish(order)
		var failures []error
		for i, next := range steps {
			if err := l.carryOut(ctx, conn, cluster, jobs[i], next); err != nil {
				failures = append(failures, fmt.Errorf("%s: %w", next.job.Table, err))
			}
		}
		if order.IsOneApplier && !s.hasOneApplier() {
			failures = append(failures, wakeAppliers(ctx, conn, r, jobs[0]))
		}
		return errors.Join(failures...)
	})
}

func (l *leader) publish(order schemachange.Order) {
	if !order.IsOneApplier {
		l.oneApplierSince = time.Time{}
	}
	if order.IsOneApplier && l.oneApplierSince.IsZero() {
		l.oneApplierSince = time.Now()
	}
	order.Job.Details.Definition, order.Job.Progress = "", "" // only the holder needs them
	l.hasOrder = order.Job.ID != "" || order.IsOneApplier
	l.report(func(p *schemachange.Pulse) {
		if p.Order = nil; l.hasOrder {
			p.Order = &order
		}
	})
}

// wakeAppliers makes write-sets, because an applier that is too many ends only after its next one.
func wakeAppliers(ctx context.Context, conn *mariadb.Conn, r Round, j schemachange.Job) error {
	most := 0
	for name, m := range r.Members {
		if name != r.Holder {
			most = max(most, m.Part.Appliers)
		}
	}
	return conn.Exec(ctx, slices.Repeat([]string{j.BeatStatement()}, most)...)
}

// carryOut runs a step for a job that was read as old.
func (l *leader) carryOut(ctx context.Context, conn *mariadb.Conn, cluster string, old schemachange.Job, next step) (err error) {
	j := next.job
	switch next.action {
	case remove:
		return conn.Exec(ctx, j.DeleteStatement())
	case admit:
		j, err = admitJob(queryWith(ctx, conn), j, cluster)
	case pin:
		j.Details.MayReplaceKey = false
		if j.Details.Replaced, err = pinIndexes(ctx, l.Server, conn, j); !isPassing(err) {
			j.State, j.Failure, err = schemachange.Cleaning, newFailure(j, "", err), nil
		}
	case finish:
		if err = finishJob(ctx, conn, j); err == nil || !isPassing(err) {
			j.State, j.Failure, err = schemachange.Cleaning, newFailure(j, "", err), nil
		}
	case drop:
		if time.Now().After(l.nextDrop) {
			err = dropIndexes(ctx, conn, j, next.leftovers...)
			l.nextDrop = time.Now().Add(reportTime)
		}
		if !isPassing(err) { // the comparison of the nodes then reports the index
			j.State, j.Failure, err = schemachange.Ended, schemachange.Failure{Number: unknownError, Text: "an index is left: " + err.Error()}, nil
		}
	case end:
		err = cleanUp(ctx, conn, j)
	case store:
	}
	if err != nil || next.action != pin && j.State == old.State && j.Progress == old.Progress {
		return err
	}
	if j.State == schemachange.Ended && !j.IsOwned && !j.IsExpired {
		err = conn.Exec(ctx, j.ExpireStatement(endedLease))
	}
	if j.State != old.State && j.Kind != schemachange.Prepare {
		l.Say(strings.TrimSuffix(fmt.Sprintf("the schema change of %s is %s: %s", j.Table, j.State, j.Failure.Text), ": "))
	}
	return cmp.Or(err, conn.Exec(ctx, j.UpdateStatement(old)))
}

// newFailure returns what the owner of a job learns of an error, which may be nil. node is "" for an error of all nodes.
func newFailure(j schemachange.Job, node string, err error) schemachange.Failure {
	if err == nil {
		return schemachange.Failure{}
	}
	f := schemachange.Failure{Number: unknownError, Text: err.Error()}
	if refusal, isRefusal := errors.AsType[*mariadb.Error](err); isRefusal {
		f = schemachange.Failure{Number: refusal.Number, Text: refusal.Message}
	}
	for i, name := range slices.Backward(j.WorkIndexes()) {
		f.Text = strings.ReplaceAll(f.Text, name, j.Indexes[i].Name)
	}
	if node != "" && (f.Number == diskFull || f.Number == unknownError) {
		f.Text = "on " + node + ": " + f.Text
	}
	return f
}
