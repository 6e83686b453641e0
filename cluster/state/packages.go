package state

import (
	"regexp"
	"slices"
	"strings"
)

// clusterPackages returns the packages that must have the same version on all nodes.
func clusterPackages() []string {
	return []string{"holdfast-agents", "holdfast-cluster", "mariadb-server", "galera-4", "pacemaker", "corosync", "pcs"}
}

// Versions returns the installed version of each package of the cluster.
func (o *Observation) Versions() map[string]string {
	versions := map[string]string{}
	for line := range strings.Lines(o.Output(append([]string{"dpkg-query", "--show"}, clusterPackages()...)...).Stdout) {
		if words := strings.Fields(line); len(words) == 2 {
			name, _, _ := strings.Cut(words[0], ":")
			versions[name] = words[1]
		}
	}
	return versions
}

// VersionsText returns the value of the attribute holdfast-packages.
func (o *Observation) VersionsText() string {
	return o.Output(append([]string{"dpkg-query", "--show", "--showformat=${Version}/"}, clusterPackages()...)...).Stdout
}

// Submatches returns the first group of each match of a pattern, in which ^ and $ match at each line.
func Submatches(pattern, text string) []string {
	var found []string
	for _, m := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

// Updates are the packages for which apt has a newer version.
type Updates struct {
	Pending, Security []string
	// Kept are packages of the cluster that apt does not upgrade: the operator holds them, or apt would have to remove
	// another package.
	Kept []string
	// Failure is a message if apt has failed, so that the lists are incomplete.
	Failure string
}

// Updates simulates an upgrade.
func (o *Observation) Updates() Updates {
	r := o.Output("apt-get", "--simulate", "-o", "Debug::NoLocking=true", "--with-new-pkgs", "upgrade")
	output, failure := r.Stdout, ""
	if !r.OK() {
		failure = "apt cannot list the updates; to see the reason, run: apt-get --simulate upgrade"
	}
	kept := strings.Fields(strings.Join(Submatches(`kept back:\n((?:  .*\n)+)`, output), " "))
	isOurs := regexp.MustCompile(`^(mariadb|galera|pacemaker|corosync|holdfast)`).MatchString
	return Updates{
		Pending: Submatches(`^Inst (\S+) `, output), Security: Submatches(`^Inst (\S+) .*[( ]Debian-Security:`, output),
		Kept: slices.DeleteFunc(kept, func(name string) bool { return !isOurs(name) }), Failure: failure,
	}
}

// IsHalfInstalled reports whether an installation was interrupted.
func (o *Observation) IsHalfInstalled() bool {
	return strings.TrimSpace(o.Output("dpkg", "--audit").Stdout) != ""
}

// NeedsReboot reports whether a package requires a reboot, or a kernel was installed since the last boot.
func (o *Observation) NeedsReboot() bool {
	return o.Exists("/run/reboot-required") || slices.ContainsFunc(o.Glob("/boot/vmlinuz-*"), o.IsNewerThanBoot)
}

// IsNewerThanBoot reports whether a file was installed after the last boot.
func (o *Observation) IsNewerThanBoot(path string) bool {
	boot := o.BootTime()
	return !boot.IsZero() && o.Stat(path).Changed.After(boot)
}

var deletedCode = regexp.MustCompile(`(?m)(/lib/.*\.so[.0-9]*| /usr/(s?bin|lib/pacemaker)/\S*) \(deleted\)$`)

// UsesOldLibraries reports whether the server, Pacemaker or Corosync use a library or a program that was replaced after
// their start. needrestart does not restart them: see /etc/needrestart/conf.d/holdfast.conf.
func (o *Observation) UsesOldLibraries() bool {
	return slices.ContainsFunc(strings.Fields(o.Output("pidof", "mariadbd", "corosync", "pacemaker-based").Stdout), func(pid string) bool {
		return deletedCode.MatchString(o.Read("/proc/" + pid + "/maps"))
	})
}

// OSReleaseFile names the release of Debian.
const OSReleaseFile = "/usr/lib/os-release"

// Debian returns the code name of the installed release.
func (o *Observation) Debian() string {
	return strings.Join(Submatches(`^VERSION_CODENAME=(.*)`, o.Read(OSReleaseFile)), "")
}
