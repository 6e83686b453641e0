package journal

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestEachKindHasMessageID reads the kinds of events from their declarations.
func TestEachKindHasMessageID(t *testing.T) {
	source, err := os.ReadFile("../incident/event.go")
	kinds := regexp.MustCompile(` Kind += "(.+)"`).FindAllStringSubmatch(string(source), -1)
	if len(kinds) == 0 {
		t.Fatalf("found no kinds: %v", err)
	}
	for _, kind := range kinds {
		if messageID(kind[1]) == "" {
			t.Errorf("%s has no MESSAGE_ID", kind[1])
		}
	}
}

// TestCatalog: the message catalog has a text for every MESSAGE_ID, and journalctl can compile it.
func TestCatalog(t *testing.T) {
	const file = "../../packaging/journal/holdfast-crmbridge.catalog"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	ids := messageIDs()
	for kind, id := range ids {
		if n := strings.Count(string(text), "\n-- "+id+"\n"); n != 1 {
			t.Errorf("%s: %s is in the catalog %d times", kind, id, n)
		}
	}
	if n := strings.Count(string(text), "\n-- "); n != len(ids) {
		t.Errorf("the catalog has %d messages, there are %d kinds", n, len(ids))
	}
	root := t.TempDir()
	for _, dir := range []string{"usr/lib/systemd/catalog", "var/lib/systemd/catalog"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(root, "usr/lib/systemd/catalog/holdfast-crmbridge.catalog"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"--update-catalog"}, {"--list-catalog"}} {
		out, err := exec.CommandContext(t.Context(), "journalctl", append(args, "--root="+root)...).CombinedOutput()
		if err != nil {
			t.Fatalf("journalctl %v: %v\n%s", args, err, out)
		}
		if args[0] == "--list-catalog" && !strings.Contains(string(out), "An incident ended") {
			t.Errorf("journalctl lists\n%s", out)
		}
	}
}
