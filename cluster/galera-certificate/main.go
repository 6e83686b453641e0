// Galera-certificate issues and renews the certificate of this node, which the server uses for clients, replication and
// state transfers. holdfast-certificate.service runs it before Pacemaker starts, once a day, and for a new floating IP.
//
//	galera-certificate             issue a certificate if the present one is not current
//	galera-certificate renew       issue one at once; for holdfast-cluster renew
//	galera-certificate trust FILE  also trust the authority of the secret in FILE; for holdfast-cluster rekey
//
// The variables SECRET, CERTIFICATE and OPTION_FILE name other files than those of a node.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

func main() {
	// The unit allows 90 s.
	ctx, cancel := context.WithTimeout(context.Background(), 80*time.Second)
	err := run(ctx, os.Args[1:])
	if cancel(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	name, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("read the host name: %w", err)
	}
	i := issuer{
		node: name, group: "mysql", now: time.Now(), log: os.Stdout, settings: config.File, cib: state.SavedCIBFile,
		secret: cmp.Or(os.Getenv("SECRET"), state.SecretFile), file: cmp.Or(os.Getenv("CERTIFICATE"), state.CertificateFile),
		optionFile: cmp.Or(os.Getenv("OPTION_FILE"), state.OptionFile),
	}
	switch {
	case len(args) == 0, len(args) == 1 && args[0] == "renew":
		return i.update(ctx, len(args) == 1)
	case len(args) == 2 && args[0] == "trust":
		return i.trust(args[1])
	}
	return errors.New("usage: galera-certificate [renew | trust FILE]")
}
