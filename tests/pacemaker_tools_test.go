package tests_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestOnePackageRunsPacemakersTools exempts chaos, because a judge must share no reader with the product.
func TestOnePackageRunsPacemakersTools(t *testing.T) {
	const owner = "internal/system/pacemaker"
	commandLine := regexp.MustCompile(`"(crm_[a-z]+|crmadmin|cibadmin|attrd_updater|stonith_admin)",\s+"-.*`)
	for _, p := range listPackages(t) {
		if name := strings.TrimPrefix(p.ImportPath, module); isTestCode(name) || isBelow(name, "chaos") || isBelow(name, owner) {
			continue
		}
		for _, file := range p.GoFiles {
			source, err := os.ReadFile(filepath.Join(p.Dir, file))
			if err != nil {
				t.Fatal(err)
			}
			if found := commandLine.Find(source); found != nil {
				t.Errorf("%s/%s has the command line %s; build it in %s", p.ImportPath, file, found, owner)
			}
		}
	}
}
