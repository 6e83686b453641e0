// Package step describes an action of holdfast-cluster as a pure function from an observation to its next step.
//
// A [Plan] keeps nothing that outlasts the program. After a kill or a power cut, the action begins again with its first
// plan, which must find from the observation what is already done.
package step

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// Step is one thing to do.
type Step struct {
	Command state.Command // runs if it has arguments
	Write   *Write
	Message string // is printed afterwards
	// IsChange: the step changes the node or the cluster. Other steps only keep track of the action.
	IsChange bool
	MayFail  bool   // the next observation shows whether the command had its effect
	Remedy   string // ends the error message if the command fails
	// Busy is in the output of a command that has failed only because another program has a lock. It is then repeated.
	Busy string

	Summary string // is printed with "nothing to do" if no step was a change
	Warning string
	Waiting string // the reason for a pause before the next observation
	Err     error  // ends the action
}

// Write replaces a file atomically.
type Write struct {
	Path, Text string
	IsPrivate  bool      // only its owner may read it, and no message shows it
	Group      string    // that may also read a private file
	Modified   time.Time // zero is now
}

// Plan returns the next step, and the plan for the time after it. If nothing is left to do, the step is nil. A nil
// Plan does nothing.
type Plan func(*state.Observation) (*Step, Plan)

// Next calls the plan, which can be nil.
func (p Plan) Next(o *state.Observation) (*Step, Plan) {
	if p == nil {
		return nil, nil
	}
	return p(o)
}

// One returns the plan with one step.
func One(s Step) Plan { return func(*state.Observation) (*Step, Plan) { return &s, nil } }

// Change runs a command that changes something, and prints a message.
func Change(message string, args ...string) Plan {
	return One(Step{Command: state.Command{Args: args}, Message: message, IsChange: true})
}

// Quiet runs a command that only keeps track of the action, or prepares a change.
func Quiet(args ...string) Plan { return One(Step{Command: state.Command{Args: args}}) }

// Try is like [Quiet], but goes on if the command fails.
func Try(args ...string) Plan { return One(Step{Command: state.Command{Args: args}, MayFail: true}) }

// Sayf prints a message.
func Sayf(format string, args ...any) Plan { return One(Step{Message: fmt.Sprintf(format, args...)}) }

// Summarize prints the result of an action.
func Summarize(text string) Plan { return One(Step{Summary: text}) }

// Failf ends the action with an error.
func Failf(format string, args ...any) Plan { return One(Step{Err: fmt.Errorf(format, args...)}) }

// Wait makes the enclosing [Retry] begin again. It does nothing if the reason is "".
func Wait(reason string) Plan { return If(reason != "", One(Step{Waiting: reason})) }

// Sequence runs one plan after another.
func Sequence(plans ...Plan) Plan {
	return func(o *state.Observation) (*Step, Plan) {
		for i, p := range plans {
			if s, rest := p.Next(o); i == len(plans)-1 { // so that a plan that repeats itself does not grow
				return s, rest
			} else if s != nil {
				return s, Sequence(append([]Plan{rest}, plans[i+1:]...)...)
			}
		}
		return nil, nil
	}
}

// If returns the sequence of the plans if the condition is true.
func If(condition bool, plans ...Plan) Plan {
	if !condition {
		return nil
	}
	return Sequence(plans...)
}

// Decide chooses a plan when its time has come, from the observation of that moment.
func Decide(choose func(*state.Observation) Plan) Plan {
	return func(o *state.Observation) (*Step, Plan) { return choose(o).Next(o) }
}

// Edit returns the plan with a change to each of its steps.
func (p Plan) Edit(edit func(*Step)) Plan {
	return func(o *state.Observation) (*Step, Plan) {
		s, rest := p.Next(o)
		if s == nil {
			return nil, nil
		}
		edited := *s
		edit(&edited)
		return &edited, rest.Edit(edit)
	}
}

// WithRemedy adds a sentence to the error of each command that fails.
func (p Plan) WithRemedy(format string, args ...any) Plan {
	return p.Edit(func(s *Step) { s.Remedy = strings.TrimSpace(s.Remedy + " " + fmt.Sprintf(format, args...)) })
}

// WhenFree repeats each command for some minutes while it fails with this text.
func (p Plan) WhenFree(busy string) Plan { return p.Edit(func(s *Step) { s.Busy = busy }) }

// Unlimited lets the commands take as long as they need.
func (p Plan) Unlimited() Plan { return p.Edit(func(s *Step) { s.Command.Timeout = state.NoLimit }) }

// In runs the commands in a directory.
func (p Plan) In(directory string) Plan { return p.Edit(func(s *Step) { s.Command.Dir = directory }) }

// Retry runs attempt until it ends without a wait. If the waits last longer than limit, the plan goes on with what
// expired returns for the last reason. The limit begins again while isBusy returns true.
func Retry(attempt Plan, limit time.Duration, isBusy func(*state.Observation) bool, expired func(reason string) Plan) Plan {
	var retry func(since time.Time, current Plan) Plan
	retry = func(since time.Time, current Plan) Plan {
		return func(o *state.Observation) (*Step, Plan) {
			switch s, rest := current.Next(o); {
			case s == nil:
				return nil, nil
			case s.Waiting == "":
				return s, retry(since, rest)
			case isBusy(o):
				return s, retry(o.Now(), attempt)
			case o.Now().Sub(since) < limit:
				return s, retry(since, attempt)
			default:
				return expired(s.Waiting).Next(o)
			}
		}
	}
	return Decide(func(o *state.Observation) Plan { return retry(o.Now(), attempt) })
}

// Script returns the step for a shell, without secrets; "" if it only prints or waits.
func (s Step) Script() string {
	switch {
	case s.Write != nil && s.Write.IsPrivate:
		return "# write " + s.Write.Path
	case s.Write != nil:
		return "cat >" + s.Write.Path + " <<'END'\n" + s.Write.Text + "END"
	}
	var words []string
	for _, word := range s.Command.Args {
		if name, _, _ := strings.Cut(word, "="); config.IsSecret(word) {
			word = name + "=********"
		}
		words = append(words, quote(word))
	}
	return strings.Join(words, " ")
}

var (
	plainWord = regexp.MustCompile(`^[\w./:=,@%+*-]+$`)
	shortWord = regexp.MustCompile(`^[\w./:=,@%+;\[\]-]+$`)
)

func quote(word string) string {
	switch {
	case plainWord.MatchString(word):
		return word
	case shortWord.MatchString(word): // such as a list of addresses
		return strings.NewReplacer(";", `\;`, ",", `\,`, "[", `\[`, "]", `\]`).Replace(word)
	case strings.Contains(word, "'") && !strings.ContainsAny(word, "\"$`\\!"):
		return `"` + word + `"`
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
