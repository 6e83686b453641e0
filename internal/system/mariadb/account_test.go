package mariadb

import (
	"io/fs"
	"strings"
	"testing"
)

func TestFindLogin(t *testing.T) {
	file := func(text string) func(string) ([]byte, error) {
		return func(path string) ([]byte, error) {
			if path == "/etc/default/clustercheck" && text != "" {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		}
	}
	const check = "# a comment\nMYSQL_USERNAME=\"check\"\nexport MYSQL_PASSWORD='p w' # secret\n"
	for name, c := range map[string]struct {
		c    Local
		text string
		want login
	}{
		"no settings":         {Local{}, "", login{user: "root"}},
		"clustercheck file":   {Local{}, check, login{user: "check", password: "p w"}},
		"parameters and file": {Local{User: "me", Password: "x"}, check, login{user: "me", password: "x"}},
		"empty password":      {Local{EmptyPassword: true}, check, login{user: "check"}},
		"port in the file":    {Local{}, "MYSQL_HOST=127.0.0.1\nMYSQL_PORT=3307\n", login{user: "root", tcp: "127.0.0.1:3307"}},
		"the server's user":   {Local{ServerUser: "mysql"}, "MYSQL_USERNAME=mysql\n", login{user: "mysql", osUser: "mysql"}},
		"localhost":           {Local{}, "MYSQL_HOST=localhost\nMYSQL_PORT=3307\n", login{user: "root"}},
	} {
		if got, err := findLogin(&c.c, file(c.text)); err != nil || got != c.want {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
	_, err := findLogin(&Local{}, file("MYSQL_PASSWORD=secret word\n"))
	if err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v; want an error that does not show the password", err)
	}
}
