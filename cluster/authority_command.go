package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/internal/base/cli"
	"holdfast/internal/rules/certificate"
)

// authorities is the JSON output of authority.
type authorities struct {
	Certificates []string `json:"certificates"` // PEM
}

func authorityCommand() *cobra.Command {
	var format string
	c := &cobra.Command{
		Use:   "authority [OPTION...]",
		Short: "print the certificate with which clients verify the servers",
		Long: `Prints the certificate of the cluster's authority, as PEM. With it, a client can
verify every server, at a floating IP or at the address of a node. It is no
secret, does not expire, and is the same on all nodes. Run the command as root.

As soon as the node has /etc/pacemaker/authkey.new, and until rekey has replaced
all certificates, it prints the old and the new authority.

If the server uses your own certificate, it prints the authorities of that
certificate from the files ssl_cert and ssl_ca.`,
		Example: "  holdfast-cluster authority >holdfast-ca.pem",
	}
	cli.AddOutput(c.Flags(), &format, "With json, print the certificates as a list in JSON.")
	c.RunE = func(c *cobra.Command, _ []string) error {
		machine, err := localMachine(c.Context())
		if err != nil {
			return err
		}
		all, err := machine.Observe().ClientAuthorities()
		if err != nil {
			return err
		}
		if format != "json" {
			_, err = fmt.Fprint(c.OutOrStdout(), certificate.Format(all...))
			return err
		}
		var list authorities
		for _, authority := range all {
			list.Certificates = append(list.Certificates, certificate.Format(authority))
		}
		return cli.PrintJSON(c.OutOrStdout(), list)
	}
	return c
}
