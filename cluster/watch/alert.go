package watch

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"holdfast/cib"
	"holdfast/cluster/config"
	"holdfast/cluster/host"
	"holdfast/cluster/state"
	"holdfast/cluster/status"
	"holdfast/internal/base/atomicfile"
	"holdfast/internal/rules/verdict"
)

const (
	alertTimeout = 30 * time.Second
	// ledgerFile outlasts a boot, so that the end of an outage of all nodes is reported.
	ledgerFile = "/var/lib/holdfast-cluster/alerts.json"
	// levelFile has the level of the last alert of 0.3.
	levelFile = "/run/holdfast-cluster/alerted.json"
)

// alerter runs the command of the setting ALERT_COMMAND.
type alerter struct {
	machine        host.Machine
	settings, file string
	log            io.Writer
	wrap           func(state.Command) state.Command
	offers         chan alertOffer
	last           atomic.Pointer[timedPulse]

	alerts   *verdict.Alerts
	stored   []byte
	storeErr string
}

type alertOffer struct {
	status  status.Status
	reports map[string]state.Report
	port    int // of the servers
}

type timedPulse struct {
	verdict.AlertPulse
	time time.Time
}

func newAlerter(m host.Machine, log io.Writer) *alerter {
	return &alerter{machine: m, settings: config.File, file: ledgerFile, log: log, wrap: inOwnUnit, offers: make(chan alertOffer, 1)}
}

// inOwnUnit returns a command that runs outside of the limits of this service. Mail programs need their setuid bit.
func inOwnUnit(c state.Command) state.Command {
	if (host.Machine{}).IsFull("/run") { // systemd writes each new unit there
		return c
	}
	args := []string{"systemd-run", "--quiet", "--wait", "--pipe", "--collect", "--uid=root", "--description=Holdfast: ALERT_COMMAND",
		fmt.Sprintf("--property=RuntimeMaxSec=%.0f", c.Timeout.Seconds()), "--property=KillMode=process"} // a delivery may go on
	for _, variable := range c.Env {
		args = append(args, "--setenv="+variable)
	}
	c.Args, c.Timeout = append(args, c.Args...), 2*c.Timeout
	return c
}

// offer does not wait for an alerter that hangs on its disk.
func (a *alerter) offer(s status.Status, reports map[string]state.Report, port int) {
	select {
	case a.offers <- alertOffer{s, reports, port}:
	default:
	}
}

// pulse returns nil while the alerter hangs, so that its claim keeps no other node from sending.
func (a *alerter) pulse() *verdict.AlertPulse {
	if p := a.last.Load(); p != nil && time.Since(p.time) < verdict.MaxAge {
		return &p.AlertPulse
	}
	return nil
}

func (a *alerter) run(ctx context.Context) {
	a.alerts = verdict.NewAlerts(a.machine.Node, readLedger(a.machine, a.file, levelFile))
	var message *verdict.Message
	var settings, command string // to parse them each second would cost more than the verdict
	results := make(chan state.Result, 1)
	for {
		select {
		case <-ctx.Done():
			return
		case result := <-results:
			if a.alerts.Finish(message, result.OK()); result.OK() {
				fmt.Fprintf(a.log, "ALERT_COMMAND has sent: %s: %s\n", message.Level, message.Subject)
			} else {
				fmt.Fprintf(a.log, "ALERT_COMMAND has failed, and is repeated in a minute unless another node sends the message: %s\n",
					cmp.Or(result.Tail(5), fmt.Sprint("exit status ", result.Status)))
			}
		case o := <-a.offers:
			if text := a.machine.Read(a.settings); text != settings {
				settings, command = text, config.AlertCommand(text)
			}
			if m := a.alerts.Step(a.newRound(ctx, o, command)); m != nil {
				message = m
				go func(command string) { results <- a.send(command, m, o.status) }(command)
			}
		}
		p := a.alerts.Pulse()
		a.last.Store(&timedPulse{p, time.Now()})
		a.store(p.Ledger)
	}
}

func (a *alerter) newRound(ctx context.Context, o alertOffer, command string) verdict.AlertRound {
	r := verdict.AlertRound{Verdict: o.status.Verdict, HasCommand: command != "", Peers: map[string]verdict.AlertPulse{}}
	for node, report := range o.reports {
		if node != a.machine.Node && report.Alerts != nil {
			r.Peers[node] = *report.Alerts
		}
	}
	r.IsServedElsewhere = r.HasCommand && !r.HasView() && isServedElsewhere(ctx, a.machine.Observe(), len(o.reports), o.port)
	return r
}

// isServedElsewhere implements the field of [verdict.AlertRound] without Pacemaker. reached counts the nodes with a pulse.
func isServedElsewhere(ctx context.Context, o *state.Observation, reached, serverPort int) bool {
	saved := o.SavedCIB()
	address, err := netip.ParseAddr(saved.ParametersOf(state.VIP)["ip"])
	if err != nil || 2*reached > len(saved.Nodes) || slices.Contains(o.Addresses(), address.WithZone("")) {
		return false
	}
	port := saved.WriterPort()
	if !port.IsOnlyWay() {
		return new(knocker).knock(ctx, address.String(), serverPort, "") == nil
	}
	return slices.ContainsFunc(saved.Nodes, func(n cib.Node) bool {
		return n.Name != o.Node && new(knocker).knock(ctx, saved.NodeAddress(n.Name), port.Number, "") == nil
	})
}

func (a *alerter) send(command string, m *verdict.Message, s status.Status) state.Result {
	var text strings.Builder
	if !strings.HasPrefix(m.Subject, s.Summary) {
		fmt.Fprintf(&text, "%s\n\n", m.Subject)
	}
	s.Print(&text)
	word := func(is bool) string {
		if s.Level == verdict.Unknown {
			return "unknown"
		}
		return map[bool]string{true: "yes", false: "no"}[is]
	}
	return a.machine.Run(a.wrap(state.Command{Args: []string{command}, Stdin: text.String(), Timeout: alertTimeout, Env: []string{
		"HOLDFAST_NODE=" + a.machine.Node, "HOLDFAST_SUMMARY=" + m.Subject,
		"HOLDFAST_LEVEL=" + string(m.Level), "HOLDFAST_PREVIOUS_LEVEL=" + string(m.Previous),
		"HOLDFAST_CAN_COMMIT=" + word(s.CanCommit), "HOLDFAST_SURVIVES_LOSS=" + word(s.SurvivesLoss),
	}}))
}

// readLedger returns the stored ledger. If the file is lost, the other nodes have a copy.
func readLedger(m host.Machine, file, levelFile string) (ledger verdict.Ledger) {
	if err := json.Unmarshal([]byte(m.Read(file)), &ledger); err == nil {
		return ledger
	}
	var last struct{ Level verdict.Level }
	if err := json.Unmarshal([]byte(m.Read(levelFile)), &last); err != nil || last.Level == verdict.OK {
		return nil
	}
	return verdict.Ledger{verdict.EarlierKey: {
		Level: last.Level, Time: m.Stat(levelFile).Modified, Subject: "the problem of the last alert of " + m.Node, Sender: m.Node,
	}}
}

// store writes the ledger if it has changed. After an error, the next round tries again.
func (a *alerter) store(ledger verdict.Ledger) {
	text, _ := json.Marshal(ledger) // it has only plain values
	if bytes.Equal(text, a.stored) {
		return
	}
	err := os.MkdirAll(filepath.Dir(a.file), 0o700)
	if err == nil {
		err = atomicfile.Replace(a.file, text, 0o600, nil)
	}
	if err == nil {
		a.stored, err = text, atomicfile.SyncDirectory(filepath.Dir(a.file))
	}
	if err != nil && err.Error() != a.storeErr {
		a.storeErr = err.Error()
		fmt.Fprintln(a.log, err)
	}
}
