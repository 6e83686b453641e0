package change

import (
	"maps"
	"path"
	"strings"

	"holdfast/cluster/config"
	"holdfast/cluster/state"
	"holdfast/cluster/step"
)

// Init writes a settings file. Each of fenceOptions is for all nodes, or begins with NODE: for one.
func (t Task) Init(file string, given map[string]string, fenceOptions []string) step.Plan {
	values := maps.Clone(given)
	values["ADDRESS_PREFIX"] = "" // ADDRESS has it
	if strings.EqualFold(values["FENCE_AGENT"], config.NoFencing) {
		values["ALLOW_NO_FENCING"] = "yes"
	}
	for _, options := range fenceOptions {
		key := "FENCE_OPTIONS"
		if node, rest, found := strings.Cut(options, ":"); found && config.IsNodeName(node) {
			key, options = key+"_"+node, rest
		}
		values[key] = strings.TrimSpace(values[key] + " " + options)
	}
	if !strings.Contains(values["ADDRESS"], "/") && !strings.EqualFold(values["ADDRESS"], config.NoAddress) {
		return step.One(step.Step{Err: config.Errorf("--address %s has no prefix length; add it, such as %[1]s/24", values["ADDRESS"])})
	}
	text, err := t.compose(file, values)
	if err != nil {
		return step.One(step.Step{Err: err})
	}
	return step.Sequence(step.Decide(func(o *state.Observation) step.Plan {
		switch {
		case o.Read(file) == text:
			return nil
		case o.Exists(file) && !t.Force:
			return step.Failf("%s exists with other settings; edit it, or add --force to replace it", file)
		}
		return step.Sequence(
			step.If(!o.Exists(path.Dir(file)), step.Quiet("mkdir", "-p", path.Dir(file))),
			copyToOld(o, file),
			step.One(step.Step{Write: &step.Write{Path: file, Text: text, IsPrivate: true}, IsChange: true}))
	}), step.Summarize(file+" is written"))
}

// compose returns the file with checked values, in the spelling that the released programs read, too.
func (t Task) compose(file string, values map[string]string) (string, error) {
	text, err := config.Compose(values)
	if err != nil {
		return "", err
	}
	s, err := config.Parse(file, text, t.Node)
	if err != nil {
		return "", err
	}
	if len(s.Warnings) > 0 {
		return "", config.Errorf("%s", s.Warnings[0])
	}
	for key := range values {
		values[key] = s.Value(key)
	}
	return config.Compose(values)
}
