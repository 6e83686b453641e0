package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/internal/base/program"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return string(content)
}

// newHome gives the test a user without keys. The path is short, because gpg may create its sockets there.
func newHome(t *testing.T) string {
	t.Helper()
	home, err := os.MkdirTemp("", "home")
	must(t, err)
	t.Setenv("HOME", home)
	t.Setenv("XDG_DATA_HOME", "")
	t.Setenv("GNUPGHOME", home)
	t.Cleanup(func() {
		stopAgent(t.Context(), home)
		must(t, os.RemoveAll(home))
	})
	return home
}

// serve returns a request for a repository that a web server on loopback serves.
func serve(t *testing.T, packages []string) request {
	t.Helper()
	directory := filepath.Join(t.TempDir(), "repository")
	server := httptest.NewServer(http.StripPrefix("/apt", http.FileServer(http.Dir(directory))))
	t.Cleanup(server.Close)
	return request{directory: directory, packages: packages, url: server.URL + "/apt"}
}

// machine is the root directory of an apt without any installed package.
type machine string

func newMachine(t *testing.T, r request, suite, architecture string) machine {
	t.Helper()
	root := t.TempDir()
	for name, content := range map[string]string{
		"etc/apt/sources.list.d/holdfast.sources": read(t, filepath.Join(r.directory, suite+".sources")),
		"etc/apt/apt.conf.d/10test": fmt.Sprintf(`APT::Architecture %q; APT::Architectures {%[1]q;}; APT::Install-Recommends "false";
			APT::Sandbox::User "root"; Acquire::Languages "none"; Acquire::http::Proxy::127.0.0.1 "DIRECT";`, architecture),
		"apt.conf":                         fmt.Sprintf("Dir %q; Dir::State::status %q;\n", root, root+"/status"),
		"status":                           "",
		"etc/apt/preferences.d/empty":      "",
		"var/lib/apt/lists/partial/.keep":  "",
		"var/cache/apt/archives/partial/x": "",
	} {
		must(t, write(filepath.Join(root, name), content))
	}
	return machine(root)
}

// apt runs apt-get in the root directory, and returns all its output.
func (m machine) apt(t *testing.T, args ...string) (string, error) {
	var out strings.Builder
	p := program.Tool("apt-get", append([]string{"--quiet"}, args...)...)
	p.Dir, p.Env, p.Stdout, p.Stderr = string(m), append(p.Env, "APT_CONFIG="+string(m)+"/apt.conf"), &out, &out
	_, err := p.Run(t.Context())
	return out.String(), err
}

func (m machine) mustApt(t *testing.T, args ...string) string {
	t.Helper()
	out, err := m.apt(t, args...)
	if err != nil {
		t.Fatalf("apt-get %s: %v\n%s", args, err, out)
	}
	return out
}

// forEachMachine runs a test for each suite and architecture that the manual promises.
func forEachMachine(t *testing.T, r request, test func(t *testing.T, m machine, suite, architecture string)) {
	for _, suite := range []string{"bookworm", "trixie"} {
		for _, architecture := range []string{"amd64", "arm64"} {
			t.Run(suite+"-"+architecture, func(t *testing.T) { test(t, newMachine(t, r, suite, architecture), suite, architecture) })
		}
	}
}
