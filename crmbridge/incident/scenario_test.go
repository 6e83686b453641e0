package incident

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/tests/golden"
)

// scenario is a case of a file in testdata/scenarios:
//
//	case: the server is killed
//	0.000 died db1                    an event: seconds, verb, words; see verbs_test.go
//	| record                          the expected records; go test -update writes them
//
// At the start, db1, db2 and db3 are members, db1 is the DC and has the floating IP vip, and galera
// is promoted on each node. After "0.000 no-resources" there are no resources, and after "0.000
// all-off" the observer is the first node that starts.
//
// The observer is db2. An event that another node observes has the name of that node, as in "0.000
// @db1 died db1". Every observer receives the events of the CIB that have no such name, and the
// expected record is the merged one. After "0.000 off db1", the observer db1 receives nothing until "9.000 on db1".
type scenario struct {
	title  string
	events []Event
	power  []powerChange
	local  []Event // written with @, so that only this observer receives them
}

// powerChange is a time at which an observer loses its power, or has it again.
type powerChange struct {
	node string
	at   time.Time
	on   bool
}

// hasPower reports whether an observer has power at a time.
func (s scenario) hasPower(node string, at time.Time) bool {
	on := true
	for _, p := range s.power {
		if p.node == node && !p.at.After(at) {
			on = p.on
		}
	}
	return on
}

// healthyCluster returns the events that describe the state at the start of a scenario.
func healthyCluster() []Event {
	start := Moment{Wall: noon().Add(-time.Minute)}
	var events []Event
	add := func(e Event) {
		e.Source, e.Observer, e.At, e.Seen, e.Basis, e.Initial, e.CIB = FromCIB, "db2", start, start, Measured, true, "0.5.1"
		events = append(events, e)
	}
	add(Event{Kind: DCChanged, Node: "db1"})
	add(Event{Kind: ResourceKnown, Known: ResourceInfo{Resource: "galera", Role: RoleDatabase, Parent: "galera-clone", Unit: "mariadb.service"}})
	add(Event{Kind: ResourceKnown, Known: ResourceInfo{Resource: "vip", Role: RoleAddress, IP: "192.168.205.70"}})
	for _, node := range []string{"db1", "db2", "db3"} {
		add(Event{Kind: NodeChanged, Node: node, State: NodeState{true, true, "member", "member"}})
		add(Event{Kind: ResourceRunning, Node: node, Known: ResourceInfo{Resource: "galera", Role: RolePromoted}})
	}
	add(Event{Kind: ResourceRunning, Node: "db1", Known: ResourceInfo{Resource: "vip", Role: RoleStarted}})
	return events
}

// eventsOf returns the events of a healthy cluster, followed by those of lines of a scenario.
func eventsOf(t *testing.T, lines ...string) []Event {
	t.Helper()
	events := healthyCluster()
	for i, line := range lines {
		events = append(events, parseEvent(t, line, 20+i))
	}
	return events
}

// parseEvent parses a line of a scenario. number becomes a part of the CIB version. If the verb
// starts with +, the event has the CIB version of the previous line.
func parseEvent(t *testing.T, line string, number int) Event {
	t.Helper()
	words := strings.Fields(line)
	observer, isNamed := strings.CutPrefix(words[1], "@")
	if isNamed {
		words = slices.Delete(words, 1, 2)
	} else {
		observer = "db2"
	}
	name, isSameVersion := strings.CutPrefix(words[1], "+")
	if isSameVersion {
		number--
	}
	verb, ok := verbs[name]
	if !ok {
		t.Fatalf("%q: unknown verb %q", line, words[1])
	}
	since := seconds(words[0])
	at := Moment{Wall: noon().Add(since), Mono: time.Hour + since, Boot: "b"}
	e := Event{Source: FromCIB, Observer: observer, At: at, Seen: at, Basis: Measured, CIB: fmt.Sprintf("0.5.%d", 10+number)}
	verb(&e, words[2:])
	if e.Source != FromCIB {
		e.CIB = ""
	}
	if e.Source == FromCorosync {
		e.Ring = "1.2a"
	}
	return e
}

// readScenarios reads a file, and calls each for every scenario. lines are the lines of the scenario
// without the expected records.
func readScenarios(t *testing.T, file string, each func(lines []string, s scenario)) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	isPowerChange := regexp.MustCompile(`^\S+ (on|off) `)
	var lines []string
	s, step := scenario{}, time.Duration(0)
	finish := func() {
		if s.title != "" {
			each(lines, s)
		}
		lines, s, step = nil, scenario{}, 0
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\n")
		title, isTitle := strings.CutPrefix(line, "case: ")
		switch {
		case strings.HasPrefix(line, "|") || line == "":
			continue
		case isTitle:
			finish()
			s = scenario{title: title, events: healthyCluster()}
		case strings.HasPrefix(line, "#"):
		case strings.HasSuffix(line, " no-resources"):
			s.events = slices.DeleteFunc(s.events, func(e Event) bool { return e.Kind == ResourceKnown || e.Kind == ResourceRunning })
		case strings.HasSuffix(line, " all-off"):
			s.events = nil
		case isPowerChange.MatchString(line):
			words := strings.Fields(line)
			s.power = append(s.power, powerChange{words[2], noon().Add(seconds(words[0])), words[1] == "on"})
		default:
			e := parseEvent(t, line, len(s.events))
			step += e.Clock.Stepped
			e.At.Wall, e.Seen.Wall = e.At.Wall.Add(step), e.Seen.Wall.Add(step)
			s.events = append(s.events, e)
			if strings.Contains(line, " @") {
				s.local = append(s.local, e)
			}
		}
		lines = append(lines, line)
	}
	finish()
}

// recordsOf returns the newest records of the observer. If several nodes observe events, it returns
// their merged records.
func recordsOf(s scenario) []Record {
	observers := []string{"db2"}
	for _, e := range s.events {
		if !slices.Contains(observers, e.Observer) {
			observers = append(observers, e.Observer)
		}
	}
	if len(observers) == 1 {
		return newest(track(s.events))
	}
	var records []Record
	for _, observer := range observers {
		var received []Event
		for _, e := range s.events {
			isShared := e.Source == FromCIB && !slices.Contains(s.local, e)
			if (isShared || e.Observer == observer) && s.hasPower(observer, e.At.Wall) {
				e.Observer = observer
				received = append(received, e)
			}
		}
		records = append(records, track(received)...)
	}
	return Merge(records)
}

func TestScenarios(t *testing.T) {
	for _, file := range files(t, "testdata/scenarios/*.txt") {
		t.Run(filepath.Base(file), func(t *testing.T) {
			var out bytes.Buffer
			readScenarios(t, file, func(lines []string, s scenario) {
				var records bytes.Buffer
				for _, r := range recordsOf(s) {
					printRecord(&records, r)
				}
				fmt.Fprintln(&out, strings.Join(lines, "\n"))
				for line := range strings.Lines(strings.TrimSpace(records.String())) {
					fmt.Fprintln(&out, strings.TrimRight("| "+line, " \n"))
				}
				fmt.Fprintln(&out)
			})
			golden.Compare(t, file, out.String())
		})
	}
}
