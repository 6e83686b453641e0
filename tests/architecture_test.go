// Package tests_test checks rules for the whole module, for example which package may import which.
package tests_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "holdfast/"

// layers lists the shared packages from the bottom up. A name includes the packages below it. A package may import its
// own layer and the lower ones.
var layers = [][]string{
	{"ocf", "cib", "packaging", "internal/program", "internal/proc", "internal/atomicfile", "internal/flock", "internal/stall",
		"internal/account", "internal/settings", "internal/sqltext", "internal/cli",
		"internal/watchdog"},
	{"internal/wsrep", "internal/fitness", "internal/link", "internal/bootstrap", "internal/nodestate", "internal/findings",
		"internal/verdict", "internal/slo", "internal/certificate", "internal/commitmark", "internal/movesignal", "internal/gtid",
		"internal/backupstatus", "internal/eventstate", "internal/ddl", "internal/equality", "internal/definition", "internal/schemachange",
		"internal/writerport", "internal/capacity"},
	{"internal/pacemaker", "internal/mariadb", "internal/binlog", "internal/rowsum", "internal/ping", "internal/qb", "internal/corosync",
		"internal/vote", "internal/sockdiag", "internal/ports", "agents/internal"},
}

// programs lists the packages of each program. A program may import the layers, and no other program.
var programs = [][]string{
	{"agents/galera"}, {"agents/ipaddr2"}, {"agents/takeover"}, {"agents/arbitrator"}, {"agents/announce"}, {"agents/notify"}, {"agents/unblock"},
	{"crmbridge"}, {"proxy"}, {"chaos"},
	{"cmd/holdfast-cluster", "cmd/galera-certificate", "internal/cluster"},
	{"cmd/holdfast-backup", "internal/backup"},
}

// ioLayer reads Pacemaker and MariaDB. chaos does not import it, because a judge must share no reader with the product.
const ioLayer = 2

// purePackages make decisions and do no I/O, so that tests need no cluster.
var purePackages = []string{
	"internal/backup/catalog", "internal/bootstrap", "agents/ipaddr2/plan", "crmbridge/incident", "crmbridge/sla", "crmbridge/health",
	"internal/fitness", "internal/gtid", "internal/link", "internal/findings", "internal/verdict", "internal/nodestate", "agents/takeover/decide", "internal/certificate", "internal/mariadb/options",
	"internal/ddl", "internal/equality", "internal/definition", "internal/schemachange", "internal/writerport",
	"internal/capacity",
	"internal/cluster/state", "internal/cluster/step", "internal/cluster/plan", "internal/cluster/change", "internal/cluster/check", "internal/cluster/status",
}

// forbiddenInPure are packages for I/O.
var forbiddenInPure = []string{"os", "os/exec", "net", "log", "log/slog", "syscall"}

// forbiddenInAgents are packages whose initialisation would slow down every monitor.
var forbiddenInAgents = []string{"net/http", "github.com/prometheus/", "encoding/gob", "testing", "flag", "github.com/spf13/"}

// goPackage has the fields of go list that the tests use.
type goPackage struct {
	ImportPath   string
	Imports      []string
	Deps         []string
	Standard     bool
	GoFiles      []string
	TestGoFiles  []string
	XTestGoFiles []string
	Dir          string
}

func TestImports(t *testing.T) {
	for _, p := range listPackages(t) {
		name := strings.TrimPrefix(p.ImportPath, module)
		if isTestCode(name) {
			continue
		}
		layer, program := findGroup(layers, name), findGroup(programs, name)
		highest := layer
		switch {
		case isBelow(name, "chaos"):
			highest = ioLayer - 1
		case program >= 0:
			highest = ioLayer
		case layer < 0:
			t.Errorf("%s is in no layer and no program; add it to one", name)
		}
		for _, imp := range p.Imports {
			target, isOurs := strings.CutPrefix(imp, module)
			targetLayer := findGroup(layers, target)
			if isOurs && (targetLayer < 0 || targetLayer > highest) && (program < 0 || findGroup(programs, target) != program) {
				t.Errorf("%s imports %s; move what both need into a layer from 0 to %d", name, target, highest)
			}
		}
	}
}

// TestPhasesAreIndependent checks that only the machine of the galera agent leads from one phase to the next.
func TestPhasesAreIndependent(t *testing.T) {
	for _, p := range listPackages(t) {
		if name := strings.TrimPrefix(p.ImportPath, module); name == "agents/galera" || name == "agents/galera/machine" {
			continue
		}
		for _, imp := range p.Imports {
			if strings.HasPrefix(imp, module+"agents/galera/phase/") || imp == module+"agents/galera/machine" {
				t.Errorf("%s imports %s; return the next phase instead", p.ImportPath, imp)
			}
		}
	}
}

// TestMap checks that CONTRIBUTING.md names each program and each package of a layer, and no path that does not exist.
func TestMap(t *testing.T) {
	guide, err := os.ReadFile("../CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range slices.Concat(slices.Concat(layers, programs)...) {
		if !bytes.Contains(guide, []byte("`"+name+"`")) {
			t.Errorf("CONTRIBUTING.md does not name %s; add it to the programs or the layers", name)
		}
	}
	for _, path := range regexp.MustCompile("`((?:agents|chaos|cmd|crmbridge|internal|proxy|tests)/[a-zA-Z0-9_./*-]+)`").FindAllSubmatch(guide, -1) {
		if found, _ := filepath.Glob("../" + strings.TrimSuffix(string(path[1]), "/")); len(found) == 0 {
			t.Errorf("CONTRIBUTING.md names %s, which does not exist", path[1])
		}
	}
}

func TestOCFImportsOnlyTheStandardLibrary(t *testing.T) {
	for _, p := range listPackages(t, "ocf") {
		for _, dep := range p.Deps {
			if strings.Contains(strings.SplitN(dep, "/", 2)[0], ".") && !strings.HasPrefix(dep, "vendor/") {
				t.Errorf("ocf imports %s; it may only import the standard library", dep)
			}
		}
	}
}

// TestPurePackages checks that purePackages do no I/O and do not read the clock.
func TestPurePackages(t *testing.T) {
	for _, p := range listPackages(t, purePackages...) {
		for _, imp := range p.Imports {
			if slices.Contains(forbiddenInPure, imp) || strings.Contains(strings.SplitN(imp, "/", 2)[0], ".") {
				t.Errorf("%s imports %s; this package must do no I/O", p.ImportPath, imp)
			}
		}
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if bytes.Contains(source, []byte("time.Now(")) {
				t.Errorf("%s/%s reads the clock; pass the time as a parameter", p.ImportPath, file)
			}
		}
	}
}

// TestAgentDependencies checks that no agent imports a package of forbiddenInAgents, not even
// indirectly.
func TestAgentDependencies(t *testing.T) {
	for _, p := range listPackages(t, "agents/galera", "agents/ipaddr2", "agents/arbitrator") {
		for _, dep := range p.Deps {
			for _, bad := range forbiddenInAgents {
				if dep == bad || strings.HasSuffix(bad, "/") && strings.HasPrefix(dep, bad) {
					t.Errorf("%s imports %s, directly or indirectly; this would slow down every monitor", p.ImportPath, dep)
				}
			}
		}
	}
}

// TestFileLength limits files, except tests, to 400 lines.
func TestFileLength(t *testing.T) {
	const limit = 400
	for _, p := range listPackages(t) {
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if n := bytes.Count(source, []byte("\n")); n > limit {
				t.Errorf("%s/%s has %d lines, more than %d; split it", p.ImportPath, file, n, limit)
			}
		}
	}
}

// TestExecutablesAreWrittenSafely: tests must not write programs with os.WriteFile. The start of
// such a program can fail with "text file busy"; see package executable.
func TestExecutablesAreWrittenSafely(t *testing.T) {
	unsafe := regexp.MustCompile(`os\.WriteFile\(.*, 0o[0-7]*[1357][0-7]*\)`)
	for _, p := range listPackages(t) {
		for _, file := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if found := unsafe.Find(source); found != nil {
				t.Errorf("%s/%s: use executable.Write instead of %s", p.ImportPath, file, found)
			}
		}
	}
}

// TestFuzzInputsAreUsed: go test ignores saved inputs if there is no fuzz function with the name of
// their directory.
func TestFuzzInputsAreUsed(t *testing.T) {
	for _, p := range listPackages(t) {
		inputs, err := os.ReadDir(filepath.Join(p.Dir, "testdata/fuzz"))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		for _, function := range inputs {
			isFuzzed := slices.ContainsFunc(slices.Concat(p.TestGoFiles, p.XTestGoFiles), func(file string) bool {
				source, err := os.ReadFile(filepath.Join(p.Dir, file))
				return err == nil && bytes.Contains(source, []byte("func "+function.Name()+"(f *testing.F)"))
			})
			if !isFuzzed {
				t.Errorf("%s has inputs for %s, but no such function", p.ImportPath, function.Name())
			}
		}
	}
}

// findGroup returns the index of the layer or program that has a package, or -1.
func findGroup(groups [][]string, name string) int {
	return slices.IndexFunc(groups, func(group []string) bool {
		return slices.ContainsFunc(group, func(directory string) bool { return isBelow(name, directory) })
	})
}

func isBelow(name, directory string) bool { return strings.HasPrefix(name+"/", directory+"/") }

// isTestCode reports whether only tests use a package, for example ocf/ocftest.
func isTestCode(name string) bool { return isBelow(name, "tests") || strings.HasSuffix(name, "test") }

// listPackages returns the packages of the module with these names. Without names, it returns all
// packages.
func listPackages(t *testing.T, names ...string) []goPackage {
	t.Helper()
	all, err := listAll()
	if err != nil {
		t.Fatal(err)
	}
	if len(names) == 0 {
		return all
	}
	var found []goPackage
	for _, p := range all {
		if slices.Contains(names, strings.TrimPrefix(p.ImportPath, module)) {
			found = append(found, p)
		}
	}
	if len(found) != len(names) {
		t.Fatalf("the module has %d of the packages %q", len(found), names)
	}
	return found
}

// listAll runs go list once for all tests, because it reads the whole module.
var listAll = sync.OnceValues(func() ([]goPackage, error) {
	cmd := exec.Command("go", "list", "-tags", "lab", "-json=ImportPath,Imports,Deps,Standard,GoFiles,TestGoFiles,XTestGoFiles,Dir", "./...")
	cmd.Dir = ".."
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, stderr.String())
	}
	var packages []goPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return packages, nil
		} else if err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages = append(packages, p)
	}
})
