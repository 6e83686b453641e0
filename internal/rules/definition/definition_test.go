package definition

import "testing"

func TestLocalOptionsAreLeftOut(t *testing.T) {
	const columns = "CREATE TABLE t (\n  i int(11)\n) ENGINE=InnoDB"
	for definition, want := range map[string]string{
		" AUTO_INCREMENT=7 DEFAULT CHARSET=latin1":                             " DEFAULT CHARSET=latin1",
		" DATA DIRECTORY='/srv/ext/'":                                          "",
		"\n PARTITION BY HASH (i)\n(PARTITION p DATA DIRECTORY = '/srv/ext/')": "\n PARTITION BY HASH (i)\n(PARTITION p)",
		"\n PARTITION BY SYSTEM_TIME LIMIT 5 AUTO\nPARTITIONS 4":               "\n PARTITION BY SYSTEM_TIME LIMIT 5 AUTO",
		"\n PARTITION BY SYSTEM_TIME LIMIT 5\nPARTITIONS 4":                    "\n PARTITION BY SYSTEM_TIME LIMIT 5\nPARTITIONS 4",
	} {
		if got := WithoutLocalOptions(columns + definition); got != columns+want {
			t.Errorf("got %s, want %s", got, columns+want)
		}
	}
}

func TestLocalPropertiesOfAccountsAreLeftOut(t *testing.T) {
	for _, c := range []struct {
		a, b    string
		isEqual bool
	}{
		{`{"access":1,"version_id":101119,"password_last_changed":5}`, `{"password_last_changed":6,"version_id":110809,"access":1}`, true},
		{`{"access":18446744073709551615}`, `{"access":18446744073709551614}`, false},
		{`{"plugin":"parsec","authentication_string":"a"}`, `{"plugin":"parsec","authentication_string":"b"}`, true},
		{`{"auth_or":[{},{"plugin":"parsec","authentication_string":"a"}]}`, `{"auth_or":[{},{"plugin":"parsec","authentication_string":"b"}]}`, true},
		{`{"plugin":"ed25519","authentication_string":"a"}`, `{"plugin":"ed25519","authentication_string":"b"}`, false},
		{`null`, `[1`, false},
	} {
		if got := withoutLocalProperties(c.a) == withoutLocalProperties(c.b); got != c.isEqual {
			t.Errorf("%s and %s are equal: %v, want %v", c.a, c.b, got, c.isEqual)
		}
	}
}
