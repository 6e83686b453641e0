package incident

import (
	"strconv"
	"strings"
	"time"

	"holdfast/internal/rules/fitness"
	"holdfast/internal/rules/nodestate"
)

// verbs are the events that a scenario can contain. Each function sets the fields of an event from
// the words after the verb. For most verbs, the first word is the node.
var verbs = map[string]func(e *Event, words []string){
	// Operations: RESOURCE ACTION NODE [RC [REASON]]. late-begun and late-ended have the delay in
	// seconds before these.
	"begun":      func(e *Event, w []string) { setOperation(e, OperationBegun, w) },
	"ended":      func(e *Event, w []string) { setOperation(e, OperationEnded, w) },
	"failed":     func(e *Event, w []string) { setOperation(e, OperationEnded, w); e.Op.Failed = true },
	"timeout":    func(e *Event, w []string) { setOperation(e, OperationEnded, w); e.Op.Failed, e.Op.Status = true, 2 },
	"late-begun": func(e *Event, w []string) { setOperation(e, OperationBegun, w[1:]); setLate(e, w[0]) },
	"late-ended": func(e *Event, w []string) { setOperation(e, OperationEnded, w[1:]); setLate(e, w[0]) },
	"probed": func(e *Event, w []string) { // RESOURCE NODE RC
		setOperation(e, OperationEnded, []string{w[0], "monitor", w[1], w[2]})
		e.Op.Interval, e.Op.Target = 0, ocfNotRunning
	},
	"reloading": func(e *Event, w []string) { // RESOURCE NODE; the CIB reports the start of a probe in the same way
		setOperation(e, OperationBegun, []string{w[0], "monitor", w[1]})
		e.Op.Interval = 0
	},
	"transition": func(e *Event, w []string) { // NUMBER FILE [DC]
		setFields(TransitionBegun, FromJournal)(e, append(w[2:], "db1"))
		e.Transition.Number, _ = strconv.Atoi(w[0])
		e.Transition.PEInput = w[1]
	},

	// Pacemaker's state of a node.
	"no-state":      nodeState(NodeState{}),
	"up":            nodeState(NodeState{Member: true, Online: true}),
	"joining":       nodeState(NodeState{true, false, "down", "down"}),
	"member":        nodeState(NodeState{true, true, "member", "member"}),
	"leaving":       nodeState(NodeState{true, true, "member", "down"}),
	"offline":       nodeState(NodeState{true, false, "down", "down"}), // after a request to shut down
	"down":          nodeState(NodeState{false, false, "down", "down"}),
	"no-controller": nodeState(NodeState{true, false, "down", "member"}),
	"not-joined":    nodeState(NodeState{true, true, "", "member"}),
	"lost":          nodeState(NodeState{false, false, "down", "member"}),
	"only-online":   nodeState(NodeState{false, true, "down", "member"}),

	// The state that the observer finds when it joins the cluster.
	"initial-no-state":      initial(nodeState(NodeState{})),
	"initial-up":            initial(nodeState(NodeState{Member: true, Online: true})),
	"initial-joining":       initial(nodeState(NodeState{true, false, "down", "down"})),
	"initial-member":        initial(nodeState(NodeState{true, true, "member", "member"})),
	"initial-no-controller": initial(nodeState(NodeState{true, false, "member", "member"})),
	"initial-dc":            initial(setFields(DCChanged, FromCIB)),
	"initial-history":       initial(setHistory),
	"history":               setHistory,
	"resource":              setResource,
	"other-cluster":         setFields(AnotherCluster, FromCIB),

	// Requests of an administrator.
	"standby":       setFields(StandbySet, FromCIB),
	"unstandby":     setFields(StandbyCleared, FromCIB),
	"maintenance":   setFields(MaintenanceSet, FromCIB),
	"unmaintenance": setFields(MaintenanceCleared, FromCIB),
	"shutdown":      setFields(ShutdownRequested, FromCIB),
	"move":          func(e *Event, w []string) { setConstraint(e, ConstraintSet, w) },
	"clear":         func(e *Event, w []string) { setConstraint(e, ConstraintCleared, w) },
	"disable":       func(e *Event, w []string) { setSetting(e, w[0], "target-role", "Stopped") },
	"enable":        func(e *Event, w []string) { setSetting(e, w[0], "target-role", "Started") },
	"unmanage":      func(e *Event, w []string) { setSetting(e, w[0], "is-managed", "false") },

	// Corosync and fencing.
	"left":    setFields(NodeLeft, FromCorosync),
	"joined":  setFields(NodeJoined, FromCorosync),
	"quorum-": setFields(QuorumLost, FromCorosync),
	"quorum+": setFields(QuorumGained, FromCorosync),
	"link-":   setFields(LinkDown, FromJournal),
	"link+":   setFields(LinkUp, FromJournal),
	"token": func(e *Event, w []string) { // SILENCE [DELAY], in milliseconds
		setFields(TokenLost, FromJournal)(e, []string{e.Observer})
		e.Silence = milliseconds(w[0])
		if len(w) > 1 {
			e.Delay = milliseconds(w[1])
		}
	},
	"fence":  func(e *Event, w []string) { setFencing(e, FencingRequested, w) },
	"fenced": func(e *Event, w []string) { setFencing(e, FencingEnded, w) },
	"fence-failed": func(e *Event, w []string) {
		setFencing(e, FencingEnded, w)
		e.Fencing.Failed, e.Fencing.Reason = true, "no device"
	},

	// The server: its systemd unit, the log of Galera, and its agent.
	"died":         func(e *Event, w []string) { setUnitDied(e, w) },
	"unit-stopped": func(e *Event, w []string) { setUnitDied(e, w); e.Unit.Job = true },
	"stopping":     func(e *Event, w []string) { setUnitDied(e, w); e.Kind = UnitStopping },
	"view":         func(e *Event, w []string) { setFields(ViewChanged, FromJournal)(e, w); e.View = parseView(w[1:]) },
	"applied": func(e *Event, w []string) {
		setFields(ViewChanged, FromJournal)(e, w)
		e.View = parseView(w[1:])
		e.View.Applied = true
	},
	"suspects": func(e *Event, w []string) {
		setFields(PeerSuspected, FromJournal)(e, w)
		e.Silence = milliseconds(w[1])
	},
	"connected": func(e *Event, w []string) { // NODE [MILLISECONDS]
		setFields(PeerConnected, FromJournal)(e, w)
		if len(w) > 1 {
			e.Delay = milliseconds(w[1])
		}
	},
	"disconnecting": func(e *Event, w []string) {
		setFields(DatabaseChanged, FromJournal)(e, w)
		e.Change = Change{Before: "synced", Value: disconnecting}
	},
	"component-lost": func(e *Event, w []string) {
		setFields(DatabaseChanged, FromJournal)(e, w)
		e.Change = Change{Before: "synced", Value: connected}
	},
	"synced": func(e *Event, w []string) {
		setFields(DatabaseChanged, FromJournal)(e, w)
		e.Change = Change{Before: "joined", Value: synced}
	},
	"disk-full":  setFields(DiskFull, FromJournal),
	"hangs":      func(e *Event, w []string) { setAgentReport(e, ServerHangs, w) },
	"last-write": func(e *Event, w []string) { setAgentReport(e, LastWrite, w) },
	"attribute": func(e *Event, w []string) { // NAME NODE [VALUE]
		e.Kind, e.Node, e.Change = AttributeChanged, w[1], Change{Name: w[0], Value: strings.Join(w[2:], " ")}
	},
	"fitness": func(e *Event, w []string) { // NODE BEFORE VALUE; see parseFitness
		e.Kind, e.Node = AttributeChanged, w[0]
		e.Change = Change{Name: nodestate.Name("galera", nodestate.Fitness), Before: parseFitness(w[1]), Value: parseFitness(w[2])}
	},

	// The floating IP on an interface, and a client of the service.
	"address+":  func(e *Event, w []string) { setAddress(e, AddressAdded, w) },
	"address-":  func(e *Event, w []string) { setAddress(e, AddressRemoved, w) },
	"hand-over": func(e *Event, w []string) { setAddress(e, AddressRemoved, w); e.Address.HandOver = true },
	"lease+":    func(e *Event, w []string) { setAddress(e, AddressAdded, w); e.Address.Lease = true },
	"lease-":    func(e *Event, w []string) { setAddress(e, AddressRemoved, w); e.Address.Lease = true },
	"taken-over": func(e *Event, w []string) { // NEW [OLD]
		e.Kind, e.Node, e.Change = TakenOver, strings.Join(w[1:], ""), Change{Resource: "vip", Value: w[0]}
	},
	"probe-": setFields(ProbeBad, FromProbe),
	"probe+": setFields(ProbeGood, FromProbe),

	// The observer itself.
	"vip-before-boot": func(e *Event, w []string) { // NODE SECONDS
		setFields(ServiceKnown, FromJournal)(e, w)
		e.Initial, e.At = true, Moment{Wall: noon().Add(seconds(w[1]))}
	},
	"clock-step": func(e *Event, w []string) {
		setFields(ClockChanged, FromKernel)(e, nil)
		e.Clock.Stepped = seconds(w[0])
	},
	"gap": func(e *Event, w []string) {
		e.Kind, e.Source, e.Until = Gap, Source(w[0]), e.At.Wall.Add(seconds(w[1]))
	},
	"disconnected": func(e *Event, w []string) { e.Kind, e.Source, e.Change.Value = Gap, Source(w[0]), "it ended" },
}

// setFields returns a function that sets kind, source and node. Events of the journal have the
// basis log.
func setFields(kind Kind, source Source) func(*Event, []string) {
	return func(e *Event, words []string) {
		e.Kind, e.Source = kind, source
		if len(words) > 0 {
			e.Node = words[0]
		}
		if source == FromJournal {
			e.Basis = Logged
		}
	}
}

// nodeState returns a function that makes an event a change of a node to the state s. The first
// word is the node.
func nodeState(s NodeState) func(*Event, []string) {
	return func(e *Event, words []string) { e.Kind, e.Node, e.State = NodeChanged, words[0], s }
}

// initial returns a function that also marks the event as initial state.
func initial(set func(*Event, []string)) func(*Event, []string) {
	return func(e *Event, words []string) {
		set(e, words)
		e.Initial = true
	}
}

// setOperation sets the fields from RESOURCE ACTION NODE [RC [REASON]].
func setOperation(e *Event, kind Kind, words []string) {
	e.Kind, e.Node = kind, words[2]
	e.Op = Operation{Resource: words[0], Action: words[1], Transition: 7, CallID: -1, Key: words[0] + words[1] + words[2] + e.CIB}
	if words[1] == "monitor" {
		e.Op.Interval = 2 * time.Second
	}
	if kind == OperationEnded {
		e.Op.CallID, e.Op.Magic = 30, "magic:"+e.CIB
		if len(words) > 3 {
			e.Op.RC, _ = strconv.Atoi(words[3])
			e.Op.Reason = strings.Join(words[4:], " ")
		}
	}
}

// setLate marks an operation as reported late by the CIB. delay is in seconds.
func setLate(e *Event, delay string) {
	e.Basis, e.Op.Late = Estimated, seconds(delay)
	e.Op.Changed = e.At.Wall.Add(-e.Op.Late).Truncate(time.Second)
}

// setHistory sets the fields from RESOURCE NODE ROLE.
func setHistory(e *Event, words []string) {
	e.Kind, e.Node, e.Known = ResourceRunning, words[1], ResourceInfo{Resource: words[0], Role: Role(words[2])}
}

// setResource sets the fields of a new resource from NAME ROLE [IP].
func setResource(e *Event, words []string) {
	e.Kind, e.Known = ResourceKnown, ResourceInfo{Resource: words[0], Role: Role(words[1])}
	if len(words) > 2 {
		e.Known.IP = words[2]
	}
	if e.Known.Role == RoleDatabase {
		e.Known.Unit = "mariadb.service"
	}
}

// setConstraint sets the fields from RESOURCE NODE.
func setConstraint(e *Event, kind Kind, words []string) {
	e.Kind, e.Node, e.By = kind, words[1], "crm_resource (root)"
	e.Constraint = Constraint{ID: "cli-prefer-" + words[0], Resource: words[0], Node: words[1], Score: "INFINITY"}
}

func setSetting(e *Event, resource, name, value string) {
	e.Kind, e.By, e.Change = SettingChanged, "crm_resource (root)", Change{Resource: resource, Name: name, Value: value}
}

// setFencing sets the fields from NODE [CLIENT].
func setFencing(e *Event, kind Kind, words []string) {
	e.Kind, e.Source, e.Node = kind, FromFencer, words[0]
	e.Fencing = Fencing{Action: "reboot", Origin: "db1", Delegate: "db2", Client: "pacemaker-controld.9"}
	if len(words) > 1 {
		e.Fencing.Client = words[1]
	}
}

// setUnitDied sets the fields from NODE [PID [UNIT]].
func setUnitDied(e *Event, words []string) {
	e.Kind, e.Source, e.Node = UnitDied, FromSystemd, words[0]
	e.Unit = Unit{Name: "mariadb.service", PID: 815, Result: "signal", Code: "killed", Status: 9}
	if len(words) > 1 {
		e.Unit.PID, _ = strconv.Atoi(words[1])
	}
	if len(words) > 2 {
		e.Unit.Name = words[2]
	}
}

// setAgentReport sets the fields from NODE SECONDS. The seconds are the time that the agent
// reports.
func setAgentReport(e *Event, kind Kind, words []string) {
	e.Kind, e.Source, e.Basis, e.Node, e.At = kind, FromAgent, Logged, words[0], Moment{Wall: noon().Add(seconds(words[1]))}
}

// setAddress sets the fields from NODE [PREFIX].
func setAddress(e *Event, kind Kind, words []string) {
	e.Kind, e.Source, e.Node, e.Address = kind, FromKernel, words[0], Address{Prefix: "192.168.205.70/24", Interface: "host0"}
	if len(words) > 1 {
		e.Address.Prefix = words[1]
	}
}

// parseFitness returns the value of the attribute for "good", or for LEVEL,CAUSE,SECONDS[,desynced].
func parseFitness(word string) string {
	if word == "good" {
		return ""
	}
	w := strings.Split(word, ",")
	since := noon().Add(seconds(w[2]))
	return fitness.Value{Level: fitness.Level(w[0]), Cause: fitness.Cause(w[1]), Since: since, IsDesynced: len(w) > 3}.String()
}

// parseView parses STATUS [MEMBERS].
func parseView(words []string) View {
	v := View{Status: words[0]}
	if v.Status != "Primary" && v.Status != "non-Primary" {
		panic("a view is Primary or non-Primary, not " + v.Status)
	}
	if len(words) > 1 {
		v.Members, _ = strconv.Atoi(words[1])
	}
	return v
}

// seconds parses a number of seconds. It panics if text is not a number.
func seconds(text string) time.Duration {
	f, err := strconv.ParseFloat(text, 64)
	if err != nil {
		panic(err)
	}
	return time.Duration(f * float64(time.Second))
}

// milliseconds parses a number of milliseconds. It panics if text is not a number.
func milliseconds(text string) time.Duration { return seconds(text) / 1000 }

// noon is second 0 of a scenario.
func noon() time.Time { return time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC) }
