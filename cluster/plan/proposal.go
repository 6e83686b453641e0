package plan

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
)

// NewProposal returns what was edited on this node since the last distribution. settings is the text of its cluster.conf.
func NewProposal(o *state.Observation, settings string, isForced bool) (state.Proposal, error) {
	edited, err := o.Version(settings)
	p := state.Proposal{From: o.Node, At: o.Now(), Base: o.Record(), New: edited, IsForced: isForced}
	if p.Base.Settings == nil || p.New.Settings == nil { // each node then keeps its settings, and migrate compares them
		p.Base.Settings = p.New.Settings
	}
	if err != nil || o.HasKey() {
		return p, err
	}
	if len(edited.Options) > 0 || isForced {
		return p, errors.New("the nodes cannot exchange their files without " + state.CorosyncKeyFile +
			"; create it with corosync-keygen, and copy it to every node with scp -p")
	}
	return state.Proposal{From: p.From, At: p.At}, nil
}

// Merge returns the text of cluster.conf that this node has with a proposal. It fails if this node has an edit that would be lost.
func Merge(o *state.Observation, p state.Proposal) (settings string, err error) {
	text, base := o.Read(config.File), p.Base.Settings
	isOwn := p.From == o.Node
	if p.IsForced {
		base = config.ReadLines(text)
	}
	if p.New.Settings == nil {
		base = nil
	}
	settings, conflicts, err := config.Merge(text, base, p.New.Settings)
	if err != nil {
		return "", fmt.Errorf("%s reports no valid settings: %w", o.Node, err)
	}
	if isOwn || p.IsForced || p.IsForNew {
		return settings, nil
	}
	const remedy = "; make the two files equal, or run migrate on the node whose file is right, with --force if both were edited"
	if len(conflicts) > 0 {
		return "", fmt.Errorf("%s and %s have different values for %s%s", p.From, o.Node, strings.Join(conflicts, ", "), remedy)
	}
	own, err := config.ParseServerFile(o.Read(config.ServerFile))
	// A file without options is an edit only if this node has had some.
	isEdited := len(own)+len(o.Record().Options) > 0 && len(own.Changed(p.Base.Options)) > 0
	if differing := own.Changed(p.New.Options); err != nil || isEdited && len(differing) > 0 {
		return "", fmt.Errorf("%s of %s has other options than that of %s (%s)%s",
			config.ServerFile, o.Node, p.From, describe(differing, err), remedy)
	}
	return settings, nil
}

func describe(names []string, err error) string {
	if err != nil {
		return err.Error()
	}
	return Some(names, 5)
}

// ChangedFiles returns the files of the operator that a proposal changes on this node. settings is the result of [Merge].
func ChangedFiles(o *state.Observation, p state.Proposal, settings string) (paths []string) {
	if p.From == o.Node {
		return nil
	}
	if settings != o.Read(config.File) {
		paths = append(paths, config.File)
	}
	if own, err := o.Version(""); err != nil || own.ServerFile != p.New.ServerFile {
		paths = append(paths, config.ServerFile)
	}
	return paths
}

// RecordedSettings returns the settings for the record of this node, whose cluster.conf has a text with a proposal. An edit that
// the sender lacks stays an edit, so that migrate on this node still finds it.
func RecordedSettings(o *state.Observation, p state.Proposal, settings string) config.Lines {
	own, recorded := config.ReadLines(settings), o.Record().Settings
	if recorded == nil || p.New.Settings == nil {
		return own
	}
	return own.With(recorded, own.Changed(p.New.Settings))
}

// LiveAssignments returns [Assignments] for a proposal.
func LiveAssignments(o *state.Observation, p state.Proposal) (all []Assignment, isComplete bool) {
	return Assignments(o, p.New.Options, p.New.Options.Changed(p.Base.Options))
}

// Judge returns what a proposal would do to this node, which has the settings s with it.
func Judge(s config.Settings, o *state.Observation, p state.Proposal) *state.Judgement {
	var j state.Judgement
	var assignments []Assignment
	var differences []string
	var isComplete bool
	var changedFile string
	state.Together(
		func() { j.Problem = Obstacle(s, o, p.New.Options) },
		func() { j.Warnings = OverriddenOptions(o, p.New.Options) },
		func() { assignments, isComplete = LiveAssignments(o, p) },
		func() { differences = settingDifferences(s, o) },
		func() { changedFile = o.ChangedOptionFile() })
	for _, a := range assignments {
		j.Live = append(j.Live, a.String())
	}
	j.IsPending = !isComplete || len(differences) > 0 || changedFile != ""
	return &j
}

// assume returns an observation in which this node has stored a sealed proposal, and its judgement if the question is for one.
func assume(o *state.Observation, q state.Question, sealed string) (*state.Observation, *state.Judgement) {
	p, err := o.Open(sealed)
	if err != nil {
		return o, &state.Judgement{Problem: o.Node + ": " + err.Error()}
	}
	text, err := Merge(o, p)
	if err != nil {
		return o, &state.Judgement{Problem: err.Error()}
	}
	files := ChangedFiles(o, p, text)
	if o = o.WithSettings(text); q != state.Judging {
		return o, nil
	}
	s, err := o.Settings()
	if err != nil {
		return o, &state.Judgement{Problem: o.Node + " reports no valid settings: " + err.Error()}
	}
	j := Judge(s, o, p)
	j.Files = files
	// Without a record, or with one that is out of date, an edit on the sender can go unnoticed.
	if keys := config.ReadLines(text).Changed(p.New.Settings); p.New.Settings != nil && len(keys) > 0 {
		j.Warnings = append(j.Warnings, fmt.Sprintf("%s keeps another value than %s for %s; unless that is meant, "+
			"run holdfast-cluster migrate --force on the node whose file is right", o.Node, p.From, strings.Join(keys, ", ")))
	}
	return o, j
}

// differentFiles returns the files of the operator that are not the same on all nodes.
func differentFiles(reports map[string]state.Report, own state.Report) (subjects []string) {
	var settings, options []string
	for node, r := range reports {
		if r.OptionsDigest != "" && own.OptionsDigest != "" && r.OptionsDigest != own.OptionsDigest {
			options = append(options, node)
		}
		for key, value := range r.Settings { // another release can have other keys
			if ownValue, isKnown := own.Settings[key]; isKnown && value != ownValue && !slices.Contains(settings, node) {
				settings = append(settings, node)
			}
		}
	}
	for i, nodes := range [][]string{settings, options} {
		if slices.Sort(nodes); len(nodes) > 0 {
			name := []string{"cluster.conf", "server.cnf"}[i]
			subjects = append(subjects, fmt.Sprintf("%s, which is not the same on %s as on %s", name, strings.Join(nodes, " "), own.Node))
		}
	}
	return subjects
}
