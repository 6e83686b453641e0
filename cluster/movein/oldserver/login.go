// Package oldserver reads the server that a cluster follows: its login, whether it can be followed, its binary log, and its
// peers if it is a Galera node.
package oldserver

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

// Server is the old server, and an account with all privileges on it.
type Server struct{ login mariadb.Login }

// Read returns the server of an option file with the section [client].
func Read(ctx context.Context, path string) (Server, error) {
	list, err := readOptions(ctx, path)
	if err != nil {
		return Server{}, err
	}
	login, err := parseLogin(list)
	if err != nil {
		return Server{}, fmt.Errorf("read the login %s: %w", path, err)
	}
	return Server{login}, nil
}

// CheckLogin returns an error if an option file names no server, so that a client would use that of this node.
func CheckLogin(ctx context.Context, path string) error {
	list, err := readOptions(ctx, path)
	if err != nil {
		return err
	}
	if _, err := parseLogin(list); errors.Is(err, errNoServer) { // the client judges the other options
		return fmt.Errorf("read the login %s: %w", path, err)
	}
	return nil
}

var errNoServer = errors.New("it names no server; add the line host = NAME to the section [client], or 127.0.0.1 for this machine")

// readOptions returns the options that a client reads from a file.
func readOptions(ctx context.Context, path string) (options.List, error) {
	if _, err := os.ReadFile(path); err != nil {
		return nil, fmt.Errorf("read the login: %w; give the option file for the old server", err)
	}
	printed, err := program.Tool("my_print_defaults", "--defaults-file="+path, "client", "client-server", "client-mariadb").Run(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the login %s: %w", path, err)
	}
	return options.ParseDefaults(printed, ""), nil
}

// parseLogin returns the login in the options of a client.
func parseLogin(list options.List) (l mariadb.Login, err error) {
	host := cmp.Or(list.Get("host"), "localhost")
	l.User, l.Password = cmp.Or(list.Get("user"), "root"), list.Get("password")
	if host == "localhost" && !strings.EqualFold(list.Get("protocol"), "tcp") {
		if l.Socket = list.Get("socket"); l.Socket == "" { // the default is the socket of the cluster's own server
			return l, errNoServer
		}
		return l, nil
	}
	l.Address = net.JoinHostPort(host, cmp.Or(list.Get("port"), "3306"))
	if !isOff(list, "ssl") {
		l.TLS, err = parseTLS(list, host)
	}
	return l, err
}

// isOff reports whether the last mention of an option turns it off.
func isOff(list options.List, name string) bool {
	for _, o := range slices.Backward(list) {
		switch o.Name {
		case name:
			return o.Value != "" && options.IsOff(strings.ToLower(o.Value))
		case "skip_" + name, "disable_" + name:
			return true
		}
	}
	return false
}

// parseTLS returns the encryption of a login. As in the client of Debian 13, it verifies the server unless an option says otherwise.
func parseTLS(list options.List, host string) (*tls.Config, error) {
	config := &tls.Config{ServerName: host, InsecureSkipVerify: isOff(list, "ssl_verify_server_cert")} //nolint:gosec // the operator has chosen it
	if path := list.Get("ssl_ca"); path != "" {
		text, err := os.ReadFile(path)
		if config.RootCAs = x509.NewCertPool(); err != nil || !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("ssl-ca %s is not a readable certificate; copy that of the authority there", path)
		}
	}
	if path := list.Get("ssl_cert"); path != "" {
		pair, err := tls.LoadX509KeyPair(path, cmp.Or(list.Get("ssl_key"), path))
		if err != nil {
			return nil, fmt.Errorf("read ssl-cert and ssl-key: %w", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// String returns the address for messages.
func (s Server) String() string { return cmp.Or(s.login.Address, s.login.Socket) }

// Connect opens a session with [mariadb.SessionSetup].
func (s Server) Connect(ctx context.Context) (*mariadb.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, silenceLimit)
	defer cancel()
	conn, err := s.login.Connect(ctx)
	if err != nil {
		remedy := "correct the login, or start the server"
		if text := err.Error(); strings.Contains(text, "TLS") || strings.Contains(text, "tls:") {
			remedy = "name the certificate of its authority with ssl-ca in the login; if you trust the network, " +
				"add the line skip-ssl-verify-server-cert, or skip-ssl for a server without TLS"
		}
		return nil, fmt.Errorf("log in to the old server %s: %w; %s", s, err, remedy)
	}
	rows, err := conn.Query(ctx, "SELECT VERSION()")
	if err == nil {
		err = checkVersion(rows[0][0])
	}
	if err == nil {
		err = conn.Exec(ctx, mariadb.SessionSetup)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}
