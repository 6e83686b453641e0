package state

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"holdfast/cluster/config"
	"holdfast/internal/system/mariadb/options"
)

// SharedOptionFile has the options of [config.ServerFile] that the server of this node uses. It follows [OptionFile], and
// precedes a file such as 80-local.cnf, which has the values of one node.
const SharedOptionFile = "/etc/mysql/mariadb.conf.d/75-holdfast-server.cnf"

// SharedOptions returns the options in [SharedOptionFile].
func (o *Observation) SharedOptions() config.ServerOptions {
	all, _ := config.ParseServerFile(o.Read(SharedOptionFile)) // migrate replaces an invalid file
	return all
}

// IsSecretOption reports whether no message and no other user may see the value of an option.
func IsSecretOption(name, value string) bool {
	return secretOption.MatchString(name) || secretValue.MatchString(value)
}

// Evaluation is what the installed server makes of some option files.
type Evaluation struct {
	Variables  map[string]string // with names in lower case; none if the server would not start
	Complaints []string          // without their times
}

var (
	logPrefix = regexp.MustCompile(`^[\d-]+ +[\d:]+ +\d+ |Buffered \w+: |(/\S+/)?mariadbd: `)
	complaint = regexp.MustCompile(`\[ERROR\]|wasn't recognized|value \S+ adjusted to`)
	// unknownOption matches an option whose name cannot show whether its value is a secret. The value can have several lines.
	unknownOption = regexp.MustCompile(`(?ms)((?:unknown|ambiguous) (?:variable|option) '[\w.-]*)[^\w.'-].*?('(?: \([\w, -]+\))?)$`)
)

// Evaluate lets the server parse its option files as if some of them had another text, and last followed them. It writes no
// file, and does not touch the data.
func (o *Observation) Evaluate(files map[string]string, last string) Evaluation {
	text := o.joinOptionFiles([]string{"/etc/my.cnf", "/etc/mysql/my.cnf"}, files, 0) + last
	return once(o, "evaluation "+text, func() Evaluation {
		arguments := slices.DeleteFunc(o.ServerArguments(), func(word string) bool { return strings.HasPrefix(word, "--defaults-") })
		help := options.HelpCommand(append([]string{"--defaults-file=/dev/stdin"}, arguments...)...)
		// The server skips a file that all users can write. A pipe has the mode 0600.
		result := o.Run(Command{Args: append([]string{"env", "HOME=/nonexistent"}, help...), Stdin: "#\n" + text})
		e := Evaluation{Variables: map[string]string{}}
		for name, value := range options.ParseHelp(result.Stdout) {
			e.Variables[strings.ToLower(name)] = value
		}
		for line := range strings.Lines(withoutUnknownValues(result.Stderr)) {
			if complaint.MatchString(line) || len(e.Variables) == 0 && !strings.Contains(line, "[Warning]") {
				e.Complaints = append(e.Complaints, plainLogLine(line))
			}
		}
		return e
	})
}

func withoutUnknownValues(log string) string { return unknownOption.ReplaceAllString(log, "$1$2") }

func plainLogLine(line string) string {
	return strings.TrimSpace(strings.NewReplacer("[ERROR] ", "", "[Warning] ", "").Replace(logPrefix.ReplaceAllString(line, "")))
}

// joinOptionFiles returns the text of the files that match the patterns, with that of each included file in its place.
func (o *Observation) joinOptionFiles(patterns []string, files map[string]string, depth int) string {
	const deepest = 10 // as in the server
	var joined strings.Builder
	for _, pattern := range patterns {
		paths := slices.Clone(o.Glob(pattern))
		for p := range files {
			if matches, _ := path.Match(path.Clean(pattern), p); matches { // an invalid pattern matches nothing
				paths = append(paths, p)
			}
		}
		for _, p := range slices.Compact(slices.Sorted(slices.Values(paths))) {
			text, isReplaced := files[p]
			if !isReplaced {
				text = o.Read(p)
			}
			section := ""
			for line := range strings.SplitSeq(text, "\n") {
				if included := options.Includes(line); len(included) > 0 && depth < deepest {
					line = o.joinOptionFiles(included, files, depth+1) + section
				} else if strings.HasPrefix(strings.TrimSpace(line), "[") {
					section = line
				}
				joined.WriteString(line + "\n")
			}
		}
	}
	return joined.String()
}

// Variable is a global variable of a running server.
type Variable struct {
	Type, Value string
	IsDynamic   bool
}

// VariablesQuery returns the name and the fields of each [Variable].
const VariablesQuery = `SELECT LOWER(VARIABLE_NAME), VARIABLE_TYPE, GLOBAL_VALUE, READ_ONLY FROM information_schema.SYSTEM_VARIABLES
  WHERE VARIABLE_SCOPE <> 'SESSION ONLY'`

// RunningVariables returns the variables of the server of this node; none if it does not answer.
func (o *Observation) RunningVariables() map[string]Variable {
	variables := map[string]Variable{}
	if !o.Unit(MariaDB).IsActive() {
		return variables
	}
	rows, _ := o.Query(VariablesQuery, quickQuery) // then each option needs a restart
	for _, row := range rows {
		if len(row) == 4 {
			variables[row[0]] = Variable{Type: row[1], Value: row[2], IsDynamic: row[3] == "NO"}
		}
	}
	return variables
}
