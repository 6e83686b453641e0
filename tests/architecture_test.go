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

// layers lists the directories of the shared packages from the bottom up. A package may import its own layer and the lower ones.
// Each other directory is a program, which may import the layers, and no other program.
var layers = [][]string{
	{"internal/base", "ocf", "cib", "packaging"},
	{"internal/rules"},
	{"internal/system", "agents/internal"},
}

// ioLayer reads Pacemaker and MariaDB. chaos does not import it, because a judge must share no reader with the product.
const ioLayer = 2

// purePackages make decisions and do no I/O, so that tests need no cluster.
var purePackages = []string{
	"agents/ipaddr2/plan", "agents/takeover/decide", "backup/catalog", "crmbridge/incident", "crmbridge/sla", "crmbridge/health",
	"cluster/state", "cluster/step", "cluster/plan", "cluster/change", "cluster/check", "cluster/status",
	"internal/rules/bootstrap", "internal/rules/capacity", "internal/rules/certificate", "internal/rules/ddl", "internal/rules/definition",
	"internal/rules/equality", "internal/rules/findings", "internal/rules/fitness", "internal/rules/gtid", "internal/rules/link",
	"internal/rules/nodestate", "internal/rules/schemachange", "internal/rules/verdict", "internal/rules/writerport",
	"internal/system/mariadb/options",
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
		highest := findLayer(name)
		switch {
		case highest >= 0:
		case isBelow(name, "internal"):
			t.Errorf("%s is in no layer; move it into one", name)
		case isBelow(name, "chaos"):
			highest = ioLayer - 1
		default:
			highest = ioLayer
		}
		for _, imp := range p.Imports {
			target, isOurs := strings.CutPrefix(imp, module)
			if layer := findLayer(target); isOurs && (layer > highest || layer < 0 && findProgram(target) != findProgram(name)) {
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
	for _, p := range listPackages(t) {
		name := strings.TrimPrefix(p.ImportPath, module)
		isShared := isBelow(name, "internal") && strings.Count(name, "/") == 2
		if (isShared || name == findProgram(name)) && !isTestCode(name) && !bytes.Contains(guide, []byte("`"+name+"`")) {
			t.Errorf("CONTRIBUTING.md does not name %s; add it to the programs or the layers", name)
		}
	}
	paths := regexp.MustCompile("`((?:agents|backup|chaos|cluster|crmbridge|internal|proxy|tests)/[a-zA-Z0-9_./*-]+)`")
	for _, path := range paths.FindAllSubmatch(guide, -1) {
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

// findLayer returns the index of the layer that has a package, or -1.
func findLayer(name string) int {
	return slices.IndexFunc(layers, func(layer []string) bool {
		return slices.ContainsFunc(layer, func(directory string) bool { return isBelow(name, directory) })
	})
}

// findProgram returns the directory of the program that has a package. Each agent is a program of its own.
func findProgram(name string) string {
	return regexp.MustCompile(`^(agents/)?[^/]+`).FindString(name)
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
