package change

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
	"holdfast/internal/rules/nodestate"
)

// Absence is the longest time without the server during the upgrade of a node. After that, a donor must still have all
// writes in its cache: servers of different releases cannot use a full state transfer (SST).
const Absence = 30 * time.Minute

// requireService checks what only a running cluster shows.
func (r release) requireService(o *state.Observation, c state.Cluster) step.Plan {
	reason := c.NotRunning(r.Settings, r.Names())
	return step.Sequence(
		requireNoTurn(c, r.Node),
		step.If(len(r.remaining) > 0 && c.HasFloatingIP(r.Node),
			step.Failf("%s has the floating IP, so it must be the last node; first run holdfast-cluster %s on %s", r.Node, r.Action, list(r.remaining))),
		step.If(reason != "", step.Failf("%s cannot be upgraded now, because %s; see pcs status", r.Node, reason)),
		// A node with Debian 12 must not restart any more when another one has Debian 13.
		step.If(len(r.upgraded) == 0, r.decide(r.requireEqualPackages)),
		r.requireCaches(o))
}

// requireEqualPackages makes sure that no node has an older Holdfast, MariaDB, Galera or Pacemaker. Each node has stored
// its versions at the end of holdfast-cluster upgrade.
func (r release) requireEqualPackages(o *state.Observation, c state.Cluster) step.Plan {
	if _, different := r.compareReleases(o); len(different) > 0 {
		return step.Failf("Debian 13 was installed on %s, but not by holdfast-cluster; first run there: holdfast-cluster %s", list(different), r.Action)
	}
	for _, node := range r.remaining {
		if c.Permanent(node, nodestate.Packages) != o.VersionsText() {
			return step.Failf("%s may have older packages than %s; first run: holdfast-cluster upgrade --all", node, r.Node)
		}
	}
	return step.Sequence(refuse(o.Updates().Failure),
		step.If(len(o.Updates().Pending) > 0, step.Failf("updates of Debian 12 are not installed on %s; first run: holdfast-cluster upgrade --all", r.Node)))
}

// requireCaches compares the caches of the other servers, which are the donors, with the writes during the absence: at
// the average rate since the start of this server, or at the present rate if that is higher.
func (r release) requireCaches(first *state.Observation) step.Plan {
	const sample = 10 * time.Second
	before, firstErr := first.Server()
	begin := first.Now()
	compare := step.Decide(func(o *state.Observation) step.Plan {
		after, err := o.Server()
		if err != nil || firstErr != nil {
			return step.Failf(`the server of %s does not let root read its status; to see the reason, run: mariadb --execute="SHOW STATUS"`, r.Node)
		}
		rate := max((after.Written-before.Written)/max(after.Uptime-before.Uptime, 1), after.Written/max(after.Uptime, 1))
		return each(r.Names(r.Node), func(node string) step.Plan { return r.requireCache(o.Reports(state.Health)[node].Server, node, rate) })
	})
	return step.Sequence(retry(time.Minute, "the rate of writes", step.Decide(func(o *state.Observation) step.Plan {
		return step.Wait(reasonIf(o.Now().Sub(begin) < sample, "the rate of writes is being measured"))
	})), compare)
}

func (r release) requireCache(donor *state.Server, node string, rate int64) step.Plan {
	seconds := int64(Absence.Seconds())
	switch {
	case donor == nil:
		return step.Failf("%s does not report the cache of its server; run holdfast-cluster check there, and repeat this command", node)
	case rate*seconds <= donor.CacheSize:
		return nil
	}
	remedy := fmt.Sprintf("on every node, set GCACHE_SIZE=%dM, and run holdfast-cluster prepare; then run: holdfast-cluster restart --all", rate*seconds>>20+1)
	if len(r.upgraded) > 0 {
		remedy = fmt.Sprintf("upgrade %s when the cluster writes at most %d KB/s", r.Node, donor.CacheSize/seconds>>10)
	}
	return step.Failf("the cluster writes %d KB/s, so on %s GCACHE_SIZE=%dM is too small for the writes during the upgrade of a node; %s", rate>>10, node, donor.CacheSize>>20, remedy)
}

// requireBackup runs on each node, because the upgrade of a later node ends the way back.
func (r release) requireBackup(o *state.Observation) step.Plan {
	const alternative = "If you have a new backup of another tool, and have tested its restore, add --other-backup"
	switch {
	case r.HasOtherBackup:
		return nil
	case !o.HasProgram("holdfast-backup"):
		return step.Failf("the upgrade requires a proven backup, but holdfast-backup is not installed on %s; set it up, and make a backup. %s", r.Node, alternative)
	}
	status := o.Run(state.Command{Args: []string{"holdfast-backup", "status"}, Timeout: time.Hour})
	return step.If(!status.OK(), step.Failf("there is no new proven backup; run holdfast-backup run --here. %s. holdfast-backup status reports: %s", alternative, status.Tail(1)))
}

// staging has a copy of the package sources with the new release. The node itself does not use the new release before
// it is in standby.
const staging = "/var/cache/apt/holdfast-release"

func stagedApt(args ...string) []string {
	return append([]string{
		"apt-get", "--quiet", "-o", "DPkg::Lock::Timeout=300", "-o", "Dir::Etc::sourcelist=" + staging + "/sources.list", "-o", "Dir::Etc::sourceparts=" + staging + "/sources.list.d",
		"-o", "Dir::State::lists=" + staging + "/lists", "-o", "Dir::Cache::pkgcache=", "-o", "Dir::Cache::srcpkgcache=",
	}, args...)
}

// download downloads all packages, so that the node is in standby for a shorter time. It changes nothing but apt's
// cache, and ends the action unless the operator has confirmed the upgrade.
func (r release) download() step.Plan {
	clean := step.Quiet("rm", "-rf", staging)
	return step.Sequence(
		clean, step.Quiet("mkdir", "-p", staging+"/lists/partial", staging+"/sources.list.d"), step.Quiet("touch", staging+"/sources.list"),
		step.Decide(func(o *state.Observation) step.Plan {
			files := slices.Concat(o.Glob("/etc/apt/sources.list"), o.Glob("/etc/apt/sources.list.d/*.list"), o.Glob("/etc/apt/sources.list.d/*.sources"))
			return each(files, func(file string) step.Plan {
				return step.Quiet("cp", file, staging+strings.TrimPrefix(file, "/etc/apt"))
			})
		}),
		step.Decide(func(o *state.Observation) step.Plan {
			if files := oldSources(o, staging); len(files) > 0 {
				return step.Quiet(renameRelease(files)...)
			}
			return step.Failf("no package source in /etc/apt has the release %s; if they have stable, write %[1]s instead", oldRelease)
		}),
		step.Sayf("downloading the packages of Debian 13"),
		step.Quiet(stagedApt("--error-on=any", "update")...).WithRemedy("apt cannot read Debian 13 (%s) from all package sources; correct or disable those that do not have it in /etc/apt.", NewRelease),
		step.Decide(r.requireUpgradable),
		step.Quiet(stagedApt("--yes", "--download-only", "full-upgrade")...).Unlimited().WhenFree(aptIsBusy).WithRemedy("The packages of Debian 13 cannot be downloaded."),
		step.Decide(requireSpace), clean,
		step.Sayf("%s", r.wayBack()),
		step.If(!r.Confirmed, step.Failf("nothing is changed yet; to upgrade %s, add --yes", r.Node)))
}

func (r release) requireUpgradable(o *state.Observation) step.Plan {
	simulation := o.Run(state.Command{Args: stagedApt("--simulate", "full-upgrade"), Timeout: 10 * time.Minute})
	if !simulation.OK() {
		return step.Failf("apt cannot upgrade %s to Debian 13: %s", r.Node, simulation.Tail(20))
	}
	for _, name := range []string{"base-files", "mariadb-server", "pacemaker", "corosync"} {
		if !slices.Contains(state.Submatches(`^Inst (\S+) `, simulation.Stdout), name) {
			return step.Failf("apt would not upgrade %s to Debian 13; check apt-mark showhold, and the preferences in /etc/apt", name)
		}
	}
	// Many libraries have another name in Debian 13.
	removed := where(state.Submatches(`^Remv (\S+) `, simulation.Stdout), func(name string) bool { return !strings.HasPrefix(name, "lib") })
	if ours := where(removed, regexp.MustCompile(`^(holdfast|mariadb|galera|pacemaker|corosync|pcs)`).MatchString); len(ours) > 0 {
		return step.Failf("apt would remove %s; another package conflicts with them in Debian 13, so remove that package first", list(ours))
	}
	return step.If(len(removed) > 0, step.Sayf("the upgrade will remove packages that Debian 13 does not have, or that conflict with it: %s", list(removed)))
}

// requireSpace compares the free space with the size that apt-get prints. Python needs more space to compile its modules,
// and /boot gets another kernel.
func requireSpace(o *state.Observation) step.Plan {
	summary := o.Run(state.Command{Args: stagedApt("--assume-no", "--download-only", "full-upgrade"), Timeout: 10 * time.Minute}).Stdout
	megabytes := 0.0
	if m := regexp.MustCompile(`After this operation, ([\d.]+) ([MG])B of additional`).FindStringSubmatch(summary); m != nil {
		megabytes, _ = strconv.ParseFloat(m[1], 64) // only digits
		megabytes *= map[string]float64{"M": 1, "G": 1000}[m[2]]
	}
	needs := map[string]int{"/usr": int(megabytes) + 1000, "/var": 500, "/boot": 300}
	return each([]string{"/usr", "/var", "/boot"}, func(directory string) step.Plan {
		free, err := strconv.Atoi(strings.TrimSpace(o.Output("df", "--output=avail", "--block-size=1MB", directory).Tail(1)))
		return step.If(err == nil && free < needs[directory],
			step.Failf("%s has only %d MB of free space, but the upgrade needs %d MB; delete files there, for example with: apt-get autoremove", directory, free, needs[directory]))
	})
}

// wayBack explains what leads back to Debian 12 after the upgrade of this node. A machine with Debian 12 can only
// receive the data of a server with Debian 12.
func (r release) wayBack() string {
	switch len(r.remaining) {
	case 0:
		return r.Node + " is the last node with Debian 12. After its upgrade, you can return to Debian 12 only by restoring a backup."
	case 1:
		return fmt.Sprintf("After the upgrade of %s, you can return to Debian 12 only by restoring a backup. Upgrade %s next, because it is then the only node with Debian 12.", r.Node, r.remaining[0])
	}
	return fmt.Sprintf("MariaDB 11.8 changes the data of %s. So %[1]s can return to Debian 12 only as a newly installed machine that receives all data from another node, and only while two other nodes have Debian 12.", r.Node)
}
