package main

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/base/program"
)

// smallPackages returns the files of some empty packages.
func smallPackages(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	var files []string
	for _, p := range [][3]string{
		{"holdfast", "all", "Depends: holdfast-agents\n"}, {"holdfast-agents", "amd64"}, {"holdfast-agents", "arm64"},
		{"holdfast-agents-dbgsym", "amd64"},
	} {
		control := fmt.Sprintf("Package: %s\nArchitecture: %s\n%sVersion: 1\nMaintainer: test\nDescription: empty\n", p[0], p[1], p[2])
		must(t, write(dir+"/tree/DEBIAN/control", control))
		file := fmt.Sprintf("%s/%s_1_%s.deb", dir, p[0], p[1])
		_, err := program.Tool("dpkg-deb", "-Znone", "--nocheck", "--root-owner-group", "--build", dir+"/tree", file).Run(t.Context())
		must(t, err)
		files = append(files, file)
	}
	return files
}

func checkRefused(t *testing.T, r request, want string) {
	t.Helper()
	if err := r.build(t.Context(), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestAptInstallsFromTheRepository(t *testing.T) {
	home := newHome(t)
	r := serve(t, smallPackages(t))
	defer syscall.Umask(syscall.Umask(0o077))
	var first, second strings.Builder
	must(t, r.build(t.Context(), &first))
	old := newMachine(t, r, "trixie", "amd64")
	must(t, r.build(t.Context(), &second))
	created := "Created a signing key without a passphrase in " + home
	if !strings.Contains(first.String(), created) || strings.Contains(second.String(), created) {
		t.Errorf("only the first build must create a key:\n%s\n%s", &first, &second)
	}
	old.mustApt(t, "--error-on=any", "update")

	forEachMachine(t, r, func(t *testing.T, m machine, suite, architecture string) {
		if out := m.mustApt(t, "--error-on=any", "update"); strings.Contains(out, "\nW: ") {
			t.Errorf("apt warns:\n%s", out)
		}
		want := "Inst holdfast-agents (1 Holdfast:" + suite + " [" + architecture + "])"
		if plan := m.mustApt(t, "--simulate", "install", "holdfast"); !strings.Contains(plan, want) {
			t.Errorf("the plan lacks %q:\n%s", want, plan)
		}
	})
	must(t, filepath.Walk(r.directory, func(path string, info fs.FileInfo, err error) error {
		must(t, err)
		if info.Mode().Perm()&0o004 == 0 {
			t.Errorf("a web server cannot read %s: %v", path, info.Mode())
		}
		if !info.IsDir() && (strings.Contains(path, "dbgsym") || strings.Contains(read(t, path), "PRIVATE KEY")) {
			t.Errorf("%s must not be published", path)
		}
		return nil
	}))
}

func TestAptRejectsChangedFiles(t *testing.T) {
	newHome(t)
	r := serve(t, smallPackages(t))
	must(t, r.build(t.Context(), io.Discard))
	for _, test := range []struct{ file, text, changed, want string }{
		{"dists/bookworm/InRelease", "Label: Holdfast", "Label: Somebody", "is not signed"},
		{"dists/bookworm/main/binary-amd64/Packages", "empty", "other", "Hash Sum mismatch"},
		{"pool/main/holdfast_1_all.deb", "empty", "other", "Hash Sum mismatch"},
	} {
		file := filepath.Join(r.directory, test.file)
		content := read(t, file)
		must(t, write(file, strings.Replace(content, test.text, test.changed, 1)))
		m := newMachine(t, r, "bookworm", "amd64")
		out, err := m.apt(t, "--error-on=any", "update")
		if err == nil {
			out, err = m.apt(t, "download", "holdfast")
		}
		if err == nil || !strings.Contains(out, test.want) {
			t.Errorf("after a change of %s: %v, want %q:\n%s", test.file, err, test.want, out)
		}
		must(t, write(file, content))
	}
}

func TestKeyOfTheUser(t *testing.T) {
	home := newHome(t)
	for _, name := range []string{"Ada <ada@example.com>", "Bob <bob@example.com>"} {
		_, err := signingKey{}.gpg("--passphrase", "", "--quick-generate-key", name, "ed25519", "sign").Run(t.Context())
		must(t, err)
	}
	r := serve(t, smallPackages(t))
	r.key = "bob@example.com"
	must(t, r.build(t.Context(), io.Discard))
	if _, err := os.Stat(home + "/.local"); err == nil {
		t.Error("a key was created, although the user has named one")
	}
	for key, want := range map[string]string{
		"eve@example.com": "is no secret key", "example.com": "matches 2 keys",
		"ada@example.com": "would reject the key", "": "would reject the key",
	} {
		r.key = key
		checkRefused(t, r, want)
	}
	newMachine(t, r, "bookworm", "arm64").mustApt(t, "--error-on=any", "update")
}

func TestFailedBuildLosesNothing(t *testing.T) {
	newHome(t)
	packages := smallPackages(t)
	r := serve(t, packages)
	must(t, r.build(t.Context(), io.Discard))
	signed := read(t, r.directory+"/dists/trixie/InRelease")

	r.packages = packages[:2]
	checkRefused(t, r, "no package for arm64")
	damaged := filepath.Join(t.TempDir(), "holdfast-proxy_1_arm64.deb")
	must(t, write(damaged, "no archive"))
	r.packages = append(slices.Clone(packages), damaged)
	checkRefused(t, r, "holdfast-proxy_1_arm64.deb")
	if beside, _ := os.ReadDir(filepath.Dir(r.directory)); len(beside) != 1 || read(t, r.directory+"/dists/trixie/InRelease") != signed {
		t.Errorf("the old repository was changed, or files are left beside it: %v", beside)
	}
	r.packages = packages
	must(t, write(r.directory+"/.htaccess", "Require all granted"))
	checkRefused(t, r, "has other files")
	r.directory = filepath.Dir(damaged)
	checkRefused(t, r, "has other files")
}

func TestSourceURL(t *testing.T) {
	for given, want := range map[string]string{
		"": "file:///my%20files", " https://apt.example.com/a b\r\n": "https://apt.example.com/a%20b", "file:/srv/apt": "file:/srv/apt",
		"apt.example.com": "", "https://": "", "ftp://apt.example.com": "", "https://ada:secret@apt.example.com": "",
		"https://apt.example.com/\nTrusted: yes": "", "https://apt.example.com/?a b": "", "file:srv": "",
	} {
		if got, err := sourceURL(given, "/my files"); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v, want %q", given, got, err, want)
		}
	}
}
