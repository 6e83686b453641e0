package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/agents/galera/service"
	"holdfast/agents/internal/address"
	"holdfast/internal/system/mariadb"
	"holdfast/ocf"
)

// ValidateResource checks that the resource is a promotable clone, and sets n.Name to this node's
// name. It also returns an error if it cannot read the name from Pacemaker.
func (n *Node) ValidateResource(ctx context.Context) error {
	if !n.Request.Meta.Promotable() {
		return ocf.Errorf(ocf.ErrConfigured, "%s is not a promotable clone; create it with: pcs resource create ... promotable", n.Resource)
	}
	return n.CIB.FindName(ctx)
}

// CheckListed returns an error if wsrep_cluster_address does not contain this node: the other
// nodes would not wait for its data.
func (n *Node) CheckListed() error {
	names, err := address.Match(n.Names.Hosts, n.Hosts, []string{n.Name})
	if err != nil {
		return err
	}
	if !slices.Contains(names.Nodes, n.Name) {
		return fmt.Errorf("%s is not in wsrep_cluster_address (%s); add it there, or set cluster_host_map", n.Name, n.Address)
	}
	return nil
}

// ValidateInstallation checks this node's unit, server configuration, files and accounts. It also
// copies the configuration into the settings.
func (n *Node) ValidateInstallation(ctx context.Context) error {
	state, err := n.Server.State(ctx)
	if err != nil {
		return err
	}
	if err := state.CheckStartable(); err != nil {
		return missingSoftwareError(err)
	}
	if err := checkPrograms(n); err != nil {
		return err
	}
	config, err := n.ReadConfiguration(ctx)
	if err != nil {
		return err
	}
	if problem := checkConfiguration(config); problem != "" {
		return errors.New(problem)
	}
	if err := checkDatadirAndAccounts(n); err != nil {
		return err
	}
	if state.Enabled {
		n.WarnUnlessMonitor("mariadb.service is enabled: systemd would start it at boot without Pacemaker; run: systemctl disable mariadb")
	}
	return nil
}

// missingSoftwareError returns err. If mariadb.service is not installed, it adds the exit status
// for missing software.
func missingSoftwareError(err error) error {
	if errors.Is(err, service.ErrNoUnit) {
		return &ocf.Error{Code: ocf.ErrInstalled, Reason: err.Error(), Err: err}
	}
	return err
}

// checkPrograms returns an error if a program or the option file of the parameters does not exist. Call
// it before ReadConfiguration, which runs the program with this file.
func checkPrograms(n *Node) error {
	switch {
	case !n.Host.Executable(n.Binary):
		return ocf.Errorf(ocf.ErrInstalled, "binary=%q is not an executable file; install mariadb-server or set binary", n.Binary)
	case n.Client != "" && !n.Host.Executable(n.Client):
		return ocf.Errorf(ocf.ErrInstalled, "client_binary=%q is not an executable file; install mariadb-client or unset it", n.Client)
	case !n.Host.RegularFile(n.OptionFile):
		return ocf.Errorf(ocf.ErrInstalled, "config=%q is not a file; create it or set config", n.OptionFile)
	}
	return nil
}

// checkDatadirAndAccounts returns an error if datadir, or the user or the group of the server does not exist.
// Call it after ReadConfiguration, which finds their names.
func checkDatadirAndAccounts(n *Node) error {
	switch {
	case !n.Host.Directory(n.Datadir):
		return ocf.Errorf(ocf.ErrInstalled, "datadir=%q is not a directory; create it or set datadir", n.Datadir)
	case !n.Host.User(n.User):
		return ocf.Errorf(ocf.ErrInstalled, "user=%q is not a user of the operating system; create it or set user", n.User)
	case !n.Host.Group(n.Group):
		return ocf.Errorf(ocf.ErrInstalled, "group=%q is not a group of the operating system; create it or set group", n.Group)
	}
	return nil
}

// checkConfiguration returns an error message if a server with this configuration could not serve
// clients of the floating IP, or would serve them other data; "" if all is well. The agent does not
// start such a server.
func checkConfiguration(c mariadb.Config) string {
	switch {
	case c.MissingMount != "":
		return fmt.Sprintf("the server stays down, because %s is not mounted; run: mount %s", c.MissingMount, c.MissingMount)
	case c.WsrepOff:
		return "the server stays down, because wsrep_on=OFF disables replication; set wsrep_on=ON in the server's configuration"
	case c.SkipNetworking:
		return "the server stays down, because skip_networking blocks all clients; remove skip_networking from the server's configuration"
	case !listensEverywhere(c.BindAddress):
		return fmt.Sprintf("the server stays down, because bind_address=%s can block clients; set bind_address=* in the server's configuration", c.BindAddress)
	}
	return ""
}

// listensEverywhere reports whether the server listens on all addresses, and so also on the floating
// IP, which can move to this node at any time. bind is the value of bind_address, a list separated by
// commas. listens_everywhere in holdfast-cluster has the same rule.
func listensEverywhere(bind string) bool {
	for address := range strings.SplitSeq(cmp.Or(bind, "*"), ",") {
		if slices.Contains([]string{"*", "::", "0.0.0.0"}, strings.TrimSpace(address)) {
			return true
		}
	}
	return false
}

// CheckNoStrayServer returns an error if a server outside of mariadb.service uses our datadir.
func (n *Node) CheckNoStrayServer(ctx context.Context) error {
	pid, err := n.Server.StrayPID(ctx)
	if err != nil || pid == 0 {
		return err
	}
	return ocf.Errorf(ocf.ErrGeneric, "a server in %s (process %d) was not started by Pacemaker; run: mariadb-admin shutdown", n.Datadir, pid)
}
