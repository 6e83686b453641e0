package options

import (
	"strings"
	"testing"
)

func TestServerArguments(t *testing.T) {
	t.Parallel()
	const file = "/etc/default/mariadb"
	read := func(path string) string {
		return map[string]string{file: "# don't set MYSQLD_OPTS=--no\nMYSQLD_OPTS=\"--datadir=/file --a\"\r\n_WSREP_NEW_CLUSTER=--wsrep-new-cluster\n"}[path]
	}
	start := func(line string) string {
		return "ExecStart={ path=/bin/sh ; argv[]=" + line + " ; ignore_errors=no ; start_time=[n/a] ; pid=0 }\n"
	}
	debian := start("/bin/sh -c set -f; [ ! -e /usr/bin/galera_recovery ] && VAR= ||  VAR=`/usr/bin/galera_recovery`; [ $? -eq 0 ] || exit 1;  " +
		"exec /usr/sbin/mariadbd $MYSQLD_OPTS $_WSREP_NEW_CLUSTER $VAR")
	resource := map[string]string{"config": "/etc/own.cnf", "additional_parameters": "--datadir=/more"}
	for want, s := range map[string]Start{
		"":                       {Unit: debian + "Environment=\n", Parameters: map[string]string{"config": "/etc/mysql/my.cnf"}},
		"--datadir=/unit|--a":    {Unit: debian + `Environment=TZ=UTC "MYSQLD_OPTS=--datadir=/unit --a"`, Manager: "MYSQLD_OPTS=--no\n"},
		"--datadir=/manager|--a": {Unit: debian, Manager: "LANG=C\nMYSQLD_OPTS=$'--datadir=/manager --a'\n"},
		"--datadir=/file|--a":    {Unit: debian + "Environment=MYSQLD_OPTS=--no\nEnvironmentFiles=/missing (ignore_errors=yes)\nEnvironmentFiles=" + file + " (ignore_errors=no)\n"},
		"--datadir=/srv/my sql":  {Unit: start("/bin/sh -c exec /usr/sbin/mariadbd --datadir='/srv/my sql' $MYSQLD_OPTS")},
		"--datadir=/srv/a b/c":   {Unit: start("/bin/sh -c exec mariadbd --datadir=${DIR}/c") + `Environment="DIR=/srv/a b"`},
		"--datadir=/srv/joe's":   {Unit: start("/usr/sbin/mariadbd --datadir=/srv/joe's")},
		"--datadir=/nice":        {Unit: start("/usr/bin/nice /usr/sbin/mariadbd --datadir=/nice ${MYSQLD_OPTS}")},
		"--datadir=/script":      {Unit: start("/usr/local/bin/start") + "Environment=MYSQLD_OPTS=--datadir=/script\n"},
		"--own|--datadir=/more":  {Unit: debian + "Environment=MYSQLD_OPTS=--own\n", Parameters: resource},
		"--defaults-file=/etc/own.cnf|--datadir=/more": {Unit: debian, Parameters: resource},
	} {
		if got := strings.Join(s.Arguments(read), "|"); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
