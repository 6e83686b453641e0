package observe

import (
	"context"
	"log/slog"

	"holdfast/crmbridge/incident"
	"holdfast/internal/system/pacemaker/ipc"
)

// maxWaiting is the number of observations that may wait for the translator. When it is reached,
// the sources wait.
const maxWaiting = 256

// Options select what Follow follows.
type Options struct {
	Node     string      // this node's name in the cluster
	Units    []string    // systemd units
	Previous PreviousRun // Follow first returns the events of the time since then
}

// Update is the result of one message of a service.
type Update struct {
	Events []incident.Event // often none
	// Disconnected are the names of all services that are not connected, for example "cib".
	Disconnected []string
}

// Follow connects to the CIB manager, the fencer, Corosync, systemd, the kernel and the journal of
// this node, and returns their updates until ctx ends. Then it closes the connections, and after
// that the channel. When a connection is lost, it connects again.
//
// It returns an error if Pacemaker is not installed. A service that does not run is no error.
func Follow(ctx context.Context, o Options, log *slog.Logger) (<-chan Update, error) {
	m, err := newMachine()
	if err != nil {
		return nil, err
	}
	dialer, err := ipc.NewDialer()
	if err != nil {
		return nil, err
	}
	t := newTranslator(o.Node, m)
	missed := t.downtimeEvents(ctx, o.Previous, log)
	observations := make(chan observation, maxWaiting)
	go func() {
		defer close(observations)
		followAll(ctx, dialer, o, observations, log)
	}()
	updates := make(chan Update)
	go func() {
		defer close(updates)
		t.sendUpdates(ctx, missed, observations, updates)
	}()
	return updates, nil
}

// sendUpdates sends the events in missed, and then an update for each observation, until the
// channel of observations is closed. When ctx has ended, it drops the updates.
func (t *translator) sendUpdates(ctx context.Context, missed []incident.Event, observations <-chan observation, out chan<- Update) {
	state := connections{}
	send := func(events []incident.Event) {
		select {
		case out <- Update{Events: events, Disconnected: state.disconnectedNames()}:
		case <-ctx.Done():
		}
	}
	send(missed)
	for o := range observations {
		state.update(o)
		send(t.translate(o))
	}
}

// connections states for each source whether it is connected.
type connections map[sourceName]bool

// update stores whether a source is connected, if the observation reports it.
func (c connections) update(o observation) {
	switch o.what.(type) {
	case connected:
		c[o.source] = true
	case disconnected:
		c[o.source] = false
	}
}

// disconnectedNames returns the names of all sources that are not connected.
func (c connections) disconnectedNames() []string {
	var names []string
	for _, name := range allSources() {
		if !c[name] {
			names = append(names, string(name))
		}
	}
	return names
}
