package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"holdfast/cluster/state"
	"holdfast/internal/base/program"
)

// flush makes the server read its certificates again, without closing connections.
const flush = "FLUSH LOCAL SSL"

func runProgram(ctx context.Context, command ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	_, err := program.Runner{}.Run(ctx, program.Program{Command: command})
	return err
}

// reloadServer does nothing unless the server runs, because a server reads the file when it starts.
func reloadServer(ctx context.Context) error {
	isDown := func() bool {
		return runProgram(ctx, "systemctl", "is-active", "--quiet", state.MariaDB) != nil && ctx.Err() == nil
	}
	if isDown() {
		return nil
	}
	var first error
	// A server that is not ready, for example after a power cut, rejects the statement in a session with Galera. The
	// second form is for an account that may not switch Galera off.
	for _, statements := range []string{"SET SESSION wsrep_on=OFF; " + flush, flush} {
		// First Debian's account for state transfers, because root may need a password.
		for _, client := range [][]string{{"runuser", "--user", "mysql", "--", state.Client, "--user=mysql"}, {state.Client}} {
			err := runProgram(ctx, append(client, "--execute="+statements)...)
			if err == nil {
				return nil
			}
			first = cmp.Or(first, err)
		}
	}
	if isDown() {
		return nil
	}
	return fmt.Errorf("the server did not load the new certificate; run mariadb --execute='%s', or restart the server before the old certificate expires: %w", flush, first)
}
