package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	"holdfast/internal/system/corosync/ask"
)

// Group is the process group of the daemons. Corosync encrypts its messages, and only root and the group haclient can join.
const Group ask.Group = "holdfast-records"

const (
	// pageLength and answerSize keep a message small, because Pacemaker's messages wait behind it.
	pageLength = 3000
	answerSize = 200 << 10
	// answerTimeout outlasts the time in which Corosync waits for a lost node.
	answerTimeout = 20 * time.Second
)

// question asks for the names of parts, or for parts. Nodes of different releases read it, so fields are only added.
type question struct {
	Node string `json:"node,omitempty"` // "" for all
	// IsForReport lets the daemon cover the time until now first.
	IsForReport bool   `json:"for_report,omitempty"`
	After       Name   `json:"after,omitempty"` // list only later names
	Wanted      []Name `json:"wanted,omitempty"`
}

// Peer is a daemon that has answered.
type Peer struct {
	Node string `json:"node"`
	Host string `json:"host"`
	// HasJournal means that the parts of the daemon have all that its journal has.
	HasJournal bool `json:"has_journal"`
}

type answer struct {
	Peer
	Problem string `json:"problem,omitempty"`
	Names   []Name `json:"names,omitempty"`
	HasMore bool   `json:"has_more,omitempty"`
	Files   []File `json:"files,omitempty"` // for the first of the wanted names; empty for one that cannot be read
}

// Answer answers a question of [Fetch]; nil if it is for another node.
func (k *Keeper) Answer(text string) []byte {
	var q question
	if json.Unmarshal([]byte(text), &q) != nil || q.Node != "" && q.Node != k.node {
		return nil
	}
	if q.IsForReport {
		k.settle(0)
	}
	host, _ := os.Hostname() // then a report also reads the journal
	a := answer{Node: k.node, Host: host, HasJournal: k.hasJournal()}
	unsaved := k.unsavedFiles() // before the store is read, because they move there
	if len(q.Wanted) > 0 {
		a.Files = k.wantedFiles(q.Wanted, unsaved)
	} else if names, err := k.store.List(); err != nil {
		a.Problem = err.Error()
	} else {
		for _, f := range unsaved {
			names = append(names, f.Name)
		}
		names = slices.DeleteFunc(slices.Sorted(maps.Values(newIndex(names))), func(n Name) bool { return n <= q.After })
		a.Names, a.HasMore = names[:min(len(names), pageLength)], len(names) > pageLength
	}
	encoded, _ := json.Marshal(a) // it has only plain values
	return encoded
}

func (k *Keeper) wantedFiles(wanted []Name, unsaved []File) []File {
	var files []File
	for size := 0; len(files) < len(wanted) && size < answerSize; {
		var f File
		if n := wanted[len(files)]; n.isValid() {
			if i := slices.IndexFunc(unsaved, func(f File) bool { return f.Name.key() == n.key() }); i >= 0 {
				f = unsaved[i]
			} else {
				f, _ = k.store.Get(n) // another node may have it
			}
		}
		files, size = append(files, f), size+len(f.Content)
	}
	return files
}

// Asker sends a question to the daemons, as [ask.Group.Ask] does.
type Asker func(ctx context.Context, node, question string, isEnough func(answer []byte) bool) ([][]byte, error)

// put returns the answers to a question that have arrived in time.
func (ask Asker) put(ctx context.Context, q question) ([]answer, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	text, _ := json.Marshal(q) // it has only plain values
	raw, err := ask(ctx, "", string(text), func([]byte) bool { return q.Node != "" })
	var answers []answer
	for _, text := range raw {
		if a := (answer{}); json.Unmarshal(text, &a) == nil && a.Problem == "" {
			answers = append(answers, a)
		}
	}
	return answers, err
}

// putTo returns the answer of one node.
func (ask Asker) putTo(ctx context.Context, q question) (answer, bool) {
	answers, _ := ask.put(ctx, q) // the caller names the node
	if len(answers) == 0 {
		return answer{}, false
	}
	return answers[0], true
}

// fetch is one search for missing parts.
type fetch struct {
	ask   Asker
	have  index
	since string // the first day that is wanted
	use   func([]File) error
}

// Fetch copies the parts that a store lacks from the other nodes, and removes those that are too old.
func Fetch(ctx context.Context, s Store, ask Asker, now time.Time) error {
	since, err := s.Prune(now)
	if err != nil {
		return fmt.Errorf("remove old records: %w", err)
	}
	names, err := s.List()
	if err != nil {
		return err
	}
	answers, _ := ask.put(ctx, question{}) // it is usual that Corosync is stopped, or a node is off
	_, err = fetch{ask, newIndex(names), since, func(files []File) error { return s.Put(files...) }}.fromAll(ctx, answers)
	return err
}

// fromAll fetches what the nodes have listed, and returns those that have answered to the end.
func (f fetch) fromAll(ctx context.Context, lists []answer) ([]Peer, error) {
	var peers []Peer
	for _, list := range lists {
		isComplete, err := f.from(ctx, list)
		if err != nil {
			return nil, err
		}
		if isComplete {
			peers = append(peers, list.Peer)
		}
	}
	return peers, nil
}

// from fetches the missing parts of one node, the oldest first. list is the first page of its names.
func (f fetch) from(ctx context.Context, list answer) (isComplete bool, _ error) {
	const longestQuestion = 200
	for {
		wanted := slices.DeleteFunc(slices.Clone(list.Names), func(n Name) bool { return !n.isValid() || n.day() < f.since || !f.have.lacks(n) })
		for len(wanted) > 0 {
			a, _ := f.ask.putTo(ctx, question{Node: list.Node, Wanted: wanted[:min(len(wanted), longestQuestion)]})
			if len(a.Files) == 0 {
				return false, nil
			}
			wanted = wanted[min(len(a.Files), len(wanted)):]
			if err := f.accept(a.Files); err != nil {
				return false, err
			}
		}
		if !list.HasMore || len(list.Names) == 0 {
			return true, nil
		}
		var isAnswered bool
		if list, isAnswered = f.ask.putTo(ctx, question{Node: list.Node, After: list.Names[len(list.Names)-1]}); !isAnswered {
			return false, nil
		}
	}
}

// accept uses the intact files. Another node may have a damaged one intact.
func (f fetch) accept(files []File) error {
	files = slices.DeleteFunc(files, func(file File) bool {
		_, err := file.unpack()
		return err != nil || !file.Name.isValid()
	})
	for _, file := range files {
		f.have[file.Name.key()] = file.Name
	}
	return f.use(files)
}
