// Package alter changes large tables while clients write. holdfast-cluster.service runs a [Service] on each node, and the command
// alter runs a [Command]. The package schemachange chooses the method. DESIGN.md argues why this is safe.
package alter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"holdfast/internal/rules/schemachange"
	"holdfast/internal/system/corosync/ask"
	"holdfast/internal/system/mariadb"
)

// Service does the part of one node in each job. The holder of the floating IP also leads: only it reads and writes the jobs.
type Service struct {
	Name   string
	Server Server
	// SettingsFile has the global variables that a job has changed, so that they return after a crash of the service.
	SettingsFile string
	Obstacle     func() string // why no build should begin now on any node, or ""
	Say          func(message string)

	lock  sync.Mutex
	round Round
	pulse schemachange.Pulse

	toLead, toWork chan struct{}
}

// NewService returns the service of a node.
func NewService(name string, server Server, obstacle func() string, say func(string)) *Service {
	return &Service{
		Name: name, Server: server, SettingsFile: "/run/holdfast-cluster/job-settings.json", Obstacle: obstacle, Say: say,
		toLead: make(chan struct{}, 1), toWork: make(chan struct{}, 1),
	}
}

// Offer passes the state of each second to the service, and never waits.
func (s *Service) Offer(r Round) {
	s.lock.Lock()
	s.round = r.after(s.round)
	s.lock.Unlock()
	for _, signal := range []chan struct{}{s.toLead, s.toWork} {
		select {
		case signal <- struct{}{}:
		default:
		}
	}
}

// Pulse returns what this node reports to the others; nil without a job.
func (s *Service) Pulse() *schemachange.Pulse {
	s.lock.Lock()
	defer s.lock.Unlock()
	p := s.pulse
	if s.round.Holder != s.Name {
		p.Order = nil
	}
	if p.Order == nil && p.Part.Job == "" && p.Part.Appliers == 0 {
		return nil
	}
	return &p
}

// IsAltering reports whether this node knows of a job that changes a table on one node after another.
func (s *Service) IsAltering() bool {
	s.lock.Lock()
	defer s.lock.Unlock()
	return slices.ContainsFunc([]*schemachange.Order{s.pulse.Order, s.round.order()}, func(o *schemachange.Order) bool {
		return o != nil && o.Job.IsLocal()
	})
}

func (s *Service) lastRound() Round {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.round
}

func (s *Service) report(change func(*schemachange.Pulse)) {
	s.lock.Lock()
	defer s.lock.Unlock()
	change(&s.pulse)
}

// Run works until ctx ends. Then it ends its build, and restores the settings of the server.
func (s *Service) Run(ctx context.Context) {
	w := &worker{Service: s, settings: readSettings(s.SettingsFile)}
	if _, isDesynced := w.settings.changed[desyncVariable]; isDesynced {
		w.shortest, w.shortestSince = -1, time.Now()
	}
	var loops sync.WaitGroup
	for signal, step := range map[chan struct{}]func(context.Context, Round) error{s.toLead: (&leader{Service: s}).step, s.toWork: w.step} {
		loops.Go(func() {
			for last := ""; ; {
				select {
				case <-ctx.Done():
					return
				case <-signal:
				}
				if err := step(ctx, s.lastRound()); err != nil && err.Error() != last && ctx.Err() == nil {
					last = err.Error()
					s.Say("schema change: " + last)
				}
			}
		})
	}
	loops.Wait()
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	w.stop(ending)
}

// Request is a question of the command. The node of the command may be building, and then it can neither read nor write a job.
type Request struct {
	Submit  *schemachange.Job `json:"submit,omitempty"`
	Release *schemachange.Job `json:"release,omitempty"`
}

// Answer has all jobs after a request.
type Answer struct {
	Jobs  []schemachange.Job `json:"jobs"`
	Error string             `json:"error,omitempty"`
	// IsFinal: repeating the request would not help.
	IsFinal bool `json:"final,omitempty"`
}

const (
	group = ask.Group("holdfast-alter")
	// rootLease lets a job of root go on without its command. endedLease keeps its result for a repeated command.
	rootLease, endedLease = 365 * 24 * 3600, 24 * 3600
)

// Serve answers the commands of all nodes while this node is the holder, until ctx ends or Corosync stops.
func (s *Service) Serve(ctx context.Context) error {
	return group.Serve(ctx, s.Name, func(question string) []byte {
		var r Request
		if s.lastRound().Holder != s.Name || json.Unmarshal([]byte(question), &r) != nil {
			return nil
		}
		text, _ := json.Marshal(s.Answer(ctx, r)) // it has only plain values
		return text
	})
}

// Answer carries out a request.
func (s *Service) Answer(ctx context.Context, r Request) (a Answer) {
	ctx, cancel := context.WithTimeout(ctx, mariadb.QueryTime)
	defer cancel()
	err := s.Server.withSession(ctx, func(conn *mariadb.Conn) error {
		cluster, err := readCluster(ctx, conn)
		switch j := r.Submit; {
		case err != nil:
		case j != nil && j.Kind == schemachange.Prepare:
			err = conn.Exec(ctx, j.InsertStatement(j.Lease()), j.ExpireStatement(j.Lease()))
		case j != nil:
			j.Details.Cluster = cluster
			err = conn.Exec(ctx, j.InsertStatement(rootLease))
		case r.Release != nil:
			err = conn.Exec(ctx, r.Release.ExpireStatement(0))
		}
		if err == nil {
			a.Jobs, err = readJobs(ctx, conn)
		}
		return err
	})
	for i := range a.Jobs {
		a.Jobs[i].Details.Definition = "" // it can be long
	}
	if a.IsFinal = mariadb.Number(err) == mariadb.NoSuchTable; a.IsFinal {
		err = errors.New("the cluster has no table for jobs yet; run: holdfast-cluster migrate")
	}
	if err != nil {
		a.Error = err.Error()
	}
	return a
}

// AskHolder sends a request to the service of the holder.
func AskHolder(ctx context.Context, r Request) (a Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, ask.SendTimeout)
	defer cancel()
	question, _ := json.Marshal(r) // it has only plain values
	answers, err := group.Ask(ctx, "", string(question), func([]byte) bool { return true })
	if len(answers) == 0 {
		return a, errors.Join(errors.New("no holdfast-cluster.service answers on a node with the floating IP"), err)
	}
	if err := json.Unmarshal(answers[0], &a); err != nil {
		return a, fmt.Errorf("read the answer of holdfast-cluster.service: %w", err)
	}
	return a, nil
}
