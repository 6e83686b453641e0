package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/takeover/decide"
)

// keepOut makes next the state of the service, and closes or opens the connections of the server to its peers. If the
// server cannot be let in again, the next step tries it again.
func (s *service) keepOut(ctx context.Context, next decide.KeepOut) {
	last := s.saved.KeepOut
	s.saved.KeepOut = next
	switch {
	case s.saved.PID == 0 || next.IsOut() == last.IsOut():
	case next.IsOut():
		s.saved.save() // first, so that a restarted service lets the server in again
		if err := s.isolate(ctx, 1); err != nil {
			s.isolationLog.Printf("could not keep the server out of the cluster: %v", err)
			if errors.Is(err, errNoConnection) || admission.IsRefusal(err) { // after a timeout, the server may still do it
				s.saved.KeepOut.Until, s.saved.KeepOut.HasLeft, s.saved.KeepOut.HasBadLink = time.Time{}, false, false
			}
			return
		}
		switch s.isolationLog = ""; {
		case next.HasLeft:
			log.Print("clients cannot commit here, and Pacemaker cannot move the floating IP; the server leaves the cluster until Pacemaker runs again")
		case next.HasBadLink:
			log.Print("the server leaves the cluster until its link passes a test, or the others need it")
		default:
			log.Printf("Galera has lost this server again; keeping it out for %v, so that it does not interrupt the others", time.Until(next.Until).Round(time.Second))
		}
	default:
		if err := s.isolate(ctx, 0); err != nil {
			s.saved.KeepOut = last
			s.isolationLog.Printf("could not let the server rejoin; run SET GLOBAL wsrep_provider_options='gmcast.isolate=0': %v", err)
			return
		}
		s.isolationLog.Printf("the server may rejoin")
	}
}

func (s *service) isolate(ctx context.Context, value int) error {
	return s.database.use(ctx, queryTimeout, func(_ context.Context, conn *admission.Conn) error {
		_, err := conn.Query(fmt.Sprintf("SET GLOBAL wsrep_provider_options='gmcast.isolate=%d'", value))
		return err
	})
}
