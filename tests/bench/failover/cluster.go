package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"holdfast/tests/contract/testbed"
	"holdfast/tests/lab"
)

const (
	stateDir      = "build/failover-lab"
	chaosPassword = "lab-only" // the network of the lab is private
	changeTimeout = 6 * time.Minute
	startTimeout  = 20 * time.Minute
)

// cluster is the lab with a cluster of its three nodes.
type cluster struct {
	results  results
	lab      *lab.Lab
	debs     []string // to install on the nodes
	progress io.Writer
	variant  lab.Variant // whose resources the cluster has; "" if they may be incomplete
	// keepalivedVersion is "" until the nodes have keepalived.
	keepalivedVersion string
}

// undoFile returns the path at which chaos saves how to undo the injected fault.
func (c *cluster) undoFile() string { return string(c.results) + "/undo.json" }

// installPatientClient is a shell script that replaces the client mysql, which only Debian's galera agent uses. That agent
// fails a promotion if the server is not primary as soon as it answers. MariaDB is non-primary until the end of an IST, so
// under load a server might never rejoin. With this client, a promotion waits; monitors do not.
const installPatientClient = `cat >/usr/local/bin/mysql <<'END'
#!/bin/sh
while [ "$OCF_RESKEY_CRM_meta_name" = promote ] && mariadb -Ne "SHOW STATUS LIKE 'wsrep_cluster_status'" | grep -q non-Primary; do sleep 0.2; done
exec mariadb "$@"
END
chmod 755 /usr/local/bin/mysql`

// start creates a cluster with new nodes. It replaces one that runs.
func (c *cluster) start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	c.lab, c.variant, c.keepalivedVersion = nil, "", ""
	l, err := lab.Start(ctx, lab.Options{State: stateDir, Debs: c.debs, Progress: c.progress, Replace: true, DieWithParent: true})
	if err != nil {
		return err
	}
	c.lab = l
	// A fault of an earlier lab cannot be undone, and need not be.
	if err := os.Remove(c.undoFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("delete the undo file of an earlier lab: %w", err)
	}
	if err := l.CreateCluster(ctx, nil, c.progress); err != nil {
		return err
	}
	for _, node := range lab.NodeNames() {
		if _, err := l.Exec(ctx, node, "sh", "-ec", installPatientClient); err != nil {
			return err
		}
	}
	c.variant = lab.Holdfast
	return l.CreateChaosUser(ctx, chaosPassword)
}

// setVariant replaces the resources of the cluster by those with the agents of v, Holdfast's or
// heartbeat's, and waits until the cluster is healthy. With keepalived, it also starts that.
// setVariant also repairs a cluster that has these resources already.
func (c *cluster) setVariant(ctx context.Context, v lab.Variant) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	keepsResources := c.variant == lab.Holdfast && v == keepalived // saves a bootstrap
	c.variant = ""
	agents := v
	if v == keepalived {
		agents = lab.Holdfast
	}
	if err := c.removeKeepalived(ctx); err != nil {
		return err
	}
	if !keepsResources {
		if err := c.lab.SetAgents(ctx, agents); err != nil {
			return err
		}
	}
	if command := variantCommand(v); command != "" {
		if _, err := c.lab.Exec(ctx, testbed.Database, "sh", "-ec", command); err != nil {
			return fmt.Errorf("set %s: %w", v, err)
		}
	}
	if err := testbed.WaitHealthy(ctx, c.lab); err != nil {
		return err
	}
	if v == keepalived {
		if err := c.addKeepalived(ctx); err != nil {
			return err
		}
	}
	c.variant = v
	return nil
}

// variantCommand returns the shell command that adapts new resources to v, or "". No command has to undo it, because
// setVariant creates the resources again for each variant.
func variantCommand(v lab.Variant) string {
	if v == keepalived {
		return "pcs resource update galera short_wait=false"
	}
	return ""
}

// setVariantOrRestart switches the cluster to the agents and settings of v. If this fails, it starts a
// new cluster. Then the data are lost, and it returns false.
func (c *cluster) setVariantOrRestart(ctx context.Context, v lab.Variant) (dataKept bool, err error) {
	err = c.setVariant(ctx, v)
	if err == nil || ctx.Err() != nil {
		return true, err
	}
	fmt.Fprintf(c.progress, "starting new nodes, because the resources of %s could not be created: %v\n", v, err)
	if err := c.start(ctx); err != nil {
		return false, err
	}
	return false, c.setVariant(ctx, v)
}

// prioritizeNodes keeps a node that boots after the next fault from delaying the other nodes. A server
// that starts later gets no priority: the heartbeat agent does not use mariadb.service, so only our
// agent would gain.
func (c *cluster) prioritizeNodes(ctx context.Context) error {
	script, err := os.ReadFile("tests/lab/prioritize-node")
	if err != nil {
		return fmt.Errorf("read the script that prioritizes the nodes: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, node := range lab.NodeNames() {
		if _, err := c.lab.ExecInput(ctx, node, bytes.NewReader(script), "sh", "-s", "once"); err != nil {
			return fmt.Errorf("prioritize %s: %w", node, err)
		}
	}
	return nil
}

// stop ends the lab.
func (c *cluster) stop(ctx context.Context) error {
	if c.lab == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return c.lab.Down(ctx)
}
