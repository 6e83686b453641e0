package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"holdfast/agents/galera/phase"
	"holdfast/agents/galera/service"
	"holdfast/agents/internal/address"
	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/nodestate"
	"holdfast/internal/rules/wsrep"
)

// The cached view of data without a usable view, and while a run of the server reads it.
const (
	noViewRecorded = "none"
	viewPending    = "pending"
)

// ErrReadingView means that the run of ReadLastView goes on. A later call collects its result.
var ErrReadingView = errors.New("the election waits until this node has read the members of the last primary component from its data")

// CheckNoRun returns ErrReadingView or ErrRecovering while a run of the server still reads the data.
func (d *Reader) CheckNoRun(ctx context.Context) error {
	switch runs, err := d.Helper.IsHelperRunning(ctx); {
	case runs && d.Saved.View == viewPending:
		return ErrReadingView
	case runs || err != nil:
		return cmp.Or(err, ErrRecovering)
	}
	return nil
}

// ReadLastView reads the last primary view of this node from its data, with a run of the server,
// and caches it for ReadReport. It returns the zero View if there is none or if it is uncertain;
// then the election waits for all nodes.
func (d *Reader) ReadLastView(ctx context.Context, own Report) (bootstrap.View, error) {
	d.Log.Info("reading the members of the last primary component from this node's data, for the bootstrap of the cluster")
	if err := d.Saved.Update(func(s *phase.State) { s.View = viewPending }); err != nil {
		return bootstrap.View{}, err
	}
	var stored wsrep.View
	var err error
	d.Scheduler.WhileIdle(ctx, recoveryTimeout, func(ctx context.Context) { stored, err = d.Helper.LastView(ctx, d.ServerOptions()) })
	if errors.Is(err, service.ErrStillRunning) {
		return bootstrap.View{}, ErrReadingView
	}
	if err != nil && !errors.Is(err, wsrep.ErrNoView) {
		return bootstrap.View{}, errors.Join(err, d.Saved.Update(func(s *phase.State) { s.View = "" })) // a later monitor tries again
	}
	gvwstate, err := d.Files.Gvwstate(ctx)
	if err != nil {
		return bootstrap.View{}, err
	}
	view, err := d.TranslateView(wsrep.CurrentView(stored, gvwstate, own.Position))
	if err != nil {
		d.Log.Warn("could not find out which nodes were in the last primary component; the election of a node to bootstrap the cluster waits for all nodes", "error", err)
	}
	d.cacheDataState(ctx, func(s *phase.State) {
		if s.View = nodestate.FormatView(view); s.View == "" {
			s.View = noViewRecorded
		}
	})
	return view, nil
}

// TranslateView converts a view's members to Pacemaker's node names. It returns an error if the node
// of a member is uncertain, or if this node is not a member: then the view came with the data of
// another node.
func (d *Reader) TranslateView(view wsrep.View) (bootstrap.View, error) {
	var members []address.Member
	arbitrator := false
	for _, m := range view.Members {
		if m.IsArbitrator() {
			arbitrator = true
			continue
		}
		members = append(members, address.Member{Name: m.Name, Address: m.Address})
	}
	nodes, err := d.Names.NodesOfMembers(members)
	if err == nil && !slices.Contains(nodes, d.Name) {
		err = fmt.Errorf("the list of members in the data does not contain %s", d.Name)
	}
	if err != nil {
		return bootstrap.View{}, err
	}
	return bootstrap.View{Seqno: view.Seqno, Members: nodes, Arbitrator: arbitrator}, nil
}
