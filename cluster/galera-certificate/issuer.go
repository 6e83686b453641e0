package main

import (
	"context"
	"crypto/x509"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/rules/certificate"
)

// issuer reads and writes the files of one node.
type issuer struct {
	node  string
	group string // of the server and the state transfers, which read the private key
	now   time.Time
	log   io.Writer

	secret, file, optionFile, settings, cib string
}

// beside returns the path of the certificate file with another extension.
func (i issuer) beside(extension string) string {
	return strings.TrimSuffix(i.file, ".pem") + extension
}

// read returns "" for a file that cannot be read.
func read(path string) string {
	text, _ := os.ReadFile(path) // only the secret must exist
	return string(text)
}

func readAuthority(path string) (certificate.Authority, error) {
	authority, err := certificate.NewAuthority(read(path))
	if err != nil {
		return authority, fmt.Errorf("%s is not a valid cluster key; pcs cluster setup creates the key (%w)", path, err)
	}
	return authority, nil
}

// trust writes the authority of another secret, and then that of the present one. It removes no authority, because a node
// may already have a certificate from an earlier attempt.
func (i issuer) trust(secret string) error {
	next, err := readAuthority(secret)
	if err != nil {
		return err
	}
	present, err := readAuthority(i.secret)
	if err != nil {
		return err
	}
	all := append([]*x509.Certificate{next.Certificate, present.Certificate}, certificate.Parse(read(i.beside(".ca")))...)
	return replace(i.beside(".ca"), certificate.Format(certificate.Authorities(all)...), 0o600, nil)
}

// update issues a certificate if necessary, and makes the programs of the node use it.
func (i issuer) update(ctx context.Context, isForced bool) error {
	authority, err := readAuthority(i.secret)
	if err != nil {
		return err
	}
	node := certificate.Node{Name: i.node, Addresses: i.addresses(), Authority: authority, Others: certificate.Parse(read(i.beside(".ca")))}
	if old := read(i.file); isForced || !node.IsCurrent(old, i.now) {
		if err := i.issue(node); err != nil {
			return err
		}
		// The arbitrator reads the file only when it starts. Its node has no vote during a restart.
		if isForced || !node.IsCurrentForReplication(old, i.now) {
			if err := runProgram(ctx, "systemctl", "try-restart", "holdfast-arbitrator.service"); err != nil {
				return fmt.Errorf("restart the arbitrator: %w", err)
			}
		}
	}
	// The server reloads every day. If that fails, the unit fails long before the old certificate expires.
	used := i.usedFiles()
	if slices.Contains(used, i.file) {
		if err := reloadServer(ctx); err != nil {
			return err
		}
	}
	return i.publish(used)
}

// addresses returns those of the settings and of Pacemaker. A new node has no CIB yet, and the settings of this node may
// lack an address that was set on another one.
func (i issuer) addresses() []netip.Addr {
	s, _ := config.Parse(i.settings, read(i.settings), i.node) // a wrong setting must not keep the server from starting
	cib, _ := state.ParseCIB(read(i.cib))                      // a new node has none
	node, _ := s.Node(i.node)
	var all []netip.Addr
	for _, text := range slices.Concat([]string{s.Address}, s.Readers, node.Links, cib.FloatingAddresses()) {
		if address, err := netip.ParseAddr(text); err == nil {
			all = append(all, address)
		}
	}
	return all
}

func (i issuer) issue(node certificate.Node) error {
	group, err := user.LookupGroup(i.group)
	if err != nil {
		return fmt.Errorf("%w; install the package mariadb-server", err)
	}
	gid, _ := strconv.ParseUint(group.Gid, 10, 32) // it is a number on Linux
	text, err := node.Issue(i.now)
	if err != nil {
		return fmt.Errorf("issue a certificate: %w", err)
	}
	if err := replace(i.file, text, 0o640, &syscall.Stat_t{Uid: uint32(os.Geteuid()), Gid: uint32(gid)}); err != nil { //nolint:gosec // an ID has 32 bits
		return err
	}
	fmt.Fprintln(i.log, "new certificate in", i.file)
	return nil
}

// usedFiles returns the certificate files in the option file: first that for the replication, then that for clients.
func (i issuer) usedFiles() []string {
	text := read(i.optionFile)
	return append(state.Submatches(`^[^#\n]*socket\.ssl_cert=([^;"\s]+)`, text), state.Submatches(`^ssl_cert *= *(\S+)`, text)...)
}

// publish writes the first of the used certificates, without its key, to a file that every user can read. crmbridge reads
// when it expires.
func (i issuer) publish(used []string) error {
	for _, file := range used {
		if all := certificate.Parse(read(file)); len(all) > 0 {
			return replace(i.beside(".crt"), certificate.Format(all[0]), 0o644, nil)
		}
	}
	return os.RemoveAll(i.beside(".crt"))
}

func replace(path, text string, mode os.FileMode, owner *syscall.Stat_t) error {
	if err := atomicfile.Replace(path, []byte(text), mode, owner); err != nil {
		return err
	}
	return atomicfile.SyncDirectory(filepath.Dir(path))
}
