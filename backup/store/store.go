package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"holdfast/backup/disk"
	"holdfast/internal/base/program"
)

// Store is the restic repository.
type Store struct {
	program.Runner
	Environment []string
	// TrustsCache lets Read use restic's copies of the snapshots on this node. That saves a request for each snapshot, but
	// hides a damaged one.
	TrustsCache bool
	// IsImpatient is for a short command for which a person waits. It gives up within seconds if the store is silent at the
	// start. Other commands wait for a slow login, or for a disk that spins up.
	IsImpatient bool
	session     *session
}

// Location returns the address of the repository without a password in it.
func (s Store) Location() string {
	for _, variable := range s.Environment {
		if location, ok := strings.CutPrefix(variable, "RESTIC_REPOSITORY="); ok {
			if at := strings.LastIndex(location, "@"); at >= 0 && strings.Contains(location[:at], "://") {
				location = location[:strings.Index(location, "://")+3] + location[at+1:]
			}
			return location
		}
	}
	return ""
}

// Create makes a new repository.
func (s Store) Create(ctx context.Context) error {
	// Version 2 compresses the backups. restic 0.14 does not use it by default.
	if _, err := s.restic(ctx, "init", "--repository-version", "2", "--option", "s3.retries=2"); err != nil {
		return fmt.Errorf("create the backup store %s: %w", s.Location(), err)
	}
	return nil
}

// lockTime is how long a change of the repository waits for another one. restic renews its lock
// every five minutes, and removes one that is older than half an hour.
const (
	lockTime  = 40 * time.Minute
	lockPause = 10 * time.Second // and longer each time
)

// change runs a restic command that changes the repository. restic locks the repository itself.
// While another restic has the lock, change repeats the command, for lockTime at most.
func (s Store) change(ctx context.Context, dir, stdin string, args ...string) (string, error) {
	s.fillCache(ctx, loadSnapshots, loadIndexes)
	begin := time.Now()
	for wait := time.Duration(0); ; wait += lockPause {
		p := program.Program{Command: args, Dir: dir}
		if stdin != "" {
			p.Stdin = strings.NewReader(stdin)
		}
		a, err := s.run(ctx, p)
		if err == nil || !a.mentions(lockMessage) || time.Since(begin) > lockTime {
			return a.output, err
		}
		// A restic that was killed has left its lock.
		if _, err := s.unlock(ctx, "unlock"); err != nil && !errors.Is(err, errResticRuns) {
			return "", err
		}
		if wait == lockPause {
			s.reportf("waiting for the backup store: %v", err)
		}
		select {
		case <-ctx.Done():
			return "", context.Cause(ctx)
		case <-time.After(wait):
		}
	}
}

// Save stores the content of a directory, without the excluded files, and returns the id of the
// snapshot.
func (s Store) Save(ctx context.Context, dir, node string, tags []string, excluded ...string) (string, error) {
	args := []string{"--host", node, "--tag", strings.Join(tags, ",")}
	for _, pattern := range excluded {
		args = append(args, "--exclude", pattern)
	}
	// With ".", the snapshot has the files themselves and not the path to them.
	return s.backUp(ctx, dir, "", append(args, ".")...)
}

// SaveRecord stores a result, whose tags have all that is read again. The file with its JSON is for people.
func (s Store) SaveRecord(ctx context.Context, name string, record any, node string, tags []string) error {
	text, err := json.Marshal(record)
	if err != nil {
		return err
	}
	_, err = s.backUp(ctx, "", string(text), "--host", node, "--tag", strings.Join(tags, ","), "--stdin", "--stdin-filename", name)
	return err
}

// backUp runs "restic backup", and returns the id of the snapshot. It deletes an incomplete snapshot.
func (s Store) backUp(ctx context.Context, dir, stdin string, args ...string) (string, error) {
	out, err := s.change(ctx, dir, stdin, append([]string{"backup", "--json", "--quiet"}, args...)...)
	lines := strings.Split(strings.TrimSpace(out), "\n")
	var summary struct {
		Snapshot string `json:"snapshot_id"`
	}
	jsonError := json.Unmarshal([]byte(lines[len(lines)-1]), &summary)
	if err == nil && summary.Snapshot == "" {
		err = cmp.Or(jsonError, errors.New("restic has reported no snapshot"))
	} else if err != nil && summary.Snapshot != "" { // restic could not read a file, for example because it has vanished
		err = cmp.Or(err, s.Discard(ctx, summary.Snapshot))
	}
	if err != nil {
		return "", fmt.Errorf("write to the backup store %s: %w", s.Location(), err)
	}
	return summary.Snapshot, nil
}

// Discard deletes a snapshot that is not complete.
func (s Store) Discard(ctx context.Context, snapshot string) error {
	_, err := s.change(ctx, "", "", "forget", snapshot)
	return err
}

// outagePause is the time between two attempts of a restore to reach the store.
const outagePause = 30 * time.Second

// repeat calls a function that reads from the store. If the function fails, repeat waits until the
// store answers, and calls the function once more: a restore that has taken hours must not fail
// because the store restarts. restic itself never opens a second ssh connection.
func (s Store) repeat(ctx context.Context, read func(context.Context) error) error {
	err := read(ctx)
	if err == nil || ctx.Err() != nil {
		return err
	}
	s.reportf("waiting for the backup store: %v", err)
	for begin := time.Now(); time.Since(begin) < outageTime; {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(outagePause):
		}
		if s.open(ctx, "--no-lock") == nil {
			return read(ctx)
		}
	}
	return err
}

// Load writes the files of a snapshot into a directory, unless its file system becomes full. If
// names are included, it writes only the files with these names.
func (s Store) Load(ctx context.Context, snapshot, dir string, included ...string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	s.fillCache(ctx, loadIndexes)
	args := []string{"restore", snapshot, "--target", dir}
	for _, name := range included {
		args = append(args, "--include", "/"+name)
	}
	restore := func(ctx context.Context) error {
		a, err := s.restic(ctx, args...)
		if err != nil && a.mentions(noLockMessage) {
			// A lost node may have left its lock, or the store is read-only. Neither must prevent a
			// restore.
			_, err = s.restic(ctx, append(args, "--no-lock")...)
		}
		return err
	}
	err := disk.WithSpace(ctx, dir, 0, func(ctx context.Context) error { return s.repeat(ctx, restore) })
	if err != nil {
		return fmt.Errorf("read from the backup store %s: %w", s.Location(), err)
	}
	return nil
}

// Forget deletes snapshots, and the data that no other snapshot needs.
func (s Store) Forget(ctx context.Context, snapshots []string) error {
	var err error
	// Each restic opens, locks and lists the store. The kernel limits a command line to 2 MB, and an ID needs 73 bytes.
	for some := range slices.Chunk(snapshots, 10000) {
		if err == nil {
			_, err = s.change(ctx, "", "", append([]string{"forget"}, some...)...)
		}
	}
	if err == nil && len(snapshots) > 0 {
		_, err = s.change(ctx, "", "", "prune")
	}
	if err != nil {
		return fmt.Errorf("delete old backups from the backup store %s: %w", s.Location(), err)
	}
	return nil
}
