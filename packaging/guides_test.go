package packaging_test

import (
	"encoding/xml"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestTroubleshootingQuotesTheAgents checks that the agents contain each message in the guide.
func TestTroubleshootingQuotesTheAgents(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	var texts []string
	for _, directory := range []string{"../agents", "../internal", "../cluster", "../backup"} {
		texts = append(texts, messageTexts(stringLiterals(t, directory))...)
	}
	quoted := regexp.MustCompile("`([^`]+ [^`]+)`")
	messages := 0
	for _, heading := range regexp.MustCompile("(?m)^### `.*").FindAllString(string(guide), -1) {
		for _, m := range quoted.FindAllStringSubmatch(heading, -1) {
			messages++
			if !isMessage(constantPart(m[1]), texts) {
				t.Errorf("no agent has the message %q", m[1])
			}
		}
	}
	if messages < 15 {
		t.Errorf("found %d messages in the guide, want 15 or more", messages)
	}
}

// TestGuidesQuoteTheScript checks that holdfast-cluster contains each message in the tables of other guides.
func TestGuidesQuoteTheScript(t *testing.T) {
	t.Parallel()
	literals := stringLiterals(t, "../cluster")
	texts := messageTexts(literals)
	messages := 0
	for _, name := range []string{"../docs/nodes.md", "../docs/upgrades.md"} {
		guide, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(string(guide), -1) {
			messages++
			if !isMessage(constantPart(m[1]), texts) && !hasAllParts(m[1], literals) {
				t.Errorf("%s: holdfast-cluster has no message %q", name, m[1])
			}
		}
	}
	if messages < 12 {
		t.Errorf("found %d messages in the guides, want 12 or more", messages)
	}
}

// TestChangeOverRestartsOneServerAfterAnother runs the last restart of the guide in a simulated cluster. If a server is
// not promoted again, the other servers must keep running.
func TestChangeOverRestartsOneServerAfterAnother(t *testing.T) {
	t.Parallel()
	command := regexp.MustCompile("(?ms)^# (for node in .*?)^```").FindStringSubmatch(readText(t, "../docs/change-over.md"))
	if command == nil {
		t.Fatal("the guide has no command that restarts the servers")
	}
	const cluster = `crm_node() { echo db1 db2 db3; }
pcs() { echo "$2 $3"; }
crm_resource() { printf 'resource galera-clone is running on: %s Promoted\n' db1 db2 db3; }
sleep() { echo waits; exit; }
`
	for _, test := range []struct{ name, fault, want string }{
		{"no fault", "", "standby db1, unstandby db1, standby db2, unstandby db2, standby db3, unstandby db3"},
		{"the server waits", "crm_resource() { echo 'resource galera-clone is running on: db1'; }", "standby db1, unstandby db1, waits"},
		{"the server does not stop", `pcs() { echo "$2 $3"; false; }`, "standby db1"},
	} {
		out, _ := exec.CommandContext(t.Context(), "bash", "-c", cluster+test.fault+"\n"+command[1]).CombinedOutput()
		text := regexp.MustCompile("(?m)^resource .*\n").ReplaceAllString(string(out), "")
		if got := strings.ReplaceAll(strings.TrimSpace(text), "\n", ", "); got != test.want {
			t.Errorf("%s: %s\nwant %s", test.name, got, test.want)
		}
	}
}

// TestGuidesCreateTheResourcesOfTheScript checks that the commands in the documentation create the same
// resources and constraints as holdfast-cluster.
func TestGuidesCreateTheResourcesOfTheScript(t *testing.T) {
	t.Parallel()
	// The script also sets the IDs of the constraints, and uses the addresses of the nodes instead of their names.
	script := regexp.MustCompile(` (constraint-)?id=\S+| cluster_host_map=\S+|-f new\.xml `).ReplaceAllString(readText(t, "../cluster/testdata/readers.golden"), "")
	script = regexp.MustCompile(`gcomm://\S+`).ReplaceAllString(script, "gcomm://db1,db2,db3")
	script = regexp.MustCompile(`.*192\.168\.205\.8[2-4].*`).ReplaceAllString(script, "") // the guide creates one address for reading
	// Only a cluster with addresses for reading has this parameter, so the guide adds it in the section on them.
	const singleWriter = "single_writer=true"
	_, readers, _ := strings.Cut(readText(t, "../docs/by-hand.md"), "## Floating IPs for reading")
	if strings.Contains(script, singleWriter) != strings.Contains(readers, singleWriter) {
		t.Errorf("only one of the script and by-hand.md sets %s with addresses for reading", singleWriter)
	}
	script = strings.ReplaceAll(script, " "+singleWriter, "")
	want := pcsCommands(script, `resource create|constraint (colocation|order|location (vip|reader-\S+|add))`)
	if len(want) != 14 {
		t.Fatalf("the script creates %q, want three resources and eleven constraints", want)
	}
	for file, want := range map[string][]string{
		"../docs/by-hand.md": want, "man/ocf_holdfast_galera.7": {want[4], want[6], want[0]}, "man/ocf_holdfast_IPaddr2.7": {want[1], want[5]},
	} {
		guide := strings.NewReplacer(`\-`, `-`, `\e`, `\`).Replace(readText(t, file))
		if got := pcsCommands(guide, "resource create|constraint"); !slices.Equal(got, want) {
			t.Errorf("%s has the commands\n%s\nwant\n%s", file, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// TestGuidesSetTheNotifyCommand: the lab runs the command of change-over.md, so by-hand.md must have the same.
func TestGuidesSetTheNotifyCommand(t *testing.T) {
	t.Parallel()
	commands := regexp.MustCompile(`(?m)^# printf .*wsrep_notify_cmd.*\n# systemctl start .*$`)
	want := commands.FindString(readText(t, "../docs/change-over.md"))
	if got := commands.FindString(readText(t, "../docs/by-hand.md")); want == "" || got != want {
		t.Errorf("by-hand.md has the commands %q, and change-over.md %q", got, want)
	}
}

// TestMetadataHasTheOperationsOfTheScript checks the intervals and timeouts in the meta-data of the agents:
// pcs uses them for a resource that is created without op.
func TestMetadataHasTheOperationsOfTheScript(t *testing.T) {
	t.Parallel()
	resources := pcsCommands(strings.ReplaceAll(readText(t, "../cluster/testdata/example.golden"), "-f new.xml ", ""), "resource create")
	for program, agent := range map[string]string{"galera": "galera", "ipaddr2": "IPaddr2"} {
		var want, names []string
		for _, resource := range resources {
			if !strings.Contains(resource, " ocf:holdfast:"+agent+" ") {
				continue
			}
			for _, m := range regexp.MustCompile(`(?: op (\w+))((?: \w+=\S+)*)`).FindAllStringSubmatch(resource, -1) {
				names, want = append(names, m[1]), append(want, m[1]+m[2])
			}
		}
		slices.Sort(want)
		got := slices.DeleteFunc(listActions(t, program), func(operation string) bool {
			name, _, _ := strings.Cut(operation, " ")
			return !slices.Contains(names, name)
		})
		if len(want) < 3 || !slices.Equal(got, want) {
			t.Errorf("the meta-data of %s has the operations\n%s\nwant\n%s", agent, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// listActions returns the actions in the meta-data of an agent, sorted and in the syntax of pcs. program
// is its directory.
func listActions(t *testing.T, program string) []string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "run", "../agents/"+program, "meta-data").Output()
	if err != nil {
		t.Fatal(err)
	}
	var metadata struct {
		Actions []struct {
			Name     string `xml:"name,attr"`
			Interval string `xml:"interval,attr"`
			Timeout  string `xml:"timeout,attr"`
			Role     string `xml:"role,attr"`
		} `xml:"actions>action"`
	}
	if err := xml.Unmarshal(out, &metadata); err != nil {
		t.Fatal(err)
	}
	var operations []string
	for _, a := range metadata.Actions {
		text := fmt.Sprintf("%s interval=%s timeout=%s role=%s", a.Name, a.Interval, a.Timeout, a.Role)
		operations = append(operations, regexp.MustCompile(` \w+=( |$)`).ReplaceAllString(text, "$1"))
	}
	slices.Sort(operations)
	return operations
}

func readText(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// pcsCommands returns the pcs commands in a text whose subcommand matches a pattern. It joins the lines of each
// command.
func pcsCommands(text, subcommand string) []string {
	text = regexp.MustCompile(`\s*\\\n\s*`).ReplaceAllString(text, " ")
	var commands []string
	for _, m := range regexp.MustCompile(`(?m)^(?:# )?(pcs (?:`+subcommand+`) .*)$`).FindAllStringSubmatch(text, -1) {
		commands = append(commands, m[1])
	}
	return commands
}

// constantPart returns the longest part of a message in a guide that contains "..." for omitted text.
func constantPart(message string) string {
	return slices.MaxFunc(strings.Split(message, "..."), func(a, b string) int { return len(a) - len(b) })
}

// isMessage reports whether a program with these constant texts can print a message. The texts contain no names
// and values, so it is enough if they match more than half of the message.
func isMessage(message string, texts []string) bool {
	constant := 0
	for _, text := range texts {
		for i := range (len(message) + 1) / 2 {
			if strings.HasPrefix(text, message[i:]) {
				return true
			}
		}
		if strings.Contains(message, text) {
			constant += len(text)
		}
	}
	return constant > len(message)/2
}

// hasAllParts reports whether each part of a message, between omitted text and the names of nodes, is in a literal.
func hasAllParts(message string, literals []string) bool {
	return !slices.ContainsFunc(regexp.MustCompile(` ?\.\.\. ?|db\d`).Split(message, -1), func(part string) bool {
		return !slices.ContainsFunc(literals, func(literal string) bool { return strings.Contains(literal, part) })
	})
}

// messageTexts returns the constant parts of the literals, without duplicates. It omits parts that are too short to
// identify a message.
func messageTexts(literals []string) []string {
	verb := regexp.MustCompile(`%[a-z]`)
	var texts []string
	for _, literal := range literals {
		for _, part := range verb.Split(literal, -1) {
			if len(part) >= 10 && strings.Contains(part, " ") && !slices.Contains(texts, part) {
				texts = append(texts, part)
			}
		}
	}
	return texts
}

// stringLiterals returns all strings in the Go files of a directory, except for tests.
func stringLiterals(t *testing.T, dir string) []string {
	t.Helper()
	var texts []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
				text, _ := strconv.Unquote(literal.Value)
				texts = append(texts, text)
			}
			return true
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}
