package main

import (
	"context"
	"time"

	"holdfast/agents/galera/service"
	"holdfast/internal/rules/wsrep"
)

// Stop lets the server leave the cluster, and calls o.Choose until its process has ended.
func (f *fakeServer) Stop(ctx context.Context, o service.StopOptions) (service.Stopped, error) {
	f.sim.countCall()
	n, begin := f.n, f.sim.now
	n.grace, n.wasKilled = o.Grace, false
	if n.running && !n.ignoresSIGTERM && (o.Grace > 0 || n.shutdownDuration == 0) {
		n.shutdownEnds = begin.Add(n.shutdownDuration)
		f.endServer()
	}
	for ; n.running || n.isShuttingDown(); f.sim.now = f.sim.now.Add(100 * time.Millisecond) {
		choice := service.Wait
		if o.Choose != nil {
			choice = o.Choose(ctx, false)
		}
		if choice == service.Return {
			if n.running {
				f.sim.t.Errorf("%s: the stop returns while clients can commit", n.name)
			}
			return service.Stopped{PID: 42}, nil
		}
		if choice == service.Kill || f.sim.now.Sub(begin) >= o.Grace {
			n.killServer()
			n.wasKilled, n.shutdownEnds = true, time.Time{}
			f.sim.formView()
			return service.Stopped{KillReason: "it did not stop"}, nil
		}
	}
	f.endServer()
	return service.Stopped{}, nil
}

// endServer ends the server at once. If the server was a member, grastate.dat then has its position, unless killedAfterLeave
// is set.
func (f *fakeServer) endServer() {
	f.n.startOptions = service.StartOptions{}
	wasMember := f.n.running && !f.n.hung && len(f.n.gvwstate) > 0 && f.n.joinStarted.IsZero()
	if wasMember && !f.n.killedAfterLeave {
		last := f.n.primary && len(f.sim.viewMembers()) == 1 && !f.sim.hasArbitrator
		f.n.writeGrastate(wsrep.Grastate{Version: "2.1", Position: f.n.innodb, SafeToBootstrap: last})
	}
	if f.n.running && !f.n.hung {
		f.n.gvwstate = nil
	}
	if f.n.istFails && f.n.running {
		f.n.istFails, f.n.leftWithStatus = false, ""
	}
	f.n.killServer()
	f.n.recoveryEnds = time.Time{}
	f.sim.formView()
}

// AwaitStop lets the time pass until the end of the shutdown.
func (f *fakeServer) AwaitStop(context.Context, int) error {
	if f.n.isShuttingDown() {
		f.sim.now = f.n.shutdownEnds
	}
	return nil
}

func (n *fakeNode) isShuttingDown() bool { return !n.running && n.s.now.Before(n.shutdownEnds) }

// checkDataAreFree fails the test if the last server still uses the data that user needs.
func (n *fakeNode) checkDataAreFree(user string) {
	if n.isShuttingDown() {
		n.s.t.Errorf("%s: %s uses the data while the last server shuts down", n.name, user)
	}
}

func (f *fakeDatabase) HasLeftCluster(context.Context, string, bool) bool { return !f.n.running }

func (f *fakeHost) StartAction(action string) error {
	f.n.backgroundActions = append(f.n.backgroundActions, action)
	f.n.hasUnflushedSST = f.n.hasUnflushedSST && (action != flushAction || f.n.flushesSlowly)
	return nil
}
