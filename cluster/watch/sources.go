package watch

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"holdfast/cluster/state"
	"holdfast/cluster/status"
)

// roundSources are the [status.Sources] of one round.
type roundSources struct {
	*watcher
	ctx     context.Context
	details details
	isLate  bool // a peer, a server or the floating IP does not answer
}

func (s *roundSources) Cluster() (state.Cluster, error) { return s.pacemaker.cluster() }

func (s *roundSources) Problems() []string { return s.details.problems }

// Peers exchanges the pulses.
func (s *roundSources) Peers() status.Peers {
	begin, own := time.Now(), s.Observe().Pulse()
	own.CertificateEnd = s.details.certificateEnd
	own.SetServer(s.server.read(s.ctx, s.details.socket, serverWait))
	if own.Alter = s.alter.Pulse(); own.Equality != nil {
		own.Equality.IsAltering = s.alter.IsAltering()
	}
	own.Alerts = s.alerter.pulse()
	text, _ := json.Marshal(own) // it has only plain values
	ctx, cancel := context.WithTimeout(s.ctx, pulseWait)
	defer cancel()
	round := s.pulses.Exchange(ctx, text, begin.Add(-pulseWait))
	if round.HasEcho {
		s.echoed = begin
	}
	p := status.Peers{Reports: map[string]state.Report{}, IsCorosyncSilent: !round.HasEcho, CorosyncSilence: begin.Sub(s.echoed)}
	s.isLate = !round.IsComplete
	for _, pulse := range round.Pulses {
		if report := (state.Report{}); json.Unmarshal(pulse, &report) == nil {
			p.Reports[report.Node], s.isLate = report, s.isLate || report.IsServerHanging
		}
	}
	p.Reports[s.Node] = own
	return p
}

// Greet only knocks, so the greeting is empty.
func (s *roundSources) Greet(r status.Reading, address string, port int) (state.Greeting, error) {
	port = cmp.Or(port, s.details.port)
	floatingIP := address
	if writer := r.Cluster.WriterPort(); writer.IsOnlyWay() { // address is that of a node
		floatingIP = writer.Target.String()
	}
	err := s.knocker.knock(s.ctx, address, port, servingHolder(r, floatingIP))
	if s.isLate = s.isLate || isTimeout(err); err != nil {
		return state.Greeting{}, state.NoAnswer(address, port)
	}
	return state.Greeting{}, nil
}
