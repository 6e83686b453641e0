package change

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// BackUpCommand is the hidden command with which a node lets the others start their backup unit.
const BackUpCommand = "start-backup"

// prepareBackups writes the settings and the password of holdfast-backup.
func (t Task) prepareBackups() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		files, conflict := plan.BackupFiles(t.Settings, o)
		plans := []step.Plan{refuse(conflict)}
		for _, f := range files {
			plans = append(plans,
				step.If(!o.Exists(path.Dir(f.Path)), step.Quiet("mkdir", "-p", path.Dir(f.Path))),
				copyToOld(o, f.Path),
				step.One(step.Step{Write: &step.Write{Path: f.Path, Text: f.Text, IsPrivate: true}, IsChange: true, Message: f.Path + " written"}))
		}
		return step.Sequence(plans...)
	})
}

// StartBackupUnit is the part of a node in the first backup.
func StartBackupUnit() step.Plan {
	return step.Quiet("systemctl", "start", "--no-block", state.BackupUnit)
}

// firstBackup creates the store of the settings, and waits for a proven backup of this cluster in it. It does nothing if
// there is one, and all nodes have read it.
//
// All nodes start the unit of their timer. So the backup spares the node with the floating IP, outlasts this program, and
// shows that each node can use the store.
func (t Task) firstBackup() step.Plan {
	return step.If(t.Backup.Store != "", step.Decide(func(o *state.Observation) step.Plan {
		if refusal := t.requireStore(o, "The cluster runs without backups"); refusal != nil {
			return refusal
		}
		if _, isDone := t.readFirstBackup(o); isDone {
			return nil
		} else if t.DryRun {
			return step.One(step.Step{IsChange: true, Message: "# create the backup store if it is new, and start " + state.BackupUnit + " on every node"})
		}
		return step.Sequence(t.requireBackupSettings(o), step.Decide(t.createStore), t.runBackupUnits(),
			// The nodes that had nothing to do have ended before the proof, and would report no backup for some minutes.
			t.runBackupUnits(),
			step.Decide(func(o *state.Observation) step.Plan {
				id, isDone := t.readFirstBackup(o)
				return step.Sequence(
					step.If(!isDone, step.Failf("the cluster is set up, but not all nodes report a proven backup; see journalctl -u holdfast-backup on each node, and repeat this command")),
					step.Sayf("backup %s is proven; keep the settings and the password of the store outside of the cluster, because no backup can be read without them", id))
			}))
	}))
}

// readFirstBackup returns the newest proven backup of this cluster, and whether there is one and all nodes report one.
func (t Task) readFirstBackup(o *state.Observation) (id string, isDone bool) {
	server, err := o.Server()
	if err != nil {
		return "", false
	}
	backups, _ := o.StoredBackups() // createStore has the error
	for _, b := range backups {
		if b.IsProven && b.Cluster == server.UUID {
			id = b.ID
		}
	}
	return id, id != "" && len(t.backupNodes(o, func(r *state.BackupRun) bool { return r == nil || r.Status.Newest == "" })) == 0
}

// backupNodes returns the nodes for whose report a condition is true. That of a node without an answer is nil.
func (t Task) backupNodes(o *state.Observation, condition func(*state.BackupRun) bool) []string {
	return where(t.Names(), func(node string) bool { return condition(o.Reports(state.BackupProgress)[node].BackupRun) })
}

func (t Task) requireBackupSettings(o *state.Observation) step.Plan {
	files, conflict := plan.BackupFiles(t.Settings, o)
	nodes := t.backupNodes(o, func(r *state.BackupRun) bool { return r != nil && !r.IsConfigured })
	return step.Sequence(refuse(conflict),
		step.If(len(files) > 0, step.Failf("%s does not match the settings; run holdfast-cluster prepare on every node, and repeat this command", state.BackupSettingsFile)),
		step.If(len(nodes) > 0, step.Failf("%s cannot make backups; install the package holdfast-backup there, run holdfast-cluster prepare there, and repeat this command", list(nodes))))
}

func (t Task) createStore(o *state.Observation) step.Plan {
	backups, failure := o.StoredBackups()
	if failure != "" && len(t.backupNodes(o, func(r *state.BackupRun) bool { return r != nil && r.Status.Newest != "" })) > 0 {
		// It may be a file system that is not mounted, and a new store below it would hide that.
		return step.Failf("the nodes have had a backup store, so no other one is created: %s", failure)
	}
	if failure != "" { // restic never replaces a store, so this only fails for one with another password
		return step.Change("backup store created", "holdfast-backup", "init").
			WithRemedy("Before that: %s\nThe cluster runs without backups. Correct the store or the settings that begin with BACKUP_, run holdfast-cluster prepare on every node, and repeat this command.", failure)
	}
	server, _ := o.Server() // then no backup is its own
	isOwn := func(b state.StoredBackup) bool { return b.Cluster == server.UUID }
	return step.If(len(backups) > 0 && !slices.ContainsFunc(backups, isOwn), step.One(step.Step{
		Warning: `the store has backups of another cluster, which stay; to restore one, see "All nodes are lost" in backups.md. If that cluster still runs, give this one a store of its own`,
	}))
}

// runBackupUnits starts the unit on all nodes, and waits for its end. The wait has no limit while a unit runs.
func (t Task) runBackupUnits() step.Plan {
	running := func(o *state.Observation) []string {
		return t.backupNodes(o, func(r *state.BackupRun) bool { return r != nil && r.IsRunning })
	}
	attempt := step.Decide(func(o *state.Observation) step.Plan {
		silent := t.backupNodes(o, func(r *state.BackupRun) bool { return r == nil })
		return step.Sequence(
			step.Wait(reasonIf(len(running(o)) > 0, "holdfast-backup runs on "+list(running(o))+"; journalctl -u holdfast-backup there shows its progress")),
			step.Wait(reasonIf(len(silent) > 0, list(silent)+" does not report its backups")),
			each(t.backupNodes(o, func(r *state.BackupRun) bool { return r != nil && r.HasFailed }), func(node string) step.Plan {
				status := o.Reports(state.BackupProgress)[node].BackupRun.Status
				return step.Failf("the cluster is set up, but holdfast-backup has failed on %s: %s. Every node must reach the same store, with the same password. See journalctl -u holdfast-backup there, and repeat this command",
					node, cmp.Or(status.Problem, strings.Join(status.Alarms, "; "), "it has reported no reason"))
			}))
	})
	return step.Sequence(StartBackupUnit(), step.Change("", "holdfast-cluster", BackUpCommand),
		step.Retry(attempt, time.Minute, func(o *state.Observation) bool { return len(running(o)) > 0 }, func(reason string) step.Plan {
			return step.Failf("the cluster is set up, but %s; it needs %s and this version of holdfast-cluster. Then repeat this command", reason, state.Service)
		}))
}
