package bootstrap

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the results to testdata")

// TestScenarios runs the cases in testdata/*.txt. They are separated by empty lines. A case is
//
//	case: title
//	quorum: no                        (default: yes)
//	two_node_mode: yes                (default: no)
//	records: A                        the cluster in the records of all nodes
//	db1  online  A:10  view=5:db1,db2 name, state, position, flags (see parseFlag)
//	db2  offline -                    position: - for no report, none for no data,
//	                                  standalone for data that were never in a cluster
//	db3  online  unreadable
//	=> elect db1: reason              the decision; more lines for its other fields
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios in testdata: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { runFile(t, file) })
	}
}

// runFile checks the decisions of the cases in a file. With -update, it writes them to the file.
func runFile(t *testing.T, file string) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	cases := 0
	for block := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
		input, want, found := strings.Cut(block, "\n=>")
		if !found {
			fmt.Fprintf(&out, "%s\n\n", block)
			continue
		}
		cases++
		title, nodes, around := parseCase(t, input)
		d := Decide(nodes, around)
		if got := formatDecision(d); got != "=>"+want && !*update {
			t.Errorf("%s:\n got %s\nwant =>%s", title, got, want)
		}
		// Pacemaker keeps 128 characters, including the command for the remedy, which the agent adds.
		if limit := map[Remedy]int{NoRemedy: 128, ConfirmFencing: 75, GiveUpData: 59, ChooseNode: 48}[d.Remedy]; len(d.Reason) > limit {
			t.Errorf("%s: the reason has %d characters, but pcs status shows only %d", title, len(d.Reason), limit)
		}
		checkSafe(t, title, nodes, around, d)
		fmt.Fprintf(&out, "%s\n%s\n\n", input, formatDecision(d))
	}
	if cases == 0 {
		t.Fatalf("%s has no case", file)
	}
	if *update {
		if err := os.WriteFile(file, append(bytes.TrimSpace(out.Bytes()), '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// parseCase parses the lines of a case before its decision.
func parseCase(t *testing.T, input string) (title string, nodes []Node, around Conditions) {
	around.Quorate = true
	record := ""
	for line := range strings.SplitSeq(input, "\n") {
		key, value, _ := strings.Cut(line, ": ")
		switch {
		case strings.HasPrefix(line, "#"):
		case key == "case":
			title = value
		case key == "quorum":
			around.Quorate = value == "yes"
		case key == "two_node_mode":
			around.TwoNode = value == "yes"
		case key == "records":
			record = uuidOf(value)
		default:
			n := parseNode(t, line)
			if n.History.UUID == "" {
				n.History.UUID = record
			}
			nodes = append(nodes, n)
		}
	}
	return title, nodes, around
}

// formatDecision returns a decision as it is written in testdata.
func formatDecision(d Decision) string {
	var b strings.Builder
	fmt.Fprintf(&b, "=> %s", d.Verdict)
	if d.Verdict == Elect {
		fmt.Fprintf(&b, " %s", d.Node)
	}
	if len(d.Missing) > 0 {
		fmt.Fprintf(&b, " for %s", joinNames(d.Missing))
	}
	fmt.Fprintf(&b, ": %s", d.Reason)
	if len(d.WithoutView) > 0 {
		fmt.Fprintf(&b, "\n=> to read their last view: %s", joinNames(d.WithoutView))
	}
	for _, e := range d.Excluded {
		fmt.Fprintf(&b, "\n=> excluded: %s %s", e.Node, e.Reason)
	}
	if len(d.Bypassed) > 0 {
		fmt.Fprintf(&b, "\n=> to record as bypassed: %s", joinNames(d.Bypassed))
	}
	if d.Remedy != NoRemedy {
		fmt.Fprintf(&b, "\n=> operator: %s", map[Remedy]string{
			ConfirmFencing: "confirm that it is off", GiveUpData: "give up its data", ChooseNode: "choose the node"}[d.Remedy])
	}
	return b.String()
}

// parseNode parses the line of a node in a case.
func parseNode(t *testing.T, line string) Node {
	t.Helper()
	f := strings.Fields(line)
	if len(f) < 3 {
		t.Fatalf("a node has a name, a state and a position: %q", line)
	}
	states := map[string]State{"online": Online, "offline": Offline, "unclean": Unclean, "absent": Absent}
	state, ok := states[f[1]]
	if !ok {
		t.Fatalf("unknown state %q: %q", f[1], line)
	}
	n := Node{Name: f[0], State: state}
	switch f[2] {
	case "-":
	case "unreadable":
		n.Unreadable = true
	case "none":
		n.Reported, n.Position = true, NoPosition()
	case "standalone":
		n.Reported, n.Position = true, StandalonePosition()
	default:
		n.Reported, n.Position = true, parseShort(t, f[2])
	}
	for _, word := range f[3:] {
		parseFlag(t, &n, word)
	}
	return n
}

// parseFlag sets the fields of n that a flag in its line describes, for example view=5:db1,db2.
func parseFlag(t *testing.T, n *Node, word string) {
	t.Helper()
	key, value, _ := strings.Cut(word, "=")
	switch key {
	case "safe": // safe_to_bootstrap: 1 with a seqno: the node left last, in order
		n.View = View{Seqno: n.Position.Seqno, Members: []string{n.Name}}
	case "view":
		seqno, members, _ := strings.Cut(value, ":")
		s, err := strconv.ParseInt(seqno, 10, 64)
		if err != nil {
			t.Fatalf("view %q: %v", word, err)
		}
		members, arbitrator := strings.CutSuffix(members, "+arbitrator")
		n.View = View{Seqno: s, Members: strings.Split(members, ","), Arbitrator: arbitrator}
	case "record":
		n.History = History{UUID: uuidOf(value)}
	case "joining":
		n.History = History{UUID: uuidOf(value), Joining: true}
	case "bypassed":
		p := parseShort(t, value)
		n.History = History{UUID: p.UUID, Bypassed: true, BypassedAt: p.Seqno}
	case "no-grastate": // deleted
		n.NoGrastate = true
	case "denied": // truncated, or with a zero uuid
		n.NoGrastate, n.Denied = true, true
	case "interrupted":
		n.Interrupted = true
	case "promotion-failed":
		n.PromotionFailed = true
	case "ignored":
		n.Ignored = true
	default:
		t.Fatalf("unknown flag %q", word)
	}
}

// parseShort parses a position whose UUID is given as one letter, as A:10.
func parseShort(t *testing.T, s string) Position {
	t.Helper()
	letter, seqno, _ := strings.Cut(s, ":")
	p, err := ParsePosition(uuidOf(letter) + ":" + seqno)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// uuidOf returns the UUID for a letter.
func uuidOf(letter string) string {
	l := strings.ToLower(letter)
	return strings.Repeat(l, 8) + "-" + strings.Repeat(l, 4) + "-" + strings.Repeat(l, 4) + "-" + strings.Repeat(l, 4) + "-" + strings.Repeat(l, 12)
}

// checkSafe checks the rules that every decision must follow, so that no write is lost and no second cluster
// is created.
func checkSafe(t *testing.T, title string, nodes []Node, c Conditions, d Decision) {
	t.Helper()
	if d.Verdict != Elect {
		if d.Verdict == Wait && len(d.Missing) == 0 && c.Quorate {
			t.Errorf("%s: waits for no node", title)
		}
		return
	}
	winner, ok := findNode(nodes, d.Node)
	if !ok || !winner.Reported {
		t.Fatalf("%s: the winner %q has not reported", title, d.Node)
	}
	if winner.Denied && !winner.Position.IsNone() && winner.History != (History{UUID: winner.Position.UUID}) {
		t.Errorf("%s: %s wins, but its data may be incomplete", title, d.Node)
	}
	if !c.Quorate {
		t.Errorf("%s: %s wins without quorum", title, d.Node)
	}
	for _, n := range nodes {
		excluded := slices.ContainsFunc(d.Excluded, func(e Exclusion) bool { return e.Node == n.Name })
		replaceable := n.Ignored || n.History.Bypassed || c.TwoNode && len(nodes) == 2 && winner.Interrupted && n.State != Absent ||
			n.History.UUID != "" && n.History.UUID != winner.Position.UUID
		switch {
		case n.State == Unclean, n.State == Online && !n.Reported && !n.Unreadable:
			t.Errorf("%s: %s wins while a server may run on %s", title, d.Node, n.Name)
		case winner.Position.IsNone() && (!n.Reported || !n.Position.IsNone() || n.History.UUID != ""):
			t.Errorf("%s: %s bootstraps an empty cluster, but %s may have data", title, d.Node, n.Name)
		case !n.Reported && !replaceable && (!winner.hasStoredView() || winner.View.contains(n.Name)):
			t.Errorf("%s: %s wins without a report of %s", title, d.Node, n.Name)
		case n.Reported && !excluded && !n.Position.IsNone() && n.Position.UUID != winner.Position.UUID:
			t.Errorf("%s: %s wins over data of another cluster on %s", title, d.Node, n.Name)
		case n.Reported && !excluded && n.Position.Seqno > winner.Position.Seqno:
			t.Errorf("%s: %s wins, but %s has later transactions", title, d.Node, n.Name)
		}
	}
}
