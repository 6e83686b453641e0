package image

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// DefaultSuite is the Debian suite of the nodes if no other is requested.
const DefaultSuite = "bookworm"

// Suites returns the Debian suites that nodes can have: Debian 12 with Pacemaker 2.1.5, Corosync
// 3.1.7, pcs 0.11.5, MariaDB 10.11 and Galera 26.4, and Debian 13 with Pacemaker 3.0.0, Corosync
// 3.1.9, pcs 0.12.0, MariaDB 11.8 and Galera 26.4.
func Suites() []string { return []string{DefaultSuite, "trixie"} }

// CheckSuite returns an error if nodes cannot have a suite.
func CheckSuite(suite string) error {
	if !slices.Contains(Suites(), suite) {
		return fmt.Errorf("there are no nodes with the Debian suite %q; use one of %s", suite, strings.Join(Suites(), ", "))
	}
	return nil
}

// Recipe describes how an image is built. Two recipes with the same content have the same Key.
type Recipe struct {
	Suite    string
	Packages []string
	Hooks    []string // mmdebstrap customize hooks: shell, with the tree's path as $1
}

// revision must be incremented if images have to be built again although the recipe has not
// changed.
const revision = 1

// NodeRecipe returns the recipe of the image of nodes with a Debian suite. Recommended packages are
// not installed, so the list also has those that a minimal Debian would have.
func NodeRecipe(suite string) Recipe {
	fenceAgents := "fence-agents"
	if suite != DefaultSuite {
		fenceAgents = "fence-agents-redfish" // in Debian 13, the package of all agents needs 300 others
	}
	return Recipe{
		Suite: suite,
		Packages: []string{
			"systemd", "systemd-sysv", "dbus", "libpam-systemd",
			"pacemaker", "pacemaker-cli-utils", "pacemaker-resource-agents", // without -cli-utils "pcs status" finds no crm_mon
			"corosync", "pcs", "crmsh", "resource-agents", fenceAgents,
			"mariadb-server", "mariadb-backup", "galera-4", "galera-arbitrator-4", "rsync", "restic",
			"iproute2", "iputils-arping", "iputils-ping", "nftables", "procps", "less", "openssl", "libxml2-utils", "man-db",
		},
		Hooks: []string{
			// networkd configures the lab's network, as in the example in packaging/network.
			`chroot "$1" systemctl --quiet enable systemd-networkd.service`,
			forgetHost,
			`rm -rf "$1"/var/log/journal/* "$1"/var/cache/apt/*.bin`,
			skipSysV,
			// systemd runs its generators at each reload. These are for devices and services that nodes
			// do not have.
			`mkdir -p "$1/etc/systemd/system-generators"
			for name in bless-boot cryptsetup getty gpt-auto hibernate-resume integritysetup rc-local run ssh tpm2 veritysetup; do
				ln -s /dev/null "$1/etc/systemd/system-generators/systemd-$name-generator"
			done`,
		},
	}
}

// VirtualRecipe returns the recipe of the image of virtual machines: Debian 13 with its own kernel and ifupdown.
// It has all that the package holdfast depends on.
func VirtualRecipe() Recipe {
	node := NodeRecipe("trixie")
	return Recipe{
		Suite: node.Suite,
		Packages: append(node.Packages, "linux-image-amd64", "initramfs-tools", "apparmor", "udev", "e2fsprogs", "ifupdown",
			"openssh-server", "ca-certificates", "chrony", "ipmitool", "percona-toolkit"),
		Hooks: []string{
			forgetHost,
			// An emulated processor needs minutes for the drivers of all hardware, and for the profiles of programs that it lacks.
			`echo MODULES=list >"$1/etc/initramfs-tools/conf.d/lab"
			printf '%s\n' virtio_pci virtio_blk virtio_net ext4 >"$1/etc/initramfs-tools/modules"
			chroot "$1" update-initramfs -u
			find "$1/etc/apparmor.d" -maxdepth 1 -type f ! -name 'usr.sbin.*' -delete`,
			skipSysV,
			// Each worker of pcsd needs ten seconds to start.
			`echo PCSD_WORKER_COUNT=1 >>"$1/etc/default/pcsd"
			echo DefaultTimeoutStartSec=10min >>"$1/etc/systemd/system.conf"`,
		},
	}
}

// skipSysV is a hook. Otherwise, systemctl enable and disable reload systemd six times for each service that also has a script for
// SysV init.
const skipSysV = `ln -sf /bin/true "$1/usr/lib/systemd/systemd-sysv-install"`

// forgetHost is a hook. Each node needs its own machine ID, so the image must not have one.
const forgetHost = `: > "$1/etc/machine-id"; rm -f "$1/etc/hostname" "$1/etc/resolv.conf" "$1/var/lib/dbus/machine-id"`

// Key returns an ID of the recipe. It changes whenever the recipe changes, or when a developer
// increments the constant revision to have all images built again.
func (r Recipe) Key() string {
	h := sha256.New()
	fmt.Fprintf(h, "%d\n%s\n%s\n%s\n", revision, r.Suite, strings.Join(r.Packages, ","), strings.Join(r.Hooks, "\n"))
	return hex.EncodeToString(h.Sum(nil))[:16]
}

// buildCommand returns the mmdebstrap command that builds the image in dir. sources are files of
// this machine in apt's format. Without any, mmdebstrap uses Debian's mirrors.
func (r Recipe) buildCommand(dir string, sources, aptOptions []string) []string {
	args := []string{"mmdebstrap", "--variant=minbase", "--mode=root", "--format=directory",
		"--include=" + strings.Join(r.Packages, ",")}
	for _, o := range aptOptions {
		args = append(args, "--aptopt="+o)
	}
	for _, h := range r.Hooks {
		args = append(args, "--customize-hook="+h)
	}
	return append(append(args, r.Suite, dir), sources...)
}
