//go:build s3

package store

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/backup/catalog"
	"holdfast/internal/base/program"
	"holdfast/internal/rules/backupstatus"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newData returns a directory with the file ibdata1.
func newData(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/ibdata1", []byte("rows"), 0o600))
	return dir
}

// TestS3WrongSettings: by itself, restic would take 15 minutes for most of these.
func TestS3WrongSettings(t *testing.T) {
	startS3(t)
	const right = "s3:http://" + s3Address + "/holdfast"
	must(t, newMachine(t, right).Create(t.Context()))
	if a := newMachine(t, right).Check(t.Context()); a.State != backupstatus.Usable {
		t.Errorf("the right settings: %+v", a)
	}
	const drop = "add table ip test; add chain ip test in { type filter hook input priority 0; }; add rule ip test in tcp dport 9002 drop"
	must(t, exec.Command("nft", drop).Run())
	for _, test := range []struct {
		name, location, change, want string
		state                        backupstatus.AccessState
	}{
		{"bucket", right + "-typo", "A=", "bucket does not exist", backupstatus.Missing},
		{"directory", right + "/typo", "A=", "key does not exist", backupstatus.Missing},
		{"key", right, "AWS_ACCESS_KEY_ID=typo", "Access Key Id you provided does not exist", backupstatus.Unavailable},
		{"secret", right, "AWS_SECRET_ACCESS_KEY=typo", "signature we calculated does not match", backupstatus.Unavailable},
		{"password", right, "RESTIC_PASSWORD=typo", "wrong password", backupstatus.Unavailable},
		{"port", "s3:http://127.0.0.1:9001/holdfast", "A=", "connection refused", backupstatus.Unavailable},
		{"protocol", "s3:https://" + s3Address + "/holdfast", "A=", "HTTP response to HTTPS client", backupstatus.Unavailable},
		{"firewall", "s3:http://127.0.0.1:9002/holdfast", "A=", "received no answer", backupstatus.Unavailable},
	} {
		for name, call := range map[string]func(context.Context, Store) error{
			"check": func(ctx context.Context, s Store) error {
				if a := s.Check(ctx); a.State == test.state {
					return fmt.Errorf("%s", a.Text)
				}
				return nil
			},
			"read":   func(ctx context.Context, s Store) error { _, err := s.Read(ctx); return err },
			"write":  func(ctx context.Context, s Store) error { return s.SaveRecord(ctx, "a", 1, "db1", []string{"a"}) },
			"create": func(ctx context.Context, s Store) error { return s.Create(ctx) },
		} {
			if name == "create" && (test.state == backupstatus.Missing || test.name == "password") {
				continue // these settings are right for a new store
			}
			t.Run(test.name+"/"+name, func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
				defer cancel()
				s := newMachine(t, test.location, test.change)
				s.IsImpatient = test.name == "firewall" // a refusal ends all commands
				if err := call(ctx, s); err == nil || !strings.Contains(err.Error(), test.want) {
					t.Errorf("%v; want %q", err, test.want)
				} else {
					t.Log(err)
				}
			})
		}
	}
}

// TestS3Outage: a restore outlasts an outage that would end a command at its start.
func TestS3Outage(t *testing.T) {
	startS3(t)
	r := startRelay(t, 0)
	s := newMachine(t, "s3:http://"+r.address+"/holdfast")
	must(t, s.Create(t.Context()))
	snapshot, err := s.Save(t.Context(), newData(t), "db1", []string{"a"})
	must(t, err)
	r.isDown.Store(true)
	time.AfterFunc(suspectTime+2*openTime, func() { r.isDown.Store(false) })
	must(t, s.Load(t.Context(), snapshot, t.TempDir()))
}

// TestS3DistantMonth: each of three nodes has archived its logs every five minutes, and nothing was deleted. The backup
// and each restore run on a new machine. SNAPSHOTS changes their number.
func TestS3DistantMonth(t *testing.T) {
	count, err := strconv.Atoi(cmp.Or(os.Getenv("SNAPSHOTS"), "26000"))
	must(t, err)
	startS3(t)
	count = uploadArchives(t, "/holdfast", count)
	location := "s3:http://" + startRelay(t, 100*time.Millisecond).address + "/holdfast"
	step := func(name string, s Store, do func(Store, catalog.Catalog)) {
		begin := time.Now()
		c, err := s.Read(t.Context())
		must(t, err)
		t.Logf("read %d archives in %s", len(c.Logs), time.Since(begin))
		if len(c.Logs) != count || len(c.Unreadable) > 0 {
			t.Fatalf("%s: %d archives, want %d; unreadable: %v", name, len(c.Logs), count, c.Unreadable)
		}
		do(s, c)
		t.Logf("%s: %s", name, time.Since(begin))
	}
	restore := func(s Store, c catalog.Catalog) {
		dir := t.TempDir()
		if len(c.Backups) != 1 {
			t.Fatalf("the store has the backups %v", c.Backups)
		}
		must(t, s.Load(t.Context(), c.Backups[0].Snapshot(), dir))
		if text, err := os.ReadFile(dir + "/ibdata1"); string(text) != "rows" {
			t.Errorf("restored %q, %v", text, err)
		}
	}
	node := newMachine(t, location)
	step("backup", node, func(s Store, _ catalog.Catalog) {
		_, err := s.Save(t.Context(), newData(t), "db1", catalog.Backup{ID: "a", Cluster: "c", Begun: time.Now()}.Tags())
		must(t, err)
	})
	step("restore", newMachine(t, location), restore)
	step("retention", node, func(s Store, c catalog.Catalog) {
		must(t, s.Forget(t.Context(), c.Expired(catalog.Policy{KeepChains: 1, ChainTime: time.Hour}, time.Now().Add(24*time.Hour))))
	})
	count = 1 // the others have the same transactions
	step("restore after the retention", newMachine(t, location), restore)
}

// uploadArchives creates a store with at least count archives in a bucket, and returns their number.
func uploadArchives(t *testing.T, bucket string, count int) int {
	t.Helper()
	dir := memoryDirectory(t)
	s, seeds := newMachine(t, dir+"/store"), count
	for seeds > 13 {
		seeds = (seeds + 1) / 2
	}
	must(t, s.Create(t.Context()))
	for range seeds {
		logs := catalog.Logs{Cluster: "c", To: catalog.GTID{Seqno: 7}, Time: time.Now()}
		must(t, s.SaveRecord(t.Context(), "holdfast.000001", 1, "db1", logs.Tags()))
	}
	// A run of restic for each would take hours. "tag" replaces all snapshots by new ones, so each round doubles them.
	for ; seeds < count; seeds *= 2 {
		must(t, exec.Command("cp", "-alT", dir+"/store/snapshots", dir+"/old").Run())
		_, err := s.restic(t.Context(), "tag", "--no-cache", "--add", fmt.Sprint("round=", seeds))
		must(t, err)
		must(t, exec.Command("cp", "-alT", dir+"/old", dir+"/store/snapshots").Run())
		must(t, os.RemoveAll(dir+"/old"))
	}
	put := func(path string, content []byte) error {
		if status, err := requestS3(http.MethodPut, path, content); status != http.StatusOK {
			return fmt.Errorf("PUT %s: %d, %w", path, status, err)
		}
		return nil
	}
	must(t, put(bucket, nil))
	var uploads errgroup.Group
	uploads.SetLimit(16)
	must(t, fs.WalkDir(os.DirFS(dir+"/store"), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		uploads.Go(func() error {
			content, err := os.ReadFile(filepath.Join(dir, "store", path))
			return cmp.Or(err, put(bucket+"/"+path, content))
		})
		return nil
	}))
	must(t, uploads.Wait())
	return seeds
}

// TestS3LockOfEarlierBoot: the PID in the lock belongs to another program now, which SIGHUP would end. The lock of a restic
// that runs must stay.
func TestS3LockOfEarlierBoot(t *testing.T) {
	startS3(t)
	s := newMachine(t, "s3:http://"+s3Address+"/holdfast")
	must(t, s.Create(t.Context()))
	snapshot, err := s.Save(t.Context(), newData(t), "db1", []string{"a"})
	must(t, err)
	locks := func() []string {
		a, err := s.restic(t.Context(), "list", "locks", "--no-lock")
		must(t, err)
		return strings.Fields(a.output)
	}
	other := exec.CommandContext(t.Context(), "sleep", "600")
	must(t, other.Start())
	// The namespace is the earlier boot. Its restic gets the PID of the other program, and waits for its input with the lock.
	const boot = `echo $(($0 - 1)) > /proc/sys/kernel/ns_last_pid; restic backup --stdin; :`
	old := exec.CommandContext(t.Context(), "sh", "-c", boot, strconv.Itoa(other.Process.Pid))
	old.Env, old.SysProcAttr = append(os.Environ(), s.Environment...), &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	_, err = old.StdinPipe()
	must(t, cmp.Or(err, old.Start()))
	for begin := time.Now(); len(locks()) == 0; {
		if time.Since(begin) > 2*time.Minute {
			t.Fatal("restic has not locked the store")
		}
	}
	before := locks()
	a, err := s.restic(t.Context(), "cat", "lock", before[0], "--no-lock")
	if want := fmt.Sprintf(`"pid": %d`, other.Process.Pid); !strings.Contains(a.output, want) {
		t.Fatalf("the lock lacks %s: %s, %v", want, a.output, err)
	}
	if err := s.Exec(t.Context(), []string{"unlock"}, t.Output()); err == nil || !slices.Equal(locks(), before) {
		t.Errorf("unlock beside a restic that runs: %v; the locks are %v, want %v", err, locks(), before)
	}
	must(t, old.Process.Kill())
	_ = old.Wait() // killed
	must(t, s.Forget(t.Context(), []string{snapshot}))
	must(t, other.Process.Kill())
	if err := program.Error(t.Context(), "sleep", other.Wait(), ""); !strings.HasSuffix(err.Error(), "killed") {
		t.Errorf("the program with the PID of the lock got a signal: %v", err)
	}
}
