package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/movein/oldserver"
	"holdfast/internal/system/mariadb"
)

// connectPeers opens one session on each other node of an old Galera cluster, and proves that no node lacks one.
func (c *cutover) connectPeers(ctx context.Context) error {
	node, err := oldserver.ReadNode(ctx, c.control)
	switch isStandalone := node == (oldserver.Node{}); {
	case err != nil:
		return err
	case isStandalone && len(c.Peers) > 0:
		return errors.New("the old server is not a node of a Galera cluster; omit --peer-login")
	case isStandalone:
		return nil
	}
	id, err := oldserver.ReadMemberID(ctx, c.control)
	if err != nil {
		return fmt.Errorf("identify %s: %w", c.Old, err)
	}
	c.members = []string{id}
	for _, peer := range c.Peers {
		conn, err := peer.Connect(ctx)
		if err != nil {
			return err
		}
		if id, err = oldserver.ReadMemberID(ctx, conn); err == nil {
			err = oldserver.CheckPeer(ctx, conn)
		}
		if err != nil {
			conn.Close()
			return fmt.Errorf("check %s: %w", peer, err)
		}
		if slices.Contains(c.members, id) { // a second lock would wait for the first one
			conn.Close()
			continue
		}
		c.peers, c.members = append(c.peers, conn), append(c.members, id)
	}
	if err := oldserver.CheckMembers(ctx, c.control, c.members); err != nil {
		return err
	}
	addresses, err := c.readOnNodes(ctx, "@@wsrep_cluster_address")
	if err != nil {
		return fmt.Errorf("list the nodes of the old cluster: %w", err)
	}
	if err := oldserver.CheckAddresses(addresses, c.Absent); err != nil {
		return err
	}
	logins, err := c.readOnNodes(ctx, "CURRENT_USER()")
	if err != nil {
		return fmt.Errorf("identify the accounts of the logins: %w", err)
	}
	return c.checkPeerAccounts(ctx, logins)
}

// checkPeerAccounts returns an error if a peer has an open account that the old server lacks or has locked, because the
// switch locks those of the old server. Each node first applies what the cluster has committed.
func (c *cutover) checkPeerAccounts(ctx context.Context, logins []string) error {
	var onPeers, own []string
	for _, conn := range c.nodes() {
		onPeers = append(onPeers, own...)
		err := oldserver.Sync(ctx, conn)
		if err == nil {
			own, err = readOpenAccounts(ctx, conn, logins)
		}
		if err != nil {
			return fmt.Errorf("compare the accounts of the old nodes: %w", err)
		}
	}
	onPeers = slices.DeleteFunc(onPeers, func(account string) bool { return slices.Contains(own, account) })
	if len(onPeers) > 0 {
		return fmt.Errorf("these accounts are open only on a peer of the old server: %s; lock them there after "+
			"SET wsrep_on = OFF, tx_read_only = OFF", strings.Join(slices.Compact(slices.Sorted(slices.Values(onPeers))), ", "))
	}
	return nil
}

// readOnNodes returns the value of an expression on each of [cutover.nodes].
func (c *cutover) readOnNodes(ctx context.Context, expression string) (values []string, err error) {
	for _, conn := range c.nodes() {
		rows, err := conn.Query(ctx, "SELECT "+expression)
		if err != nil {
			return nil, err
		}
		values = append(values, rows[0][0])
	}
	return values, nil
}

// nodes returns a session of each old server. The one whose log is read comes last.
func (c *cutover) nodes() []*mariadb.Conn { return append(slices.Clone(c.peers), c.control) }

// execOnNodes runs statements on each old server, until one fails.
func (c *cutover) execOnNodes(ctx context.Context, statements ...string) error {
	for _, conn := range c.nodes() {
		if err := conn.Exec(ctx, statements...); err != nil {
			return err
		}
	}
	return nil
}

// lockNodes stops the commits of all old servers. The lock also stops the appliers of a Galera node, so the node whose log is read
// gets it last, when it has applied all writes of its peers.
func (c *cutover) lockNodes(ctx context.Context) error {
	for _, conn := range c.peers {
		if err := conn.Exec(ctx, lock); err != nil {
			return err
		}
	}
	if c.members != nil {
		if err := oldserver.CheckMembers(ctx, c.control, c.members); err != nil {
			return err
		}
	}
	return c.control.Exec(ctx, lock)
}
