package change

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/system/pacemaker"
)

// withoutQuestions returns a command of apt or dpkg for a run without a terminal. needrestart would restart services
// while their packages are still being installed.
func withoutQuestions(args ...string) []string {
	return append([]string{"env", "DEBIAN_FRONTEND=noninteractive", "NEEDRESTART_SUSPEND=yes"}, args...)
}

// aptIsBusy is apt's error while another run, such as that of apt-daily.service, has its lists or its cache.
// DPkg::Lock::Timeout only waits for the locks of dpkg.
const aptIsBusy = "Could not get lock"

// install runs apt-get. It does not replace configuration files that were edited.
func install(message string, args ...string) step.Plan {
	apt := withoutQuestions("apt-get", "--yes", "--quiet", "-o", "Dpkg::Options::=--force-confold", "-o", "DPkg::Lock::Timeout=300")
	return step.Change(message, append(apt, args...)...).Unlimited().WhenFree(aptIsBusy)
}

func updateLists() step.Plan {
	return step.One(step.Step{Command: state.Command{Args: []string{"apt-get", "--quiet", "--error-on=any", "update"}}, Message: "package lists updated", Busy: aptIsBusy})
}

func needsUpgrade(o *state.Observation) bool {
	return o.IsHalfInstalled() || len(o.Updates().Pending) > 0 || o.NeedsReboot() || o.UsesOldLibraries()
}

// hasStoppedPacemaker reports whether an interrupted upgrade has left Pacemaker stopped: dpkg stops it while it upgrades
// it, and the upgrade stops it to replace old libraries.
func (t Task) hasStoppedPacemaker(o *state.Observation) bool {
	turn := o.SavedCIB().Turn()
	return !o.Unit(state.Pacemaker).IsActive() && (o.IsHalfInstalled() || turn.Node == t.Node && turn.Change == "upgrade")
}

// Upgrade upgrades the packages of this node.
func (t Task) Upgrade() step.Plan {
	return step.Sequence(
		step.Decide(func(o *state.Observation) step.Plan {
			return step.If(t.hasStoppedPacemaker(o), t.finishInstallation(), t.awaitJoined())
		}),
		t.requireMember(), t.requireNoOtherRequest(), updateLists(),
		step.Decide(func(o *state.Observation) step.Plan {
			if failure := o.Updates().Failure; failure != "" && !o.IsHalfInstalled() && !t.DryRun { // the upgrade repairs that
				return refuse(failure)
			}
			// The other nodes could reject a server that keeps an old version.
			held := strings.Fields(o.Output("apt-mark", "showhold").Stdout)
			kept := where(o.Updates().Kept, func(name string) bool { return !slices.Contains(held, name) })
			return step.If(len(kept) > 0, step.Failf("apt cannot upgrade %s; to see the reason, run: apt-get --simulate install %[1]s. To keep the old version on every node, run there: apt-mark hold %[1]s", list(kept)))
		}),
		t.roll(func(o *state.Observation, _ state.Cluster) bool { return needsUpgrade(o) }, t.installUpdates()),
		t.unlessDry(t.decide(func(o *state.Observation, c state.Cluster) step.Plan {
			kept := o.Updates().Kept
			return step.Sequence(
				// The release upgrade compares the versions of the nodes.
				step.If(c.Permanent(t.Node, nodestate.Packages) != o.VersionsText(), setAttribute(t.Node, nodestate.Packages, o.VersionsText())),
				step.Sayf("%s is up to date%s", t.Node, reasonIf(len(kept) > 0, ", except for packages on hold: "+list(kept))))
		})))
}

func (t Task) installUpdates() step.Plan {
	return step.Sequence(
		t.unlessDry(t.finishInstallation()),
		install("packages upgraded", "--with-new-pkgs", "upgrade"),
		disableServerUnit(),
		step.Decide(func(o *state.Observation) step.Plan {
			if o.NeedsReboot() {
				return t.unlessDry(t.decide(t.reboot))
			}
			return step.If(o.UsesOldLibraries(),
				step.Change("Pacemaker and Corosync stopped", "pcs", "cluster", "stop"),
				step.Change("Pacemaker and Corosync started with the new libraries", "pcs", "cluster", "start"))
		}),
		t.awaitJoined(),
	).WithRemedy("%s stays in standby. Solve the problem, and run holdfast-cluster upgrade on this node again.", t.Node)
}

// reboot ends only with the program. After the boot, the request starts the upgrade again.
func (t Task) reboot(o *state.Observation, c state.Cluster) step.Plan {
	// With a wrong clock, a kernel can count as new after every boot. So a node reboots by itself only once in a turn.
	boot := nodestate.FormatEpoch(o.BootTime())
	hasRebooted := cmp.Or(c.Property(nodestate.TurnBoot, ""), boot) != boot
	message := t.Node + " must be rebooted to use the new packages"
	switch {
	case t.Request == "":
		return step.Sequence(t.requireSpareVote(), step.Failf("%s; after the reboot, run holdfast-cluster upgrade on %s again, which ends the standby", message, t.Node))
	case t.Reboot && hasRebooted:
		return step.Failf("%s still has a kernel or a package that needs a reboot, although it was rebooted; check its clock, reboot it, and repeat this command", t.Node)
	case t.Reboot:
		return step.Sequence(t.requireSpareVote(), step.Quiet(pacemaker.Turn.Set(nodestate.TurnBoot, boot)...), step.Change(t.Node+" reboots", "systemctl", "reboot", "--no-block"),
			retry(readyLimit, "the reboot", step.Wait(t.Node+" shuts down")))
	}
	return retry(turnLimit, "the reboot", step.Sequence(t.requireSpareVote(), step.Wait(message+"; reboot it now, and the upgrade goes on by itself")))
}

func (t Task) finishInstallation() step.Plan {
	return step.Sequence(
		step.Decide(func(o *state.Observation) step.Plan { return step.If(needsUpgrade(o), t.requireSpareVote()) }),
		t.completePackages(),
		step.Decide(func(o *state.Observation) step.Plan {
			return step.If(!o.Unit(state.Pacemaker).IsActive(), step.Change("Pacemaker started", "pcs", "cluster", "start"))
		}))
}

// requireSpareVote ends the action if another node is lost, because an upgrade restarts Corosync.
func (t Task) requireSpareVote() step.Plan {
	return step.Decide(func(o *state.Observation) step.Plan {
		return step.If(!o.HasSpareVote(), step.Failf("without %s, the other nodes would lose quorum, so %[1]s is not upgraded or rebooted now. First bring the missing nodes back, and then run holdfast-cluster upgrade on %[1]s again. If %[1]s is in standby, let it serve clients until then; run: pcs node unstandby %[1]s", t.Node))
	})
}

// completePackages finishes an installation that was interrupted. A power cut can leave a package that is unpacked only
// in part. dpkg cannot configure it, and apt does not install it again while others lack their dependencies. So dpkg
// first unpacks it again, without its dependencies.
func (t Task) completePackages() step.Plan {
	unpack := step.Decide(func(o *state.Observation) step.Plan {
		args := append(withoutQuestions("dpkg", "--auto-deconfigure", "--force-depends", "--unpack"), o.Glob(t.Work+"/*.deb")...)
		return step.Change("damaged packages unpacked again", args...).Unlimited()
	})
	repair := step.Sequence(
		step.Try(withoutQuestions("dpkg", "--force-confold", "--configure", "--pending")...).Unlimited(),
		step.Decide(func(o *state.Observation) step.Plan {
			damaged := state.Submatches(`^reinstreq (\S+)`, o.Output("dpkg-query", "--show", `--showformat=${db:Status-Eflag} ${binary:Package}\n`).Stdout)
			return step.If(len(damaged) > 0,
				step.Change("damaged packages downloaded again: "+list(damaged), append([]string{"apt-get", "--quiet", "download"}, damaged...)...).In(t.Work), unpack)
		}),
		install("interrupted installation finished", "--fix-broken", "install"))
	return step.Decide(func(o *state.Observation) step.Plan { return step.If(o.IsHalfInstalled(), repair) })
}
