package equal

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"holdfast/internal/rules/equality"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/vote"
)

const (
	// mixedRounds outlasts the pulses that were read while the nodes switched.
	mixedRounds = 3
	// retryPause follows a failure that will not pass by itself.
	retryPause = 30 * time.Second
	// transferPause keeps a statement that runs again and again from causing one state transfer after another.
	transferPause = 24 * time.Hour
)

// Service does the work without an operator. Each node guards its own vote. The holder of the floating IP does the rest.
type Service struct {
	Cluster
	Name string
	Node *Node
	// Patience passes before a repair that replaces a table or a node, so that a migration can end, or drop the table.
	Patience     time.Duration
	ComparedFile string // see [equality.ComparedFile]

	lock    sync.Mutex
	history equality.History
	cancel  context.CancelFunc // ends the comparison that runs, which may wait for a node that has left

	toGuard, toLead chan struct{}
}

// NewService returns the service of a node.
func NewService(name string, node *Node, c Cluster) *Service {
	return &Service{
		Cluster: c, Name: name, Node: node, Patience: time.Minute, ComparedFile: equality.ComparedFile,
		toGuard: make(chan struct{}, 1), toLead: make(chan struct{}, 1),
	}
}

// Offer takes the pulses of each second, and never waits.
func (s *Service) Offer(r equality.Round) {
	s.lock.Lock()
	view := s.history.Last.Pulses[s.Name].View
	if s.history.Add(r); s.cancel != nil && s.history.Last.Pulses[s.Name].View != view {
		s.cancel()
	}
	if s.history.Last.Holder != s.Name {
		s.history.Forget()
	}
	s.lock.Unlock()
	for _, signal := range []chan struct{}{s.toGuard, s.toLead} {
		select {
		case signal <- struct{}{}:
		default:
		}
	}
}

func (s *Service) past() *equality.History {
	s.lock.Lock()
	defer s.lock.Unlock()
	return s.history.Clone()
}

// Run works until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var loops sync.WaitGroup
	for signal, step := range map[chan struct{}]func(context.Context) error{s.toGuard: (&guard{Service: s}).step, s.toLead: (&leader{Service: s}).step} {
		loops.Go(func() {
			for last := ""; ; {
				select {
				case <-ctx.Done():
					return
				case <-signal:
				}
				if err := step(ctx); err != nil && err.Error() != last && ctx.Err() == nil && !isPassing(err) {
					last = err.Error()
					s.Say(last)
				}
			}
		})
	}
	loops.Wait()
	_ = os.Remove(s.ComparedFile) // only a holder has it
}

// isPassing reports whether the next attempt will succeed. The errors of other nodes are only text.
func isPassing(err error) bool {
	return strings.Contains(err.Error(), context.Canceled.Error()) || strings.Contains(err.Error(), errInterrupted.Error())
}

// guard ends the vote of this node where wsrep_notify_cmd has not, and looks at why it has ended.
type guard struct {
	*Service
	voting equality.Round // the last one in which all nodes voted
	mixed  int            // the rounds in a row with different settings
	waited bool           // for the position in an ended note
}

// areAlike asks the servers themselves, because a pulse can be old, and the nodes would not end the vote at one position.
func (g *guard) areAlike(ctx context.Context, r equality.Round) bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	answers, err := g.askAll(ctx, slices.Collect(maps.Keys(r.Pulses)), Request{Do: "setting"})
	r.Pulses = map[string]equality.Pulse{}
	for node, a := range answers {
		r.Pulses[node] = a.Pulse
	}
	return err == nil && !r.IsMixed(g.Name)
}

func (g *guard) step(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r := g.past().Last
	own, isPrimary := r.Pulses[g.Name]
	if g.mixed++; !r.IsMixed(g.Name) || g.mixed == mixedRounds && g.areAlike(ctx, r) {
		g.mixed = 0
	}
	note, err := vote.Read(g.Node.NoteFile)
	switch {
	case errors.Is(err, fs.ErrNotExist), !isPrimary:
		return nil
	case err == nil && !note.IsCurrent(): // a server starts without the vote
		g.Node.noteLock.Lock()
		defer g.Node.noteLock.Unlock()
		if note, _ = vote.Read(g.Node.NoteFile); note.IsCurrent() { // the holder has prepared the next one
			return nil
		}
		return g.Node.removeNote()
	case note.IsEnded && note.Seqno == 0 && !g.waited:
		g.waited = true
		return g.Node.withSession(ctx, func(conn *mariadb.Conn) error { return conn.Exec(ctx, vote.Off) }) // the command may have failed
	case err == nil && !note.IsEnded && g.mixed < mixedRounds:
		if own.Ignores != equality.VoteOn {
			return nil
		}
		isValid := own.View == g.voting.Pulses[g.Name].View
		if !isValid {
			err = g.Node.withSession(ctx, func(conn *mariadb.Conn) (err error) {
				isValid, err = g.Node.isNoteValid(ctx, conn)
				return err
			})
		}
		if isValid && r.IsComplete(g.Name) || isValid && g.voting.Nodes == nil {
			g.voting = r
		}
		if isValid || err != nil {
			return err
		}
		note, _ = vote.Read(g.Node.NoteFile) // it may have ended meanwhile; an error ends the vote, too
	}
	if err := g.Node.withSession(ctx, func(conn *mariadb.Conn) error { return g.Node.endVote(ctx, conn) }); err != nil {
		return fmt.Errorf("end the vote on DDL: %w", err)
	}
	before := g.voting
	if g.voting, g.waited = (equality.Round{}), false; before.Nodes == nil {
		before = r
	}
	g.Say("the vote on DDL is off until all nodes are synced again")
	if !note.IsEnded {
		return nil
	}
	return g.explainVote(ctx, note, before)
}
