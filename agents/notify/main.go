// Command notify is the server's wsrep_notify_cmd. It passes each view to holdfast-takeover.service, and waits until
// the service has acted on it. The server commits nothing of the new view before this program has ended. So it also
// ends the vote on DDL here, which all servers must do at one position, and holds back a holder that returns.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/agents/internal/admission"
	"holdfast/agents/internal/lease"
	"holdfast/internal/base/proc"
	"holdfast/internal/rules/wsrep"
	"holdfast/internal/system/vote"
)

const (
	// timeout limits the wait for the service, because the server has no limit of its own. A service that is late still gets the view.
	timeout      = time.Second
	pollInterval = 10 * time.Millisecond
)

func main() {
	args := os.Args[1:]
	if !slices.Contains(args, "--primary") {
		return // only the state of the server has changed
	}
	now := lease.Now()
	sent := []string{lease.TimeOption, fmt.Sprint(now)} // a service that hangs reads the view much later
	ended := make(chan error)
	go func() { // beside the takeover, which must not wait
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		ended <- vote.EndAtView(ctx, vote.File, args)
	}()
	server, err := findServer(fmt.Sprint(os.Getppid()))
	if err == nil {
		err = lease.Send(lease.Socket, slices.Concat([]string{server}, args, sent), timeout)
	}
	if err := <-ended; err != nil {
		fmt.Fprintf(os.Stderr, "holdfast: could not end the vote on DDL at this view: %v; holdfast-cluster.service ends it\n", err)
	}
	if isMissed(args) {
		awaitEndOfWriter(admission.Server{Directory: lease.Directory}, now)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "holdfast: the early takeover did not get Galera's view: %v; see systemctl status holdfast-takeover.socket holdfast-takeover.service\n", err)
		os.Exit(1)
	}
}

// isMissed reports whether the others have formed this primary view without the server, which now rejoins.
func isMissed(args []string) bool {
	return wsrep.NotifyOption(args, "--primary") == "yes" && wsrep.NotifyOption(args, "--index") == "-1"
}

// awaitEndOfWriter returns when the node has given up the floating IP that it had before a missed view, and has killed its sessions.
// They would commit beside those of the next holder. The wait needs no limit: a server that rejoins delays no other one.
func awaitEndOfWriter(server admission.Server, view lease.Moment) {
	warning := time.AfterFunc(timeout, func() {
		fmt.Fprintln(os.Stderr, "holdfast: the server rejoins when this node has given the floating IP up, and has ended its sessions; "+
			"see systemctl status holdfast-takeover.service")
	})
	defer warning.Stop()
	for server.HasWriterFromBefore(view) {
		time.Sleep(pollInterval)
	}
}

// findServer returns the ID of the nearest server among a process and its ancestors. A shell, or a script of the
// administrator, can be between the server and this program.
func findServer(pid string) (string, error) {
	for pid != "0" {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		fields := proc.StatFields(stat)
		if err != nil || len(fields) < 2 {
			break
		}
		if text := string(stat); strings.Contains(text, " (mariadbd) ") || strings.Contains(text, " (mysqld) ") {
			return pid, nil
		}
		pid = fields[1]
	}
	return "", errors.New("this program was not started by mariadbd")
}
