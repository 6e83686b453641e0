package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/host"
	"holdfast/cluster/plan"
	"holdfast/cluster/port"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb"
)

const (
	// portInterval limits the time for which an open port refuses clients after a reload of the firewall.
	portInterval = 200 * time.Millisecond
	nftTimeout   = 10 * time.Second
)

// portKeeper keeps the writer port as the saved CIB describes it. That file is there before Pacemaker runs.
type portKeeper struct {
	host.Machine
	kernel   port.Keeper
	wanted   port.Wanted
	isKnown  bool
	modified [2]time.Time // of the CIB and the settings from which wanted follows
}

// OpenPort brings the writer port of this node to its configuration, once.
func OpenPort(ctx context.Context, m host.Machine) error {
	return (&portKeeper{Machine: m}).update(ctx)
}

// maintainPort does that until ctx ends. The port stays open afterwards, so a restart of the service ends no connection.
func maintainPort(ctx context.Context, m host.Machine, log io.Writer) {
	k := portKeeper{Machine: m}
	guard := port.Guard{Log: log}
	defer guard.Stop()
	host.Repeat(ctx, log, func() error {
		err := k.update(ctx)
		for guard.Update(ctx, k.wanted); err == nil && k.wanted.Port.IsOpen() && ctx.Err() == nil; guard.Update(ctx, k.wanted) {
			time.Sleep(portInterval)
			err = k.update(ctx)
		}
		return err
	})
}

// update keeps the last configuration if it cannot read the CIB, so that a bad disk does not close the port.
func (k *portKeeper) update(ctx context.Context) error {
	err := k.read()
	if !k.isKnown {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, nftTimeout)
	defer cancel()
	return errors.Join(err, k.kernel.Apply(ctx, k.wanted))
}

func (k *portKeeper) read() error {
	modified := [2]time.Time{k.Stat(state.SavedCIBFile).Modified, k.Stat(config.File).Modified}
	if k.isKnown && modified == k.modified {
		return nil
	}
	var saved state.CIB
	text, err := os.ReadFile(state.SavedCIBFile)
	if err == nil {
		saved, err = state.ParseCIB(string(text))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // a machine outside of a cluster has none
		return fmt.Errorf("read the writer port from %s: %w", state.SavedCIBFile, err)
	}
	o := k.Observe()
	k.wanted = port.Wanted{Port: saved.WriterPort(), Inner: plan.InnerAddress(o.NodeSettings(), o.Node, saved)}
	if k.wanted.Port.IsOpen() {
		all := readOptions(o)
		k.wanted.ServerPort, k.wanted.Socket = serverPort(all), cmp.Or(all.Get("socket"), mariadb.DefaultSocket)
	}
	k.isKnown, k.modified = true, modified
	return nil
}
