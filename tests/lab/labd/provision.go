package labd

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// networkFile is systemd-networkd's configuration of a node's static address. As on an ordinary
// server, the node must keep the address when its cable is unplugged, and networkd must not change
// the floating IP.
const networkFile = `[Match]
Name=host0

[Network]
Address=%s/%d
DHCP=no
IPv6AcceptRA=no
LinkLocalAddressing=ipv6
ConfigureWithoutCarrier=yes
IgnoreCarrierLoss=yes
KeepConfiguration=yes
`

// routeSection follows networkFile in a routed lab. A subnet of one address has no room for the router.
const routeSection = `
[Route]
Destination=%s
Gateway=%s
GatewayOnLink=yes
`

// networkSettings returns the configuration of systemd-networkd for a node.
func networkSettings(nc NodeConfig, config Config) string {
	settings := fmt.Sprintf(networkFile, nc.Address, config.Switch.Prefix)
	if config.Router != nil {
		settings += fmt.Sprintf(routeSection, config.Router.Network, config.Router.Address)
	}
	return settings
}

// provision writes the files that differ between nodes, before the first boot of a machine: names,
// addresses, machine ID and Pacemaker's key. root is the root directory of the node. pcsd creates
// its certificate at its first start.
func provision(root string, nc NodeConfig, config Config) error {
	disk, err := os.OpenRoot(root)
	if err != nil {
		return fmt.Errorf("open the node's root: %w", err)
	}
	defer disk.Close()
	machineID, key := make([]byte, 16), make([]byte, 4096)
	_, _ = rand.Read(machineID) // crypto/rand never fails
	_, _ = rand.Read(key)
	if err := disk.MkdirAll("etc/systemd/network", 0o755); err != nil {
		return fmt.Errorf("provision the node: %w", err)
	}
	files := map[string]string{
		"etc/hostname":                         nc.Name + "\n",
		"etc/hosts":                            hostsFile(config),
		"etc/machine-id":                       hex.EncodeToString(machineID) + "\n",
		"etc/systemd/network/10-host0.network": networkSettings(nc, config),
		"etc/pacemaker/authkey":                string(key),
	}
	for name, content := range files {
		if err := disk.WriteFile(name, []byte(content), 0o644); err != nil { // keeps the mode of a file that exists
			return fmt.Errorf("provision the node: %w", err)
		}
	}
	return nil
}

// trustSwitch installs the certificate of the power switch, as an operator does with update-ca-certificates. It replaces
// the public authorities, which a node cannot use, and which a fence agent would parse for each request.
func trustSwitch(root string, certificate []byte) error {
	disk, err := os.OpenRoot(root)
	if err != nil {
		return fmt.Errorf("open the node's root: %w", err)
	}
	defer disk.Close()
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	for _, name := range []string{"usr/local/share/ca-certificates/power-switch.crt", "etc/ssl/certs/ca-certificates.crt"} {
		if err := errors.Join(disk.MkdirAll(path.Dir(name), 0o755), disk.WriteFile(name, text, 0o644)); err != nil {
			return fmt.Errorf("install the certificate of the power switch: %w", err)
		}
	}
	return nil
}

// hostsFile returns the content of /etc/hosts, with all nodes and the power switch.
func hostsFile(config Config) string {
	var b strings.Builder
	b.WriteString("127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n")
	for _, n := range slices.Concat(config.Nodes, config.Spare) {
		fmt.Fprintf(&b, "%s\t%s\n", n.Address, n.Name)
	}
	fmt.Fprintf(&b, "%s\toutside\n", config.Switch.Address)
	return b.String()
}
