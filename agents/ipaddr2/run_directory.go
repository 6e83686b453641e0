package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"holdfast/agents/internal/floating"
	"holdfast/agents/internal/lease"
	"holdfast/agents/ipaddr2/plan"
	"holdfast/internal/rules/nodestate"
)

// runDirectory is a directory on a tmpfs with small files for each instance of a resource. They are
// only valid until the next reboot.
type runDirectory struct{ path string }

var _ runState = runDirectory{}

// file returns the path of a file of the instance. The suffix names its content.
func (d runDirectory) file(instance, suffix string) string {
	return filepath.Join(d.path, "IPaddr2-"+filepath.Base(instance)+"."+suffix)
}

// write creates or replaces a file. It creates the directory if necessary.
func (d runDirectory) write(file, content string) error {
	if err := os.MkdirAll(d.path, 0o755); err != nil {
		return fmt.Errorf("create %s: %w", d.path, err)
	}
	if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
		return fmt.Errorf("write a runtime file of the resource: %w", err)
	}
	return nil
}

// read returns the content of a file, or "" if it does not exist.
func (d runDirectory) read(file string) (string, error) {
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("read a runtime file of the resource: %w", err)
	}
	return string(content), nil
}

// delete deletes a file. It returns no error if the file does not exist.
func (d runDirectory) delete(file string) error {
	if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("delete a runtime file of the resource: %w", err)
	}
	return nil
}

// Lock implements [runState]. It waits for at most half of the time that ctx has left.
func (d runDirectory) Lock(ctx context.Context, instance string) (unlock func()) {
	ctx, cancel := limitWait(ctx, lockTimeout)
	defer cancel()
	return lease.Lock(ctx, d.file(instance, "lock"))
}

// lockTimeout limits Lock. An action has the lock for some milliseconds, or for a drain.
const lockTimeout = 5 * time.Second

// MarkReleased implements [runState].
func (d runDirectory) MarkReleased(instance string) error {
	return d.write(lease.ReleaseFile(d.path, instance), "")
}

// ReleaseAge implements [runState].
func (d runDirectory) ReleaseAge(instance string) (age time.Duration, isReleased bool) {
	info, err := os.Stat(lease.ReleaseFile(d.path, instance))
	if err != nil {
		return 0, false
	}
	return time.Since(info.ModTime()), true
}

// SetStarted implements [runState]. It needs no usable directory unless it has to delete a file.
func (d runDirectory) SetStarted(instance string, isStarted bool) error {
	if isStarted {
		_ = d.write(lease.StartFile(d.path, instance), "") // the file only matters if the address vanishes
	} else if d.IsStarted(instance) {
		if err := d.delete(lease.StartFile(d.path, instance)); err != nil {
			return err
		}
	}
	if _, isReleased := d.ReleaseAge(instance); !isReleased {
		return nil
	}
	return d.delete(lease.ReleaseFile(d.path, instance))
}

// IsStarted implements [runState].
func (d runDirectory) IsStarted(instance string) bool {
	_, err := os.Stat(lease.StartFile(d.path, instance))
	return err == nil
}

// SetWait implements [runState].
func (d runDirectory) SetWait(instance, reason string) error {
	if reason == "" {
		return d.delete(lease.WaitFile(d.path, instance))
	}
	return d.write(lease.WaitFile(d.path, instance), reason)
}

// RenewWait implements [runState].
func (d runDirectory) RenewWait(instance string) {
	_ = os.Chtimes(lease.WaitFile(d.path, instance), time.Time{}, time.Now()) // the wait may only begin now
}

// Wait implements [runState].
func (d runDirectory) Wait(instance string) (reason string, silence time.Duration) {
	info, err := os.Stat(lease.WaitFile(d.path, instance))
	if err != nil {
		return "", 0
	}
	reason, _ = d.read(lease.WaitFile(d.path, instance))
	return cmp.Or(reason, nodestate.WaitsForServer), time.Since(info.ModTime()) // /run can be full
}

// Follows implements [runState].
func (d runDirectory) Follows(resource string) bool {
	_, err := os.Stat(lease.FollowsFile(d.path, resource))
	return err == nil
}

// HasWriter implements [runState].
func (d runDirectory) HasWriter() bool {
	return slices.ContainsFunc(lease.Resources(d.path, lease.StartFile), func(instance string) bool {
		return !floating.IsForReading(instance) && !d.IsWithheld(instance)
	})
}

// IsWithheld implements [runState].
func (d runDirectory) IsWithheld(instance string) bool {
	_, isReleased := d.ReleaseAge(instance)
	reason, _ := d.Wait(instance)
	return isReleased || reason != ""
}

// Servers implements [runState].
func (d runDirectory) Servers() map[string]string { return lease.ReadServers(d.path) }

// createAnnouncementFile creates the file of a burst and returns it open; the
// caller must close it. The announcing program ends when the file is deleted. An older burst of the
// same kind ends, because its file is replaced.
func (d runDirectory) createAnnouncementFile(instance, kind string) (*os.File, error) {
	file := d.file(instance, kind)
	if err := errors.Join(os.MkdirAll(d.path, 0o755), d.delete(file)); err != nil {
		return nil, err
	}
	return os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_RDONLY, 0o644)
}

// StopAnnouncements ends the announcements of the instance's address that are being sent, and
// cancels those that are scheduled, by deleting their files.
func (d runDirectory) StopAnnouncements(instance string) error {
	var errs []error
	for _, kind := range []string{afterStart, refresh, secondBurst} {
		errs = append(errs, d.delete(d.file(instance, kind)))
	}
	return errors.Join(errs...)
}

// secondBurst is the suffix of an empty file, whose modification time is the time of the second
// burst.
const secondBurst = "late"

// ScheduleSecondBurst stores when the second burst is due. If the agent is killed meanwhile, the
// second burst is sent too early, which does no harm.
func (d runDirectory) ScheduleSecondBurst(instance string, at time.Time) error {
	file := d.file(instance, secondBurst)
	if err := d.write(file, ""); err != nil {
		return err
	}
	if err := os.Chtimes(file, at, at); err != nil {
		return fmt.Errorf("set the modification time of %s: %w", file, err)
	}
	return nil
}

// HasSecondBurst reports whether a second burst is scheduled.
func (d runDirectory) HasSecondBurst(instance string) bool {
	_, err := os.Stat(d.file(instance, secondBurst))
	return err == nil
}

// SecondBurstDue reports whether a second burst is scheduled and due. If so, it also deletes the
// schedule.
func (d runDirectory) SecondBurstDue(instance string, now time.Time) (bool, error) {
	file := d.file(instance, secondBurst)
	info, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && now.Before(info.ModTime()) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("read a runtime file of the resource: %w", err)
	}
	return true, d.delete(file)
}

// SaveLoopbacks stores the addresses that stop has to add again to loopback interfaces.
func (d runDirectory) SaveLoopbacks(instance string, addresses []plan.Address) error {
	var lines strings.Builder
	for _, a := range addresses {
		fmt.Fprintf(&lines, "%s %s %s\n", a.Link, a.Prefix, a.Label)
	}
	return d.write(d.file(instance, "loopback"), lines.String())
}

// Loopbacks returns the addresses that SaveLoopbacks stored, or none. It skips incomplete lines.
func (d runDirectory) Loopbacks(instance string) ([]plan.Address, error) {
	content, err := d.read(d.file(instance, "loopback"))
	if err != nil {
		return nil, err
	}
	var addresses []plan.Address
	for line := range strings.Lines(content) {
		words := strings.Fields(line)
		if len(words) < 2 {
			continue // the agent was killed while it wrote the file
		}
		prefix, err := netip.ParsePrefix(words[1])
		if err != nil {
			continue // the agent was killed while it wrote the file
		}
		a := plan.Address{Link: words[0], Prefix: prefix}
		if len(words) > 2 {
			a.Label = words[2]
		}
		addresses = append(addresses, a)
	}
	return addresses, nil
}

// DeleteLoopbacks deletes what SaveLoopbacks stored. It returns no error if there is nothing.
func (d runDirectory) DeleteLoopbacks(instance string) error {
	return d.delete(d.file(instance, "loopback"))
}
