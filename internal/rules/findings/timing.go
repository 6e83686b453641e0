package findings

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"holdfast/cib"
)

// Limits of the intervals and timeouts that decide how fast a failure is detected, and when the
// cluster gives up on an operation.
const (
	// maxMonitorInterval is the longest monitor interval: above it, detection dominates an
	// interruption.
	maxMonitorInterval = 10 * time.Second
	// defaultTimeout is Pacemaker's timeout of an operation without one (Pacemaker Explained,
	// Operation Properties).
	defaultTimeout = 20 * time.Second
	// minStopTimeout is the shortest timeout of start and stop: a server flushes its memory when it
	// stops, and recovers when it starts. A stop that times out ends in fencing.
	minStopTimeout = 60 * time.Second
	// minPromoteTimeout is the shortest timeout of promote, which may include a full state
	// transfer.
	minPromoteTimeout = 300 * time.Second
	// maxTokenTimeout is the longest token timeout: above it, the loss of a node is detected late.
	maxTokenTimeout = 5 * time.Second
	// minTransitionDelay is the shortest transition-delay. After the loss of a node, an update of the
	// CIB can be 210 ms late (crm_cs_flush in lib/cluster/cpg.c of Pacemaker 2.1.5).
	minTransitionDelay = 250 * time.Millisecond
)

// Timing checks the monitors of fence devices, floating IPs and galera, the timeouts of
// galera's start, stop and promote, and transition-delay. Wrong values do not make records wrong,
// but interruptions longer.
func Timing(s cib.State) []Finding {
	var found []Finding
	for _, r := range s.Resources {
		switch {
		case r.Class == "stonith":
			found = append(found, checkMonitor(s, r, "Started", time.Hour, "60s")...)
		case r.Type == "IPaddr2":
			found = append(found, checkMonitor(s, r, "Started", maxMonitorInterval, "2s")...)
		case r.Type == "galera":
			// Pacemaker distinguishes monitors by their intervals, and runs one for each role.
			found = append(found, checkMonitor(s, r, "Promoted", maxMonitorInterval, "2s")...)
			found = append(found, checkTimeout(s, r, "stop", minStopTimeout, "120s", "if a stop times out, the node is fenced")...)
			found = append(found, checkTimeout(s, r, "start", minStopTimeout, "120s", "crash recovery of the database may take longer than this timeout")...)
			found = append(found, checkTimeout(s, r, "promote", minPromoteTimeout, "3600s", "a state transfer of the whole database may take longer than this timeout")...)
		}
	}
	found = append(found, checkTransitionDelay(s)...)
	if len(found) == 0 {
		found = append(found, Finding{Check: "Timing", Grade: OK, What: "monitor intervals and timeouts are good"})
	}
	return found
}

// checkTransitionDelay checks that transition-delay is long enough. Otherwise Pacemaker's scheduler
// is invoked while the loss of a node is still being written to the CIB, and the controller then
// sleeps for a second (do_pe_invoke_callback in controld_schedulerd.c of 2.1.5).
func checkTransitionDelay(s cib.State) []Finding {
	delay, ok := cib.ParseDuration(s.Property("transition-delay", s.Property("crmd-transition-delay", "0")))
	if !ok || delay >= minTransitionDelay { // Pacemaker also accepts ISO 8601 here, which has whole seconds
		return nil
	}
	what := "transition-delay is not set, so a failover after the loss of a node takes one second longer"
	if delay > 0 {
		what = fmt.Sprintf("transition-delay is only %v, so a failover after the loss of a node can take one second longer", delay)
	}
	return []Finding{{"Timing", Warning, what,
		fmt.Sprintf("pcs property set transition-delay=%v --force (without --force, pcs rejects a value in milliseconds)", minTransitionDelay)}}
}

// checkMonitor checks that a resource has a recurring monitor with this role or without a role. It
// also checks that the interval of the most frequent one is not above longest, and that its timeout
// is not too long. better is the interval that the remedy proposes.
func checkMonitor(s cib.State, r cib.Resource, role string, longest time.Duration, better string) []Finding {
	const name = "Timing"
	kind := "resource"
	if r.Class == "stonith" {
		kind = "stonith"
	}
	remedy := fmt.Sprintf("pcs %s update %s op monitor interval=%s timeout=30s", kind, r.ID, better)
	// The monitors of our agents use a long timeout to wait for events, and report a hang before it.
	waitsForEvents := r.Provider == "holdfast"
	if waitsForEvents {
		remedy = fmt.Sprintf("pcs resource update %s op monitor interval=1s timeout=90s", r.ID)
	}
	if role == "Promoted" {
		remedy += " role=Promoted"
	}
	monitors := slices.DeleteFunc(slices.Clone(s.Schedules), func(x cib.Schedule) bool {
		return x.Resource != r.ID || x.Action != "monitor" || x.Interval == 0 || x.Disabled || x.Role != role && x.Role != ""
	})
	switch {
	case len(monitors) == 0 && r.Class == "stonith":
		return []Finding{{name, Warning, fmt.Sprintf("the fence device %s is not monitored, so a failure of the device is only detected when a node must be fenced", r.ID), remedy}}
	case len(monitors) == 0:
		return []Finding{{name, Error, fmt.Sprintf("%s is not monitored, so Pacemaker never detects a failure of this resource", r.ID), remedy}}
	}
	var found []Finding
	monitor := slices.MinFunc(monitors, func(a, b cib.Schedule) int { return cmp.Compare(a.Interval, b.Interval) })
	if monitor.Interval > longest {
		found = append(found, Finding{name, Warning, fmt.Sprintf("%s is only monitored every %v, so a failure can remain undetected for that long", r.ID, monitor.Interval), remedy})
	}
	if timeout := operationTimeout(s, monitor); timeout > 6*maxMonitorInterval && !waitsForEvents {
		found = append(found, Finding{name, Warning, fmt.Sprintf("the monitor of %s has a timeout of %v: if the resource hangs, Pacemaker detects it only after this timeout", r.ID, timeout), remedy})
	}
	return found
}

// checkTimeout checks that the timeout of a resource's operation is at least shortest. better is
// the timeout that the remedy proposes, and why the reason in the finding.
func checkTimeout(s cib.State, r cib.Resource, action string, shortest time.Duration, better, why string) []Finding {
	var operation cib.Schedule
	if i := slices.IndexFunc(s.Schedules, func(x cib.Schedule) bool { return x.Resource == r.ID && x.Action == action }); i >= 0 {
		operation = s.Schedules[i]
	}
	timeout := operationTimeout(s, operation)
	if timeout >= shortest {
		return nil
	}
	return []Finding{{"Timing", Warning, fmt.Sprintf("the operation %s of %s has a timeout of only %v: %s", action, r.ID, timeout, why),
		fmt.Sprintf("pcs resource update %s op %s timeout=%s", r.ID, action, better)}}
}

// operationTimeout returns the timeout of an operation: its own, that of op_defaults, or
// Pacemaker's default.
func operationTimeout(s cib.State, operation cib.Schedule) time.Duration {
	return cmp.Or(operation.Timeout, s.DefaultTimeout, defaultTimeout)
}

// Token checks that Corosync's token timeout, after which a silent node is declared lost, is not too long.
func Token(timeout time.Duration) Finding {
	what := fmt.Sprintf("Corosync's token timeout is %v", timeout)
	if timeout > maxTokenTimeout {
		return Warn("Timing", what+": the loss of a node is only detected after this time", "pcs cluster config update totem token=1000")
	}
	return Good("Timing", what)
}
