package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"holdfast/chaos/fault"
	"holdfast/chaos/stalearp"
	"holdfast/chaos/target"
	"holdfast/internal/base/cli"
)

// waitForEndOfInput waits until standard input is closed: then the monitor has ended.
func waitForEndOfInput() {
	syscall.CloseOnExec(inheritedLock) // the commands for the undo may start long-running processes
	_, _ = io.Copy(io.Discard, os.Stdin)
}

// runUndo runs "chaos undo": it undoes the fault of an interrupted run and removes the route of
// the client with an old ARP entry. It returns nil if no fault is injected.
func runUndo(path string, stdout io.Writer, stop stopSignals) error {
	if err := stalearp.RemoveAll(); err != nil {
		fmt.Fprintf(stdout, "%v\n", err)
	}
	file := target.UndoFile(path)
	injected, err := file.Read()
	if errors.Is(err, target.ErrNotInjected) {
		fmt.Fprintln(stdout, "no fault is injected")
		return nil
	}
	if err != nil {
		return startError("%w", err)
	}
	var nodes []string
	for _, a := range injected.Undo {
		nodes = append(nodes, a.Node)
	}
	t, err := openTarget(injected, nodes)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(stop.graceful, defaultHeal) // a node may have to boot first
	defer cancel()
	if err := t.Undo(ctx, injected.Undo); err != nil {
		return fmt.Errorf("%s is still injected: %w", injected.Fault, err)
	}
	if err := file.Remove(); err != nil {
		return err
	}
	fmt.Fprintf(stdout, "undid %s\n", injected.Fault)
	return nil
}

// undoProcess is a second process that undoes the fault if this process is killed. It waits until
// this process closes a pipe.
type undoProcess struct {
	input io.Closer
	cmd   *exec.Cmd
}

// inheritedLock is the file descriptor of the lock in the background process: the first one of
// exec.Cmd.ExtraFiles.
const inheritedLock = 3

// startUndoProcess starts chaos undo in the background, which undoes the fault if this process is
// killed. The background process inherits the lock of the undo file, so no other run can start before
// the fault is undone. If l has no file, there is nothing to undo, and it returns nil.
func startUndoProcess(l undoLog) (*undoProcess, error) {
	if l.file == "" {
		return nil, nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the path of the program chaos: %w", err)
	}
	cmd := exec.Command(self, "undo", "--undo-file", string(l.file), "--when-input-ends")
	cmd.ExtraFiles = []*os.File{l.lock}
	// A new session, so that a Ctrl-C or the end of the terminal does not end it.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start chaos undo in the background: %w", err)
	}
	return &undoProcess{input: input, cmd: cmd}, nil
}

// end ends the process and waits for it. If the undo file still exists, the process undoes the fault
// first. It returns an error if this fails.
func (p *undoProcess) end() error {
	if p == nil {
		return nil
	}
	return errors.Join(p.input.Close(), p.cmd.Wait())
}

// undoLog writes the undo file before each fault and deletes it afterwards.
type undoLog struct {
	file target.UndoFile
	lock *os.File // of file, until this process and the background process have ended
	base target.Injected
}

// BeforeInjection writes the undo file.
func (l undoLog) BeforeInjection(f fault.Bound) error {
	injected := l.base
	injected.Fault = f.Fault.Name + " on " + strings.Join(f.Targets, ", ")
	injected.Undo = f.Undo
	return l.file.Write(injected)
}

// AfterUndo deletes the undo file.
func (l undoLog) AfterUndo() error { return l.file.Remove() }

// prepareUndoFile returns the absolute path of the undo file and its lock, and creates its directory. It
// returns an error if another run uses the file, or if a fault is still injected.
func prepareUndoFile(path string) (target.UndoFile, *os.File, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", nil, cli.Usagef("--undo-file: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return "", nil, startError("could not start: %w: give --undo-file a writable path", err)
	}
	file := target.UndoFile(path)
	lock, err := file.Lock()
	if err != nil {
		return "", nil, startError("could not start: %w", err)
	}
	injected, err := file.Read()
	if errors.Is(err, target.ErrNotInjected) {
		return file, lock, nil
	}
	if err == nil {
		err = fmt.Errorf("%s is still injected: run chaos undo --undo-file %s", injected.Fault, path)
	}
	return "", nil, errors.Join(startError("could not start: %w", err), lock.Close())
}
