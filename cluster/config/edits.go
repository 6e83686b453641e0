package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/internal/base/settings"
)

// Line is a setting in a file.
type Line struct {
	Text  string `json:"text"` // "" if the file has no line for it
	Value string `json:"value"`
}

// Lines are the settings of a file by their keys, except for those that stay on their node: MEMORY describes a machine, and
// only the node that runs a command needs the password of hacluster.
type Lines map[string]Line

// ReadLines returns the settings in the text of a file; nil if it has none, or an error.
func ReadLines(text string) Lines {
	file, err := Dialect().Parse(text)
	if err != nil || len(file.Assignments) == 0 {
		return nil
	}
	texts, _ := settings.Lines(text) // Parse has the same error
	lines := Lines{}
	for _, a := range file.Assignments {
		if a.Key != "MEMORY" && a.Key != Ignored && !strings.HasPrefix(a.Key, "HACLUSTER_") {
			lines[a.Key] = Line{strings.TrimSuffix(texts[a.Line-1], "\r"), a.Value}
		}
	}
	return lines
}

func (l Lines) value(key string) string {
	if line, isSet := l[key]; isSet {
		return line.Value
	}
	return defaults()[key]
}

// Changed returns the sorted keys that have another value in old.
func (l Lines) Changed(old Lines) []string {
	keys := slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(l)), maps.Keys(old)))))
	return slices.DeleteFunc(keys, func(key string) bool { return l.value(key) == old.value(key) })
}

// With returns a copy in which some keys have the lines of other.
func (l Lines) With(other Lines, keys []string) Lines {
	result := Lines{}
	maps.Copy(result, l)
	for _, key := range keys {
		delete(result, key)
		if line, isSet := other[key]; isSet {
			result[key] = line
		}
	}
	return result
}

// Merge returns the text of a file with the changes from base to edited. Its other lines stay as they are. A setting
// that has a third value in the file is a conflict, and gets the new value too.
func Merge(text string, base, edited Lines) (merged string, conflicts []string, err error) {
	file, err := Dialect().Parse(text)
	if err != nil {
		return "", nil, fmt.Errorf("%s %w", File, err)
	}
	own := ReadLines(text)
	keys := slices.DeleteFunc(edited.Changed(base), func(key string) bool { return own.value(key) == edited.value(key) })
	if len(keys) == 0 {
		return text, nil, nil
	}
	lines, _ := settings.Lines(text) // Parse has the same error
	var added strings.Builder
	for _, key := range keys {
		if own.value(key) != base.value(key) {
			conflicts = append(conflicts, key)
		}
		if i := slices.IndexFunc(file.Assignments, func(a settings.Assignment) bool { return a.Key == key }); i >= 0 {
			lines[file.Assignments[i].Line-1] = edited[key].Text
		} else {
			added.WriteString(edited[key].Text + "\n")
		}
	}
	return strings.TrimRight(strings.Join(lines, "\n"), "\n") + "\n" + added.String(), conflicts, nil
}
