package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/internal/cluster/movein/oldserver"
	"holdfast/internal/mariadb"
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
	return oldserver.CheckMembers(ctx, c.control, c.members)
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
