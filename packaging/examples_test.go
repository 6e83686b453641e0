package packaging_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestGuideQuotesTheExamples checks that all code in the guide for applications is in the files that it
// names, because tests run only the files.
func TestGuideQuotesTheExamples(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../docs/applications.md")
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)<!-- (clients/[a-zA-Z/_.]+) -->\n```[a-z]+\n(.*?)```").FindAllStringSubmatch(string(guide), -1)
	if all := regexp.MustCompile("(?m)^```(python|go|java|yaml)$").FindAllIndex(guide, -1); len(blocks) != len(all) || len(all) == 0 {
		t.Errorf("%d of %d code blocks name their file", len(blocks), len(all))
	}
	for _, b := range blocks {
		file, err := os.ReadFile(b[1])
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(file), b[2]) {
			t.Errorf("%s does not contain\n%s", b[1], b[2])
		}
	}
}

// TestLinks checks that the pages link only to files and headings that exist.
func TestLinks(t *testing.T) {
	t.Parallel()
	code := regexp.MustCompile("(?ms)^```.*?^```")
	link := regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]*))?\)`)
	for _, page := range findFiles(t, "../*.md", "../docs/*.md", "../tests/evidence/*.md", "../*/*/DESIGN.md", "../*/*/*/DESIGN.md") {
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(readText(t, page), ""), -1) {
			target, anchor := page, m[2]
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %v", page, err)
			} else if anchor != "" && !slices.Contains(listAnchors(code.ReplaceAllString(readText(t, target), "")), anchor) {
				t.Errorf("%s: %s has no heading for #%s", page, target, anchor)
			}
		}
	}
}

// TestReadmeListsEachPage checks that the table in the README has a row for each page of the manual.
func TestReadmeListsEachPage(t *testing.T) {
	t.Parallel()
	readme := readText(t, "../README.md")
	for _, page := range findFiles(t, "../docs/*.md") {
		if !strings.Contains(readme, "](docs/"+filepath.Base(page)+") |") {
			t.Errorf("the table of pages in README.md has no row for %s", page)
		}
	}
}

// TestPackagesInstallEachPage: an operator on a node has only the pages that a package installs.
func TestPackagesInstallEachPage(t *testing.T) {
	t.Parallel()
	var installed []string
	for _, list := range findFiles(t, "../debian/*.docs") {
		installed = append(installed, strings.Fields(readText(t, list))...)
	}
	for _, page := range findFiles(t, "../docs/*.md") {
		if !slices.Contains(installed, "docs/"+filepath.Base(page)) {
			t.Errorf("no file debian/*.docs lists %s", page)
		}
	}
}

// TestReadmeRepeatsCurrentFigures: make evidence replaces the table in performance.md, but not the rows that the README
// repeats.
func TestReadmeRepeatsCurrentFigures(t *testing.T) {
	t.Parallel()
	readme, page := readText(t, "../README.md"), readText(t, "../docs/performance.md")
	row := regexp.MustCompile("(?m)^\\|.*\\((`[a-z-]+`)\\) \\| (small|[0-9.]+ GB) \\| (\\d+) \\| ([0-9.]+ s) \\|$")
	rows := row.FindAllStringSubmatch(readme, -1)
	if len(rows) == 0 || len(rows) != strings.Count(readme, " s |\n") {
		t.Errorf("%d rows of figures in README.md name their fault, database and runs; want all", len(rows))
	}
	for _, row := range rows {
		fault, database, runs, longest := row[1], row[2], row[3], regexp.QuoteMeta(row[4])
		// Only the campaign repeats a fault. Its row has the runs, the median and the longest interruption.
		source := `\| ` + fault + ` \| ` + runs + ` \| [0-9.]+ s \| ` + longest + ` \|`
		switch {
		case database != "small" && runs == "1":
			source = `The database has ` + regexp.QuoteMeta(database) + `(?s:.*)\n\| ` + fault + ` \|[^|]+\|[^|]+\| ` + longest + ` \|\n`
		case runs == "1":
			source += `|\| ` + fault + ` \| ` + longest + ` \|\n`
		}
		if !regexp.MustCompile(source).MatchString(page) {
			t.Errorf("README.md has other figures than performance.md: %s", row[0])
		}
	}
	if writes := regexp.MustCompile(`[\d,]+ of [\d,]+ acknowledged writes`).FindString(readme); writes == "" || !strings.Contains(page, " "+writes) {
		t.Errorf("README.md has another number of lost writes than performance.md: %q", writes)
	}
}

// findFiles returns the files that match the patterns. If a pattern matches none, the test ends.
func findFiles(t *testing.T, patterns ...string) []string {
	t.Helper()
	var all []string
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil || len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		all = append(all, files...)
	}
	return all
}

// listAnchors returns the anchors that GitHub gives the headings of a Markdown text without code blocks.
func listAnchors(text string) []string {
	punctuation := regexp.MustCompile(`[^\pL\pN_ -]`)
	var anchors []string
	for _, m := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(text, -1) {
		anchors = append(anchors, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return anchors
}
