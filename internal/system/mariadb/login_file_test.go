package mariadb

import (
	"strings"
	"testing"
)

func TestLoginFile(t *testing.T) {
	t.Parallel()
	const printed = "--socket=/run/s\n--database=mysql\n--safe-updates\n--loose_user=admin\n--password\n--pass=a\"#\\ b\n--host=db2\n--user-x=1\n"
	if got, want := parseLogin(strings.Split(printed, "\n")).optionFile(), "[client]\nsocket=\"/run/s\"\nuser=\"admin\"\npassword=\"a\\\"#\\\\ b\"\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
