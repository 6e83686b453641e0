package corosync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Settings are the node list, and the timers that decide how fast a lost node is detected.
type Settings struct {
	ClusterName string // "" if none is configured
	// Token is the token timeout, and Consensus the time that the other nodes then take to agree. A
	// node is declared lost after about their sum (corosync.conf(5)). Both are the values in
	// effect.
	Token, Consensus time.Duration
	// Hold is how long the representative delays the token when there is little to send; zero if
	// unknown.
	Hold  time.Duration
	Nodes []Node // sorted by ID
}

// Node is a node in Corosync's node list.
type Node struct {
	ID   uint32
	Name string // the name that Pacemaker uses; "" if none is configured
}

// readTimeout is the timeout of ReadSettings.
const readTimeout = 30 * time.Second

// ReadSettings returns the settings that are in effect, on a connection of its own.
func ReadSettings(ctx context.Context) (Settings, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	c, err := NewDialer().Dial(ctx, "cmap")
	if err != nil {
		return Settings{}, err
	}
	defer c.Close()
	return NewMap(c).Settings(ctx)
}

// Settings reads the cluster name, the node list, and the timers that are in effect. The cluster
// name and the hold timer may be missing.
func (m *Map) Settings(ctx context.Context) (Settings, error) {
	var s Settings
	for _, timer := range []struct {
		key string
		to  *time.Duration
	}{{"runtime.config.totem.token", &s.Token}, {"runtime.config.totem.consensus", &s.Consensus}} {
		ms, err := m.readUint(ctx, timer.key)
		if err != nil {
			return Settings{}, err
		}
		*timer.to = time.Duration(ms) * time.Millisecond
	}
	hold, err := m.readUint(ctx, "runtime.config.totem.hold")
	if err != nil && !errors.Is(err, ErrNotExist) {
		return Settings{}, err
	}
	s.Hold = time.Duration(hold) * time.Millisecond
	name, err := m.Get(ctx, "totem.cluster_name")
	if err != nil && !errors.Is(err, ErrNotExist) {
		return Settings{}, err
	}
	if err == nil {
		s.ClusterName = name.String()
	}
	s.Nodes, err = m.readNodes(ctx)
	return s, err
}

// readUint reads the value of a key that is an unsigned number.
func (m *Map) readUint(ctx context.Context, key string) (uint64, error) {
	v, err := m.Get(ctx, key)
	if err != nil {
		return 0, err
	}
	n, err := v.Uint()
	if err != nil {
		return 0, fmt.Errorf("read the key %s from Corosync's cmap: %w", key, err)
	}
	return n, nil
}

// readNodes reads the node list, sorted by ID. It skips nodes without an ID.
func (m *Map) readNodes(ctx context.Context) ([]Node, error) {
	const prefix = "nodelist.node."
	keys, err := m.Keys(ctx, prefix)
	if err != nil {
		return nil, err
	}
	var nodes []Node
	for _, key := range keys {
		position, ok := strings.CutSuffix(strings.TrimPrefix(key, prefix), ".nodeid")
		if _, err := strconv.Atoi(position); !ok || err != nil {
			continue
		}
		id, err := m.readUint(ctx, key)
		if err != nil {
			return nil, err
		}
		name, err := m.Get(ctx, prefix+position+".name")
		if err != nil && !errors.Is(err, ErrNotExist) {
			return nil, err
		}
		node := Node{ID: uint32(id)}
		if err == nil {
			node.Name = name.String()
		}
		nodes = append(nodes, node)
	}
	slices.SortFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes, nil
}
