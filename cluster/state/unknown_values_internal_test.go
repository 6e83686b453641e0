package state

import "testing"

func TestWithoutUnknownValues(t *testing.T) {
	t.Parallel()
	const prefix, next = "[ERROR] mariadbd: ", "\n[ERROR] Error while setting value 'x' to 'back_log'\n"
	for line, want := range map[string]string{
		"unknown variable 'wsrep_sst_auht=user:pw'":          "unknown variable 'wsrep_sst_auht'",
		"unknown variable 'typo=a'b\nc'":                     "unknown variable 'typo'",
		"unknown option '--typo:pw'":                         "unknown option '--typo'",
		"unknown option '--typo'":                            "unknown option '--typo'",
		"ambiguous option '--ssl_c=u:pw' (ssl_ca, ssl_cert)": "ambiguous option '--ssl_c' (ssl_ca, ssl_cert)",
	} {
		if got := withoutUnknownValues(prefix + line + next); got != prefix+want+next {
			t.Errorf("%q becomes %q", line, got)
		}
	}
}
