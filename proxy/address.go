package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"holdfast/internal/base/cli"
)

const (
	serverPort = "3306"
	writerPort = "3316" // only the holder accepts there
)

// splitAddress accepts HOST, HOST:PORT and :PORT, and an IPv6 address with or without brackets.
func splitAddress(address, defaultPort string) (host, port string, ok bool) {
	if ip, err := netip.ParseAddr(strings.Trim(address, "[]")); err == nil {
		return ip.String(), defaultPort, true
	}
	if !strings.Contains(address, ":") {
		address += ":" + defaultPort
	}
	host, port, err := net.SplitHostPort(address)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	return host, port, err == nil && !strings.ContainsAny(host, "/,@ ")
}

// clusterAddresses returns the floating IP, or the writer ports of several nodes.
func clusterAddresses(option string) ([]string, error) {
	defaultPort := serverPort
	if strings.Contains(option, ",") {
		defaultPort = writerPort
	}
	var addresses []string
	for item := range strings.SplitSeq(option, ",") {
		host, port, ok := splitAddress(strings.TrimSpace(item), defaultPort)
		if !ok || host == "" {
			return nil, cli.Usagef("--cluster %s is no address; give the floating IP, such as 192.0.2.10 or 192.0.2.10:3306, "+
				"or the nodes, such as db1,db2,db3", option)
		}
		address := net.JoinHostPort(host, port)
		if defaultPort == writerPort && port == serverPort {
			return nil, cli.Usagef("--cluster lists %s, but each node accepts writes on that port; leave the ports out, or give WRITER_PORT", address)
		}
		if slices.Contains(addresses, address) {
			return nil, cli.Usagef("--cluster names %s twice; give each node once", address)
		}
		addresses = append(addresses, address)
	}
	return addresses, nil
}

// listen opens the address or socket of an option.
func listen(ctx context.Context, option, address string) (net.Listener, error) {
	if strings.Contains(address, "/") {
		return listenOnSocket(ctx, option, address)
	}
	if _, err := strconv.Atoi(address); err == nil {
		address = ":" + address
	}
	host, port, ok := splitAddress(address, serverPort)
	if !ok {
		return nil, cli.Usagef("%s %s is no address; give one such as 127.0.0.1:3306, or the path of a socket", option, address)
	}
	if host == "" {
		host = "127.0.0.1"
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, fmt.Errorf("%w; give %s a free address of this machine", err, option)
	}
	return listener, nil
}

// listenOnSocket replaces the socket of a proxy that was killed. Like the server's socket, it is open to all users.
func listenOnSocket(ctx context.Context, option, path string) (net.Listener, error) {
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		if conn, err := new(net.Dialer).DialContext(ctx, "unix", path); err == nil {
			conn.Close()
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			os.Remove(path)
		}
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("%w; give %s a short, unused path in a directory that the proxy can write", err, option)
	}
	if err := os.Chmod(path, 0o666); err != nil { //nolint:gosec // each client needs a password
		listener.Close()
		return nil, err
	}
	return listener, nil
}
