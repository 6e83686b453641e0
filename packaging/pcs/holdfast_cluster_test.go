// Package pcs_test tests holdfast-cluster without a cluster. Shell functions replace the programs that need a
// cluster, such as pcs and crm_mon.
package pcs_test

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// scripts is embedded so that go test does not reuse a cached result after a change of a script.
//
//go:embed holdfast-cluster galera-certificate lib
var scripts embed.FS

func TestMain(m *testing.M) {
	if _, err := scripts.ReadDir("lib"); err != nil { // without a use, the linker would omit them
		panic(err)
	}
	os.Exit(m.Run())
}

// holdfastCluster runs holdfast-cluster with the example settings. edits maps texts of the example to their
// replacements.
func holdfastCluster(t *testing.T, edits map[string]string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	return runWithSettings(t, editExample(t, edits), args...)
}

// editExample returns the example settings after the edits of holdfastCluster.
func editExample(t *testing.T, edits map[string]string) string {
	t.Helper()
	example, err := os.ReadFile("cluster.conf")
	if err != nil {
		t.Fatal(err)
	}
	text := string(example)
	for from, to := range edits {
		if !strings.Contains(text, from) {
			t.Fatalf("the example has no %q", from)
		}
		text = strings.Replace(text, from, to, 1)
	}
	return text
}

// runWithSettings runs holdfast-cluster with a settings file that only its owner can read.
func runWithSettings(t testing.TB, text string, args ...string) (stdout, stderr string, status int) {
	t.Helper()
	settings := filepath.Join(t.TempDir(), "cluster.conf")
	if err := os.WriteFile(settings, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "./holdfast-cluster", append([]string{"--settings", settings}, args...)...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return out.String(), strings.ReplaceAll(errs.String(), settings, "SETTINGS"), cmd.ProcessState.ExitCode()
}

func TestPasswordsAreNotPrinted(t *testing.T) {
	stdout, stderr, _ := holdfastCluster(t, map[string]string{
		"HACLUSTER_PASSWORD=": "HACLUSTER_PASSWORD=xyzzy-1",
		"password=switch": "password=xyzzy-2 snmp_priv_passwd=xyzzy-3 apikey=xyzzy-4 token=xyzzy-5 community=xyzzy-6 " +
			"hexadecimal_kg=xyzzy-7 proxy=http://power:xyzzy-8@192.0.2.1:3128",
	}, "--dry-run", "setup")
	if strings.Contains(stdout+stderr, "xyzzy") || !strings.Contains(stdout, "apikey=********") {
		t.Errorf("a password is shown:\n%s%s", stdout, stderr)
	}
}

// TestIPv6AddressOfNode: one IPv6 address can be written in several ways.
func TestIPv6AddressOfNode(t *testing.T) {
	_, stderr, status := holdfastCluster(t, map[string]string{
		"db1=192.168.205.71 db2=192.168.205.72": "db1=fd00:205::71 db2=fd00:205::72",
		"db3=192.168.205.73":                    "db3=fd00:205::73",
		"ADDRESS=192.168.205.70":                "ADDRESS=FD00:0205:0::72",
	}, "check")
	if want := "ADDRESS=FD00:0205:0::72 is the own address of db2"; status != 2 || !strings.Contains(stderr, want) {
		t.Errorf("status %d: %s\nwant %s", status, stderr, want)
	}
}

// NODES must have the exact host name, because Pacemaker and Galera also use it.
func TestHostNameInAnotherSpelling(t *testing.T) {
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	for _, spelling := range []string{strings.ToUpper(name), name + ".example.com"} {
		_, stderr, status := holdfastCluster(t, map[string]string{"db3=192.168.205.73": spelling + "=192.168.205.73"}, "check")
		if want := "NODES has " + spelling + ", but the host name of this machine is " + name; status != 2 || !strings.Contains(stderr, want) {
			t.Errorf("status %d, got error %q, want %q", status, stderr, want)
		}
	}
}

func TestUsage(t *testing.T) {
	for _, test := range []struct {
		args   []string
		status int
		want   string
	}{
		{[]string{"--help"}, 0, "usage: holdfast-cluster"},
		{nil, 2, "usage: holdfast-cluster"},
		{[]string{"setup", "check"}, 2, "one action at a time, not setup and check"},
		{[]string{"--dryrun", "setup"}, 2, "unknown argument --dryrun"},
		{[]string{"upgrade", "--release", "bookworm"}, 2, "--release bookworm is not supported; use --release trixie, which is Debian 13"},
		{[]string{"upgrade", "--release="}, 2, "--release needs the name of a Debian release; use --release trixie"},
		{[]string{"setup", "--release=trixie"}, 2, "--release and --yes are only for the action upgrade, not for setup"},
		{[]string{"upgrade", "--other-backup"}, 2, "--other-backup is only for upgrade --release; omit it"},
		{[]string{"setup", "--allow-read-only"}, 2, "--allow-read-only is only for upgrade, restart, encrypt and rekey; omit it"},
		{[]string{"upgrade", "--yes"}, 2, "--yes is only for upgrade --release; omit it"},
		{[]string{"--settings"}, 2, "--settings needs a file"},
		{[]string{"--settings", "/nonexistent", "check"}, 2, "/nonexistent does not exist; copy the example"},
	} {
		out, err := exec.CommandContext(t.Context(), "./holdfast-cluster", test.args...).CombinedOutput()
		var exit *exec.ExitError
		status := 0
		if errors.As(err, &exit) {
			status = exit.ExitCode()
		} else if err != nil {
			t.Fatal(err)
		}
		if status != test.status || !strings.Contains(string(out), test.want) {
			t.Errorf("%q: status %d, want %d and %q:\n%s", test.args, status, test.status, test.want, out)
		}
	}
}

// TestLostTerminal: if a message cannot be printed, the script must go on.
func TestLostTerminal(t *testing.T) {
	t.Parallel()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	reader, closed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer closed.Close()
	if err := reader.Close(); err != nil {
		t.Fatal(err)
	}
	for name, output := range map[string]*os.File{"write error": full, "closed pipe": closed} {
		cmd := exec.CommandContext(t.Context(), "./holdfast-cluster", "--help")
		cmd.Stdout = output
		if err := cmd.Run(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOptionFile checks the option file that prepare writes for the server.
func TestOptionFile(t *testing.T) {
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	stdout, stderr, status := holdfastCluster(t, map[string]string{
		"db2=192.168.205.72":     name + "=192.168.205.72",
		"FENCE_OPTIONS_db2":      "FENCE_OPTIONS_" + name,
		"SUSPECT_TIMEOUT=500":    "SUSPECT_TIMEOUT=4000",
		"GCACHE_SIZE=256M":       "GCACHE_SIZE=2G",
		"SST_METHOD=mariabackup": "SST_METHOD=rsync",
		"\nENCRYPTION=yes":       "", // the default for a new cluster
	}, "--dry-run", "prepare")
	if status != 0 {
		t.Fatalf("status %d: %s", status, stderr)
	}
	for _, want := range []string{
		"wsrep_cluster_address  = gcomm://192.168.205.71,192.168.205.72,192.168.205.73\n",
		"wsrep_node_name        = " + name + "\n",
		"wsrep_node_address     = 192.168.205.72\n",
		"evs.suspect_timeout=PT4.000S; evs.inactive_timeout=PT12.000S; evs.install_timeout=PT8.000S; " +
			"evs.keepalive_period=PT0.800S; evs.inactive_check_period=PT0.400S;",
		"gcache.size=2G;",
		"wsrep_sst_method = rsync\n",
		"; socket.ssl_key=/etc/mysql/holdfast-galera.pem; socket.dynamic=no",
	} {
		if !strings.Contains(stdout, want) {
			t.Errorf("no %q in\n%s", want, stdout)
		}
	}
	if strings.Contains(stdout, "@") {
		t.Errorf("the option file contains a placeholder:\n%s", stdout)
	}
}

func TestOptionFileWithIPv6(t *testing.T) {
	name, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	stdout, stderr, status := holdfastCluster(t, map[string]string{
		"db1=192.168.205.71 db2=192.168.205.72": "db1=fd00:205::71 " + name + "=fd00:205::72",
		"db3=192.168.205.73":                    "db3=fd00:205::73",
		"FENCE_OPTIONS_db2":                     "FENCE_OPTIONS_" + name,
	}, "--dry-run", "prepare")
	if status != 0 {
		t.Fatalf("status %d: %s", status, stderr)
	}
	for _, want := range []string{
		"wsrep_cluster_address  = gcomm://[fd00:205::71],[fd00:205::72],[fd00:205::73]\n",
		"wsrep_node_address     = [fd00:205::72]\n",
		"; gmcast.listen_addr=tcp://[::]:4567;",
	} {
		if !strings.Contains(stdout, want) {
			t.Errorf("no %q in\n%s", want, stdout)
		}
	}
}

// FuzzSettings runs the script with arbitrary settings. It must accept them or print one error message, and it
// must never execute them.
func FuzzSettings(f *testing.F) {
	example, err := os.ReadFile("cluster.conf")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(string(example))
	f.Add("NODES=\"a=::1 b=::2 c=::3\"\nCLUSTER_NAME=x\nADDRESS=::4\nADDRESS_PREFIX=64\nFENCE_AGENT=fence_x\nFENCE_OPTIONS_a=\"a[$(touch executed)]=1\"")
	f.Add("TOKEN=a[$(touch executed)]\nCLUSTER_NAME=`touch executed`")
	f.Add("NODES[$(touch executed)]=1\n=\n\x00=\x00\n\"\"=\"\"\"")
	f.Fuzz(func(t *testing.T, text string) {
		stdout, stderr, status := runWithSettings(t, text, "check")
		oneError := strings.HasPrefix(stderr, "holdfast-cluster: ") && strings.Count(stderr, "\n") == 1
		if status == 0 && stderr == "" || status == 2 && stdout == "" && oneError {
			if _, err := os.Stat("executed"); err == nil {
				t.Error("the settings were executed")
			}
			return
		}
		t.Errorf("status %d, errors %q, output %q", status, stderr, stdout)
	})
}

func TestSecretInAFileThatOthersCanRead(t *testing.T) {
	for _, test := range []struct {
		option string
		secret bool
	}{
		{"password=switch", true},
		{"apikey=switch", true},
		{"secret_key=switch", true},
		{"community=switch", true},
		{"hexadecimal_kg=switch", true},
		{"proxy=http://power:switch@192.0.2.1:3128", true},
		{"proxy=http://192.0.2.1:3128", false},
		{"password_script=/etc/holdfast/password", false},
		{"token_file=/etc/holdfast/token", false},
	} {
		settings := filepath.Join(t.TempDir(), "cluster.conf")
		text := editExample(t, map[string]string{"password=switch": test.option})
		if err := os.WriteFile(settings, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		out, _ := exec.CommandContext(t.Context(), "./holdfast-cluster", "--settings", settings, "check").CombinedOutput()
		if refused := strings.Contains(string(out), "contains a secret (FENCE_OPTIONS), but other users can access the file"); refused != test.secret {
			t.Errorf("%s: refused %v, want %v\n%s", test.option, refused, test.secret, out)
		}
	}
}
