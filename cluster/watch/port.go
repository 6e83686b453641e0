package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/host"
	"holdfast/cluster/plan"
	"holdfast/cluster/port"
	"holdfast/cluster/state"
	"holdfast/internal/system/mariadb"
)

// portInterval limits the time for which an open port refuses clients after a reload of the firewall, and that for which a new
// holder has no guard.
const portInterval = 200 * time.Millisecond

// portKeeper keeps the writer port as the saved CIB describes it. That file is there before Pacemaker runs.
type portKeeper struct {
	host.Machine
	kernel   port.Keeper
	wanted   port.Wanted
	guarded  port.Guarded
	isKnown  bool
	modified [2]time.Time // of the CIB and the settings from which wanted follows
}

// OpenPort brings the writer port of this node to its configuration, once.
func OpenPort(ctx context.Context, m host.Machine) error {
	return (&portKeeper{Machine: m}).update(ctx)
}

// maintainPort updates the port until ctx ends, and runs the guard of the holder. The port stays open afterwards, so a restart
// of the service ends no connection.
func maintainPort(ctx context.Context, m host.Machine, log io.Writer) {
	k := portKeeper{Machine: m}
	guard := port.Guard{Log: log}
	host.Repeat(ctx, log, func() (err error) {
		for ; err == nil && ctx.Err() == nil; time.Sleep(portInterval) {
			err = k.update(ctx)
			err = errors.Join(err, guard.Update(ctx, k.guarded))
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
	k.guarded = port.Guarded{}
	if ip, err := netip.ParseAddr(saved.ParametersOf(state.VIP)["ip"]); err == nil {
		all := readOptions(o)
		k.wanted.ServerPort = serverPort(all)
		k.guarded.Address = netip.AddrPortFrom(ip, uint16(k.wanted.ServerPort))
		k.guarded.Socket = cmp.Or(all.Get("socket"), mariadb.DefaultSocket)
	}
	k.isKnown, k.modified = true, modified
	return nil
}
