package main

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/base/cli"
)

// TestGuidesHaveValidCommands checks that each command and option of holdfast-backup in the guides exists. The
// settings do not exist, so the commands end before they do anything.
func TestGuidesHaveValidCommands(t *testing.T) {
	t.Parallel()
	guides, err := filepath.Glob("../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	message := regexp.MustCompile("(?m)^\\| `[^`]*`") // the first column of a table
	command := regexp.MustCompile("(?:(?m)^# |`)holdfast-backup ([^`\n]+)")
	word := regexp.MustCompile(`"[^"]*"|\S+`)
	settings := filepath.Join(t.TempDir(), "backup.conf")
	commands := 0
	for _, guide := range guides {
		text, err := os.ReadFile(guide)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range command.FindAllSubmatch(message.ReplaceAll(text, nil), -1) {
			commands++
			args := word.FindAllString(string(m[1]), -1)
			for i, arg := range args {
				args[i] = strings.Trim(arg, `"`)
			}
			var stderr bytes.Buffer
			cli.Run(t.Context(), newCommand(), slices.Insert(args, 1, "--settings", settings), io.Discard, &stderr)
			if !strings.Contains(stderr.String(), settings+" does not exist") {
				t.Errorf("%s: holdfast-backup %s\n%s", guide, m[1], stderr.String())
			}
		}
	}
	if commands < 10 {
		t.Errorf("found %d commands in the guides, want 10 or more", commands)
	}
}
