package image

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// PrepareSources returns the apt source files to build an image of a Debian suite: those of this
// machine, so that the image is built from the same mirror. If this machine has another suite, it
// writes copies with the image's suite to the directory dir.
func PrepareSources(dir, suite string) ([]string, error) {
	if files := hostSources(suite); len(files) > 0 {
		return files, nil
	}
	release, err := os.ReadFile("/etc/os-release")
	if err != nil {
		return nil, fmt.Errorf("read the Debian suite of this machine: %w", err)
	}
	host := suiteOf(string(release))
	var copies []string
	for _, f := range hostSources(host) {
		content, err := os.ReadFile(f)
		if err != nil {
			return nil, fmt.Errorf("read the apt sources of this machine: %w", err)
		}
		target := filepath.Join(dir, filepath.Base(f))
		if err := os.WriteFile(target, []byte(replaceSuite(string(content), host, suite)), 0o644); err != nil {
			return nil, fmt.Errorf("write the apt sources of the image: %w", err)
		}
		copies = append(copies, target)
	}
	return copies, nil
}

// suiteOf returns the Debian suite in the content of an os-release(5) file, or "".
func suiteOf(release string) string {
	for line := range strings.Lines(release) {
		if value, ok := strings.CutPrefix(strings.TrimSpace(line), "VERSION_CODENAME="); ok {
			return strings.Trim(value, `"`)
		}
	}
	return ""
}

// replaceSuite replaces a Debian suite in an apt source file, also in its variants such as
// bookworm-updates.
func replaceSuite(content, from, to string) string {
	word := regexp.MustCompile(`\b` + regexp.QuoteMeta(from) + `\b`)
	var b strings.Builder
	for line := range strings.Lines(content) {
		if isSource(line) {
			line = word.ReplaceAllLiteralString(line, to)
		}
		b.WriteString(line)
	}
	return b.String()
}

// hostSources returns the apt source files of this machine that have the Debian suite, so that the
// image is built from the same mirror.
func hostSources(suite string) []string {
	candidates, _ := filepath.Glob("/etc/apt/sources.list.d/*.sources") // the pattern is constant and valid
	candidates = append([]string{"/etc/apt/sources.list"}, candidates...)
	var files []string
	for _, f := range candidates {
		content, err := os.ReadFile(f)
		if err == nil && hasDebianSuite(string(content), suite) {
			files = append(files, f)
		}
	}
	return files
}

// hasDebianSuite reports whether an apt source file (sources.list(5), both formats) has the suite
// from a Debian archive. Files of other vendors may have the same suite, but need keys that the
// image does not have.
func hasDebianSuite(content, suite string) bool {
	for line := range strings.Lines(content) {
		if isSource(line) && strings.Contains(strings.TrimSpace(line)+" ", " "+suite+" ") && strings.Contains(content, "/debian") {
			return true
		}
	}
	return false
}

// isSource reports whether a line of an apt source file names suites.
func isSource(line string) bool {
	line = strings.TrimSpace(line)
	return strings.HasPrefix(line, "deb ") || strings.HasPrefix(line, "Suites:")
}
