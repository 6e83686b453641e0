//go:build lab

package cluster

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

// buildRepository is a shell script that builds a repository of build/deb in the directory $1, and prints it as a tar archive.
// Nodes reach no mirror of Debian, so an empty package takes the place of those that their image lacks, and of the packages of the
// other architecture. make repository-test checks the real ones.
const buildRepository = `mkdir -p "$1/extras/DEBIAN"
for architecture in amd64 arm64; do
	printf '%s\n' 'Package: lab-extras' 'Version: 1' "Architecture: $architecture" 'Maintainer: lab' 'Description: empty' \
		'Provides: ipmitool, openssh-client, percona-toolkit, time-daemon' >"$1/extras/DEBIAN/control"
	dpkg-deb --build --root-owner-group "$1/extras" "$1" >&2
done
XDG_DATA_HOME=$1 go run ./packaging/repository --url file:/var/tmp/repository "$1/repository" build/deb/*.deb "$1"/*.deb >&2
tar -C "$1" -cf - repository`

// offerRepository makes a signed repository of Holdfast the only package source of some machines, as docs/repository.md describes.
func (f *fixture) offerRepository(t *testing.T, machines ...string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "repository") // t.TempDir is too long for the sockets of gpg
	must(t, err)
	defer os.RemoveAll(dir)
	build := exec.CommandContext(t.Context(), "sh", "-ec", buildRepository, "sh", dir)
	build.Dir, build.Stderr = "../..", t.Output()
	archive, err := build.Output()
	must(t, err)
	for _, machine := range machines {
		out, err := f.ExecInput(t.Context(), machine, bytes.NewReader(archive), "sh", "-ec", `tar -C /var/tmp -xf -
			rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
			. /etc/os-release
			cp "/var/tmp/repository/$VERSION_CODENAME.sources" /etc/apt/sources.list.d/holdfast.sources`)
		if err != nil {
			t.Fatalf("add the repository to %s: %v\n%s", machine, err, out)
		}
	}
}
