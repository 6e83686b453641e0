package datadir

import (
	"path/filepath"
	"testing"

	"holdfast/backup/disk"
	"holdfast/backup/disk/disktest"
)

// TestReplacement interrupts the replacement of a directory, or its undo, at each stage. After that, apply must complete
// it, and revert must undo it, also a second time and after each other.
func TestReplacement(t *testing.T) {
	t.Parallel()
	for _, inside := range []bool{false, true} { // true: the directory is a mount point
		for stage, interrupt := range map[string]func(*testing.T, Replacement){
			"not begun": func(t *testing.T, r Replacement) {
				disktest.Fill(t, r.Directory, "old1", "old2")
				disktest.Fill(t, r.New, "new1", "new2")
			},
			"old content moved in part": func(t *testing.T, r Replacement) {
				disktest.Fill(t, r.Directory, "old2")
				disktest.Fill(t, r.partialPath(), "old1")
				disktest.Fill(t, r.New, "new1", "new2")
			},
			"new content moved in part": func(t *testing.T, r Replacement) {
				disktest.Fill(t, r.Directory, "new1")
				disktest.Fill(t, r.Old, "old1", "old2")
				disktest.Fill(t, r.New, "new2")
			},
			"all moved": func(t *testing.T, r Replacement) {
				disktest.Fill(t, r.Directory, "new1", "new2")
				disktest.Fill(t, r.Old, "old1", "old2")
			},
			"undo begun": func(t *testing.T, r Replacement) {
				disktest.Fill(t, r.Directory, "new1", "new2")
				disktest.Fill(t, r.Old, "old1", "old2")
				disktest.Fill(t, r.New)
			},
			"new content moved back": func(t *testing.T, r Replacement) {
				disktest.Fill(t, r.Directory)
				disktest.Fill(t, r.partialPath(), "old1", "old2")
				disktest.Fill(t, r.New, "new1", "new2")
			},
		} {
			interrupted := func() Replacement {
				dir := filepath.Join(t.TempDir(), "mysql")
				r := Replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}
				if inside {
					r.New, r.Old = filepath.Join(dir, disk.RestoreDirectory, "restored-1"), filepath.Join(dir, disk.RestoreDirectory, "before-1")
				}
				interrupt(t, r)
				return r
			}
			apply := func(r Replacement) {
				t.Helper()
				if err := r.Apply(); err != nil || disktest.Content(t, r.Directory) != "new1 new2" || disktest.Content(t, r.Old) != "old1 old2" {
					t.Errorf("%s, then apply: %v; the directory has %q, the old content is %q", stage, err, disktest.Content(t, r.Directory), disktest.Content(t, r.Old))
				}
			}
			revert := func(r Replacement) {
				t.Helper()
				if err := r.Revert(); err != nil || disktest.Content(t, r.Directory) != "old1 old2" || disktest.Content(t, r.New) != "new1 new2" || disktest.Content(t, r.Old) != "missing" {
					t.Errorf("%s, then revert: %v; the directory has %q, the new content is %q", stage, err, disktest.Content(t, r.Directory), disktest.Content(t, r.New))
				}
			}
			for _, steps := range [][]func(Replacement){{apply, apply, revert}, {revert, revert, apply}} {
				r := interrupted()
				for _, step := range steps {
					step(r)
				}
			}
		}
	}
}

// TestBackupOfVolume: mariadb-backup has copied the directories of the volume as empty databases.
func TestBackupOfVolume(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	r := Replacement{Directory: dir, New: filepath.Join(dir, disk.RestoreDirectory, "restored-1"), Old: filepath.Join(dir, disk.RestoreDirectory, "before-1")}
	disktest.Fill(t, filepath.Join(dir, "lost+found"), "#17")
	disktest.Fill(t, filepath.Join(r.New, "shop"), "restored")
	disktest.Fill(t, filepath.Join(r.New, "lost+found"), "db.opt")
	disktest.Fill(t, filepath.Join(r.New, disk.RestoreDirectory), "db.opt")
	must := func(err error, directory, want string) {
		t.Helper()
		if got := disktest.Content(t, directory); err != nil || got != want {
			t.Errorf("%v; %s has %q, want %q", err, directory, got, want)
		}
	}
	must(r.Apply(), filepath.Join(dir, "shop"), "restored")
	must(nil, r.New, "missing")
	must(r.Revert(), filepath.Join(dir, "lost+found"), "#17")
}

// TestFailedMoveIsNotComplete: a directory that cannot be moved must not count as old or restored
// content.
func TestFailedMoveIsNotComplete(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	r := Replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}
	disktest.Fill(t, filepath.Join(dir, "shop"), "present")
	disktest.Fill(t, filepath.Join(r.New, "shop"), "restored")
	disktest.Fill(t, filepath.Join(r.partialPath(), "shop"), "in the way")
	if err := r.Apply(); err == nil || disktest.Content(t, r.Old) != "missing" || disktest.Content(t, filepath.Join(dir, "shop")) != "present" {
		t.Errorf("%v; the old content is %q, the directory has %q", err, disktest.Content(t, r.Old), disktest.Content(t, dir))
	}
	disktest.Fill(t, r.Old, "old")
	if err := r.Revert(); err == nil || disktest.Content(t, r.Old) != "old" {
		t.Errorf("revert: %v; the old content is %q", err, disktest.Content(t, r.Old))
	}
}

func TestNewReplacement(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	disktest.Fill(t, dir)
	r, err := NewReplacement(dir, "1")
	if want := (Replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}); err != nil || r != want {
		t.Errorf("%+v, %v; want %+v", r, err, want)
	}
	r, err = NewReplacement("/proc", "1")
	if want := (Replacement{Directory: "/proc", New: "/proc/.holdfast-backup.sst/restored-1", Old: "/proc/.holdfast-backup.sst/before-1"}); err != nil || r != want {
		t.Errorf("a mount point: %+v, %v; want %+v", r, err, want)
	}
}

func TestReplacementWithoutNewContent(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "mysql")
	disktest.Fill(t, dir, "present")
	r := Replacement{Directory: dir, New: dir + ".restored-1", Old: dir + ".before-1"}
	for _, replace := range []func() error{r.Apply, r.Revert} {
		if err := replace(); err == nil || disktest.Content(t, dir) != "present" {
			t.Errorf("%v; the directory has %q", err, disktest.Content(t, dir))
		}
	}
}
