// Package packaging_test checks the packages on a node of a running cluster: unattended-upgrades and
// needrestart must not restart the services of the cluster, and the removal of a package must not stop them.
// It also compares the guides with the programs.
package packaging_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/tests/executable"
)

func TestUnattendedUpgradesSkipTheCluster(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "apt-config", "--config-file=upgrades/52holdfast", "dump",
		"--format=%v%n", "Unattended-Upgrade::Package-Blacklist").Output()
	if err != nil {
		t.Fatal(err)
	}
	blocked := func(name string) bool {
		for pattern := range strings.FieldsSeq(string(out)) {
			// unattended-upgrades uses re.match of Python, which matches only at the beginning.
			if regexp.MustCompile("^(?:" + pattern + ")").MatchString(name) {
				return true
			}
		}
		return false
	}
	for name, want := range map[string]bool{
		"mariadb-server": true, "mariadb-server-core": true, "mariadb-backup": true, "galera-4": true, "galera-arbitrator-4": true,
		"pacemaker": true, "pacemaker-cli-utils": true, "corosync": true, "pcs": true, "holdfast-agents": true, "holdfast": true,
		"libcrmcommon34": true, "libknet1": true, "libqb100": true, "libcorosync-common4": true,
		"openssl": false, "libc6": false, "linux-image-amd64": false, "libmariadb3": false, "pcsd-exporter": false, "libcrypt1": false,
	} {
		if blocked(name) != want {
			t.Errorf("unattended-upgrades skips %s: %v, want %v", name, !want, want)
		}
	}
}

func TestAutoremoveLeavesANode(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "apt-config", "--config-file=upgrades/52holdfast", "dump",
		"--format=%v%n", "APT::NeverAutoRemove").Output()
	if err != nil {
		t.Fatal(err)
	}
	kept := regexp.MustCompile(strings.Join(strings.Fields(string(out)), "|"))
	for _, name := range []string{"holdfast-agents", "holdfast-backup", "holdfast-cluster", "holdfast-crmbridge"} {
		if !kept.MatchString(name) || kept.MatchString("holdfast-chaos") {
			t.Errorf("apt autoremove does not keep just the packages of a node, such as %s: %s", name, kept)
		}
	}
}

// TestPackagesOfTheDemonstration: make demo builds only the packages that it installs.
func TestPackagesOfTheDemonstration(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "dh_listpackages")
	cmd.Dir, cmd.Env = "..", append(os.Environ(), "DEB_BUILD_PROFILES=pkg.holdfast.demo")
	out, err := cmd.Output()
	if want := "holdfast-agents\nholdfast-cluster\n"; err != nil || string(out) != want {
		t.Errorf("%v: with this profile, these packages are built:\n%swant\n%s", err, out, want)
	}
}

func TestNeedrestartSkipsTheCluster(t *testing.T) {
	t.Parallel()
	// This is how needrestart reads its configuration. It matches override_rc with the names of services, and
	// blacklist with the programs of processes.
	const program = `our %nrconf = (override_rc => {}, blacklist => []); eval do { local(@ARGV, $/) = shift; <> }; die $@ if $@;
		for my $name (@ARGV) {
			print "$name\n" if grep { $name =~ /$_/ && !$nrconf{override_rc}->{$_} } keys %{$nrconf{override_rc}};
			print "$name\n" if grep { $name =~ /$_/ } @{$nrconf{blacklist}};
		}`
	out, err := exec.CommandContext(t.Context(), "perl", "-e", program, "upgrades/holdfast.conf",
		"mariadb.service", "pacemaker.service", "ssh.service", "corosync.service", "corosync-qnetd.service",
		"/usr/lib/ocf/resource.d/holdfast/galera", "/usr/sbin/pacemakerd").CombinedOutput()
	if want := "mariadb.service\npacemaker.service\ncorosync.service\n/usr/lib/ocf/resource.d/holdfast/galera\n"; err != nil || string(out) != want {
		t.Errorf("%v: needrestart does not restart\n%swant\n%s", err, out, want)
	}
}

func TestUpgradeGoesThroughTheMigrationOfTheLastRelease(t *testing.T) {
	t.Parallel()
	readCIB := func(commit string) string {
		text, err := os.ReadFile("../cluster/plan/testdata/released/" + commit + "/cib.xml")
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	old, migrated := readCIB("6fc590d1"), readCIB("1cb452ee")
	const remedy = "; first install Holdfast 0.3 on all nodes, and run its holdfast-cluster migrate\n"
	for _, test := range []struct {
		name, arguments, cib string
		cause                string // "": the package is installed
	}{
		{"0.1", "upgrade 0.1.0-1 0.4.0-1", "", "version 0.1.0-1 is too old for a direct upgrade"},
		{"0.2", "upgrade 0.2.0-1 0.4.0-1", old, "version 0.2.0-1 is too old for a direct upgrade"},
		{"0.3 without migrate", "upgrade 0.3.0-1 0.4.0-1", old, "the cluster still has the configuration of Holdfast 0.2"},
		{"0.3", "upgrade 0.3.0-1 0.4.0-1", migrated, ""},
		{"0.3 without a cluster", "upgrade 0.3.0-1 0.4.0-1", "", ""},
		{"0.3 with resources by hand", "upgrade 0.3.0-1 0.4.0-1", strings.ReplaceAll(old, "vip-with-database", "colocation-vip"), ""},
		{"a later version", "upgrade 0.10.0-1 1.0.0-1", old, ""},
		{"first installation", "install", "", ""},
		{"after a removal", "install 0.2.0-1 0.4.0-1", "", ""},
		{"a later package has failed", "abort-upgrade 0.2.0-1", old, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			if directory := root + "/var/lib/pacemaker/cib"; test.cib != "" {
				if err := errors.Join(os.MkdirAll(directory, 0o755), os.WriteFile(directory+"/cib.xml", []byte(test.cib), 0o600)); err != nil {
					t.Fatal(err)
				}
			}
			for _, name := range []string{"holdfast-agents", "holdfast-backup", "holdfast-cluster", "holdfast-crmbridge"} {
				want := ""
				if test.cause != "" {
					want = name + ": " + test.cause + remedy
				}
				if out, err := maintainerScript(t, root, name+".preinst", test.arguments, nil); out != want || (err != nil) != (want != "") {
					t.Errorf("%v: printed %q, want %q", err, out, want)
				}
			}
		})
	}
}

// maintainerScript runs a maintainer script of debian/ as dpkg does, on the system in the directory root; "" for this
// system. programs maps the name of a program to the shell code that replaces it.
func maintainerScript(t *testing.T, root, name, arguments string, programs map[string]string) (string, error) {
	t.Helper()
	bin := t.TempDir()
	for name, text := range programs {
		executable.Write(t, filepath.Join(bin, name), "#!/bin/sh\n"+text+"\n")
	}
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{filepath.Join("../debian", name)}, strings.Fields(arguments)...)...)
	pkg, _, _ := strings.Cut(name, ".")
	cmd.Env = append(os.Environ(), "DPKG_MAINTSCRIPT_PACKAGE="+pkg, "DPKG_ROOT="+root, "PATH="+bin+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestAgentsAreNotRemovedWhilePacemakerRunsThem(t *testing.T) {
	t.Parallel()
	const running = `echo '<resource id="vip" resource_agent="ocf:holdfast:IPaddr2" role="Started" active="true" orphaned="false"/>'`
	for _, test := range []struct {
		name, action, pacemaker, status string
		want                            string // the error message; "": the package can be removed
	}{
		{"a resource runs", "remove", "true", running, "holdfast-agents: the package cannot be removed, because Pacemaker still runs resources of ocf:holdfast on db1; first stop these resources with: pcs node standby db1 --wait\n"},
		{"Pacemaker does not answer", "remove", "true", "exit 102", "holdfast-agents: the package cannot be removed, because Pacemaker does not answer, and resources that still run may need the agents; first stop Pacemaker with: pcs cluster stop\n"},
		{"standby", "remove", "true", strings.Replace(running, `active="true"`, `active="false"`, 1), ""},
		{"another provider", "remove", "true", strings.Replace(running, "holdfast", "heartbeat", 1), ""},
		{"no cluster", "remove", "false", running, ""},
		{"upgrade", "upgrade", "true", running, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			out, err := maintainerScript(t, "", "holdfast-agents.prerm", test.action, map[string]string{
				"systemctl": test.pacemaker, "crm_node": "echo db1", "crm_mon": test.status, "deb-systemd-invoke": "true",
			})
			if out != test.want || (err != nil) != (test.want != "") {
				t.Errorf("%v: printed %q, want %q", err, out, test.want)
			}
		})
	}
}

// Only the package holdfast-cluster renews the certificate of the server, so it must stay installed.
func TestClusterPackageIsNotRemovedWhilePacemakerRuns(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, action, pacemaker, options string
		refused                          bool
	}{
		{"encrypted", "remove", "true", "socket.ssl_cert=/etc/mysql/holdfast-galera.pem", true},
		{"only for clients", "remove", "true", "ssl_cert = /etc/mysql/holdfast-galera.pem", true},
		{"not encrypted", "remove", "true", "", false},
		{"no cluster", "remove", "false", "socket.ssl_cert=/etc/mysql/holdfast-galera.pem", false},
		{"upgrade", "upgrade", "true", "socket.ssl_cert=/etc/mysql/holdfast-galera.pem", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			if err := os.MkdirAll(root+"/etc/mysql/mariadb.conf.d", 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(root+"/etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf", []byte(test.options), 0o600); err != nil {
				t.Fatal(err)
			}
			out, err := maintainerScript(t, root, "holdfast-cluster.prerm", test.action, map[string]string{"systemctl": test.pacemaker, "uname": "echo db1"})
			if (err != nil) != test.refused || strings.Contains(out, "holdfast-cluster remove db1") != test.refused {
				t.Errorf("%v: printed %q, want an error: %v", err, out, test.refused)
			}
		})
	}
}

func TestPurgeKeepsTheConfigurationOfAMember(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name, cib string
		kept      bool
	}{
		{"member", `<primitive class="ocf" id="galera" provider="holdfast" type="galera">`, true},
		{"another cluster", `<primitive class="ocf" id="web" provider="heartbeat" type="apache">`, false},
		{"no cluster", "", false},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			files := map[string]string{"/etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf": "[mariadbd]", "/etc/holdfast/cluster.conf": ""}
			if test.cib != "" {
				files["/var/lib/pacemaker/cib/cib.xml"] = test.cib
			}
			for file, text := range files {
				if err := os.MkdirAll(filepath.Dir(root+file), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(root+file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			out, err := maintainerScript(t, root, "holdfast-cluster.postrm", "purge", nil)
			_, missing := os.Stat(root + "/etc/mysql/mariadb.conf.d/70-holdfast-galera.cnf")
			if err != nil || (missing == nil) != test.kept || strings.Contains(out, "was not deleted, because") != test.kept {
				t.Errorf("%v: the option file: %v, want it kept: %v; printed %q", err, missing, test.kept, out)
			}
			if _, err := os.Stat(root + "/etc/holdfast"); !os.IsNotExist(err) {
				t.Errorf("the settings were not deleted: %v", err)
			}
		})
	}
}

func TestPurgeKeepsThePasswordOfTheBackups(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	for _, file := range []string{"etc/holdfast/backup.conf", "etc/holdfast/backup.password", "var/lib/holdfast-backup/status.json", "var/lib/holdfast-backup/holdfast-backup.work.db1/copy"} {
		path := filepath.Join(root, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out, err := maintainerScript(t, root, "holdfast-backup.postrm", "purge", nil)
	files, _ := filepath.Glob(filepath.Join(root, "*/*/*"))
	nested, _ := filepath.Glob(filepath.Join(root, "*/*/*/*"))
	if want := filepath.Join(root, "etc/holdfast/backup.password"); err != nil || strings.Join(append(files, nested...), " ") != want {
		t.Errorf("%v, %s: remaining files %v %v, want only the password", err, out, files, nested)
	}
}
