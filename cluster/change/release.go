package change

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// The only supported upgrade of Debian.
const (
	oldRelease = "bookworm"
	// NewRelease is Debian 13.
	NewRelease    = "trixie"
	releaseAction = "upgrade --release " + NewRelease
)

// release upgrades a node from Debian 12 to Debian 13. No file records the progress. It follows from the package
// sources, from the installed release, and from pacemaker.service, which is masked while packages are missing.
type release struct {
	Task
	upgrading           string   // the node that has the turn of this upgrade
	upgraded, remaining []string // the other nodes that have begun the upgrade, and those that have not
}

// readRelease uses the saved CIB if Pacemaker does not answer. No node can finish while this one is out of service.
func (t Task) readRelease(o *state.Observation) release {
	t.Action = releaseAction
	c, err := o.Cluster()
	if err != nil {
		c.CIB = o.SavedCIB()
	}
	r := release{Task: t, upgrading: reasonIf(c.Turn().Change == releaseAction, c.Turn().Node)}
	r.upgraded = where(t.Names(t.Node), func(node string) bool { return node == r.upgrading || t.hasFinished(o.Now(), c.CIB, node) })
	r.remaining = t.Names(append([]string{t.Node}, r.upgraded...)...)
	return r
}

// MustBeUpgraded returns a message if this node still has Debian 12, although another one gets or has Debian 13; or "".
func (t Task) MustBeUpgraded(o *state.Observation) string {
	if o.Debian() != oldRelease {
		return ""
	}
	upgraded := t.readRelease(o).upgraded
	return reasonIf(len(upgraded) > 0, fmt.Sprintf("%s has Debian 12, but the upgrade to Debian 13 has begun on %s, so %[1]s may not be able to rejoin if its server or Pacemaker stops; run on %[1]s: holdfast-cluster %[3]s",
		t.Node, list(upgraded), releaseAction))
}

// requireSameRelease ends a change that would restart the server of a node that must be upgraded.
func (t Task) requireSameRelease() step.Plan {
	return step.If(t.Action != releaseAction, step.Decide(func(o *state.Observation) step.Plan { return refuse(t.MustBeUpgraded(o)) }))
}

func isMasked(o *state.Observation) bool { return o.Unit(state.Pacemaker).FileState == "masked" }

// lacksPackages reports whether packages of the new release are missing.
func lacksPackages(o *state.Observation) bool { return o.Debian() == oldRelease || isMasked(o) }

// hasOldTables reports whether the server runs with the tables of MariaDB 10.11, which lack this column. The result of
// the query is NULL if the account may not see the table.
func hasOldTables(o *state.Observation) bool {
	rows, _ := o.Query("SELECT SUM(COLUMN_NAME = 'Show_create_routine_priv') FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME = 'db'", time.Minute)
	return len(rows) == 1 && rows[0][0] == "0"
}

// UpgradeRelease upgrades this node to Debian 13.
func (t Task) UpgradeRelease() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		if installed := o.Debian(); installed != oldRelease && installed != NewRelease {
			return step.Failf("holdfast-cluster can only upgrade Debian 12 (%s), but this machine has the release %s", oldRelease, installed)
		}
		begin := func(o *state.Observation, c state.Cluster) step.Plan {
			r := t.readRelease(o)
			return step.Sequence(r.unlessDry(r.recoverNode(o, c)), r.requireMember(), r.requireNoOtherRequest(), r.decide(r.upgrade))
		}
		// Without an answer, a node that serves would count as out of service, and be upgraded without a turn or a backup.
		if o.Unit(state.Pacemaker).IsActive() {
			return t.decide(begin)
		}
		c, _ := o.Cluster() // it has no nodes
		return begin(o, c)
	})
}

// recoverNode upgrades a node that is out of service, without a turn.
//
// The others can reject a node that has failed with Debian 12: Pacemaker of Debian 13 does not accept an older version
// as soon as one of its nodes is the DC, and a server of MariaDB 10.11 cannot receive its missing writes from one of
// 11.8. So the remedy is the upgrade. It requires no backup, because nothing else can bring this node back.
func (r release) recoverNode(o *state.Observation, c state.Cluster) step.Plan {
	isRunning, isOld := o.Unit(state.Pacemaker).IsActive(), o.Debian() == oldRelease
	switch {
	case !isRunning && (r.upgrading == r.Node || isMasked(o) || !isOld): // it has stopped halfway
		return r.install(false)
	case !isOld || len(r.upgraded) == 0 || r.upgrading == r.Node || c.IsPromoted(r.Node):
		return nil
	}
	if err := o.GreetWriter(r.Settings); err != nil {
		return step.If(!isRunning, step.Failf("Pacemaker does not run on %s, and no server answers on %s. If the service is down, start the nodes with Debian 12 first, because those with Debian 13 reject them otherwise: run pcs cluster stop --force on %s, then pcs cluster start on %s, and then pcs cluster start on %[3]s",
			r.Node, r.Entrance(), list(r.upgraded), list(append([]string{r.Node}, r.remaining...))))
	}
	return step.Sequence(r.download(), r.install(false))
}

func (r release) upgrade(o *state.Observation, c state.Cluster) step.Plan {
	hadOldTables := hasOldTables(o) // a stopped server cannot be asked again
	isNeeded := func(o *state.Observation, _ state.Cluster) bool { return hadOldTables || lacksPackages(o) }
	advice := r.Node + " has Debian 13; upgrade the other nodes soon, because a node with Debian 12 that fails may not be able to rejoin"
	if len(r.remaining) == 0 {
		advice = "all nodes have Debian 13; now make a full backup, because the earlier ones were made with MariaDB 10.11; holdfast-backup makes one with: holdfast-backup run --now --here"
	}
	return step.Sequence(
		step.If(!isNeeded(o, c) && !c.IsInStandby(r.Node), r.await(r.promoteLimit(), "the server of "+r.Node+" to join the cluster",
			func(_ *state.Observation, c state.Cluster) string { return c.NotPromoted(r.Node) })),
		r.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			hasTurn := c.Turn().Node == r.Node
			if !isNeeded(o, c) && !hasTurn && len(r.upgraded) == 0 && !r.hasFinished(o.Now(), c.CIB, r.Node) {
				// With a server of another release, this machine was installed with Debian 13, and is the first one.
				if _, different := r.compareReleases(o); len(different) == 0 {
					return step.Sayf("every node has Debian 13")
				}
			}
			return step.Sequence(
				step.If(o.Debian() == oldRelease && !hasTurn && !r.DryRun, r.decide(r.requireService), step.Decide(r.requireBackup), r.download()),
				r.roll(isNeeded, r.install(hadOldTables)),
				r.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
					return step.If(hasOldTables(o), step.Failf("%s was out of service for too long, so its server has received all data, with the tables of MariaDB 10.11; run holdfast-cluster %s on %[1]s again, which upgrades the tables", r.Node, r.Action))
				}), step.Sayf("%s", advice)))
		}))
}

// oldSources returns the files with package sources of the old release in a directory.
func oldSources(o *state.Observation, directory string) []string {
	return strings.FieldsFunc(o.Output("grep", "-RlswF", "--include=*.list", "--include=*.sources", "--", oldRelease, directory).Stdout, func(r rune) bool { return r == '\n' })
}

func renameRelease(files []string) []string {
	return append([]string{"sed", "--in-place", "--follow-symlinks", `s/\b` + oldRelease + `\b/` + NewRelease + `/g`}, files...)
}

// install installs the new release while Pacemaker is stopped and cannot start, also after a power cut: it could fail
// with half of its libraries, and then its node would be fenced.
func (r release) install(hasOldTables bool) step.Plan {
	stop := step.Change("Pacemaker and Corosync stopped", "pcs", "cluster", "stop").Unlimited().
		WithRemedy("Do not use --force: without %s, the cluster would stop. Bring the other nodes back, and run holdfast-cluster %s on %[1]s again.", r.Node, r.Action)
	packages := step.Sequence(
		step.Change("Pacemaker and Corosync cannot start until all packages are installed", "systemctl", "mask", state.Pacemaker, "corosync.service"),
		disableServerUnit(), r.awaitStopped(), step.Decide(changeSources), r.completePackages(), updateLists(),
		r.unlessDry(step.Sayf("installing Debian 13, which takes some minutes; to follow it, run: tail -f /var/log/apt/term.log")),
		// Debian's release notes recommend two steps.
		install("packages upgraded, except those that need new packages", "--without-new-pkgs", "upgrade"),
		install("Debian 13 installed", "full-upgrade"),
		r.requirePackages(), // after an interruption, apt may have removed packages to solve conflicts
		disableServerUnit(), step.Decide(upgradeTables),
		step.Change("Pacemaker and Corosync can start again", "systemctl", "unmask", state.Pacemaker, "corosync.service"),
	).WithRemedy("The server of %s stays stopped. Solve the problem, and run holdfast-cluster %s on this node again.", r.Node, r.Action)
	return step.Sequence(
		step.Decide(func(o *state.Observation) step.Plan {
			isRunning := o.Unit(state.Pacemaker).IsActive() || o.Unit("corosync.service").IsActive()
			return step.If(hasOldTables || lacksPackages(o), step.If(isRunning, stop), packages)
		}),
		r.unlessDry(step.Decide(func(o *state.Observation) step.Plan {
			if o.NeedsReboot() || o.IsNewerThanBoot(state.OSReleaseFile) {
				return step.Failf("%s must be rebooted to use Debian 13; after the reboot, run holdfast-cluster %s on %[1]s again, so that the node serves again", r.Node, r.Action)
			}
			return step.If(!o.Unit(state.Pacemaker).IsActive(), step.Change("Pacemaker and Corosync started", "pcs", "cluster", "start"))
		})),
		r.awaitJoined())
}

// changeSources first starts the old server once more without the cluster, and ends it in order, as Debian's release
// notes require. Later, the old server may not start any more, because apt has replaced its libraries.
func changeSources(o *state.Observation) step.Plan {
	files := oldSources(o, "/etc/apt")
	server := slices.Concat([]string{"env", "HOME=/nonexistent", "mariadbd"}, o.ServerArguments(),
		[]string{"--user=mysql", "--wsrep-recover", "--innodb-fast-shutdown=1", "--disable-log-error"})
	return step.If(len(files) > 0,
		step.Change("the old server has recovered its data, and has ended in order", server...).Unlimited(),
		step.Change("the package sources have Debian 13", renameRelease(files)...))
}

// upgradeTables runs mariadb-upgrade while the server is outside of the cluster. On a member it could wait for a
// replicated GRANT, which stops the writes of all nodes.
func upgradeTables(o *state.Observation) step.Plan {
	const unit, socket = "holdfast-tables.service", "--socket=/run/holdfast-tables/socket"
	stop := step.Quiet("systemctl", "stop", unit)
	start := slices.Concat(strings.Fields(`systemd-run --quiet --collect --unit=`+unit+` --service-type=notify --property=User=mysql
			--property=RuntimeDirectory=holdfast-tables --property=RuntimeDirectoryMode=0700
			--property=TimeoutStartSec=infinity --property=TimeoutStopSec=infinity mariadbd`),
		o.ServerArguments(),
		strings.Fields("--wsrep-on=OFF --wsrep-provider=none --skip-log-bin --skip-slave-start --event-scheduler=OFF --skip-networking --skip-grant-tables "+socket))
	return step.Sequence(
		step.If(!o.Unit(unit).IsDown(), stop),
		step.Quiet(start...).WithRemedy("To see why the server of MariaDB 11.8 does not start, run: journalctl -u %s.", unit),
		// --force: an SST with rsync replaces the tables, but not the file in datadir with the version of the last upgrade.
		// Without --force, mariadb-upgrade would then do nothing.
		step.Change("the tables of the server have the format of MariaDB 11.8", "mariadb-upgrade", "--no-defaults", "--force", socket),
		stop).Unlimited()
}
