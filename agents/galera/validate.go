package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"holdfast/agents/galera/mariadb"
	"holdfast/ocf"
)

// resourceCheckLevel is the OCF_CHECK_LEVEL from which validate-all also checks the meta attributes
// that only Pacemaker passes. pcs validates parameters without them.
const resourceCheckLevel = 10

// validateAll is the action validate-all.
func (c *call) validateAll(ctx context.Context) (ocf.Code, error) {
	if err := c.validate(ctx, c.req.CheckLevel); err != nil {
		return 0, err
	}
	return ocf.Success, nil
}

// validate checks that the parameters fit this node. From the level resourceCheckLevel, it also
// checks that they fit the resource. The ocf package has already checked the syntax of each
// parameter.
func (c *call) validate(ctx context.Context, level int) error {
	if level >= resourceCheckLevel {
		if err := c.validateResource(ctx); err != nil {
			return err
		}
		if err := c.checkNodeListed(); err != nil {
			return err
		}
	}
	return c.validateInstallation(ctx)
}

// validateResource checks that the resource is a promotable clone, and sets c.node to this node's
// name. It also returns an error if it cannot read the name from Pacemaker.
func (c *call) validateResource(ctx context.Context) error {
	if !c.req.Meta.Promotable() {
		return ocf.Errorf(ocf.ErrConfigured, "%s is not a promotable clone; create it with: pcs resource create ... promotable", c.resource)
	}
	return c.findNodeName(ctx)
}

// checkNodeListed returns an error if wsrep_cluster_address does not contain this node: the other
// nodes would not wait for its data.
func (c *call) checkNodeListed() error {
	names, err := matchNodes(c.names.hosts, c.hosts, []string{c.node})
	if err != nil {
		return err
	}
	if !slices.Contains(names.nodes, c.node) {
		return fmt.Errorf("%s is not in wsrep_cluster_address (%s); add it there, or set cluster_host_map", c.node, c.address)
	}
	return nil
}

// validateInstallation checks this node's unit, server configuration, files and accounts. It also
// copies the configuration into the settings.
func (c *call) validateInstallation(ctx context.Context) error {
	state, err := c.server.State(ctx)
	if err != nil {
		return err
	}
	if err := state.CheckStartable(); err != nil {
		return missingSoftwareError(err)
	}
	if err := c.checkPrograms(); err != nil {
		return err
	}
	config, err := c.readConfiguration(ctx)
	if err != nil {
		return err
	}
	if problem := checkConfiguration(config); problem != "" {
		return errors.New(problem)
	}
	if err := c.checkDatadirAndAccounts(); err != nil {
		return err
	}
	if state.Enabled {
		c.warnUnlessMonitor("mariadb.service is enabled: systemd would start it at boot without Pacemaker; run: systemctl disable mariadb")
	}
	return nil
}

// missingSoftwareError returns err. If mariadb.service is not installed, it adds the exit status
// for missing software.
func missingSoftwareError(err error) error {
	if errors.Is(err, mariadb.ErrNoUnit) {
		return &ocf.Error{Code: ocf.ErrInstalled, Reason: err.Error(), Err: err}
	}
	return err
}

// checkPrograms returns an error if a program or the option file of the parameters does not exist. Call
// it before readConfiguration, which runs the program with this file.
func (c *call) checkPrograms() error {
	switch {
	case !c.host.Executable(c.binary):
		return ocf.Errorf(ocf.ErrInstalled, "binary=%q is not an executable file; install mariadb-server or set binary", c.binary)
	case c.client != "" && !c.host.Executable(c.client):
		return ocf.Errorf(ocf.ErrInstalled, "client_binary=%q is not an executable file; install mariadb-client or unset it", c.client)
	case !c.host.RegularFile(c.config):
		return ocf.Errorf(ocf.ErrInstalled, "config=%q is not a file; create it or set config", c.config)
	}
	return nil
}

// checkDatadirAndAccounts returns an error if datadir, or the user or the group of the server does not exist.
// Call it after readConfiguration, which finds their names.
func (c *call) checkDatadirAndAccounts() error {
	switch {
	case !c.host.Directory(c.datadir):
		return ocf.Errorf(ocf.ErrInstalled, "datadir=%q is not a directory; create it or set datadir", c.datadir)
	case !c.host.User(c.user):
		return ocf.Errorf(ocf.ErrInstalled, "user=%q is not a user of the operating system; create it or set user", c.user)
	case !c.host.Group(c.group):
		return ocf.Errorf(ocf.ErrInstalled, "group=%q is not a group of the operating system; create it or set group", c.group)
	}
	return nil
}

// prepareDirectories creates the directories that the server writes to. It returns an error if the
// server may not write there.
func (c *call) prepareDirectories() error {
	if err := c.prepareDirectory(c.datadir, fmt.Sprintf("run: chown %s:%s %s", c.user, c.group, c.datadir)); err != nil {
		return err
	}
	for _, file := range []struct{ option, path string }{
		{"pid_file", c.pid}, {"socket", c.socket}, {"log_error", c.logFile}, {"log_bin", c.binaryLog},
	} {
		if file.path == "" {
			continue
		}
		// Other programs may use this directory, like /var/log, so its owner must not change.
		remedy := fmt.Sprintf("set %s to a path in a directory that %s owns", file.option, c.user)
		err := c.prepareDirectory(filepath.Dir(file.path), remedy)
		if err != nil && !c.host.MayWriteFile(file.path, c.user) {
			return err
		}
	}
	return nil
}

// prepareDirectory creates a missing directory for the server. It returns an error that ends with
// remedy if the server may not write to the directory.
func (c *call) prepareDirectory(path, remedy string) error {
	if err := c.host.PrepareDirectory(path, c.user, c.group); err != nil {
		return &ocf.Error{Code: ocf.ErrPerm, Reason: err.Error() + "; " + remedy, Err: err}
	}
	return nil
}

// invalidParameter returns the first error in the parameters, or nil. A node with an invalid
// parameter waits, and pcs status shows the error. If its start failed with exit status 6,
// Pacemaker would stop the servers of all nodes.
func (c *call) invalidParameter() error {
	if len(c.req.InvalidParameters) == 0 {
		return nil
	}
	return c.req.InvalidParameters[0]
}
