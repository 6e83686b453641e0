//go:build lab

package cluster

import (
	"context"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"
)

// listServerTestPackages returns the packages that have tests with the build tag mariadb.
func listServerTestPackages(t *testing.T) []string {
	t.Helper()
	list := func(tags string) []string {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-tags", tags, "-f", "{{.ImportPath}} {{.TestGoFiles}} {{.XTestGoFiles}}",
			"holdfast/internal/...", "holdfast/cluster/...", "holdfast/backup/...", "holdfast/agents/internal/...").Output()
		if err != nil {
			t.Fatalf("list the packages: %v", err)
		}
		return slices.Collect(strings.Lines(string(out)))
	}
	withoutTag := list("")
	var packages []string
	for _, line := range list("mariadb") {
		if name, files, _ := strings.Cut(line, " "); !slices.Contains(withoutTag, line) && strings.Contains(files, ".go") {
			packages = append(packages, name)
		}
	}
	return packages
}

// listServerTests returns the tests of a package that exist only with the build tag mariadb. The other ones
// may need the source tree, which a node does not have.
func listServerTests(t *testing.T, packageName string) []string {
	t.Helper()
	list := func(tags string) []string {
		out, err := exec.CommandContext(t.Context(), "go", "test", "-tags", tags, "-list", "^Test", packageName).CombinedOutput()
		if err != nil {
			t.Fatalf("list the tests of %s: %v\n%s", packageName, err, out)
		}
		return strings.Fields(string(out))
	}
	withoutTag := list("")
	return slices.DeleteFunc(list("mariadb"), func(name string) bool { return !strings.HasPrefix(name, "Test") || slices.Contains(withoutTag, name) })
}

// testBackupParts runs the tests with the build tag mariadb on a node, with its versions of MariaDB and restic.
// They start servers of their own.
func testBackupParts(t *testing.T) {
	const node, limit = "db1", 40 * time.Minute
	f := startBareNodes(t)
	f.installBackup(t, node)
	packages := listServerTestPackages(t)
	if len(packages) == 0 {
		t.Fatal("no package has tests with the build tag mariadb")
	}
	for _, name := range packages {
		t.Run(path.Base(name), func(t *testing.T) {
			tests := listServerTests(t, name)
			if len(tests) == 0 {
				t.Fatalf("%s has test files with the build tag mariadb, but no test in them", name)
			}
			program := "/usr/local/bin/" + path.Base(name) + ".test"
			f.installProgram(t, buildNodeTest(t, "mariadb", name), program)
			ctx, cancel := context.WithTimeout(t.Context(), limit+time.Minute)
			defer cancel()
			out, err := f.Exec(ctx, node, "env", "--chdir=/tmp", program, "-test.v", "-test.timeout", limit.String(), "-test.run", "^("+strings.Join(tests, "|")+")$")
			t.Log(out)
			if err != nil {
				t.Fatal(err)
			}
			for _, test := range tests {
				checkMatches(t, out, "(?m)^--- PASS: "+test+" ")
			}
		})
	}
}
