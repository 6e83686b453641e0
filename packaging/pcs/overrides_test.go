package pcs_test

import (
	"strings"
	"testing"
)

const (
	encryptedProvider = "wsrep_provider_options=gcache.size=256M; gcs.fc_limit=256; socket.ssl_key=/etc/mysql/holdfast-galera.pem; socket.dynamic=no"
	// encryptedFile has the option encrypt twice: as in the file, and as options_read prints it.
	encryptedFile = "# encryption: yes\nencrypt = 4\nsst.encrypt=4\n" + encryptedProvider
)

// checkEncryptedNode is code for withOptions. It checks the option files of a member of an encrypted cluster.
const checkEncryptedNode = `. lib/encryption.bash
corosync_config=/dev/null show_all=no
is_default_cluster() { false; }
active() { false; }
mariadbd() { :; }
transfer_options() { options_read | sed -n 's/^sst\.//p'; }
resolve_variables() { variable[wsrep_provider_options]=$(effective_option wsrep_provider_options); }
check_server db1
check_encryption`

func TestCheckFindsOverriddenValues(t *testing.T) {
	t.Parallel()
	const earlier, later = "60-galera.cnf", "80-local.cnf"
	changed := func(from, to string) string { return strings.Replace(encryptedProvider, from, to, 1) }
	for _, test := range []struct{ name, file, text, want string }{
		{"more options", later, encryptedProvider + "; pc.weight=2; socket.ssl=YES", ""},
		{"another word for no", later, changed("dynamic=no", "dynamic=FALSE"), ""},
		{"flow control", later, changed("limit=256", "limit=500"), ""},
		{"cache", later, changed("256M", "1M"), "gcache.size=1M in wsrep_provider_options of 80-local.cnf overrides the value 256M"},
		{"TLS optional", later, changed("dynamic=no", "dynamic=yes"), "socket.dynamic=yes in wsrep_provider_options of 80-local.cnf lets"},
		{"set twice", later, encryptedProvider + "; socket.dynamic = 1", "socket.dynamic=1 in"},
		{"TLS disabled", later, encryptedProvider + "; socket.ssl=no", "socket.ssl=no in wsrep_provider_options of 80-local.cnf disables"},
		{"TLS disabled in our file", ourFile, encryptedFile + "; socket.ssl=OFF", ourFile + " disables the encryption"},
		{"TLS disabled without effect", earlier, "wsrep_provider_options=socket.ssl=no", "socket.ssl=no in wsrep_provider_options of 60-galera.cnf has no effect"},
		{"state transfers", later, "sst.encrypt=0", "encrypt=0 in the section [sst] of 80-local.cnf overrides encrypt=4"},
		{"rsync", later, "wsrep_sst_method=rsync\nsst.ssl_mode=disabled", "ssl-mode=disabled in the section [sst] of 80-local.cnf disables"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			files := optionFiles{ourFile: encryptedFile}
			files[test.file] = test.text
			got := withOptions(t, files, checkEncryptedNode)
			if (got == "") != (test.want == "") || !strings.Contains(got, test.want) || strings.Contains(got, "\n") {
				t.Errorf("found\n%s\nwant one line with\n%s", got, test.want)
			}
		})
	}
}

func TestPrepareDoesNotDisableTLS(t *testing.T) {
	t.Parallel()
	files := optionFiles{"80-local.cnf": "wsrep_provider_options=socket.ssl=no; pc.weight=2"}
	for template, want := range map[string]string{encryptedProvider: "; pc.weight=2", "gcache.size=256M": "; socket.ssl=no; pc.weight=2"} {
		if got := withOptions(t, files, `kept_provider_options "$1"`, template); got != want {
			t.Errorf("prepare adds %q to %s, want %q", got, template, want)
		}
	}
}
