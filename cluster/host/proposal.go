package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"holdfast/cluster/change"
	"holdfast/cluster/plan"
	"holdfast/cluster/state"
	"holdfast/internal/base/atomicfile"
)

// proposalFile passes a sealed proposal from the service to [state.Receiver].
const proposalFile = "/run/holdfast/proposal"

// Send brings a sealed proposal to some nodes. Their receipts have the results.
func (m Machine) Send(ctx context.Context, log io.Writer, nodes []string, sealed string) error {
	others := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == m.Node })
	if len(others) > 0 {
		m.Ask(string(state.Storing(others...).With(sealed)))
	}
	if len(others) == len(nodes) {
		return nil
	}
	return m.receive(ctx, log, sealed)
}

// Receive stores the proposal that the service has passed on.
func (m Machine) Receive(ctx context.Context, log io.Writer) error {
	return m.receive(ctx, log, m.Read(proposalFile))
}

func (m Machine) receive(ctx context.Context, log io.Writer, sealed string) error {
	p, err := m.openProposal(sealed)
	if err != nil {
		return err
	}
	r, receipt := Runner{Machine: m, Stdout: log, Stderr: log}, state.Receipt{ID: p.ID()}
	if err := r.Run(ctx, change.Receive(p)); err != nil {
		lines := strings.Split(strings.TrimSpace(err.Error()), "\n") // the client first repeats a statement that has failed
		receipt.Error = plan.WithoutSecrets(lines[len(lines)-1], p.New.Options)
	}
	receipt.IsPending = len(p.New.Options.Changed(m.Observe().SharedOptions())) > 0
	text, _ := json.Marshal(receipt) // it has only plain values
	return writeInRun(state.ReceiptFile, text)
}

func (m Machine) openProposal(sealed string) (state.Proposal, error) {
	o := m.Observe()
	if !o.HasKey() { // anybody could have sealed it
		return state.Proposal{}, errors.New(state.CorosyncKeyFile + " is missing")
	}
	return o.Open(sealed)
}

func writeInRun(path string, text []byte) error {
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), atomicfile.ReplaceWithoutSync(path, text, 0o600))
}

// startReceiver does what [state.Storing] asks for, and waits for the end. It needs a unit of its own, because the service cannot
// write to /etc.
func (m Machine) startReceiver(log io.Writer, q state.Question) {
	q, sealed := q.Split()
	if !slices.Contains(q.Recipients(), m.Node) {
		return
	}
	_, err := m.openProposal(sealed)
	if err == nil {
		err = writeInRun(proposalFile, []byte(sealed))
	}
	if err != nil {
		fmt.Fprintln(log, "could not receive the files of another node:", err)
		return
	}
	result := m.Run(state.Command{Timeout: changeTimeout, Args: []string{
		"systemd-run", "--quiet", "--collect", "--unit=" + state.Receiver, "--description=Holdfast: store the files of another node",
		"--property=Type=oneshot", os.Args[0], change.ReceiveCommand,
	}})
	if !result.OK() {
		fmt.Fprintf(log, "%s has failed: %s\n", state.Receiver, result.Tail(1))
	}
}
