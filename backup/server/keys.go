package server

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"holdfast/backup/catalog"
	"holdfast/backup/disk"
	"holdfast/internal/system/mariadb/keyfile"
)

// KeysFile is the file in a copy with the keys of encrypted tables. Otherwise only the nodes would have them, and no backup
// could be read after their loss. The store encrypts the file, like all others.
const KeysFile = "holdfast-keys.json"

// ReadKeys reads a file that [WriteKeys] has written.
func ReadKeys(path string) (keys keyfile.Set, err error) {
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &keys)
	}
	if err != nil {
		return keys, fmt.Errorf("read the keys in the backup: %w", err)
	}
	return keys, nil
}

// WriteKeys writes keys into a private file, unless there are none.
func WriteKeys(path string, keys keyfile.Set) error {
	if keys.IsEmpty() {
		return nil
	}
	return disk.WriteJSON(path, keys, 0o600)
}

// locateKeyService returns whether the service at a URL runs on this machine, or on a node of wsrep_cluster_address. A proof
// gets no file of the node, so only such a service could hide that it needs the nodes.
func locateKeyService(ctx context.Context, service, clusterAddress string) catalog.KeyService {
	resolve := func(address string) (addresses []net.IP) {
		if u, err := url.Parse(address); err == nil && u.Hostname() != "" {
			addresses, _ = net.DefaultResolver.LookupIP(ctx, "ip", u.Hostname()) // the proof fails if it cannot reach the service
		}
		return addresses
	}
	var nodes []net.IP
	own, _ := net.InterfaceAddrs() // the list of the nodes has this one too
	for _, address := range own {
		if network, ok := address.(*net.IPNet); ok {
			nodes = append(nodes, network.IP)
		}
	}
	for node := range strings.SplitSeq(strings.TrimPrefix(clusterAddress, "gcomm://"), ",") {
		nodes = append(nodes, resolve("gcomm://"+node)...)
	}
	if slices.ContainsFunc(resolve(service), func(ip net.IP) bool { return ip.IsLoopback() || slices.ContainsFunc(nodes, ip.Equal) }) {
		return catalog.NodeService
	}
	return catalog.OutsideService
}
