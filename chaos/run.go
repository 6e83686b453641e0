package main

import (
	"context"
	"crypto/rand"
	"io"
	"net"
	"net/netip"
	"slices"
	"time"

	"holdfast/chaos/mariadb"
	"holdfast/internal/base/cli"
)

// createDeadline limits the creation of the table.
const createDeadline = 10 * time.Second

// server returns the server at an address, with the login from the options. It does not connect; it
// fails only if the address is invalid.
func (o options) server(address string) (*mariadb.Server, error) {
	server, err := mariadb.New(mariadb.Config{Address: address, User: o.user, Password: o.password, Database: o.database, TLS: o.tls})
	if err != nil {
		return nil, cli.Usagef("%w: correct the address", err)
	}
	return server, nil
}

// servers returns the name and the server of each --node. It does not connect.
func (o options) servers() ([]mariadb.Node, error) {
	var nodes []mariadb.Node
	for _, n := range o.nodes {
		server, err := o.server(n.address)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, mariadb.Node{Name: n.name, Server: server})
	}
	return nodes, nil
}

// outputs returns the writer for the log, and that for the JSON object, which is nil with --output text.
func (o options) outputs(stdout, stderr io.Writer) (log, asJSON io.Writer) {
	if o.output == "json" {
		return stderr, stdout
	}
	return stdout, nil
}

// createTable creates the database and the table if they do not exist. If this fails or takes
// longer than createDeadline, the error has a hint for the user.
func createTable(ctx context.Context, server *mariadb.Server) error {
	limited, cancel := context.WithTimeout(ctx, createDeadline)
	defer cancel()
	err := server.CreateTable(limited)
	if ctx.Err() != nil {
		return startError("could not start: stopped by a signal")
	}
	if err != nil {
		return startError("could not start: %w: %s", err, mariadb.Advice(err))
	}
	return nil
}

// checkOutsideCluster returns an error if the address of a node belongs to this machine. A fault could
// switch off this machine, and then no process would undo the fault.
func checkOutsideCluster(ctx context.Context, nodes []nodeOption) error {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return startError("could not start: list the addresses of this machine: %w", err)
	}
	limited, cancel := context.WithTimeout(ctx, createDeadline)
	defer cancel()
	for _, n := range nodes {
		addresses, err := net.DefaultResolver.LookupNetIP(limited, "ip", mariadb.Host(n.address))
		if err != nil {
			return startError("could not start: %w: correct --node %s", err, n.name)
		}
		if slices.ContainsFunc(addresses, func(a netip.Addr) bool { return isOwnAddress(a, own) }) {
			return startError("could not start: %s is this machine, and a fault may switch it off: run chaos on a machine outside the cluster", n.name)
		}
	}
	return nil
}

// isOwnAddress reports whether a is a loopback address or one of own, the result of net.InterfaceAddrs.
func isOwnAddress(a netip.Addr, own []net.Addr) bool {
	a = a.Unmap()
	return a.IsLoopback() || slices.ContainsFunc(own, func(o net.Addr) bool {
		network, err := netip.ParsePrefix(o.String())
		return err == nil && network.Addr() == a.WithZone("")
	})
}

// runName returns a unique name for a run. It starts with the time.
func runName(now time.Time) string {
	return now.UTC().Format("20060102T150405Z") + "-" + rand.Text()[:8]
}
