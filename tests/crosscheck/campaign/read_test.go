package campaign

import (
	"compress/gzip"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// makeFiles returns a new directory with these files. The keys are their paths, the values their
// content. Files whose names end with .gz are compressed.
func makeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(name, ".gz") {
			content = compress(t, content)
		}
		if err := os.WriteFile(file, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// compress returns the text in gzip format.
func compress(t *testing.T, text string) string {
	t.Helper()
	var compressed strings.Builder
	w := gzip.NewWriter(&compressed)
	_, err := w.Write([]byte(text))
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	return compressed.String()
}

// TestInvalidInput checks that Read returns an error of one line that names the file or directory.
func TestInvalidInput(t *testing.T) {
	const file, repetition = "repetitions/power-cut-1.json.gz", `{"fault":"power-cut","injected":"2026-01-01T00:00:00Z"}`
	for _, x := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"empty directory", nil, "repetitions has no repetitions"},
		{"no repetition", map[string]string{"repetitions/x.txt": ""}, "repetitions has no repetitions"},
		{"no JSON", map[string]string{file: "x"}, "power-cut-1.json.gz: invalid character"},
		{"JSON of another kind", map[string]string{file: `{}`}, "is not a repetition"},
		{"fewer than counted", map[string]string{file: repetition, "summary.json": `[{"fault":"power-cut","n":2}]`},
			"has 1 repetitions of power-cut, but summary.json has 2"},
		{"no records", map[string]string{file: repetition}, "read the records of crmbridge"},
		{"no merged records", map[string]string{file: repetition, "bridge/1/db1.json": "{}"}, "has no failovers.json"},
		{"no journal", map[string]string{file: repetition, "bridge/1/failovers.json": "[]", "bridge/1/db1.json": "nothing"}, "read entry 1 of"},
		{"compressed journal that is not compressed", map[string]string{file: repetition, "bridge/1/failovers.json": "[]", "bridge/1/db1.json.gz": "nothing"}, "read entry 1 of"},
		{"journal without records", map[string]string{file: repetition, "bridge/1/failovers.json": "[]", "bridge/1/db1.json": "{}"}, "have no records"},
		{"record without time", map[string]string{file: repetition, "bridge/1/failovers.json": "[]",
			"bridge/1/db1.json": `{"CRMBRIDGE_TYPE":"record","CRMBRIDGE_RECORD":"{}"}`}, "db1.json: parse its time"},
	} {
		t.Run(x.name, func(t *testing.T) {
			_, err := Read(makeFiles(t, x.files))
			if err == nil || !strings.Contains(err.Error(), x.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want one line with %q", err, x.want)
			}
		})
	}
}

// TestTruncatedFile checks that Read returns an error for a repetition whose file is truncated, and
// for one that is not compressed.
func TestTruncatedFile(t *testing.T) {
	whole := compress(t, `{"fault":"power-cut"}`)
	for _, content := range []string{whole[:len(whole)-15], `{"fault":"power-cut"}`} {
		dir := makeFiles(t, map[string]string{"repetitions/power-cut-1.json": ""})
		if err := os.WriteFile(filepath.Join(dir, "repetitions", "power-cut-1.json.gz"), []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(dir); err == nil || !strings.Contains(err.Error(), "power-cut-1.json.gz") {
			t.Errorf("got %v, want an error that names the file", err)
		}
	}
}
