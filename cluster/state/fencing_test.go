package state_test

import (
	"strings"
	"testing"

	"holdfast/cluster/state"
	"holdfast/cluster/state/statetest"
)

func TestSecretsOfADeviceAreInFiles(t *testing.T) {
	for _, test := range []struct{ options, parameters, files string }{
		{"password='a b$c'", "password_script=/bin/cat DIR/password", "DIR/password=a b$c\n"},
		{"passwd=a snmp_priv_passwd=b", "password_script=/bin/cat DIR/passwd snmp_priv_passwd_script=/bin/cat DIR/snmp_priv_passwd", "DIR/passwd=a\n DIR/snmp_priv_passwd=b\n"},
		{`'password="a"'`, "password_script=/bin/cat DIR/password", "DIR/password=a\n"},
		{"password=a password_script=/root/p", "password_script=/root/p", ""},
		{"apikey=abc", "apikey=lrm://", "DIR/apikey=abc\n DIR/apikey.sign=900150983cd24fb0d6963f7d28e17f72\n"},
		{"apikey=lrm:// key=1f token_file=/t", "apikey=lrm:// key=1f token_file=/t", ""},
	} {
		d := state.NewDevice(statetest.Settings(t, "FENCE_OPTIONS="+test.options, "FENCE_OPTIONS_db2"), "db2")
		short := func(words []string) string {
			return strings.NewReplacer(state.FenceSecretDirectory+"/fence-db2", "DIR", " pcmk_host_list=db2", "").Replace(strings.Join(words, " "))
		}
		if parameters, files := short(d.Parameters.Strings()), short(d.Files.Strings()); parameters != test.parameters || files != test.files {
			t.Errorf("%s: parameters %q, files %q", test.options, parameters, files)
		}
	}
}
