package options

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// IsServerProgram reports whether a word of a command line is the server's program.
func IsServerProgram(word string) bool {
	return !strings.HasPrefix(word, "-") && slices.Contains([]string{"mariadbd", "mysqld"}, path.Base(word))
}

// ServerArguments returns the arguments that the server gets from the words of ExecStart= at each start, also from a shell
// command. For a script, whose arguments are unknown, it returns $MYSQLD_OPTS. It does not expand variables.
func ServerArguments(words []string) []string {
	if len(words) > 0 && !slices.ContainsFunc(words, IsServerProgram) { // Debian's: sh -c COMMAND
		words, _ = SplitWords(words[len(words)-1])
	}
	program := slices.IndexFunc(words, IsServerProgram)
	if program < 0 {
		return []string{"$MYSQLD_OPTS"}
	}
	return slices.DeleteFunc(slices.Clone(words[program+1:]), func(word string) bool {
		// Debian's variables for a single start
		return slices.Contains([]string{"_WSREP_NEW_CLUSTER", "_WSREP_START_POSITION", "VAR"}, strings.Trim(word, "${}"))
	})
}

// UnitProperties is the option of systemctl show for [Start.Unit].
const UnitProperties = "--property=Environment,EnvironmentFiles,ExecStart"

// Start has what decides the arguments of the server. They can choose other option files and directories than the default ones.
type Start struct {
	Manager    string            // the output of systemctl show-environment
	Unit       string            // the output of systemctl show for mariadb.service
	Parameters map[string]string // of the galera resource
}

// Arguments returns the arguments of the server, without those for a single start. read returns the content of a file; "" if
// it is missing.
func (s Start) Arguments(read func(path string) string) []string {
	_, command, _ := strings.Cut(s.Unit, " ; argv[]=")
	command, _, _ = strings.Cut(command, " ; ignore_errors=")
	variables, reference := s.environment(read), regexp.MustCompile(`\$\w+|\$\{\w+\}`)
	var arguments []string
	for _, word := range ServerArguments(splitLeniently(command)) {
		expanded := reference.ReplaceAllStringFunc(word, func(name string) string { return variables[strings.Trim(name, "${}")] })
		if reference.FindString(word) == word {
			arguments = append(arguments, splitLeniently(expanded)...)
		} else {
			arguments = append(arguments, expanded)
		}
	}
	return append(arguments, splitLeniently(s.Parameters["additional_parameters"])...)
}

// environment returns the variables of the unit. Each source takes precedence over those before it (systemd.exec(5)).
func (s Start) environment(read func(path string) string) map[string]string {
	variables := map[string]string{}
	readLines := func(text string) {
		for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			value = strings.Replace(value, "$'", "'", 1) // how systemctl quotes
			variables[strings.TrimSpace(name)] = strings.Join(splitLeniently(value), " ")
		}
	}
	readLines(s.Manager)
	// The agent sets this in the first drop-in, which exists only while the resource is started.
	if config := s.Parameters["config"]; config != "" && config != "/etc/mysql/my.cnf" {
		variables["MYSQLD_OPTS"] = "--defaults-file=" + config
	}
	for _, m := range regexp.MustCompile(`(?m)^Environment=(.*)$`).FindAllStringSubmatch(s.Unit, -1) {
		for _, assignment := range splitLeniently(m[1]) {
			name, value, _ := strings.Cut(assignment, "=")
			variables[name] = value
		}
	}
	for _, m := range regexp.MustCompile(`(?m)^EnvironmentFiles=(.*) \(ignore_errors=`).FindAllStringSubmatch(s.Unit, -1) {
		readLines(read(m[1])) // without a required file, no server starts
	}
	return variables
}

// splitLeniently is [SplitWords] for a line in which a single quote can be text.
func splitLeniently(line string) []string {
	if words, err := SplitWords(line); err == nil {
		return words
	}
	return strings.Fields(line)
}
