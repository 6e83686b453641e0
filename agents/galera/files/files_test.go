package files

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/rules/bootstrap"
	"holdfast/internal/rules/wsrep"
)

func TestSetSafeToBootstrap(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	state := wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: historyA, Seqno: -1}}
	path := f.path("grastate.dat")
	if err := os.WriteFile(path, state.Format(), 0o660); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(path, 0o660); err != nil {
		t.Fatal(err)
	}
	if err := f.SetSafeToBootstrap(t.Context(), state); err != nil {
		t.Fatal(err)
	}
	data, err := f.Grastate(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if got, err := wsrep.ParseGrastate(data); err != nil || !got.SafeToBootstrap || got.Position != state.Position {
		t.Errorf("%+v, %v", got, err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o660 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	if left, _ := os.ReadDir(f.Datadir); len(left) != 1 {
		t.Errorf("datadir has other files than grastate.dat: %v", left)
	}
}

func TestDeleteTruncated(t *testing.T) {
	const u = "0d6b1d3a-c9d5-11f0-9d5f-0f7b2ad07c0f"
	complete := "my_uuid: " + u + "\n#vwbeg\nview_id: 3 " + u + " 3\nbootstrap: 0\nmember: " + u + " 0\n#vwend\n"
	unfinished, header := strings.Repeat("\x00", 20480), "\xfe\x23\x05\x74\x02"
	for name, contents := range map[string]map[string]bool{
		"gvwstate.dat": {"": true, "my_uuid: x\n": true, complete[:len(complete)-4]: true, complete: false},
		// As MariaDB 10.11 creates tc.log on a full disk, and with enough space.
		"tc.log": {"": true, unfinished: true, header + unfinished: false, unfinished[:8192] + "x": false},
	} {
		f := &Files{Datadir: t.TempDir()}
		for content, want := range contents {
			if err := os.WriteFile(f.path(name), []byte(content), 0o600); err != nil {
				t.Fatal(err)
			}
			got, err := f.DeleteTruncated(t.Context())
			_, statErr := os.Stat(f.path(name))
			if err != nil || slices.Contains(got, name) != want || errors.Is(statErr, fs.ErrNotExist) != want {
				t.Errorf("%s of %d bytes: %v, %v, %v; want %v", name, len(content), got, err, statErr, want)
			}
		}
	}
	if got, err := (&Files{Datadir: t.TempDir()}).DeleteTruncated(t.Context()); err != nil || len(got) > 0 {
		t.Errorf("no file: %v, %v", got, err)
	}
}

func TestHideGvwstate(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	path := f.path("gvwstate.dat")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		do   func(context.Context) error
		want bool
	}{{f.HideGvwstate, false}, {f.RestoreGvwstate, true}, {f.HideGvwstate, false}, {f.HideGvwstate, false}, {f.RestoreGvwstate, false}} {
		err := step.do(t.Context())
		if _, statErr := os.Stat(path); err != nil || (statErr == nil) != step.want {
			t.Errorf("%v, %v; want gvwstate.dat to exist: %v", err, statErr, step.want)
		}
	}
}

func TestHasDatabases(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	for _, step := range []struct {
		path string
		want bool
	}{{"mysql/user.frm", false}, {"sys/version.frm", false}, {"lost+found/x", false}, {"binlog/1.log", false}, {"shop/orders.frm", true}} {
		path := f.path(step.path)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if got, err := f.HasDatabases(t.Context()); got != step.want || err != nil {
			t.Errorf("with %s: %v, %v", step.path, got, err)
		}
	}
	linked := &Files{Datadir: t.TempDir()}
	for name, target := range map[string]string{"mysql.sock": "/run/does-not-exist", "shop": f.path("shop")} {
		if err := os.Symlink(target, linked.path(name)); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := linked.HasDatabases(t.Context()); !got || err != nil {
		t.Errorf("with a link to a database on another disk: %v, %v", got, err)
	}
}

// If grastate.dat was deleted, the new file gets the owner of datadir.
func TestSetSafeToBootstrapWithoutFile(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	state := wsrep.Grastate{Version: "2.1", Position: bootstrap.Position{UUID: historyA, Seqno: -1}}
	if err := f.SetSafeToBootstrap(t.Context(), state); err != nil {
		t.Fatal(err)
	}
	data, err := f.Grastate(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	state.SafeToBootstrap = true
	if got, err := wsrep.ParseGrastate(data); err != nil || got != state {
		t.Errorf("%+v, %v; want %+v", got, err, state)
	}
}

const historyA = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa"

// During a state transfer the joiner also writes the new write-sets of the cluster to buffer files. These do
// not show that the transfer makes progress, so they do not count. datadir and a database can be symbolic links.
func TestDataStateWithoutBufferedWriteSets(t *testing.T) {
	dir := t.TempDir()
	written := time.Date(2026, 12, 20, 12, 0, 0, 0, time.UTC)
	for name, file := range map[string]struct {
		size int
		at   time.Time
	}{
		"ibdata1": {5, written}, "ib_logfile0": {3, written.Add(-time.Hour)},
		"galera.cache": {100, written.Add(time.Hour)}, "gcache.page.000003": {100, written.Add(time.Hour)},
	} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(path, make([]byte, file.size), 0o600), os.Chtimes(path, file.at, file.at)); err != nil {
			t.Fatal(err)
		}
	}
	shop, link := t.TempDir(), filepath.Join(t.TempDir(), "mysql")
	table := filepath.Join(shop, "t.ibd")
	if err := errors.Join(os.Symlink(dir, link), os.Symlink(shop, filepath.Join(dir, "shop")), os.Symlink(table, filepath.Join(dir, "file")),
		os.WriteFile(table, make([]byte, 20), 0o600), os.Chtimes(table, written, written)); err != nil {
		t.Fatal(err)
	}
	for _, datadir := range []string{dir, link} {
		if got, err := (&Files{Datadir: datadir}).DataState(t.Context()); err != nil || got.Size != 28 || !got.Changed.Equal(written) {
			t.Errorf("%s: %+v, %v; want 28 bytes, changed at %v", datadir, got, err, written)
		}
	}
}

// The files are pipes without a writer, whose opening blocks, as on a stalled file system.
func TestStalledFileSystem(t *testing.T) {
	f := &Files{Datadir: t.TempDir()}
	for _, name := range []string{"grastate.dat", "gvwstate.dat"} {
		if err := syscall.Mkfifo(f.path(name), 0o600); err != nil {
			t.Fatal(err)
		}
		defer func() { // ends the blocked calls
			if w, err := os.OpenFile(f.path(name), os.O_RDWR, 0); err == nil {
				_ = w.Close()
			}
		}()
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, grastate := f.Grastate(ctx)
	_, view := f.DeleteTruncated(ctx)
	for name, err := range map[string]error{"grastate.dat": grastate, "gvwstate.dat": view} {
		if !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), f.path(name)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
