package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/agents/galera/bootstrap"
)

// content returns the names of the files in a directory, without those that begin with a dot; "missing" if there is no
// such directory.
func content(t *testing.T, directory string) string {
	t.Helper()
	entries, err := os.ReadDir(directory)
	if os.IsNotExist(err) {
		return "missing"
	}
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return strings.Join(names, " ")
}

// fill creates a directory with empty files.
func fill(t *testing.T, directory string, names ...string) {
	t.Helper()
	if err := os.MkdirAll(directory, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if err := os.WriteFile(filepath.Join(directory, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestReplacement interrupts the replacement of a directory, or its undo, at each stage. After that, apply must complete
// it, and revert must undo it, also a second time and after each other.
func TestReplacement(t *testing.T) {
	t.Parallel()
	for _, inside := range []bool{false, true} { // true: the directory is a mount point
		for stage, interrupt := range map[string]func(*testing.T, replacement){
			"not begun": func(t *testing.T, r replacement) {
				fill(t, r.Directory, "old1", "old2")
				fill(t, r.New, "new1", "new2")
			},
			"old content moved in part": func(t *testing.T, r replacement) {
				fill(t, r.Directory, "old2")
				fill(t, r.partialPath(), "old1")
				fill(t, r.New, "new1", "new2")
			},
			"new content moved in part": func(t *testing.T, r replacement) {
				fill(t, r.Directory, "new1")
				fill(t, r.Old, "old1", "old2")
				fill(t, r.New, "new2")
			},
			"all moved": func(t *testing.T, r replacement) {
				fill(t, r.Directory, "new1", "new2")
				fill(t, r.Old, "old1", "old2")
			},
			"undo begun": func(t *testing.T, r replacement) {
				fill(t, r.Directory, "new1", "new2")
				fill(t, r.Old, "old1", "old2")
				fill(t, r.New)
			},
			"new content moved back": func(t *testing.T, r replacement) {
				fill(t, r.Directory)
				fill(t, r.partialPath(), "old1", "old2")
				fill(t, r.New, "new1", "new2")
			},
		} {
			interrupted := func() replacement {
				dir := filepath.Join(t.TempDir(), "mysql")
				r := replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}
				if inside {
					r.New, r.Old = filepath.Join(dir, restoreDirectory, "restored-1"), filepath.Join(dir, restoreDirectory, "before-1")
				}
				interrupt(t, r)
				return r
			}
			apply := func(r replacement) {
				t.Helper()
				if err := r.apply(); err != nil || content(t, r.Directory) != "new1 new2" || content(t, r.Old) != "old1 old2" {
					t.Errorf("%s, then apply: %v; the directory has %q, the old content is %q", stage, err, content(t, r.Directory), content(t, r.Old))
				}
			}
			revert := func(r replacement) {
				t.Helper()
				if err := r.revert(); err != nil || content(t, r.Directory) != "old1 old2" || content(t, r.New) != "new1 new2" || content(t, r.Old) != "missing" {
					t.Errorf("%s, then revert: %v; the directory has %q, the new content is %q", stage, err, content(t, r.Directory), content(t, r.New))
				}
			}
			for _, steps := range [][]func(replacement){{apply, apply, revert}, {revert, revert, apply}} {
				r := interrupted()
				for _, step := range steps {
					step(r)
				}
			}
		}
	}
}

// TestFailedMoveIsNotComplete: a directory that cannot be moved must not count as old or restored
// content.
func TestFailedMoveIsNotComplete(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	r := replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}
	fill(t, filepath.Join(dir, "shop"), "present")
	fill(t, filepath.Join(r.New, "shop"), "restored")
	fill(t, filepath.Join(r.partialPath(), "shop"), "in the way")
	if err := r.apply(); err == nil || content(t, r.Old) != "missing" || content(t, filepath.Join(dir, "shop")) != "present" {
		t.Errorf("%v; the old content is %q, the directory has %q", err, content(t, r.Old), content(t, dir))
	}
	fill(t, r.Old, "old")
	if err := r.revert(); err == nil || content(t, r.Old) != "old" {
		t.Errorf("revert: %v; the old content is %q", err, content(t, r.Old))
	}
}

func TestNewReplacement(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	fill(t, dir)
	r, err := newReplacement(dir, "1")
	if want := (replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}); err != nil || r != want {
		t.Errorf("%+v, %v; want %+v", r, err, want)
	}
	r, err = newReplacement("/proc", "1")
	if want := (replacement{Directory: "/proc", New: "/proc/.holdfast-backup.sst/restored-1", Old: "/proc/.holdfast-backup.sst/before-1"}); err != nil || r != want {
		t.Errorf("a mount point: %+v, %v; want %+v", r, err, want)
	}
}

func TestReplacementWithoutNewContent(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	fill(t, dir, "present")
	r := replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}
	for _, replace := range []func() error{r.apply, r.revert} {
		if err := replace(); err == nil || content(t, dir) != "present" {
			t.Errorf("%v; the directory has %q", err, content(t, dir))
		}
	}
}

func TestLayout(t *testing.T) {
	t.Parallel()
	const help = "datadir          /srv/mysql/\nlog-bin  /srv/binlog/holdfast\nlog-slave-updates TRUE\nwsrep-gtid-mode TRUE\nwsrep-gtid-domain-id 1\n" +
		"innodb-data-home-dir (No default value)\naria-log-dir-path /srv/mysql/\n"
	running := map[string]string{
		"datadir": "/srv/mysql/", "log_bin": "ON", "log_bin_basename": "/srv/binlog/holdfast", "log_slave_updates": "ON", "wsrep_gtid_mode": "ON",
		"wsrep_gtid_domain_id": "1", "innodb_log_group_home_dir": "./",
	}
	want := layout{datadir: "/srv/mysql", logs: "/srv/binlog", domain: 1}
	for _, values := range []map[string]string{parseHelp(help), running} {
		if l, err := newLayout(values); err != nil || l != want {
			t.Errorf("%+v, %v; want %+v", l, err, want)
		}
	}
	for _, unsuitable := range []string{"log-bin (No default value)", "log-bin /srv/mysql/holdfast", "log-bin /srv/mysql/logs/holdfast", "wsrep-gtid-mode FALSE", "log-slave-updates FALSE"} {
		if l, err := newLayout(parseHelp(help + unsuitable)); err != nil || l.logs != "" {
			t.Errorf("%s: %+v, %v", unsuitable, l, err)
		}
	}
	for option, outside := range map[string]string{
		"innodb-log-group-home-dir /ssd/redo": "innodb_log_group_home_dir=/ssd/redo", "innodb-undo-directory undo": "innodb_undo_directory=undo",
	} {
		if l, err := newLayout(parseHelp(help + option + "\n")); err != nil || l.outside != outside {
			t.Errorf("%s: %+v, %v", option, l, err)
		}
	}
}

// TestLayoutOfLinkedDatadir: datadir is a symbolic link. Its target is the directory whose size counts, and beside which the
// galera agent keeps old data. The binary logs are in datadir, whichever path they have.
func TestLayoutOfLinkedDatadir(t *testing.T) {
	t.Parallel()
	disk, link := t.TempDir(), filepath.Join(t.TempDir(), "mysql")
	if err := os.Symlink(disk, link); err != nil {
		t.Fatal(err)
	}
	values := map[string]string{
		"datadir": link + "/", "log_bin_basename": disk + "/holdfast", "log_slave_updates": "ON", "wsrep_gtid_mode": "ON",
		"wsrep_gtid_domain_id": "1", "innodb_log_group_home_dir": disk, "aria_log_dir_path": link + "/",
	}
	if l, err := newLayout(values); err != nil || l != (layout{datadir: disk}) {
		t.Errorf("%+v, %v; want the datadir %s, and nothing outside", l, err, disk)
	}
}

func TestDeleteBackupFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fill(t, dir, "ibdata1", "aria_log.00000001", "aria_log_control", "holdfast.000003", "backup-my.cnf", "pid", "xtrabackup_info", "xtrabackup_galera_info")
	if err := os.WriteFile(filepath.Join(dir, "xtrabackup_binlog_info"), []byte("holdfast.000004\t383\t1-1-8\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := deleteBackupFiles(dir); err != nil {
		t.Fatal(err)
	}
	if got := content(t, dir); got != "aria_log.00000001 aria_log_control ibdata1" {
		t.Errorf("the directory has %s", got)
	}
}

func TestNewUUID(t *testing.T) {
	t.Parallel()
	one, other := newUUID(), newUUID()
	if _, err := bootstrap.ParseUUID(one); err != nil || one == other {
		t.Errorf("%s, %s: %v", one, other, err)
	}
}
