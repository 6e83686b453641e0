package options_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/internal/system/mariadb/options"
)

func check[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestParseDefaults(t *testing.T) {
	t.Parallel()
	l := options.ParseDefaults("--log-bin\nwarning: --a=b\n--loose-ssl-ca=/a-b=c\n--log_bin=x\n", "sst.")
	check(t, l.Strings(), []string{"sst.log_bin=", "sst.ssl_ca=/a-b=c", "sst.log_bin=x"})
}

func TestTheLastOptionCounts(t *testing.T) {
	t.Parallel()
	l := options.ParseProvider("gcache.size = 1G; socket.ssl_ca=;gcache.size=2G; ")
	check(t, l.Map(), map[string]string{"gcache.size": "2G", "socket.ssl_ca": ""})
	check(t, []string{l.Get("gcache.size"), l.Get("other")}, []string{"2G", ""})
	check(t, []bool{l.Has("socket.ssl_ca"), l.Has("other")}, []bool{true, false})
}

func TestParseHelp(t *testing.T) {
	t.Parallel()
	const table = "  --datadir=name  Path\n\nVariables (--variable-name=value)\n---------- ------\ndatadir    /var/my sql/\nlog-bin    (No default value)\ninit-connect\n"
	want := map[string]string{"datadir": "/var/my sql/", "log_bin": "", "init_connect": ""}
	check(t, options.ParseHelp(table), want)
	check(t, options.ParseHelp(table+"\nTo see what variables a running server is using\n"), want)
	check(t, options.ParseHelp("unknown option"), map[string]string{})
}

func TestIsOff(t *testing.T) {
	t.Parallel()
	check(t, []bool{options.IsOff("NO"), options.IsOff("0"), options.IsOff("yes"), options.IsOff("")}, []bool{true, true, false, false})
}

func TestIsSetIn(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"[mysqld]\nlog_bin=a": true, "  loose-log-bin = a": true, "log-bin\r\n": true, "log_bin # for backups": true,
		"#log_bin=a": false, "log_bin_index=a": false, "sql_log_bin=0": false,
	} {
		if got := options.IsSetIn(text, "log_bin"); got != want {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
}

func TestIncludes(t *testing.T) {
	t.Parallel()
	check(t, options.Includes("!includedir /etc/mysql/conf.d/\r\n#!include /a\n !include /my b.cnf \n"), []string{"/etc/mysql/conf.d/*.cnf", "/my b.cnf"})
}
