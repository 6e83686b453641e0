package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"holdfast/agents/internal/arbitrator"
	"holdfast/internal/base/program"
	"holdfast/internal/system/mariadb"
	"holdfast/internal/system/mariadb/options"
)

// endTime is the time for garbd to end after a signal. Normally it takes 10 ms. The signal handler
// can hang (signal_handler in garb/garb_recv_loop.cpp), but only after garbd has left the cluster.
const endTime = 3 * time.Second

// joinTimeout limits the wait for a garbd that cannot join, counted from its start. Together with
// endTime, it is below TimeoutStopSec of the unit. A join was seen to take 0.3 to 0.9 s, and up to
// 3.3 s during a switch to encryption.
const joinTimeout = 5 * time.Second

// endSignal makes garbd leave the cluster before it ends. Debian's garb.service uses the same
// signal.
const endSignal = syscall.SIGINT

// garbdArguments returns the arguments of garbd. Its name is arbitrator-NODE, which the servers
// show in the table mysql.wsrep_cluster_members.
func garbdArguments(s arbitrator.Settings, server mariadb.Config) []string {
	return []string{
		"--name", "arbitrator-" + s.Node,
		"--address", s.Address,
		"--group", server.ClusterName,
		"--options", providerOptions(cmp.Or(s.ProviderOptions, server.ProviderOptions)),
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
	kept := slices.DeleteFunc(options.ParseProvider(server), func(o options.Option) bool {
		group, _, grouped := strings.Cut(o.Name, ".")
		accepted := grouped && slices.Contains(groups, group) && !slices.Contains(own, o.Name)
		return !accepted && o.Name != "base_host" && o.Name != "base_port"
	})
	return strings.Join(append(kept.Strings(), "pc.recovery=no"), "; ")
}

// garbd is a running arbitrator.
type garbd struct {
	process *os.Process
	started time.Time
	joined  chan struct{} // closed when garbd has joined the cluster for the first time
	ended   chan string   // receives the exit status once
	synced  atomic.Bool   // garbd is a member of the primary component now
}

// startGarbd starts garbd as the user of the server and does not wait until it has joined.
//
// It reads the server's configuration at each start, because older options may no longer fit the other
// members. During a switch to encryption, garbd cannot join with the old timeouts, and the members
// commit nothing while it tries.
func startGarbd(s arbitrator.Settings) (*garbd, error) {
	server, err := mariadb.ReadCachedConfig()
	if err != nil {
		return nil, err
	}
	return startProgram(s.User, arbitrator.Program, garbdArguments(s, server)...)
}

// startProgram starts garbd from a path, as the user account.
func startProgram(account, path string, args ...string) (*garbd, error) {
	credential, err := credentialOf(account)
	if err != nil {
		return nil, err
	}
	p := program.Program{Command: append([]string{path}, args...), Dir: "/", Stdout: os.Stdout, Account: credential}
	cmd := p.Prepare(context.Background()) // only stop ends it
	log, err := cmd.StderrPipe()
	if err != nil {
		return nil, fmt.Errorf("create a pipe for the log of garbd: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start garbd: %w", err)
	}
	g := &garbd{process: cmd.Process, started: time.Now(), joined: make(chan struct{}), ended: make(chan string, 1)}
	go func() {
		g.forwardLog(log)
		_ = cmd.Wait() // ProcessState has the same result
		g.ended <- cmd.ProcessState.String()
	}()
	return g, nil
}

// forwardLog copies garbd's log to standard error until garbd ends. It sets g.joined and g.synced,
// because garbd has no interface to ask for its state.
func (g *garbd) forwardLog(log io.Reader) {
	markJoined := sync.OnceFunc(func() { close(g.joined) })
	lines := bufio.NewReader(log)
	for {
		line, err := lines.ReadString('\n')
		fmt.Fprint(os.Stderr, line)
		if state, ok := parseNewState(line); ok {
			g.synced.Store(state == "SYNCED")
		}
		if g.synced.Load() {
			markJoined()
		}
		if err != nil {
			return
		}
	}
}

// parseNewState returns the new state from a line of garbd's log such as "Shifting JOINED -> SYNCED (TO: 7)"
// (gcs_shift_state and gcs_set_state in gcs/src/gcs.cpp). ok is false for other lines.
func parseNewState(line string) (state string, ok bool) {
	before, after, ok := strings.Cut(line, " -> ")
	state, _, _ = strings.Cut(after, " ")
	return state, ok && (strings.Contains(before, "Shifting ") || strings.Contains(before, "Restored state "))
}

// stop makes garbd leave the cluster and waits until it has ended. If it does not end after endTime,
// it is killed, which is no error.
//
// If garbd is still joining, stop first waits for the join. An earlier signal would end garbd
// without a message to the members, and they could not commit until they have excluded it.
func (g *garbd) stop() error {
	select {
	case <-g.ended:
		return nil
	case <-g.joined:
	case <-time.After(joinTimeout - time.Since(g.started)):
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
