package mariadb

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"

	"holdfast/internal/system/mariadb/options"
)

// login is an account of the server and the way to connect to it.
type login struct {
	user, password string
	tcp            string // host:port; "": the Unix socket
	osUser         string // the OS user that opens the connection; "": the agent's user
}

// serverUserLogin returns the account of the OS user that runs the server. MariaDB's installation
// creates it in addition to root; it works over the socket without a password.
func serverUserLogin(c *Local) login { return login{user: c.ServerUser, osUser: c.ServerUser} }

// clustercheckFiles returns the files that may contain the account. The first one that exists
// counts, as with ocf:heartbeat:galera.
func clustercheckFiles() []string {
	return []string{"/etc/sysconfig/clustercheck", "/etc/default/clustercheck"}
}

// rootLogin returns root's account, which works over the socket without a password, unless an
// operator set one.
func rootLogin() login { return login{user: "root"} }

// fallback returns the login to try after the server refused l: that of the OS user that runs the
// server, or root's if l is that one.
func (l login) fallback(c *Local) login {
	if own := serverUserLogin(c); l != own {
		return own
	}
	return rootLogin()
}

// findLogin returns the login to try first. A user or password that is not in the parameters comes
// from the clustercheck file, which can also set a TCP address; the default user is root. If the
// file has an error, it returns the login without the file, and the error.
func findLogin(c *Local, read func(string) ([]byte, error)) (login, error) {
	file, err := readClustercheck(read)
	l := login{user: c.User, password: c.Password}
	if l.user == "" {
		l.user = file["MYSQL_USERNAME"]
	}
	if l.user == "" {
		l.user = "root"
	}
	if l.password == "" {
		l.password = file["MYSQL_PASSWORD"]
	}
	if c.EmptyPassword {
		l.password = ""
	}
	host, port := file["MYSQL_HOST"], file["MYSQL_PORT"]
	// For MariaDB's clients, localhost means the socket, even with a port.
	if host != "" && host != "localhost" {
		if port == "" {
			port = "3306"
		}
		l.tcp = net.JoinHostPort(host, port)
	}
	if l == (login{user: c.ServerUser}) {
		l = serverUserLogin(c)
	}
	return l, err
}

// clustercheckFile returns the clustercheck file that exists, or the one to create.
func clustercheckFile() string {
	paths := clustercheckFiles()
	for _, path := range paths {
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return paths[len(paths)-1]
}

// readClustercheck returns the variables of the clustercheck file; none if the file does not exist.
func readClustercheck(read func(string) ([]byte, error)) (map[string]string, error) {
	for _, path := range clustercheckFiles() {
		data, err := read(path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
		values, err := parseAssignments(string(data))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return values, nil
	}
	return nil, nil
}

// parseAssignments reads lines of NAME=value like a shell, but expands nothing. The values are
// secret, so errors contain only the line number.
func parseAssignments(text string) (map[string]string, error) {
	values := map[string]string{}
	n := 0
	for line := range strings.Lines(text) {
		n++
		line = strings.TrimPrefix(strings.TrimSpace(line), "export ")
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		name, value, ok := strings.Cut(line, "=")
		words, err := options.SplitWords(value)
		if !ok || err != nil || len(words) > 1 && !strings.HasPrefix(words[1], "#") {
			return nil, fmt.Errorf("line %d is not of the form NAME=value; put the value in quotes", n)
		}
		values[name] = ""
		if len(words) > 0 {
			values[name] = words[0]
		}
	}
	return values, nil
}
