package change

import (
	"fmt"
	"path"
	"strings"

	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// compareReleases returns the other nodes whose servers have the same release of MariaDB as this machine, and those with
// another one. It omits a server that does not answer, or has no account for this machine and so sends no version.
func (t Task) compareReleases(o *state.Observation) (same, different []string) {
	own := o.InstalledRelease()
	for _, n := range t.Nodes {
		if n.Name == t.Node || own == "" {
			continue
		}
		switch greeting, _ := o.Greet(n.Address(), o.Port()); greeting.Release {
		case "":
		case own:
			same = append(same, n.Name)
		default:
			different = append(different, n.Name)
		}
	}
	return same, different
}

// prepareMachine makes sure that a machine that joins gets all data from another node.
func (n nodeChange) prepareMachine(o *state.Observation) step.Plan {
	// During the upgrade to another release, a machine with either release can join.
	if same, different := n.compareReleases(o); len(same) == 0 && len(different) > 0 {
		return step.Failf("%s has another version of MariaDB than the servers of the cluster, so it cannot receive their data; install the same Debian release as on the other nodes, and repeat this command", n.Node)
	}
	variables, err := o.Variables()
	switch datadir := o.Stat(variables["datadir"]); {
	case err != nil:
		return n.unlessDry(refuse(err.Error()))
	case !o.Corosync().IsCluster():
		return n.renameOldData(o, datadir)
	case n.verb == "replace" && wasInCluster(o, datadir.Path): // after a failure of all nodes these can be the newest data
		return step.Failf("%s is still a node of the cluster, and has old data. To start it again, run: pcs cluster start. To replace it, run: pcs cluster destroy, and repeat this command, which renames the old data", n.Node)
	}
	return nil
}

// wasInCluster reports whether a server with these data has been a member of a Galera cluster. Then grastate.dat has a
// UUID. After a crash, the file can be missing or incomplete; or the UUID is zero, as for a server that has never
// joined, but then the crash has left gvwstate.dat.
func wasInCluster(o *state.Observation, datadir string) bool {
	hasNeverJoined := len(state.Submatches(`^uuid: *(00000000)-`, o.Read(datadir+"/grastate.dat"))) > 0
	return o.Exists(datadir+"/gvwstate.dat") || (o.Exists(datadir+"/grastate.dat") || o.Exists(datadir+"/galera.cache")) && !hasNeverJoined
}

func timestamp(o *state.Observation) string { return o.Now().UTC().Format("20060102T150405Z") }

// renameOldData renames datadir if its data were in a cluster, and creates an empty one. Otherwise the server could lack
// writes of the cluster without an error: if the cluster went on without the last writes of a lost node, only the record
// galera-history shows it, and Pacemaker deletes this record together with the node.
func (n nodeChange) renameOldData(o *state.Observation, datadir state.File) step.Plan {
	dir, old := datadir.Path, datadir.Path+"."+timestamp(o)
	useNew := step.Change("", "mv", "--no-target-directory", dir+".new", dir)
	switch {
	case !wasInCluster(o, dir):
		return step.If(!datadir.Exists && o.Exists(dir+".new"), useNew) // an earlier run was interrupted here
	case o.Output("mountpoint", "-q", dir).OK():
		return step.Failf("%s has old data of a cluster, but cannot be renamed, because it is a mount point; move its files to a directory outside of it, and repeat this command", dir)
	}
	return step.Sequence(n.awaitStopped(),
		step.Quiet("install", "--directory", fmt.Sprint("--owner=", datadir.UID), fmt.Sprint("--group=", datadir.GID), fmt.Sprintf("--mode=%o", datadir.Mode.Perm()), dir+".new"),
		step.Change("old data of a cluster found, and "+dir+" renamed to "+old, "mv", dir, old), useNew)
}

// resetMachine removes the configuration of the cluster from this machine, and moves the data away. Otherwise the server
// could join the cluster again with old data.
func (n nodeChange) resetMachine(o *state.Observation) step.Plan {
	if !o.Exists(state.OptionFile) {
		return nil
	}
	variables, err := o.Variables()
	if err != nil {
		return refuse(err.Error())
	}
	// The data move to a subdirectory, because datadir may be a mount point. The move continues after an interruption.
	dir := path.Clean(variables["datadir"])
	part, old := dir+"/removed.part", dir+"/removed-"+timestamp(o)
	return step.Sequence(disableServerUnit(), n.awaitStopped(),
		step.If(o.Exists(dir+"/mysql") || o.Exists(part),
			step.Quiet("install", "--directory", "--mode=0700", part),
			step.Quiet("chown", "--reference="+dir, part), // the server must be able to delete the data in a later SST
			step.Quiet(append([]string{"find", dir + "/"}, append(strings.Fields("-mindepth 1 -maxdepth 1 ! -name removed[.-]* ! -name lost+found -exec mv"), "--target-directory="+part, "{}", "+")...)...).Unlimited(),
			step.Change("the data of "+n.Node+" moved to "+old, "mv", part, old)),
		// A machine with this certificate can join the cluster.
		step.Quiet("rm", "-f", state.CertificateFile, state.PublicCertificateFile, state.AuthoritiesFile),
		each(o.Glob(state.FenceSecretDirectory+"/"+state.FenceDevice("*")), func(directory string) step.Plan { return step.Quiet("rm", "-r", directory) }),
		step.Change(state.OptionFile+" renamed to "+state.OptionFile+".old", "mv", state.OptionFile, state.OptionFile+".old"))
}
