package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"holdfast/agents/internal/arbitrator"
)

// endTime is the time for garbd to end after a signal. Normally it takes 10 ms. The signal handler
// can hang (signal_handler in garb/garb_recv_loop.cpp), but only after garbd has left the cluster.
const endTime = 3 * time.Second

// joinTime is the time for garbd to join the cluster. If it ended before, the members would wait for
// it (evs.install_timeout), and could not commit meanwhile.
const joinTime = time.Second

// endSignal makes garbd leave the cluster before it ends. Debian's garb.service uses the same
// signal.
const endSignal = syscall.SIGINT

// garbdArguments returns the arguments of garbd. Its name is arbitrator-NODE, which the servers
// show in the table mysql.wsrep_cluster_members.
func garbdArguments(s arbitrator.Settings) []string {
	return []string{
		"--name", "arbitrator-" + s.Node,
		"--address", s.Address,
		"--group", s.Group,
		"--options", providerOptions(s.Options),
	}
}

// providerOptions returns those of the server's wsrep_provider_options that garbd accepts, which
// are the options of group communication. garbd 26.4 ends with "Unrecognized parameter" at any
// other, such as gcache.size, repl.*, cert.* and ist.*.
//
// Options for a bootstrap are removed, and pc.recovery=no is added: only the agent decides which
// node bootstraps, so garbd must not restore or create a primary component.
func providerOptions(server string) string {
	groups := []string{"evs", "gcomm", "gcs", "gmcast", "pc", "protonet", "socket"}
	own := []string{"pc.bootstrap", "pc.recovery", "pc.wait_prim"}
	var options []string
	for option := range strings.SplitSeq(server, ";") {
		name, value, _ := strings.Cut(option, "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		group, _, grouped := strings.Cut(name, ".")
		accepted := grouped && slices.Contains(groups, group) && !slices.Contains(own, name)
		if accepted || name == "base_host" || name == "base_port" {
			options = append(options, name+"="+value)
		}
	}
	return strings.Join(append(options, "pc.recovery=no"), "; ")
}

// garbd is a running arbitrator.
type garbd struct {
	process *os.Process
	started time.Time
	ended   chan string // receives the exit status once
}

// startGarbd starts garbd as the user of the server and does not wait until it has joined.
func startGarbd(s arbitrator.Settings) (*garbd, error) { return startProgram(arbitrator.Program, s) }

// startProgram is startGarbd with another path of the program garbd, for tests.
func startProgram(program string, s arbitrator.Settings) (*garbd, error) {
	credential, err := credentialOf(s.User)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(program, garbdArguments(s)...) //nolint:noctx // a context would kill it
	cmd.Dir = "/"
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: credential}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start garbd: %w", err)
	}
	g := &garbd{process: cmd.Process, started: time.Now(), ended: make(chan string, 1)}
	go func() {
		_ = cmd.Wait() // ProcessState has the same result
		g.ended <- cmd.ProcessState.String()
	}()
	return g, nil
}

// stop makes garbd leave the cluster and waits until it has ended. If garbd has just started, it
// joins the cluster first. If it does not end after endTime, it is killed, which is no error.
func (g *garbd) stop() error {
	select {
	case <-g.ended:
		return nil
	case <-time.After(joinTime - time.Since(g.started)):
	}
	for _, signal := range []syscall.Signal{endSignal, syscall.SIGKILL} {
		if err := g.process.Signal(signal); err != nil && !errors.Is(err, os.ErrProcessDone) {
			return fmt.Errorf("send %v to garbd: %w", signal, err)
		}
		select {
		case <-g.ended:
			return nil
		case <-time.After(endTime):
		}
	}
	return errors.New("garbd did not end after SIGKILL")
}

// credentialOf returns the credential of a user, including all groups of the user: perhaps only one
// of them can read the TLS key. For "" it returns nil, with which a process gets the credential of
// this program.
func credentialOf(name string) (*syscall.Credential, error) {
	if name == "" {
		return nil, nil //nolint:nilnil // nil is what SysProcAttr uses for "the same"
	}
	u, err := user.Lookup(name)
	if err != nil {
		return nil, fmt.Errorf("find the user that runs garbd: %w", err)
	}
	uid, uidErr := strconv.ParseUint(u.Uid, 10, 32)
	gid, gidErr := strconv.ParseUint(u.Gid, 10, 32)
	groups, groupsErr := u.GroupIds()
	if err := errors.Join(uidErr, gidErr, groupsErr); err != nil {
		return nil, fmt.Errorf("read the ids of user %s: %w", name, err)
	}
	credential := &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	for _, group := range groups {
		id, err := strconv.ParseUint(group, 10, 32)
		if err != nil {
			return nil, fmt.Errorf("read the groups of user %s: %w", name, err)
		}
		credential.Groups = append(credential.Groups, uint32(id))
	}
	return credential, nil
}
