package options

import (
	"errors"
	"path"
	"slices"
	"strings"
)

// HelpCommand returns the command that prints the variables with which the server would start, given these arguments.
func HelpCommand(arguments ...string) []string {
	// Even with --help, the program would overwrite the status file of a running server.
	return slices.Concat([]string{"mariadbd"}, arguments, []string{"--loose-wsrep-status-file=", "--verbose", "--help", "--user=mysql"})
}

// SplitHelp returns the option files and the table of variables in the output of mariadbd --verbose --help.
func SplitHelp(output string) (files []string, table string, err error) {
	_, list, _ := strings.Cut(output, "Default options are read from the following files in the given order:\n")
	list, _, _ = strings.Cut(list, "\n")
	_, table, found := strings.Cut(output, "\n-----")
	if !found {
		return nil, "", errors.New("mariadbd --verbose --help printed no table of variables")
	}
	_, table, _ = strings.Cut(table, "\n")
	table, _, _ = strings.Cut(table, "\nTo see what ")
	return strings.Fields(list), table, nil
}

// ParseHelp returns the variables in the output of mariadbd --verbose --help; none if it has no table.
func ParseHelp(output string) map[string]string {
	_, table, _ := SplitHelp(output)
	return ParseTable(table)
}

// ParseTable returns the variables in a table of [SplitHelp]. Names have _ instead of -, as in SHOW VARIABLES.
func ParseTable(table string) map[string]string {
	variables := map[string]string{}
	for line := range strings.Lines(table) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if value = strings.TrimSpace(value); value == "(No default value)" {
			value = ""
		}
		if name != "" {
			variables[strings.ReplaceAll(name, "-", "_")] = value
		}
	}
	return variables
}

// Path returns the path in a variable; "" if it has none. A relative one begins in datadir, where the server works.
func Path(variables map[string]string, name string) string {
	if value := variables[name]; value != "" && !path.IsAbs(value) {
		return path.Join(variables["datadir"], value)
	}
	return variables[name]
}

// DataDirectories returns the variables that can put files of InnoDB or Aria into another directory than datadir.
func DataDirectories() []string {
	return []string{"innodb_data_home_dir", "innodb_log_group_home_dir", "innodb_undo_directory", "aria_log_dir_path"}
}
