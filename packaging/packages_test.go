// Package packaging_test checks the packages on a node of a running cluster: unattended-upgrades and
// needrestart must not restart the services of the cluster, and the removal of a package must not stop them.
// It also compares the guides with the programs.
package packaging_test

import (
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
		for _, pattern := range strings.Fields(string(out)) {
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

func TestUpgradeFromOldVersionIsRefused(t *testing.T) {
	for _, script := range []string{"holdfast-agents.preinst", "holdfast-cluster.preinst"} {
		for arguments, isRefused := range map[string]bool{
			"upgrade 0.1.0-1 0.3.0-1": true, "upgrade 0.2.0-1 0.3.0-1": false, "upgrade 0.10.0-1 1.0.0-1": false,
			"install": false, "install 0.1.0-1 0.3.0-1": false, "abort-upgrade 0.1.0-1": false,
		} {
			out, err := exec.CommandContext(t.Context(), "sh", append([]string{"../debian/" + script}, strings.Fields(arguments)...)...).CombinedOutput()
			if (err != nil) != isRefused || strings.Contains(string(out), "first upgrade all nodes to Holdfast 0.2") != isRefused {
				t.Errorf("%s %s: %q, %v", script, arguments, out, err)
			}
		}
	}
}

// maintainerScript runs a maintainer script of debian/ as dpkg does, on the system in the directory root; "" for this
// system. programs maps the name of a program to the shell code that replaces it.
func maintainerScript(t *testing.T, root, name, action string, programs map[string]string) (string, error) {
	t.Helper()
	bin := t.TempDir()
	for name, text := range programs {
		executable.Write(t, filepath.Join(bin, name), "#!/bin/sh\n"+text+"\n")
	}
	cmd := exec.CommandContext(t.Context(), "sh", filepath.Join("../debian", name), action)
	cmd.Env = append(os.Environ(), "DPKG_ROOT="+root, "PATH="+bin+":"+os.Getenv("PATH"))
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
