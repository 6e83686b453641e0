// Package statetest simulates a node and its cluster, for tests. It runs no program, and opens no file and no connection.
package statetest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/rules/link"
)

// Machine is a [state.Source]. A test changes its fields before it calls Observe.
type Machine struct {
	Node   string
	IsRoot bool
	Time   time.Time
	Files  map[string]File
	// Results are by a part of the command line, and the longest part counts. An unknown command fails.
	Results           map[string]state.Result
	Missing           []string          // the programs that are not installed
	Units             map[string]string // the ActiveState; the default is inactive
	Enabled           []string
	Locked            []string
	Greetings         map[string]string // by "ADDRESS PORT"
	Peers             map[string]*state.Report
	IPs               []netip.Addr // of this node; nil lets Pacemaker decide, as after an error
	HasSilentCorosync bool
	ClosedPorts       []string                // each as "FROM TO PORT"
	Links             map[string]link.Quality // by address; the default is good
	// Sample answers the questions about the first rows, for each node; nil: there is no table.
	Sample func(node string, q state.Question) *state.Samples
	Pacemaker

	t        testing.TB
	mutex    sync.Mutex
	commands []state.Command
}

// File is a file or a directory.
type File struct {
	Text              string
	Mode              fs.FileMode
	Modified, Changed time.Time
}

// New returns the machine db1 without a cluster and without files.
func New(t testing.TB) *Machine {
	return &Machine{
		t: t, Node: "db1", IsRoot: true, Time: time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC),
		Files: map[string]File{}, Results: map[string]state.Result{}, Units: map[string]string{},
		Greetings: map[string]string{}, Peers: map[string]*state.Report{},
	}
}

// Observe returns a new observation.
func (m *Machine) Observe() *state.Observation {
	return &state.Observation{Source: m, Node: m.Node, IsRoot: m.IsRoot}
}

// Started returns when each unit that runs was started.
func (m *Machine) Started() time.Time { return m.Time.Add(-time.Hour) }

// Write sets a file that all users can read, and that is older than the start of the server.
func (m *Machine) Write(file, text string) {
	written := m.Started().Add(-time.Hour)
	m.Files[file] = File{Text: text, Mode: 0o644, Modified: written, Changed: written}
	m.Files[path.Dir(file)] = File{Mode: fs.ModeDir | 0o755, Modified: written, Changed: written}
}

// Edit changes a file that exists.
func (m *Machine) Edit(file string, edit func(*File)) {
	m.t.Helper()
	f, exists := m.Files[file]
	if !exists {
		m.t.Fatalf("%s does not exist", file)
	}
	edit(&f)
	m.Files[file] = f
}

// Replace replaces each from in a text, which must contain it.
func (m *Machine) Replace(text *string, from, to string) {
	m.t.Helper()
	if !strings.Contains(*text, from) {
		m.t.Fatalf("no %q in\n%s", from, *text)
	}
	*text = strings.ReplaceAll(*text, from, to)
}

// Print makes each command whose line contains part succeed with an output.
func (m *Machine) Print(part, output string) { m.Results[part] = state.Result{Stdout: output} }

// Fail makes each command whose line contains part fail with a message.
func (m *Machine) Fail(part, message string) {
	m.Results[part] = state.Result{Stderr: message, Status: 1}
}

// Commands returns the commands that have run, and whose line contains part.
func (m *Machine) Commands(part string) []state.Command {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return slices.DeleteFunc(slices.Clone(m.commands), func(c state.Command) bool { return !strings.Contains(strings.Join(c.Args, " "), part) })
}

// Run implements [state.Source].
func (m *Machine) Run(c state.Command) state.Result {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	m.commands = append(m.commands, c)
	line, longest := strings.Join(c.Args, " "), ""
	for _, part := range slices.Sorted(maps.Keys(m.Results)) {
		if strings.Contains(line, part) && len(part) > len(longest) {
			longest = part
		}
	}
	isRunning := m.Units[state.Pacemaker] == "active"
	switch {
	case longest != "":
		return m.Results[longest]
	case strings.HasPrefix(line, "systemctl show --timestamp"):
		return state.Result{Stdout: m.showUnit(c.Args[3])}
	case strings.Contains(line, "my_print_defaults"):
		return state.Result{Stdout: m.printDefaults(c.Args)}
	case strings.Contains(line, "--verbose --help"):
		return state.Result{Stdout: m.printVariables()}
	case line == "cibadmin --query" && isRunning:
		return state.Result{Stdout: m.CIB}
	case c.Args[0] == "crm_mon" && isRunning:
		return state.Result{Stdout: m.printStatus()}
	}
	return state.Result{Status: 1}
}

func (m *Machine) showUnit(name string) string {
	fileState := "disabled"
	if slices.Contains(m.Enabled, name) {
		fileState = "enabled"
	}
	return fmt.Sprintf("ActiveState=%s\nUnitFileState=%s\nExecMainStartTimestamp=%s\nUserspaceTimestamp=%[3]s\n",
		cmp.Or(m.Units[name], "inactive"), fileState, m.Started().Format("Mon 2006-01-02 15:04:05.000000 MST"))
}

// readOptions returns NAME=VALUE for each option in some sections of the files.
func (m *Machine) readOptions(pattern string, sections ...string) []string {
	var all []string
	for _, file := range m.Glob(pattern) {
		section := ""
		for line := range strings.Lines(m.Read(file)) {
			name, value, _ := strings.Cut(line, "=")
			if name = strings.TrimSpace(name); strings.HasPrefix(name, "[") {
				section = name
			} else if name != "" && name[0] != '#' && slices.Contains(sections, section) {
				all = append(all, name+"="+strings.Trim(value, "\" \n"))
			}
		}
	}
	return all
}

func (m *Machine) printDefaults(args []string) string {
	pattern, section := OptionDirectory+"*.cnf", "[mariadbd]"
	if file, found := strings.CutPrefix(args[len(args)-2], "--defaults-file="); found {
		pattern = file
	}
	if args[len(args)-1] == "sst" {
		section = "[sst]"
	}
	var text strings.Builder
	for _, option := range m.readOptions(pattern, section) {
		text.WriteString("--" + strings.TrimSuffix(option, "=") + "\n")
	}
	return text.String()
}

func (m *Machine) printVariables() string {
	var text strings.Builder
	text.WriteString("Variables (--variable-name=value)\n--------------- -----\n")
	defaults := []string{"datadir=/var/lib/mysql/", "port=3306", "socket=/run/mysqld/mysqld.sock", "sync-binlog=0"}
	for _, option := range append(defaults, m.readOptions(OptionDirectory+"*.cnf", "[mariadbd]")...) {
		name, value, _ := strings.Cut(option, "=")
		text.WriteString(strings.ReplaceAll(name, "_", "-") + "   " + cmp.Or(value, "(No default value)") + "\n")
	}
	return text.String() + "\nTo see what variables a running server is using, type\n"
}

// Now implements [state.Source].
func (m *Machine) Now() time.Time { return m.Time }

// Stat implements [state.Source].
func (m *Machine) Stat(file string) state.File {
	file = path.Clean(file)
	f, exists := m.Files[file]
	return state.File{Path: file, Exists: exists, Mode: f.Mode, Size: int64(len(f.Text)), Modified: f.Modified, Changed: f.Changed}
}

// Read implements [state.Source].
func (m *Machine) Read(file string) string { return m.Files[file].Text }

// Glob implements [state.Source].
func (m *Machine) Glob(pattern string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.Files)), func(file string) bool {
		matches, _ := path.Match(pattern, file) // an invalid pattern matches nothing
		return !matches
	})
}

// HasProgram implements [state.Source].
func (m *Machine) HasProgram(name string) bool { return !slices.Contains(m.Missing, name) }

// IsLocked implements [state.Source].
func (m *Machine) IsLocked(file string) bool { return slices.Contains(m.Locked, file) }

// Connect implements [state.Source].
func (m *Machine) Connect(address string, port, size int) (string, error) {
	text, found := m.Greetings[fmt.Sprint(address, " ", port)]
	if !found {
		return "", errors.New("connection refused")
	}
	return text[:min(size, len(text))], nil
}

// Addresses implements [state.Source].
func (m *Machine) Addresses() []netip.Addr { return m.IPs }

// IsCorosyncSilent implements [state.Source].
func (m *Machine) IsCorosyncSilent() bool { return m.HasSilentCorosync }

// TestLink implements [state.Source].
func (m *Machine) TestLink(address string) (link.Quality, int, error) {
	if q, found := m.Links[address]; found {
		return q, 1500, nil
	}
	return link.Good, 1500, nil
}

// Ask implements [state.Source].
func (m *Machine) Ask(question string) [][]byte {
	var answers [][]byte
	for node, peer := range m.Peers {
		report := *peer
		if m.Sample != nil {
			report.Samples = m.Sample(node, state.Question(question))
		}
		answer, err := json.Marshal(report)
		if err != nil {
			m.t.Error(err)
		}
		answers = append(answers, answer)
	}
	return answers
}
