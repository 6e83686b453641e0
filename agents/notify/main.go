// Command notify is the server's wsrep_notify_cmd. It passes each view to holdfast-takeover.service, and waits until
// the service has acted on it. The server commits nothing of the new view before this program has ended. So it also
// ends the vote on DDL here, which all servers must do at one position.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/agents/internal/lease"
	"holdfast/internal/base/proc"
	"holdfast/internal/system/vote"
)

// timeout limits the wait, because the server has no limit of its own. A service that is late still gets the view.
const timeout = time.Second

func main() {
	args := os.Args[1:]
	if !slices.Contains(args, "--primary") {
		return // only the state of the server has changed
	}
	sent := []string{lease.TimeOption, fmt.Sprint(lease.Now())} // a service that hangs reads the view much later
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
	if err != nil {
		fmt.Fprintf(os.Stderr, "holdfast: the early takeover did not get Galera's view: %v; see systemctl status holdfast-takeover.socket holdfast-takeover.service\n", err)
		os.Exit(1)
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
