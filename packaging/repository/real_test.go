//go:build repository

package main

import (
	"debug/elf"
	"io"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"holdfast/internal/base/program"
	"holdfast/tests/lab/image"
)

// TestRealPackages resolves the package holdfast against Debian's archive, without recommended packages, and runs the programs
// of each architecture. make repository-test builds the packages.
func TestRealPackages(t *testing.T) {
	newHome(t)
	native, _ := filepath.Glob("../../build/deb/*.deb")
	cross, _ := filepath.Glob("../../build/deb-cross/*.deb")
	r := serve(t, append(native, cross...))
	must(t, r.build(t.Context(), io.Discard))
	forEachMachine(t, r, func(t *testing.T, m machine, suite, architecture string) {
		m.addDebian(t, suite)
		m.mustApt(t, "--error-on=any", "update")
		plan := m.mustApt(t, "--simulate", "install", "holdfast")
		fenceAgents := map[string]string{
			"bookworm": "fence-agents", "trixie": "fence-agents-redfish fence-agents-ipmilan fence-agents-aws",
		}
		for name := range strings.FieldsSeq(fenceAgents[suite] + ` holdfast-agents holdfast-cluster holdfast-backup holdfast-crmbridge
			pacemaker pacemaker-cli-utils corosync pcs mariadb-server mariadb-client mariadb-backup galera-4 ` +
			`galera-arbitrator-4 rsync socat
			restic openssh-client ca-certificates iproute2 nftables openssl tzdata chrony ipmitool percona-toolkit systemd dbus`) {
			if !strings.Contains(plan, "\nInst "+name+" ") {
				t.Errorf("apt install holdfast does not install %s", name)
			}
		}
		if plan := m.mustApt(t, "--simulate", "install", "holdfast-proxy"); strings.Contains(plan, "\nInst pacemaker ") {
			t.Errorf("the proxy needs Pacemaker:\n%s", plan)
		}
		m.mustApt(t, "download",
			"holdfast-agents", "holdfast-cluster", "holdfast-backup", "holdfast-crmbridge", "holdfast-proxy", "holdfast-chaos")
		m.checkPrograms(t, architecture)
	})
}

// addDebian adds the mirror of this machine as a package source.
func (m machine) addDebian(t *testing.T, suite string) {
	t.Helper()
	sources, err := image.PrepareSources(t.TempDir(), suite)
	must(t, err)
	for _, file := range sources {
		must(t, write(filepath.Join(string(m), "etc/apt/sources.list.d", filepath.Base(file)), read(t, file)))
	}
	settings, err := program.Tool("apt-config", "dump",
		"Acquire::http", "Acquire::https", "Acquire::Check-Valid-Until", "Acquire::Check-Date").
		Run(t.Context())
	must(t, err)
	settings += `Dir::Etc::TrustedParts "/etc/apt/trusted.gpg.d";` + "\n"
	must(t, write(filepath.Join(string(m), "etc/apt/apt.conf.d/05host"), settings))
}

// checkPrograms unpacks the downloaded packages, and runs their programs.
func (m machine) checkPrograms(t *testing.T, architecture string) {
	t.Helper()
	root := t.TempDir()
	packages, _ := filepath.Glob(string(m) + "/*.deb")
	for _, file := range packages {
		_, err := program.Tool("dpkg-deb", "--extract", file, root).Run(t.Context())
		must(t, err)
	}
	want := map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}[architecture]
	must(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if binary, notELF := elf.Open(path); notELF == nil {
			defer binary.Close()
			if binary.Machine != want {
				t.Errorf("%s is for %v, want %v", path, binary.Machine, want)
			}
		}
		return err
	}))
	for command, want := range map[string]string{
		"lib/ocf/resource.d/holdfast/galera meta-data":  "<resource-agent",
		"lib/ocf/resource.d/holdfast/IPaddr2 meta-data": "<resource-agent",
		"sbin/holdfast-cluster --help":                  "Usage",
		"sbin/holdfast-backup --help":                   "Usage",
		"sbin/crmbridge --help":                         "Usage",
		"bin/holdfast-proxy --help":                     "Usage",
		"bin/chaos --help":                              "Usage",
	} {
		path, argument, _ := strings.Cut(command, " ")
		args := []string{filepath.Join(root, "usr", path), argument}
		if architecture != runtime.GOARCH {
			args = append([]string{map[string]string{"amd64": "qemu-x86_64", "arm64": "qemu-aarch64"}[architecture]}, args...)
		}
		out, err := program.Program{Command: args}.Run(t.Context())
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, want %q:\n%s", command, err, want, out)
		}
		if name := filepath.Base(path); argument == "--help" {
			if !strings.Contains(read(t, root+"/usr/share/bash-completion/completions/"+name), "__start_"+name+" "+name) {
				t.Errorf("the completion of %s is for another command", name)
			}
		}
	}
}
