package config_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/cluster/config"
	"holdfast/packaging"
)

func parse(text string) (config.Settings, error) { return config.Parse("SETTINGS", text, "db1") }

func mustParse(t *testing.T, text string) config.Settings {
	t.Helper()
	s, err := parse(text)
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return s
}

// editExample returns the example after replacements. edits has pairs of a text and its replacement.
func editExample(t *testing.T, edits ...string) string {
	t.Helper()
	text := packaging.ClusterSettings
	for i := 0; i < len(edits); i += 2 {
		if !strings.Contains(text, edits[i]) {
			t.Fatalf("the example has no %q", edits[i])
		}
		text = strings.Replace(text, edits[i], edits[i+1], 1)
	}
	return text
}

// checkMessage expects one message that contains want, or no message if want is "".
func checkMessage(t *testing.T, name string, messages []string, want string) {
	t.Helper()
	if len(messages) != min(len(want), 1) || !strings.Contains(strings.Join(messages, ""), want) {
		t.Errorf("%q: got %q, want %q", name, messages, want)
	}
}

func diffSettings(want, got config.Settings) string {
	return cmp.Diff(want, got, cmp.AllowUnexported(config.Settings{}))
}

func TestExample(t *testing.T) {
	t.Parallel()
	s := mustParse(t, packaging.ClusterSettings)
	got := fmt.Sprintln(s.Name, s.Names("db2"), s.GaleraAddress(), s.Address, s.Prefix, s.Value("FRESH_READS"), s.CacheSize, s.EarlyTakeover, s.AllowNonInnoDB, s.Warnings)
	if want := "holdfast [db1 db3] gcomm://192.168.205.71,192.168.205.72,192.168.205.73 192.168.205.70 24 yes  true false []\n"; got != want {
		t.Errorf("got  %swant %s", got, want)
	}
}

// Each line of the example that is not required can be deleted without any effect.
func TestExampleHasTheDefaults(t *testing.T) {
	t.Parallel()
	want := mustParse(t, packaging.ClusterSettings)
	for line := range strings.Lines(packaging.ClusterSettings) {
		got, err := parse(strings.Replace(packaging.ClusterSettings, "\n"+line, "\n", 1))
		if key, _, _ := strings.Cut(line, "="); slices.Contains([]string{"CLUSTER_NAME", "NODES", "ADDRESS", "FENCE_AGENT"}, key) {
			checkMessage(t, line, []string{fmt.Sprint(err)}, "required setting "+key)
		} else if diff := cmp.Diff(want.Shared(), got.Shared()); !strings.HasPrefix(key, "FENCE_OPTIONS") && (diff != "" || err != nil) {
			t.Errorf("without %q: %v (-with +without):\n%s", line, err, diff)
		}
	}
	if s := mustParse(t, editExample(t, "=192.168.205.70\nADDRESS_PREFIX=24", "=fd00::70")); s.Prefix != 64 || s.HasPrefix {
		t.Errorf("an IPv6 address without a prefix length has %d", s.Prefix)
	}
}

func TestUsualSpellings(t *testing.T) {
	t.Parallel()
	want := mustParse(t, packaging.ClusterSettings)
	for _, edit := range [][2]string{
		{"# Settings", "\ufeff# Settings"},
		{"JOIN=50", "export JOIN=50"},
		{"JOIN=50", "\t JOIN = 50"},
		{"JOIN=50", "JOIN='50' # it's enough"},
		{"JOIN=50", "JOIN=50ms"},
		{"SUSPECT_TIMEOUT=500", "SUSPECT_TIMEOUT=0.5 s"},
		{"PROMOTE_TIMEOUT=3600", "PROMOTE_TIMEOUT=1h"},
		{"EARLY_TAKEOVER=yes", "EARLY_TAKEOVER=Yes"},
		{"ENCRYPTION=yes", "ENCRYPTION=true"},
		{"MAX_BACKLOG=1G", "MAX_BACKLOG=1GB"},
		{"ADDRESS=192.168.205.70", "ADDRESS=192.168.205.70/24"},
		{"70\nADDRESS_PREFIX=24", "70/24\nADDRESS_PREFIX="},
		{"71 db2=192.168.205.72 db3=192.168.205.73", "71, db2 = 192.168.205.72,db3=192.168.205.73,"},
	} {
		if diff := diffSettings(want, mustParse(t, editExample(t, edit[0], edit[1]))); diff != "" {
			t.Errorf("%q (-want +got):\n%s", edit[1], diff)
		}
	}
}

func TestIPv6WithTwoLinks(t *testing.T) {
	t.Parallel()
	text := editExample(t, "db1=192.168.205.71 db2=192.168.205.72 db3=192.168.205.73", "db1=fd00::71, 10.0.0.1, db2=fd00::72,10.0.0.2 db3=fd00::73,10.0.0.3")
	s := mustParse(t, text)
	if n, _ := s.Node("db1"); fmt.Sprint(n.Links) != "[fd00::71 10.0.0.1]" || s.GaleraAddress() != "gcomm://[fd00::71],[fd00::72],[fd00::73]" {
		t.Errorf("nodes %v, address %s", s.Nodes, s.GaleraAddress())
	}
	_, err := parse(strings.Replace(text, "ADDRESS=192.168.205.70", "ADDRESS=FD00:0000:0::72", 1))
	if want := "ADDRESS=FD00:0000:0::72 is the own address of db2"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestHostNameInAnotherSpelling(t *testing.T) {
	t.Parallel()
	for hostname, isRefused := range map[string]bool{"db3.lan": false, "DB3.lan": true, "db3": true, "db3.lan.example": true, "db": false, "db33": false} {
		_, err := config.Parse("SETTINGS", editExample(t, "db3=", "db3.lan=", "_db3=", "_db3.lan="), hostname)
		if want := "NODES has db3.lan, but the host name of this machine is " + hostname; (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error: %v", hostname, err, isRefused)
		}
	}
}

func TestLeadingZero(t *testing.T) {
	t.Parallel()
	s := mustParse(t, editExample(t, "205.73", "205.007"))
	checkMessage(t, s.Value("NODES"), s.Warnings, "NODES has 192.168.205.007, but programs refuse a number with a leading zero")
	for _, number := range []string{"073", "08", "010"} { // another machine in octal, or none
		_, err := parse(editExample(t, "205.73", "205."+number))
		checkMessage(t, number, []string{fmt.Sprint(err)}, "NODES has 192.168.205."+number+", but programs refuse")
	}
}

func TestFenceOptions(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ options, want, warning string }{
		{"username='power'", "username=power", ""},
		{"password='correct horse7' a=1", "password=correct horse7|a=1", ""},
		{"password=it's a=b'", "password=it's|a=b'", ""},
		{"password='ab username='power'", "password='ab|username=power", "word 1 of FENCE_OPTIONS begins with a quote"},
		{"password='a b=c'", "password=a b=c", "enclose another option=value"},
		{"a=1, b=2", "a=1,|b=2", "the comma in word 1"},
		{"a=1,b=2", "a=1,b=2", "the comma in word 1"},
		{"password=a, ports=1,2", "password=a,|ports=1,2", ""},
		{"systems_uri=/all", "", ""},
	} {
		s := mustParse(t, editExample(t, "ip=192.168.205.1 ipport=8443 username=power password=switch", test.options))
		want := strings.TrimPrefix(test.want+"|systems_uri=/redfish/v1/Systems/db2|pcmk_host_list=db2", "|")
		if got := strings.Join(s.FenceOptions("db2").Strings(), "|"); got != want {
			t.Errorf("%s: got %s, want %s", test.options, got, want)
		}
		checkMessage(t, test.options, s.Warnings, test.warning)
	}
}

func TestSecretOptions(t *testing.T) {
	t.Parallel()
	for option, want := range map[string]bool{
		"password=xyzzy": true, "password='a xyzzy'": true, "snmp_priv_passwd=xyzzy": true, "apikey=xyzzy": true, "secret_key=xyzzy": true,
		"token=xyzzy": true, "community=xyzzy": true, "hexadecimal_kg=xyzzy": true, "proxy=http://power:xyzzy@192.0.2.1:3128": true,
		"username=a,password=xyzzy": true, "username=a;password=xyzzy": true, "username='a password=xyzzy'": true,
		"script=/a/b,proxy=http://power:xyzzy@192.0.2.1": true, "username=xyzzy,token_file=/a": false,
		"proxy=http://xyzzy:3128": false, "password_script=/etc/xyzzy": false, "token_file=/etc/xyzzy": false,
	} {
		s := mustParse(t, editExample(t, "password=switch", option))
		if key, isShared := s.SettingWithSecret(), strings.Contains(fmt.Sprint(s.Shared()), "xyzzy"); (key == "FENCE_OPTIONS") != want || isShared == want {
			t.Errorf("%s: secret in %q, shared: %v; want a secret: %v", option, key, isShared, want)
		}
	}
	s := mustParse(t, editExample(t, "password=switch", "a=b", "HACLUSTER_PASSWORD=", "HACLUSTER_PASSWORD=xyzzy"))
	if s.SettingWithSecret() != "HACLUSTER_PASSWORD" || strings.Contains(fmt.Sprint(s.Shared()), "xyzzy") {
		t.Errorf("secret in %q, shared: %v", s.SettingWithSecret(), s.Shared())
	}
	s = mustParse(t, editExample(t, "=switch", "=correct xyzzy", "=fence_redfish", "=None", "FENCING=no", "FENCING=yes"))
	if s.HasFencing() || strings.Contains(fmt.Sprint(s.Shared()), "xyzzy") {
		t.Errorf("fencing: %v, shared: %v", s.HasFencing(), s.Shared())
	}
}

func TestPasswordWithABlankIsNotPrinted(t *testing.T) {
	t.Parallel()
	_, err := parse(editExample(t, "password=switch", "password=correct horse7"))
	if got := fmt.Sprint(err); !strings.Contains(got, "word 5 of FENCE_OPTIONS") || strings.Contains(got, "correct") || strings.Contains(got, "horse") {
		t.Errorf("got %s", got)
	}
}

func TestCompose(t *testing.T) {
	t.Parallel()
	text, err := config.Compose(map[string]string{"ADDRESS": "192.168.205.9/25"})
	if s := mustParse(t, text); err != nil || s.Prefix != 25 || s.SettingWithSecret() != "" || s.IsSet("FENCE_OPTIONS_db1") {
		t.Errorf("error %v, or the prefix or the fence options of the example have stayed:\n%s", err, text)
	}
	for _, values := range []map[string]string{{"JION": "50"}, {"HACLUSTER_PASSWORD": "a\nJOIN=1"}, {"HACLUSTER_PASSWORD": `'"`}} {
		if _, err := config.Compose(values); !config.IsWrongSetting(err) {
			t.Errorf("%q: got %v, want an error", values, err)
		}
	}
	// Compose writes a value only where the example has a line.
	s := mustParse(t, packaging.ClusterSettings)
	for _, key := range config.Dialect().Keys {
		if !s.IsSet(key) && key != config.Ignored {
			t.Errorf("the example has no line for %s", key)
		}
	}
}

func TestAlertCommand(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{"": "", "/bin/alert": "/bin/alert", `"/bin/alert" # pages`: "/bin/alert", "alert": "", `"/bin/curl token"`: ""} {
		text := strings.Replace(packaging.ClusterSettings, "\nALERT_COMMAND=", "\nALERT_COMMAND="+line, 1)
		if _, err := parse(text); (err != nil) != (want == "" && line != "") || strings.Contains(fmt.Sprint(err), "token") {
			t.Errorf("%s: %v", line, err)
		}
		if got := config.AlertCommand("a wrong line\n" + text); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
