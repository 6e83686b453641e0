package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	bootTimeout         = 2 * time.Minute
	emulatedBootTimeout = 30 * time.Minute
	installTimeout      = 5 * time.Minute
)

// Wait calls condition until it returns true or ctx ends, with pauses of 0.1 to 2 seconds. state
// names the state to wait for. found is the state that condition has found instead. If ctx ends,
// the error has the state, the duration of the wait, and what the last complete check has found.
func Wait(ctx context.Context, state string, condition func(context.Context) (found string, ok bool)) error {
	beginTime, last := time.Now(), ""
	for {
		checked := time.Now()
		found, ok := condition(ctx)
		if ok {
			return nil
		}
		if ctx.Err() == nil || last == "" {
			last = found
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waited %.1f s for %s, last state: %s: %w", time.Since(beginTime).Seconds(), state, last, context.Cause(ctx))
		case <-time.After(nextPause(time.Since(checked))):
		}
	}
}

// nextPause returns the time until the next check, between 0.1 and 2 seconds. It is longer after a
// slow check, because checks slow down a busy machine.
func nextPause(took time.Duration) time.Duration {
	return min(max(8*took, 100*time.Millisecond), 2*time.Second)
}

// WaitFor calls condition until it returns true, like [Wait]. After limit it returns an error.
func WaitFor(
	ctx context.Context, limit time.Duration, state string, condition func(context.Context) (found string, ok bool),
) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return Wait(ctx, state, condition)
}

// WaitBooted waits until a node has finished booting. It returns the systemd
// units that failed. They are no error, because a new Debian machine may have some.
func (l *Lab) WaitBooted(ctx context.Context, node string) (failed []string, err error) {
	status, err := l.nodeStatus(ctx, node)
	if err != nil {
		return nil, err
	}
	limit := bootTimeout
	if status.Virtual {
		limit = emulatedBootTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = Wait(ctx, node+" to finish booting", func(ctx context.Context) (string, bool) {
		// This fails at once until systemd listens. Then it returns after the boot, which may have
		// failed.
		state, err := l.Exec(ctx, node, "systemctl", "is-system-running", "--wait")
		state = strings.TrimSpace(state)
		if state == "" && err != nil {
			state = err.Error()
		}
		return state, state == "running" || state == "degraded"
	})
	if err != nil {
		return nil, err
	}
	out, err := l.Exec(ctx, node, "systemctl", "list-units", "--failed", "--plain", "--no-legend")
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) > 0 {
			failed = append(failed, fields[0])
		}
	}
	return failed, err
}

// bootAndInstall waits until all nodes have booted, and installs packages on each. It returns the
// errors of all nodes. The error of a node that did not boot has the end of its console.
func (l *Lab) bootAndInstall(ctx context.Context, debs []string) error {
	beginTime := time.Now()
	err := l.onAllNodes(ctx, func(ctx context.Context, node string) error {
		failed, err := l.WaitBooted(ctx, node)
		if err != nil {
			return errors.Join(err, l.consoleError(node))
		}
		note := ""
		if len(failed) > 0 {
			note = "; failed units: " + strings.Join(failed, ", ")
		}
		fmt.Fprintf(l.progress, "%s booted (%.1f s)%s\n", node, time.Since(beginTime).Seconds(), note)
		if len(debs) == 0 {
			return nil
		}
		if err := l.Install(ctx, node, debs...); err != nil {
			return err
		}
		fmt.Fprintf(l.progress, "%s has %d packages installed (%.1f s)\n", node, len(debs), time.Since(beginTime).Seconds())
		return nil
	})
	if ctx.Err() != nil { // then the consoles do not explain the error
		return fmt.Errorf("boot the nodes: %w", context.Cause(ctx))
	}
	return err
}

// onAllNodes runs do at the same time for all nodes except the spare one. It waits until all calls
// have returned, and returns all errors.
func (l *Lab) onAllNodes(ctx context.Context, do func(ctx context.Context, node string) error) error {
	var group errgroup.Group // not WithContext, which would cancel the other nodes after the first error
	errs := make([]error, len(Nodes()))
	for i, n := range Nodes() {
		group.Go(func() error {
			errs[i] = do(ctx, n.Name)
			return nil
		})
	}
	return errors.Join(group.Wait(), errors.Join(errs...))
}

// Install installs Debian packages on a node, as an operator does: apt-get install ./package.deb.
// debs are files of this machine. Packages that are installed already are installed again.
func (l *Lab) Install(ctx context.Context, node string, debs ...string) error {
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	const dir = "/var/tmp"
	args := []string{"env", "--chdir=" + dir, "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "--yes", "--quiet", "--reinstall"}
	for _, deb := range debs {
		if err := l.CopyToNode(ctx, node, deb, dir+"/"+filepath.Base(deb)); err != nil {
			return err
		}
		args = append(args, "./"+filepath.Base(deb))
	}
	if out, err := l.Exec(ctx, node, args...); err != nil {
		return fmt.Errorf("install %s: %w\n%s", strings.Join(debs, " "), err, lastLines(out, 20))
	}
	return nil
}

// CopyToNode copies a file of this machine to a node. The directory is created if it does not
// exist. The copy has default permissions.
func (l *Lab) CopyToNode(ctx context.Context, node, from, to string) error {
	f, err := os.Open(from)
	if err != nil {
		return fmt.Errorf("copy a file to %s: %w", node, err)
	}
	defer f.Close()
	return l.writeFile(ctx, node, f, to)
}

// writeFile writes content to a file of a node, and creates the directory if it does not exist.
func (l *Lab) writeFile(ctx context.Context, node string, content io.Reader, to string) error {
	_, err := l.ExecInput(ctx, node, content, "sh", "-c", `mkdir -p "$(dirname "$1")" && cat > "$1"`, "sh", to)
	return err
}

// consoleError returns an error whose text is the end of a node's console. The caller adds it to
// another error to explain that.
func (l *Lab) consoleError(node string) error {
	content, err := os.ReadFile(filepath.Join(l.state, "logs", node+".console"))
	if err != nil {
		return err
	}
	return fmt.Errorf("console of %s:\n%s", node, lastLines(string(content), 15))
}
