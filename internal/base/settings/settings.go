// Package settings parses files of KEY=VALUE lines, such as cluster.conf and backup.conf, as people and their editors
// write them. It executes and expands nothing. Errors and warnings about a line never contain its value, which may be
// a secret.
package settings

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// MaxSize is the size of the largest file, in bytes.
const MaxSize = 1 << 20

// Dialect describes one kind of file.
type Dialect struct {
	Manual string         // the manual page that lists the settings
	Keys   []string       // the settings
	Family *regexp.Regexp // further settings, whose names have a variable part
	// IsLiteral: a value goes on to the end of its line, and can contain # and double quotes.
	IsLiteral bool
}

// Assignment is a line that sets a value.
type Assignment struct {
	Line       int
	Key, Value string
}

// File is the content of a settings file.
type File struct {
	Assignments []Assignment
	Warnings    []string // about lines that may not mean what their author has intended
}

// Read returns the text of a file. It reads no more than [Dialect.Parse] needs to refuse a large one.
func Read(r io.Reader) (string, error) {
	text, err := io.ReadAll(io.LimitReader(r, MaxSize+1))
	return string(text), err
}

// Lines returns the lines of a file as an editor has saved it, in UTF-8.
func Lines(text string) ([]string, error) {
	if len(text) > MaxSize {
		return nil, errors.New("the file has more than 1 MB; check that it is the settings file")
	}
	text, _, err := transform.String(encoding.BOMOverride(transform.Nop), text)
	if err != nil || strings.ContainsRune(text, 0) {
		return nil, errors.New("the file is not plain text; save it as UTF-8")
	}
	if !strings.Contains(text, "\n") {
		text = strings.ReplaceAll(text, "\r", "\n")
	}
	return strings.Split(text, "\n"), nil
}

// Parse parses the text of a file.
func (d Dialect) Parse(text string) (File, error) {
	lines, err := Lines(text)
	if err != nil {
		return File{}, err
	}
	var f File
	first := map[string]int{}
	for i, line := range lines {
		if line = strings.TrimLeftFunc(line, unicode.IsSpace); line == "" || line[0] == '#' {
			continue
		}
		a, warnings, err := d.parseLine(i+1, line)
		if err != nil {
			return f, err
		}
		if first[a.Key] > 0 {
			return f, fmt.Errorf("line %d: %s was already set in line %d; remove one of these lines", a.Line, a.Key, first[a.Key])
		}
		for _, warning := range warnings {
			f.Warnings = append(f.Warnings, fmt.Sprintf("line %d: %s", a.Line, warning))
		}
		first[a.Key], f.Assignments = a.Line, append(f.Assignments, a)
	}
	return f, nil
}

var (
	assignment = regexp.MustCompile(`^(?:export[\s\pZ]+)?([A-Za-z_][\w.-]*)([\s\pZ]*)=(.*)$`)
	quoted     = regexp.MustCompile(`^(?:"([^"]*)"[\s\v\pZ]*(?:#.*)?|'(.*?)'(?:[\s\v\pZ]+#.*)?)$`)
	comment    = regexp.MustCompile(`[[:space:]]#.*`)
	// commentAfterQuote finds the comment in "a" # "b", which begins and ends like one value in quotes.
	commentAfterQuote = regexp.MustCompile(`^\s*(".*"|'.*')\s+#`)
	openingQuote      = regexp.MustCompile(`^["'“”„‘’]`)
	secretKey         = regexp.MustCompile(`(PASSWORD|_PASS|SECRET|_KEY|_TOKEN)$`)
)

func (d Dialect) parseLine(number int, line string) (Assignment, []string, error) {
	m := assignment.FindStringSubmatch(line)
	if m == nil {
		return Assignment{}, nil, fmt.Errorf("line %d is not of the form KEY=VALUE; write each setting on one line, and begin a comment with #", number)
	}
	key, hasBlankBefore, raw := m[1], m[2] != "", m[3]
	if !d.hasKey(key) {
		return Assignment{}, nil, fmt.Errorf("line %d: %s", number, d.describeUnknown(key))
	}
	var warnings []string
	value, isQuoted := d.unquote(strings.TrimSpace(raw))
	if d.IsLiteral && (commentAfterQuote.MatchString(raw) || !isQuoted && comment.MatchString(raw)) {
		warnings = append(warnings, "the # and the text after it are part of the value of "+key+"; put a comment on a line of its own, or the whole value in quotes")
	}
	if isQuoted {
		return Assignment{number, key, value}, warnings, nil
	}
	if !d.IsLiteral {
		if raw = comment.ReplaceAllString(raw, ""); strings.Contains(raw, `"`) {
			return Assignment{}, nil, fmt.Errorf("line %d: the double quotes of %s do not match; put one at each end of the value, and none inside the value", number, key)
		}
	}
	if value = strings.TrimSpace(raw); openingQuote.MatchString(value) {
		warnings = append(warnings, "the value of "+key+` begins with a quote that is part of the value; to enclose a value, put one plain " at each end`)
	}
	if kept := d.trimSecret(key, raw); kept != value && !hasBlankBefore {
		value = kept
		warnings = append(warnings, "a blank after = or a no-break space is part of the value of "+key+"; remove the blank, or put the value in quotes")
	}
	return Assignment{number, key, value}, warnings, nil
}

// trimSecret trims a value without quotes. Around a secret it keeps the blanks that the released programs keep, because
// a secret that works with them must go on working.
func (d Dialect) trimSecret(key, raw string) string {
	const asciiBlanks = " \t\r\v\f"
	switch {
	case secretKey.MatchString(key) && d.IsLiteral:
		return strings.TrimRightFunc(raw, unicode.IsSpace)
	case secretKey.MatchString(key):
		return strings.TrimRight(raw, asciiBlanks)
	case strings.Contains(key, "_OPTIONS") && !d.IsLiteral: // the last option can be a password
		return strings.TrimRight(strings.TrimLeftFunc(raw, unicode.IsSpace), asciiBlanks)
	}
	return strings.TrimSpace(raw)
}

// unquote returns the text between the quotes that enclose a value.
func (d Dialect) unquote(value string) (string, bool) {
	if d.IsLiteral {
		if n := len(value); n > 1 && value[0] == value[n-1] && strings.ContainsRune(`"'`, rune(value[0])) {
			return value[1 : n-1], true
		}
	} else if m := quoted.FindStringSubmatch(value); m != nil {
		return m[1] + m[2], true
	}
	return "", false
}

func (d Dialect) hasKey(key string) bool {
	return slices.Contains(d.Keys, key) || d.Family != nil && d.Family.MatchString(key)
}

// describeUnknown suggests a setting with a similar name. It does not repeat any other key, because that can be the
// beginning of a secret on a line of its own.
func (d Dialect) describeUnknown(key string) string {
	const longestKey = 64
	nearest, least := "", min(4, len(key)/2+1)
	for _, k := range slices.Sorted(slices.Values(d.Keys)) {
		if n := distance(strings.ToUpper(key[:min(len(key), longestKey)]), k); n < least {
			nearest, least = k, n
		}
	}
	switch {
	case least > 0 && d.hasKey(strings.ToUpper(key)):
		return "there is no setting with this name; write the name of the setting in capitals"
	case nearest != "":
		return "there is no setting " + key + "; did you mean " + nearest + "?"
	}
	return "there is no setting with this name; man " + d.Manual + " lists all settings"
}

// distance returns how many letters must be added, removed or changed (Levenshtein distance).
func distance(a, b string) int {
	last := make([]int, len(b)+1)
	for j := range last {
		last[j] = j
	}
	for i := range len(a) {
		row := []int{i + 1}
		for j := range len(b) {
			changed := last[j]
			if a[i] != b[j] {
				changed++
			}
			row = append(row, min(changed, last[j+1]+1, row[j]+1))
		}
		last = row
	}
	return last[len(b)]
}
